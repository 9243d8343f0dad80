// SPDX-License-Identifier: MIT

/// The tasks that a run has seen, and the spawned task or process that each one comes from: its origin.
///
/// A task is seen when its job is enqueued, or when it waits for the simulation.
final class TaskTable {
    private let runtime: ConcurrencyRuntime
    private var firstID: UInt32?
    private var newestID: UInt32 = 0
    private var newestIDBeforeJob: UInt32 = 0
    private var origins: [UInt32: SimulatedTask] = [:]
    /// In the order in which they were seen.
    private var unstructured: [(id: UInt32, handle: ConcurrencyRuntime.TaskHandle)] = []
    private var unstructuredIDs: Set<UInt32> = []
    private var additionsSinceScan = 0

    /// Limits the cost of scans to this many tasks for each job.
    private static let scansPerAddition = 16

    init(_ runtime: ConcurrencyRuntime) {
        self.runtime = runtime
    }

    /// Returns true if the task is older than the run, and so can't be part of it.
    func predates(_ task: ConcurrencyRuntime.TaskState) -> Bool {
        firstID.map { task.id < $0 } ?? false
    }

    func origin(of task: ConcurrencyRuntime.TaskState) -> SimulatedTask? {
        origins[task.id]
    }

    func contains(_ task: ConcurrencyRuntime.TaskState) -> Bool {
        unstructuredIDs.contains(task.id)
    }

    func beginJob() {
        newestIDBeforeJob = newestID
    }

    /// Returns true if the running job has created the task. One from `Task.immediate` has already started by now.
    func isFromCurrentJob(_ task: ConcurrencyRuntime.TaskState) -> Bool {
        task.isNew || task.id > newestIDBeforeJob
    }

    /// Returns true if an unstructured task of each origin is left after a scan.
    func hasTasks(from wanted: [SimulatedTask], onRealSleep: (SimulatedTask?) -> Void) -> Bool {
        additionsSinceScan = unstructured.count
        scan(onRealSleep: onRealSleep)
        let left = Set(unstructured.compactMap { origins[$0.id].map(ObjectIdentifier.init) })
        return wanted.allSatisfy { left.contains(ObjectIdentifier($0)) }
    }

    func add(_ task: ConcurrencyRuntime.TaskState, from origin: SimulatedTask?) {
        firstID = firstID ?? task.id
        newestID = max(newestID, task.id)
        additionsSinceScan += 1
        if let origin {
            origins[task.id] = origin
        }
        if let handle = task.handle, unstructuredIDs.insert(task.id).inserted {
            unstructured.append((task.id, handle))
        }
    }

    /// Cancels the unstructured tasks whose origin matches. Returns false if all of them were already cancelled.
    func cancel(where matches: (SimulatedTask?) -> Bool) -> Bool {
        var didCancel = false
        for task in unstructured where matches(origins[task.id]) && task.handle.cancel() {
            didCancel = true
        }
        return didCancel
    }

    /// Releases the unstructured tasks that have ended, and reports the origins of those in a real sleep.
    func scan(onRealSleep: (SimulatedTask?) -> Void) {
        guard additionsSinceScan * Self.scansPerAddition >= unstructured.count else { return }
        additionsSinceScan = 0

        // Releasing a task's result can run a deinitializer that adds tasks.
        var tasks = unstructured.takeAll()
        for index in tasks.indices {
            let id = tasks[index].id
            if runtime.isInRealSleep(tasks[index].handle) {
                onRealSleep(origins[id])
            }

            if tasks[index].handle.isLastReference() {
                origins[id] = nil
                unstructuredIDs.remove(id)
            } else {
                unstructured.append(tasks[index])
            }
        }
    }
}
