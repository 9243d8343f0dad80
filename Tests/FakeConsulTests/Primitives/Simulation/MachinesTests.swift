// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct MachinesTests {
    private let machines = Machines<Log>(startingAt: Instant(nanoseconds: 0), random: SeededRandom(seed: 1))
    private let machine = MachineID(0)

    private final class Log {
        var lines: [String] = []
    }

    private let log = Log()

    private func schedule(_ line: String, at seconds: Int64, on machine: MachineID? = nil) {
        machines.schedule(at: Instant(nanoseconds: 0) + .seconds(seconds), on: machine) { log in
            log.lines.append(line)
        }
    }

    private func advance(to seconds: Int64) {
        while machines.runNext(upTo: Instant(nanoseconds: 0) + .seconds(seconds), in: log) {}
    }

    @Test func events_runInOrder_atTheirTime() {
        schedule("b", at: 2)
        schedule("a", at: 1)
        schedule("c", at: 2)
        advance(to: 1)
        expectEqual(log.lines, ["a"])
        expectEqual(machines.now, Instant(nanoseconds: 0) + .seconds(1))

        advance(to: 5)
        expectEqual(log.lines, ["a", "b", "c"])
        expectEqual(machines.now, Instant(nanoseconds: 0) + .seconds(5))
    }

    @Test func frozenProcess_firesOverdueTimersFirst_whenResumed() {
        machines.links[machine] = .frozen
        machines.send(to: machine, after: .seconds(1)) { log in log.lines.append("message") }
        machines.setTimer(at: machines.now + .seconds(2), on: machine) { log in
            log.lines.append("timer")
        }
        advance(to: 5)
        machines.links[machine] = .running
        machines.release(machine)
        advance(to: 5)
        expectEqual(log.lines, ["timer", "message"])
    }

    @Test func frozenProcess_handlesHeldEvents_whenResumed() {
        schedule("timer", at: 1, on: machine)
        schedule("other", at: 2)
        machines.links[machine] = .frozen
        machines.hold(on: machine, { log in log.lines.append("request") }, dropped: { _ in })
        expectEqual(machines.heldCount, 1)

        advance(to: 5)
        expectEqual(log.lines, ["other"])

        machines.links[machine] = .running
        machines.release(machine)
        advance(to: 5)
        expectEqual(log.lines, ["other", "request", "timer"])
        expectEqual(machines.heldCount, 0)
    }

    @Test func frozenProcess_doesNotRunTheTimersThatItCancels() {
        func timer(_ line: String) -> EventID {
            machines.schedule(at: machines.now + .seconds(1), on: machine) { log in log.lines.append(line) }
        }

        let first = timer("first")
        let second = timer("second")
        machines.links[machine] = .frozen
        machines.hold(on: machine) { [machines] _ in machines.cancel(second) }
        advance(to: 5)
        machines.cancel(first)
        machines.links[machine] = .running
        machines.release(machine)
        advance(to: 5)
        expect(log.lines.isEmpty)
    }

    @Test func endedProcess_losesItsEvents_andOwnersHearOfIt() {
        schedule("timer", at: 1, on: machine)
        machines.links[machine] = .frozen
        machines.hold(on: machine, { _ in }, dropped: { log in log.lines.append("dropped") })
        machines.links[machine] = .dead
        machines.drop(machine, in: log)
        advance(to: 5)
        expectEqual(log.lines, ["dropped"])
    }

    @Test func processThatExits_whileResuming_losesItsEvents() {
        machines.links[machine] = .frozen
        machines.hold(on: machine, { _ in }, dropped: { log in log.lines.append("dropped") })
        machines.links[machine] = .running
        machines.release(machine)
        machines.links[machine] = .dead
        machines.drop(machine, in: log)
        advance(to: 5)
        expectEqual(log.lines, ["dropped"])
    }

    @Test func messages_areCounted_whileTheyAreInTheNetwork() {
        machines.send(to: machine, after: .seconds(1)) { log in log.lines.append("message") }
        expectEqual(machines.messageCount, 1)

        machines.links[machine] = .frozen
        advance(to: 2)
        expectEqual(machines.messageCount, 0)

        machines.links[machine] = .running
        machines.release(machine)
        expectEqual(machines.messageCount, 1)

        advance(to: 2)
        expectEqual(machines.messageCount, 0)
        expectEqual(log.lines, ["message"])
    }
}
