// SPDX-License-Identifier: MIT

/// The hardware of all simulated machines, as `/v1/agent/host` and the host metrics report it. Sizes are in bytes.
enum SimulatedHardware {
    private static let mebibyte: UInt64 = 1 << 20
    static let memory = 4096 * mebibyte
    static let freeMemory = 2048 * mebibyte
    static let buffers = 128 * mebibyte
    static let cached = 896 * mebibyte
    static let usedMemory = memory - freeMemory - buffers - cached
    static let disk = 20_480 * mebibyte
    static let usedDisk = 4096 * mebibyte
    static let files: UInt64 = 1_310_720
    static let usedFiles: UInt64 = 65_536

    static func percent(_ part: UInt64, of whole: UInt64) -> Double {
        Double(part) / Double(whole) * 100
    }
}

extension Gauge {
    /// The metrics that `telemetry.enable_host_metrics` turns on.
    static let host: [Gauge] = [
        host("memory.total", "Bytes of memory") { _ in Double(Hardware.memory) },
        host("memory.available", "Bytes of available memory") { _ in
            Double(Hardware.memory - Hardware.usedMemory)
        },
        host("memory.free", "Bytes of unused memory") { _ in Double(Hardware.freeMemory) },
        host("memory.used", "Bytes of memory in use") { _ in Double(Hardware.usedMemory) },
        host("memory.used_percent", "Percentage of memory in use") { _ in
            Hardware.percent(Hardware.usedMemory, of: Hardware.memory)
        },
        host("cpu.total", "Percentage of CPU time in use", label: ("cpu", "cpu0")) { _ in 2 },
        host("cpu.user", "Percentage of CPU time in user mode", label: ("cpu", "cpu0")) { _ in 1.5 },
        host("cpu.idle", "Percentage of idle CPU time", label: ("cpu", "cpu0")) { _ in 98 },
        host("cpu.iowait", "Percentage of CPU time waiting for I/O", label: ("cpu", "cpu0")) { _ in 0 },
        host("cpu.system", "Percentage of CPU time in kernel mode", label: ("cpu", "cpu0")) { _ in 0.5 },
        host("disk.size", "Disk size in bytes", label: disk) { _ in Double(Hardware.disk) },
        host("disk.used", "Used disk space in bytes", label: disk) { _ in Double(Hardware.usedDisk) },
        host("disk.available", "Available disk space in bytes", label: disk) { _ in
            Double(Hardware.disk - Hardware.usedDisk)
        },
        host("disk.used_percent", "Percentage of disk space in use", label: disk) { _ in
            Hardware.percent(Hardware.usedDisk, of: Hardware.disk)
        },
        host("disk.inodes_percent", "Percentage of inodes in use", label: disk) { _ in
            Hardware.percent(Hardware.usedFiles, of: Hardware.files)
        },
        host("uptime", "Seconds since the machine started") {
            Double(($0.now - $0.cluster.machines.startedAt).nanoseconds / 1_000_000_000)
        },
    ]

    private typealias Hardware = SimulatedHardware
    private static let disk = ("path", "")

    /// - Parameter label: a label and its value. The value of `path` is the data directory.
    private static func host(
        _ name: String,
        _ help: String,
        label: (name: String, value: String)? = nil,
        _ value: @escaping @Sendable (GaugeSource) -> Double
    ) -> Gauge {
        .agent("host." + name, help, labels: label.map { [$0.name] } ?? [], from: .use) { source in
            let configuration = source.agent.configuration
            guard configuration.telemetry.enableHostMetrics else { return [] }
            let labelValue = label.map {
                [$0.name == "path" ? configuration.identity.dataDirectory : $0.value]
            }
            return [Reading(values: labelValue ?? [], value: value(source))]
        }
    }

    /// The metrics of Prometheus' Go client library. Their names have no prefix, and the JSON format omits them.
    static let process: [Gauge] = [
        .process(
            "go_gc_duration_seconds",
            "Duration of garbage collection pauses in seconds",
            .summary,
            labels: ["quantile"]
        ) {
            let pause = Double(RuntimeGauges.pause) / 1e9
            return [
                ("0", 0.1),
                ("0.25", 0.4),
                ("0.5", 0.9),
                ("0.75", 1.4),
                ("1", 3),
            ].map { quantile, share in Reading(values: [quantile], value: pause * share) } + [
                Reading(values: ["_sum"], value: pause * Double($0.runtime.collections)),
                Reading(values: ["_count"], value: Double($0.runtime.collections)),
            ]
        },
        .process("go_info", "Always 1; the label contains the Go version", labels: ["version"]) {
            [Reading(values: [$0.agent.identity.release.build.compiler], value: 1)]
        },
        number("go_goroutines", "Goroutines") { $0.goroutines },
        number("go_threads", "Threads") { _ in 10 },
        number("go_memstats_alloc_bytes", "Bytes in use") { $0.allocatedBytes },
        number("go_memstats_alloc_bytes_total", "Bytes allocated since startup", .counter) { $0.mallocs * 160 },
        number("go_memstats_buck_hash_sys_bytes", "Bytes used by the profiling hash table") { _ in 1_479_582 },
        number("go_memstats_frees_total", "Objects freed since startup", .counter) { $0.frees },
        number("go_memstats_gc_sys_bytes", "Bytes used for garbage collection metadata") { $0.systemBytes / 13 },
        number("go_memstats_heap_alloc_bytes", "Bytes in use on the heap") { $0.allocatedBytes },
        number("go_memstats_heap_idle_bytes", "Idle heap bytes") {
            $0.heapBytes - $0.allocatedBytes * 9 / 8
        },
        number("go_memstats_heap_inuse_bytes", "Heap bytes in active spans") { $0.allocatedBytes * 9 / 8 },
        number("go_memstats_heap_objects", "Objects in use") { $0.heapObjects },
        number("go_memstats_heap_released_bytes", "Heap bytes released to the OS") { _ in 4_825_088 },
        number("go_memstats_heap_sys_bytes", "Heap bytes obtained from the OS") { $0.heapBytes },
        number("go_memstats_last_gc_time_seconds", "When the last garbage collection ended") {
            Int($0.lastCollection.seconds)
        },
        number("go_memstats_lookups_total", "Always zero", .counter) { _ in 0 },
        number("go_memstats_mallocs_total", "Objects allocated since startup", .counter) { $0.mallocs },
        number("go_memstats_mcache_inuse_bytes", "Bytes in use by mcache structures") { _ in 4592 },
        number("go_memstats_mcache_sys_bytes", "Bytes obtained for mcache structures") { _ in 16_072 },
        number("go_memstats_mspan_inuse_bytes", "Bytes in use by mspan structures") { $0.allocatedBytes / 67 },
        number("go_memstats_mspan_sys_bytes", "Bytes obtained for mspan structures") { $0.allocatedBytes / 53 },
        number("go_memstats_next_gc_bytes", "Heap size that triggers the next collection") {
            $0.allocatedBytes * 7 / 4
        },
        number("go_memstats_other_sys_bytes", "Other bytes obtained from the OS") { _ in 645_426 },
        number("go_memstats_stack_inuse_bytes", "Stack bytes in use") { $0.goroutines * 7168 },
        number("go_memstats_stack_sys_bytes", "Stack bytes obtained from the OS") { $0.goroutines * 7168 },
        number("go_memstats_sys_bytes", "Bytes obtained from the OS") { $0.systemBytes },
        .process("process_cpu_seconds_total", "CPU time used, in seconds", .counter) {
            .only(0.4 + Double(($0.now - $0.runtime.startedAt).nanoseconds / 10_000_000) / 5000)
        },
        number("process_max_fds", "Maximum number of open file descriptors") { _ in 20_000 },
        number("process_open_fds", "Open file descriptors") { 28 + $0.openRequests },
        number("process_resident_memory_bytes", "Resident memory in bytes") { $0.systemBytes + 60 << 20 },
        .process("process_start_time_seconds", "When the process started") {
            .only(Double($0.runtime.startedAt.nanoseconds / 10_000_000) / 100)
        },
        number("process_virtual_memory_bytes", "Virtual memory in bytes") { $0.systemBytes + 1900 << 20 },
        .process("process_virtual_memory_max_bytes", "Maximum virtual memory in bytes") { _ in
            .only(1.8446744073709552e19)
        },
    ]

    private static func process(
        _ name: String,
        _ help: String,
        _ kind: Metric.Kind = .gauge,
        labels: [String] = [],
        _ read: @escaping @Sendable (GaugeSource) -> [Reading]
    ) -> Gauge {
        .agent(name, help, kind, labels: labels, from: .use, read)
    }

    private static func number(
        _ name: String,
        _ help: String,
        _ kind: Metric.Kind = .gauge,
        _ number: @escaping @Sendable (RuntimeGauges) -> Int
    ) -> Gauge {
        process(name, help, kind) { .only(number($0.runtime)) }
    }
}

extension RuntimeGauges {
    fileprivate var heapBytes: Int { systemBytes * 17 / 20 }
}
