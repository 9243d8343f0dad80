// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Foundation

/// The conditions for skipping a test. They ask the system, because broken code would otherwise skip its own tests.
public enum TestSystem {
    /// True if a folder of the `PATH` has the program. The name may also be an absolute path.
    public static func hasProgram(_ name: String) -> Bool {
        guard !name.hasPrefix("/") else { return access(name, X_OK) == 0 }

        let folders = ProcessInfo.processInfo.environment["PATH", default: ""].split(separator: ":")
        return folders.contains { access("\($0)/\(name)", X_OK) == 0 }
    }

    /// False on macOS, whose only loopback address is 127.0.0.1.
    public static let hasSeveralLoopbackAddresses: Bool = {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.2")
        let descriptor = socket(AF_INET, streamSocket, 0)
        defer { close(descriptor) }
        return withUnsafeBytes(of: address) {
            bind(descriptor, $0.bindMemory(to: sockaddr.self).baseAddress, socklen_t($0.count)) == 0
        }
    }()

    public static let hasOpenSSL = openSSLNames.contains { dlopen($0, RTLD_NOW | RTLD_LOCAL) != nil }

    #if os(Linux)
    public static let isLinux = true
    private static let streamSocket = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    private static let openSSLNames = ["libssl.so.3", "libssl.so.1.1"]

    /// True if the kernel reports closed TCP sockets: see sock_diag(7).
    public static let reportsClosedSockets: Bool = {
        let sockDiag: Int32 = 4
        let descriptor = socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), sockDiag)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }

        let (netlinkLevel, addMembership): (Int32, Int32) = (270, 1)
        var closedTCPSockets: Int32 = 1
        return setsockopt(descriptor, netlinkLevel, addMembership, &closedTCPSockets, 4) == 0
    }()
    #else
    public static let isLinux = false
    private static let streamSocket = SOCK_STREAM
    public static let reportsClosedSockets = false
    private static let openSSLNames = ["/opt/homebrew/opt/openssl@3", "/usr/local/opt/openssl@3", "/opt/local"].map {
        $0 + "/lib/libssl.3.dylib"
    }
    #endif

    #if os(Linux) && arch(x86_64)
    /// True unless the kernel or a security policy denies ptrace or seccomp.
    /// `Tests/EndToEnd/support/tracing.py` does the same.
    public static let permitsTracing: Bool = {
        typealias SystemCall = @convention(c) (Int, Int, Int, Int, Int) -> Int
        let systemCall = unsafeBitCast(dlsym(dlopen(nil, RTLD_NOW), "syscall"), to: SystemCall.self)

        // Permitted calls fail with other errors here, because they have no process and no filter.
        let (ptrace, seccomp) = (101, 317)
        let isDenied = [ptrace, seccomp].contains { number in
            systemCall(number, 1, 0, 0, 0) < 0 && [EPERM, EACCES, ENOSYS].contains(errno)
        }

        let scope = try? String(contentsOfFile: "/proc/sys/kernel/yama/ptrace_scope", encoding: .utf8)
        let isRestricted = scope == "3\n" || (scope == "2\n" && geteuid() != 0)
        return !isDenied && !isRestricted
    }()

    /// True if the system lets us mount an overlay in namespaces of our own. `tracing.py` does the same.
    public static let permitsNamespaces: Bool = {
        let script =
            "mount -t tmpfs none /tmp && mkdir /tmp/a /tmp/b && mount -t overlay -o lowerdir=/tmp/a:/tmp/b none /tmp/a"
        let user = geteuid() == 0 ? "" : "--map-root-user"
        let command = "unshare \(user) --mount --net --pid --fork --mount-proc sh -c '\(script)' 2> /dev/null"

        let words: [String] = ["sh", "-c", command]
        let arguments = words.map { strdup($0) }
        defer { arguments.forEach { free($0) } }
        var (child, status): (pid_t, Int32) = (0, 1)
        ChildProcess.spawnLock { _ in
            guard posix_spawn(&child, "/bin/sh", nil, nil, arguments + [nil], [nil]) == 0 else { return }
            while waitpid(child, &status, 0) < 0, errno == EINTR {}
        }
        return permitsTracing && status == 0
    }()
    #else
    public static let permitsTracing = false
    public static let permitsNamespaces = false
    #endif
}
