// SPDX-License-Identifier: MIT

/// Lets the control API's tasks use the host's clock.
extension Host: ControlDriver {
    var clockRate: Double? {
        get { clock.virtual.rate }
        set {
            if let newValue {
                clock.resume(rate: newValue)
            } else {
                clock.pause()
            }
        }
    }

    var canAdvanceClock: Bool { loop.scheduler { $0 == nil } && replication?.usesReplicatedLog != true }

    func advanceClock(
        by duration: Duration,
        _ heartbeats: Heartbeats,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) -> () -> Void {
        // The task may be running inside `run`, which an advance calls.
        var id: Int?
        var isCancelled = false
        loop.later(owner: self) { host in
            id = isCancelled ? nil : host.clock.advance(.by(duration), heartbeats, completion: completion)
        }

        return { [weak self] in
            isCancelled = true
            if let id {
                self?.clock.cancelAdvance(id)
            }
        }
    }

    func taskDidAct() {
        clock.inputDidArrive()
        // With a paused clock, nothing else wakes the host to complete a request.
        loop.later {}
    }
}
