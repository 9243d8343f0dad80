// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The user's running simulations, among which `sim` chooses if it has no address. It can't ask an agent, which may
/// have crashed, be a real Consul, or belong to another user.
///
/// Each process keeps a locked file with its addresses. A file without a lock is that of a killed process.
enum SimulationRegistry {
    struct Entry {
        /// The address of the control API.
        var address: String
        /// The HTTP and HTTPS addresses of the agents.
        var agents: [String] = []
        var dataDirectory = ""
    }

    /// The file of this process. Without it, `sim` only needs an address, so errors are ignored.
    final class Registration {
        private var file: (path: String, descriptor: Int32)?

        deinit {
            remove()
        }

        func publish(_ entry: Entry) {
            guard let folder else { return }

            // This removes the files of killed processes.
            _ = entries
            let name = "\(network)\(SystemRandomNumberGenerator.seed())"
            let draft = "\(folder)/.\(name)"
            guard let descriptor = try? Files.open(draft, O_WRONLY | O_CREAT | O_EXCL) else { return }

            let fields = [entry.address, entry.dataDirectory] + entry.agents
            flock(descriptor, LOCK_EX)
            try? Files.write(descriptor, JSONValue.array(fields.map(JSONValue.string)).json, draft)
            try? Files.rename(draft, to: "\(folder)/\(name)")
            remove()
            file = ("\(folder)/\(name)", descriptor)
        }

        func remove() {
            guard let (path, descriptor) = file.take() else { return }
            unlink(path)
            Files.closeLocked(descriptor)
        }
    }

    /// Nil unless only this user can write to it. It ignores `TMPDIR`, which can differ between shells.
    private static var folder: String? {
        let path = "/tmp/fake-consul-\(geteuid())"
        mkdir(path, 0o700)
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else { return nil }
        return status.st_uid == geteuid() && status.st_mode & 0o077 == 0 ? path : nil
    }

    /// The prefix of the files for this network namespace. In another one, the same addresses mean something else.
    private static var network: String {
        var status = stat()
        return stat("/proc/self/ns/net", &status) == 0 ? "\(status.st_ino)-" : "0-"
    }

    static var entries: [Entry] {
        guard let folder, let names = try? Files.names(in: folder) else { return [] }

        return names.filter { !$0.hasPrefix(".") }.compactMap { name in
            let path = folder + "/" + name
            guard let descriptor = try? Files.open(path, O_RDONLY) else { return nil }
            defer { closeDescriptor(descriptor) }
            if flock(descriptor, LOCK_SH | LOCK_NB) == 0 {
                unlink(path)
                return nil
            }

            guard name.hasPrefix(network), let bytes = try? Files.read(path, limit: 4 << 20),
                let fields = JSONValue.reading(bytes)?.elements.map(\.text), fields.count >= 2
            else { return nil }
            return Entry(address: fields[0], agents: Array(fields[2...]), dataDirectory: fields[1])
        }
    }

    /// Returns true if a client that is given this address or URL connects to the listener.
    static func reaches(_ url: String, _ listener: String) -> Bool {
        let (scheme, rest) = url.cut(at: "://") ?? ("http", url)
        guard scheme != "unix" else { return rest == listener }

        let address = AgentClient.withPort(String(rest.prefix { $0 != "/" }), isSecure: scheme == "https")
        guard let target = try? HostPort(address, network: "tcp"), let own = try? HostPort(listener, network: "tcp"),
            target.port == own.port
        else { return false }

        let hosts =
            ["", "localhost", "0.0.0.0"].contains(target.host.lowercased()) ? ["127.0.0.1", "::1"] : [target.host]
        let isWildcard = ["0.0.0.0", "::"].contains(own.host)
        return hosts.contains(own.host) || isWildcard && IPAddress(hosts[0])?.isLoopback == true
    }
}

extension SimulationRegistry.Entry {
    /// Describes a host that is listening.
    init(_ host: Host, dataDirectory: String = "") {
        self.init(
            address: host.listeners.controlAddress,
            agents: host.plan.agents.indices.flatMap(host.listeners.apiAddresses),
            dataDirectory: dataDirectory
        )
    }
}
