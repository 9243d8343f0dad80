// SPDX-License-Identifier: MIT

#if canImport(Darwin)
import FakeConsulLibC

/// The state of a thread of this process. `ThreadStatus+Linux.swift` describes the members.
final class ThreadStatus {
    typealias ID = thread_act_t

    let id: ID

    private static let task = task_self_trap()
    /// The ports of the last list, whose rights we keep until we have the next one. A name only stays the same while
    /// this process has a right to its port, and a Dispatch thread that has never run has none of its own.
    private static let heldPorts: Locked<[ID]> = Locked([])

    init(_ id: ID) {
        self.id = id
    }

    static var currentID: ID { pthread_mach_thread_np(pthread_self()) }

    static var allIDs: [ID]? {
        var list: thread_act_array_t?
        var count: mach_msg_type_number_t = 0
        guard task_threads(task, &list, &count) == KERN_SUCCESS, let list else { return nil }

        let ids = Array(UnsafeBufferPointer(start: list, count: Int(count)))
        for id in heldPorts({ exchange(&$0, with: ids) }) {
            mach_port_deallocate(task, id)
        }
        vm_deallocate(task, vm_address_t(UInt(bitPattern: list)), vm_size_t(ids.count * MemoryLayout<ID>.stride))
        return ids
    }

    static var count: Int { allIDs?.count ?? 0 }

    /// Always empty, because the threads of another process can only be read with a debugger's entitlement.
    static var ofNewDescendants: [ThreadStatus] { [] }

    var isOfOtherProcess: Bool { false }

    var cpuTime: Int64? {
        info.map { info in
            let seconds = Int64(info.user_time.seconds) + Int64(info.system_time.seconds)
            let microseconds = Int64(info.user_time.microseconds) + Int64(info.system_time.microseconds)
            return (seconds * 1_000_000 + microseconds) * 1_000
        }
    }

    func isAsleep(hasRun: Bool) -> Bool? {
        guard let state = info?.run_state else { return true }
        return state != TH_STATE_RUNNING && state != TH_STATE_UNINTERRUPTIBLE
    }

    /// Always true, because the kernel doesn't say what a thread waits for.
    var mayAwaitWork: Bool { true }

    var description: String { "\(id)" }

    private var info: thread_basic_info? {
        var info = thread_basic_info()
        var count = mach_msg_type_number_t(MemoryLayout<thread_basic_info>.size / MemoryLayout<integer_t>.size)
        let result = withUnsafeMutablePointer(to: &info) { pointer in
            pointer.withMemoryRebound(to: integer_t.self, capacity: Int(count)) {
                thread_info(id, thread_flavor_t(THREAD_BASIC_INFO), $0, &count)
            }
        }
        return result == KERN_SUCCESS ? info : nil
    }
}
#endif
