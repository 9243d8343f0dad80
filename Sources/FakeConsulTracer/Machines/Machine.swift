// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A simulated machine, with the state that outlasts its restarts. `MachineSet` boots it when a program needs it.
final class Machine {
    enum Restart: Comparable {
        case keepingDisk, wipingDisk
    }

    /// Nil while it has not booted.
    var kernel: Kernel?
    /// Nil without namespaces, and until it needs them.
    var layers: Storage.Layers?
    /// The restart that waits for its replicas to exit.
    var pendingRestart: Restart?
    var hasRestarted = false
    /// True once its programs have changed one of the run's own files.
    var hasChangedFiles = false
    var random: SeededRandom

    /// The number of active faults that fill its disk.
    var fillCount = 0
    /// The time by which its wall clock is ahead.
    var clockOffset = Duration.zero

    /// The text that we have last written to each of the `generatedFiles`.
    var generatedTexts: [String: String] = [:]
    /// The virtual times at which programs have created files, by inode. Only monitors need them.
    var birthTimes: [ino_t: timespec] = [:]

    /// These describe the simulated network, until a program changes them.
    static let generatedFiles = ["/etc/hosts", "/etc/hostname", "/etc/resolv.conf"]

    init(random: SeededRandom) {
        self.random = random
    }

    var isDiskFull: Bool { fillCount > 0 }

    /// Writes one of the `generatedFiles`, unless a program or the setup has changed it. It must be on its own disk.
    func generate(_ path: String, with text: String) {
        guard let kernel, generatedTexts[path] != text, kernel.realPath(of: "/etc") == "/etc" else { return }

        let file = kernel.ourPath(of: path)
        if let former = generatedTexts[path] {
            let isUnchanged = stat(link: file)?.isRegular == true && (try? Files.read(file)) == Array(former.utf8)
            guard isUnchanged else { return }
        }

        // The user's file may be a link, or belong to root.
        unlink(file)
        guard let descriptor = try? Files.open(file, O_WRONLY | O_CREAT | O_EXCL) else { return }
        defer { closeDescriptor(descriptor) }

        let now = timespec(kernel.clock.wallTime)
        fchmod(descriptor, 0o644)
        try? Files.write(descriptor, Array(text.utf8), path)
        futimens(descriptor, [now, now])
        generatedTexts[path] = text
    }
}

extension timespec {
    /// - Parameter time: the time since 1970.
    init(_ time: Duration) {
        let (seconds, rest) = Int(time.nanoseconds).quotientAndRemainder(dividingBy: 1_000_000_000)
        self.init(tv_sec: seconds, tv_nsec: rest)
    }
}
#endif
