// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// A client that writes keys sequentially through one agent, like the driver of the measurements. Each write starts 50
/// ms after the previous one completed or timed out.
final class KeyWriter {
    private let lab: ClusterLab
    let agent: Int
    private let timeout: Duration
    private var number = 0
    private var isRunning = true
    private(set) var successes: [Instant] = []
    private(set) var texts: [String: Int] = [:]

    /// - Parameter timeout: how long the client waits for a response.
    init(_ lab: ClusterLab, at agent: Int, timeout: Duration = .seconds(9)) {
        self.lab = lab
        self.agent = agent
        self.timeout = timeout
        write()
    }

    func stop() {
        isRunning = false
    }

    /// Returns the time without a successful write around this moment, or nil if no write succeeded after it.
    func gap(around moment: Instant) -> Duration? {
        guard let next = successes.first(where: { $0 > moment }) else { return nil }
        return next - (successes.last { $0 <= moment } ?? moment)
    }

    private func write() {
        guard isRunning else { return }

        number += 1
        let attempt = number
        let id = lab.world.send(
            "PUT",
            "/v1/kv/writer-\(agent)",
            "\(attempt)",
            at: agent
        ) { [self] response in
            ended(attempt)
            if response?.status == .ok {
                successes.append(lab.now)
            } else if let response {
                texts[response.text, default: 0] += 1
            }
        }

        lab.after(timeout) { [self] in
            guard attempt == number, !isOver(attempt) else { return }
            lab.world.hangUp(id)
            ended(attempt)
        }
    }

    private var over = 0

    private func isOver(_ attempt: Int) -> Bool {
        over >= attempt
    }

    private func ended(_ attempt: Int) {
        guard over < attempt else { return }
        over = attempt
        lab.after(.milliseconds(50)) { [self] in write() }
    }
}
