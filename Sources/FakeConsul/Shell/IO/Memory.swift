// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Checks that a simulation fits into the process's memory limit. Otherwise, the system would kill the process without
/// an error message.
package enum Memory {
    /// Returns the number of bytes that a simulation needs at startup. See `Benchmarks/README.md` for the size of an
    /// agent.
    package static func minimumBytes(agents: Int, instancesAndClients: Double = 0) -> Int {
        Int(max(0, min(Double(agents) * 27_000 + instancesAndClients * 4_000, 1e15)))
    }

    static func minimumBytes(for simulation: AgentConfiguration.Simulation) -> Int {
        let instances = simulation.instances.reduce(simulation.copy?.instanceCount ?? 0) { $0 + $1.count }
        return minimumBytes(agents: simulation.shape?.agentCount ?? 1, instancesAndClients: Double(instances))
    }

    /// Returns an error message with advice if `bytes` exceeds the memory limit, or nil.
    package static func shortage(of bytes: Int) -> String? {
        // Small simulations start without reading any file.
        guard bytes > 10_000_000, bytes > limit.bytes else { return nil }
        return "this simulation needs at least \(bytes / 1_000_000) MB of memory, but is limited to "
            + "\(limit.bytes / 1_000_000) MB. Simulate fewer agents, clients or instances, or \(limit.advice)"
    }

    /// The lowest memory limit among the machine, the process and its cgroups, and advice on how to raise it.
    static let limit: (bytes: Int, advice: String) = {
        let machine = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        var limits = [(bytes: machine > 0 ? machine : Int.max, advice: "use a machine with more memory")]
        for (resource, flag) in Platform.memoryLimits {
            var limit = rlimit()
            if getrlimit(resource, &limit) == 0 {
                limits.append((Int(clamping: limit.rlim_cur), "raise `ulimit \(flag)`"))
            }
        }

        let group = cgroupLimit { (try? Files.read($0)).map(GoText.string) }
        limits.append((group, "raise the memory limit of the container"))
        return limits.min { $0.bytes < $1.bytes } ?? limits[0]
    }()

    /// Returns the lowest limit of the process's cgroups and their parents, for cgroup v1 or v2.
    static func cgroupLimit(reading read: (String) -> String?) -> Int {
        var lowest = Int.max
        for line in read("/proc/self/cgroup")?.split(separator: "\n") ?? [] {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, ["", "memory"].contains(fields[1]) else { continue }

            let folders = fields[2].split(separator: "/")
            let file = fields[1].isEmpty ? "max" : "limit_in_bytes"
            for depth in 0...folders.count {
                let path = (["/sys/fs/cgroup", fields[1]] + folders.prefix(depth)).filter { !$0.isEmpty }
                let text = read(path.joined(separator: "/") + "/memory." + file)
                lowest = min(lowest, text.flatMap { Int($0.prefix(while: \.isNumber)) } ?? .max)
            }
        }

        return lowest
    }
}
