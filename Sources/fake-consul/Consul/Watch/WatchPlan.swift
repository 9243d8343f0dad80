// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// `consul watch`: reports the result of a blocking query, and then every change to it.
struct WatchPlan: CommandPlan {
    var pendingWork = PendingWork<WatchPlan>()
    let subject: WatchSubject
    /// True if a child process receives the reports. Otherwise the command prints the first one and exits.
    let hasHandler: Bool
    private(set) var state = WatchState()

    /// Consul's command sends no `wait`, and gets this default.
    private static let waitTime = Duration.seconds(300)

    mutating func begin() {
        poll()
    }

    private mutating func poll() {
        sendBlockingQuery(subject.path, subject.query, after: state.index, upTo: Self.waitTime) {
            $0.handleResponse($1)
        }
    }

    private mutating func handleResponse(_ response: PlanResponse) {
        let now = pendingWork.now
        let body = Array(response.text.utf8)
        switch state.handle(status: response.status, index: response.index, body: body, for: subject, at: now) {
        case .query:
            poll()
        case .call(let result) where hasHandler:
            act(.start(input: result.orderedJSON + "\n", variables: ["CONSUL_INDEX=\(response.index)"]))
        case .call(let result):
            act(.print(result.pretty(indentation: "    ")))
            act(.end(0))
        case .retry(let delay):
            let head = "\(Timestamp.rfc3339(seconds: now.seconds)) [ERROR] watch.watch: Watch errored: "
            let reason = GoQuote.quote(response.failure ?? "invalid JSON")
            act(.printError(head + "type=\(subject.type) error=\(reason) retry=\(GoDuration.format(delay))"))
            wait(delay) { $0.poll() }
        }
    }

    mutating func childExited(_ failure: String?) {
        guard let failure else { return poll() }
        act(.printError(failure))
        act(.end(1))
    }

    mutating func interrupted() {
        act(.signalChild(SIGTERM))
        act(.end(0))
    }
}
