// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static let replay: Subcommand = Subcommand("replay", action: replay)

    private static func replay(_ call: CommandCall) throws {
        let path = try call.requiredArgument("a recording file")
        let limit = try call.values["until"].map { text in
            guard let limit = Duration(goText: text), limit >= .zero else {
                throw CommandError("-until: must be a duration such as 12.3s, not \(text)")
            }
            return limit
        }

        let rate = try call.number("rate")
        if let rate, rate <= 0 {
            throw CommandError("-rate: must be greater than 0")
        }

        let port = try call.integer("http-port") ?? 8500
        guard (0...65535).contains(port) else {
            throw CommandError("-http-port: must be between 0 and 65535")
        }

        let recording = try Recording(path: path)
        // The list comes first, because this release may be unable to simulate the recorded cluster.
        if recording.isOfOtherRelease {
            printInputs(of: recording, upTo: limit)
        }

        let replay = try Replay(recording)
        Terminal.print("Replaying \(path): \(replay.summary)")
        if recording.isOfCopy {
            Terminal.printError(DatacenterCopy.recordingWarning)
        }

        let recorder = replay.recordTimeline()
        try run(replay, upTo: limit, text: call.values["until-trace"], rate: rate)

        if replay.difference != nil, !recording.isOfOtherRelease {
            printInputs(of: recording, upTo: limit)
        }

        recorder.timeline.lines.forEach(Terminal.print)
        if rate == nil, call.values["until-trace"] != nil {
            Terminal.print("Trace:")
            replay.events(last: 10).forEach(Terminal.print)
        }

        let time = GoDuration.format(replay.elapsed)
        Terminal.print(
            "\(counted(replay.requestCount, "request")) and \(counted(replay.eventCount, "event")) in \(time)"
        )

        if let ending = replay.endReason {
            Terminal.print("End of recording: \(ending)")
        }

        let verdict = replay.verdict
        // PASS would read as the result of the recorded test.
        Terminal.printReport(verdict.isPass ? "Replayed " + verdict.reason : verdict.description)

        if call.isOn("serve") {
            let token = try recording.managementToken()
            try replay.serve(port: port) { agents, simAddress in
                for agent in agents where !agent.address.isEmpty {
                    Terminal.print("\(agent.name): \(replay.isDown(agent.name) ? "down" : "http://" + agent.address)")
                }

                if !token.isEmpty {
                    Terminal.print("Token: \(token)")
                }

                Terminal.print("The clock is paused: fake-consul sim clock resume -sim-addr \(simAddress)")
            }
        }

        try call.requirePass(verdict)
    }

    private static func printInputs(of recording: Recording, upTo limit: Duration?) {
        Terminal.print((["Recorded inputs:"] + recording.inputLines(upTo: limit)).joined(separator: "\n  "))
    }

    /// Steps through the replay until it reaches the time limit, or an event that contains `text`.
    private static func run(
        _ replay: Replay,
        upTo limit: Duration?,
        text: String?,
        rate: Double?
    ) throws {
        let start = ContinuousClock.now
        var seen = replay.eventCount
        while try replay.step(upTo: limit) {
            if let rate {
                sleep(until: start + replay.elapsed / rate)
            }

            guard rate != nil || text != nil, replay.eventCount > seen else { continue }

            let events = replay.events(last: replay.eventCount - seen)
            seen = replay.eventCount

            if rate != nil {
                events.forEach(Terminal.print)
            }
            if let text, events.contains(where: { $0.contains(text) }) {
                return
            }
        }

        if let text {
            throw CommandError("No event contains '\(text)'")
        }
    }

    private static func sleep(until time: ContinuousClock.Instant) {
        let (seconds, attoseconds) = max(.zero, time - .now).components
        var pause = timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
        nanosleep(&pause, nil)
    }
}
