// SPDX-License-Identifier: MIT

import FakeConsul

/// The requests of a recording whose responses two runs could compare, and those that they could not.
struct ComparisonCoverage {
    /// The number of requests whose responses were compared.
    private(set) var comparedCount = 0
    /// The number of those that both releases rejected.
    private(set) var rejectedCount = 0
    /// The number of compared requests that show the program at work.
    private(set) var programCount = 0
    /// The number of those that at least one release accepted, with another status than 404.
    private(set) var acceptedCount = 0
    /// The requests that were not compared, not even when the client sent them another time. So this has neither a
    /// write that succeeded on a retry, nor the last blocking query of a watch.
    private(set) var uncompared: [String] = []

    /// What a request has in common with its repetitions.
    private struct Content: Hashable {
        let name: String
        let parameters: [Substring]
        let body: [UInt8]

        init(_ request: Request?, named name: String) {
            self.name = name
            parameters = (request?.rawQuery ?? "").split(separator: "&").filter {
                !$0.hasPrefix("index=") && !$0.hasPrefix("wait=") && !$0.hasPrefix("hash=")
            }
            body = request?.body ?? []
        }
    }

    init(of names: [Recording.RequestName], _ before: Rerun, _ after: Rerun) {
        var compared: Set<Content> = []
        var skipped: [Content] = []
        for (number, name) in names.enumerated() where !before.instanceCalls.contains(number) {
            let content = Content(before.requests[number], named: name.path)
            let old = before.responses[number] ?? .missing
            let new = after.responses[number] ?? .missing
            guard new.isComparable(with: old), !(old.isUnprocessed && new.isUnprocessed) else {
                skipped.append(content)
                continue
            }

            compared.insert(content)
            comparedCount += 1
            rejectedCount += old.isError && new.isError ? 1 : 0
            guard before.requests[number]?.isIncidental != true else { continue }

            programCount += 1
            acceptedCount += [old, new].contains { !$0.isError && $0.status != "404" } ? 1 : 0
        }

        uncompared = skipped.filter { !compared.contains($0) }.map(\.name)
    }
}

extension Request {
    /// True for an agent's own watch, a readiness probe or the web UI. They also occur if the program does nothing.
    fileprivate var isIncidental: Bool {
        let isWatch = method == .get && remoteAddress == Self.inProcessAddress && headers[.userAgent] == nil
        return isWatch || !path.starts(with: "/v1/".utf8) || path.starts(with: "/v1/status/".utf8)
    }
}

extension RerunResponse {
    /// True if the request was turned away before Consul could process it.
    fileprivate var isUnprocessed: Bool {
        // `/v1/agent/health/service` also uses 429 and 503, for a warning and a critical service.
        let isHealthStatus = { JSONValue.reading(body) != nil || message == "warning" || message == "critical" }
        if ["429", "502", "503", "504"].contains(status) {
            return !isHealthStatus()
        }
        return isError && message.hasPrefix("No known Consul servers")
    }
}
