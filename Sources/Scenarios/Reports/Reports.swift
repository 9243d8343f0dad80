// SPDX-License-Identifier: MIT

import FakeConsul

/// Results in JUnit's XML format, for CI systems.
package enum JUnit {
    /// One check, as a test case.
    package struct Check {
        let name: String
        /// Nil if the check does not apply. The details then say why.
        package let verdict: Verdict?
        let details: String
        package var duration: Duration?

        package init(_ name: String, _ verdict: Verdict?, details: String = "") {
            self.name = name
            self.verdict = verdict
            self.details = details
        }
    }

    /// A failed check is a `failure`, and an inconclusive one an `error`, or `skipped` if the user allows it. The
    /// evidence of a pass is its output.
    ///
    /// - Parameters:
    ///   - raftMultipliers: the multipliers of the clusters that the tests ran on.
    ///   - isOfCopy: true if those clusters were copies of a real datacenter.
    package static func xml(
        _ title: String,
        raftMultipliers: [Int],
        isOfCopy: Bool = false,
        allowsInconclusive: Bool,
        _ checks: [Check]
    ) -> String {
        let title = escape(title)
        let results = checks.map { element(for: $0, allowsInconclusive: allowsInconclusive) }
        var xml = declaration
        if isOfCopy {
            xml += "<!-- \(DatacenterCopy.reportWarning) -->\n"
        }

        xml += "<testsuite name=\"\(title)\" tests=\"\(checks.count)\""
        for (attribute, tag) in [("failures", "<failure"), ("errors", "<error"), ("skipped", "<skipped")] {
            xml += " \(attribute)=\"\(results.count { $0.hasPrefix(tag) })\""
        }
        xml += ">\n"

        if !raftMultipliers.isEmpty {
            let value = Set(raftMultipliers).sorted().map(String.init).joined(separator: ",")
            xml += "  <properties><property name=\"raft_multiplier\" value=\"\(value)\"/></properties>\n"
        }

        for (check, result) in zip(checks, results) {
            let time = check.duration.map { " time=\"\(JSONValue.seconds($0).compact)\"" } ?? ""
            xml += "  <testcase classname=\"\(title)\" name=\"\(escape(check.name))\"\(time)>\n"
            xml += "    \(result)\n  </testcase>\n"
        }

        return xml + "</testsuite>\n"
    }

    /// Returns one document with the suites of several.
    static func xml(joining documents: [String]) -> String {
        declaration + "<testsuites>\n" + documents.map { $0.dropFirst(declaration.count) }.joined() + "</testsuites>\n"
    }

    private static let declaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

    private static func element(for check: Check, allowsInconclusive: Bool) -> String {
        let details = escape(check.details)
        let reason = escape(check.verdict?.reason ?? "")
        return switch check.verdict {
        case nil: "<skipped message=\"\(details)\"/>"
        case .passed: "<system-out>\(reason)</system-out>"
        case .failed: "<failure message=\"\(reason)\">\(details)</failure>"
        case .inconclusive where allowsInconclusive: "<skipped message=\"inconclusive: \(reason)\"/>"
        case .inconclusive: "<error message=\"inconclusive: \(reason)\">\(details)</error>"
        }
    }

    private static func escape(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": escaped += "&amp;"
            case "<": escaped += "&lt;"
            case ">" where escaped.hasSuffix("]]"): escaped += "&gt;"
            case "\"": escaped += "&quot;"
            case "\n", "\t": escaped += "&#\(scalar.value);"
            // XML allows no other control characters, not even escaped.
            case "\u{0}"..<" ", "\u{fffe}", "\u{ffff}": escaped += "?"
            default: escaped.unicodeScalars.append(scalar)
            }
        }

        return escaped
    }
}

extension Verdict {
    /// Returns the same verdict with another text.
    package func mappingReason(_ transform: (String) -> String) -> Verdict {
        switch self {
        case .passed(var evidence):
            evidence.summary = transform(evidence.summary)
            return .passed(evidence)
        case .failed(let reason):
            return .failed(transform(reason))
        case .inconclusive(let reason):
            return .inconclusive(transform(reason))
        }
    }
}

extension ScenarioRun {
    /// The report as JSON.
    public var json: String { value.compact }

    /// A self-contained HTML report.
    public var html: String { HTMLReport.html("report.html", json: value.compact) }

    /// The report in the JUnit XML format, for CI systems.
    public var junit: String {
        // The text report lacks these lines, because they precede it on the terminal.
        let output = (scenario.command == nil ? [] : code?.replicas.last?.output ?? []).map {
            "\n    \(tenths($0))  \(hidingSecrets(in: $1))"
        }.joined()
        let details = description + (output.isEmpty ? "" : "\n  Output of the command:" + output)
        let failed = findings.map {
            Check(
                name: $0.what.hasPrefix(ProgramSet.commandFailure) ? Check.command : $0.what,
                verdict: .failed($0.text)
            )
        }
        var checks = allChecks.filter { check in !failed.contains { $0.name == check.name } } + failed
        if problem != nil {
            checks.removeAll { !$0.verdict.isPass && !$0.verdict.isFailure }
        }
        // Each failure must count once.
        let hasNotConverged = problem?.kind.isFailure == true
        if hasNotConverged || checks.allSatisfy(\.verdict.isPass) {
            checks.append(
                Check(
                    name: "the scenario",
                    verdict: hasNotConverged ? .failed(failures.last ?? "") : verdict
                )
            )
        }
        return JUnit.xml(
            title,
            raftMultipliers: [raftMultiplier],
            isOfCopy: !scenario.copyOf.isEmpty,
            allowsInconclusive: allowsInconclusive && !isAborted,
            checks.map {
                JUnit.Check(hidingSecrets(in: $0.name), $0.verdict.mappingReason(hidingSecrets), details: details)
            }
        )
    }

    private var value: JSONValue {
        var members: [(name: String, value: JSONValue)] = [
            ("scenario", .string(title)),
            (
                "summary",
                .string(scenario.summary + (scenario.copyOf.isEmpty ? "" : " " + DatacenterCopy.reportWarning))
            ),
            ("seed", .number("\(seed)")),
            ("verdict", .string(verdict.name)),
            ("reason", .string(verdict.reason)),
            ("duration", .string(GoDuration.format(duration))),
            ("seconds", .seconds(duration)),
            ("command", .string(command)),
            ("raft_multiplier", .number(raftMultiplier)),
            ("trace", .string(traceHash)),
            ("agents", .array(record.agents.indices.map(agent))),
            ("instances", .array(record.instances.map(instance))),
            ("loads", .array(scenario.loads.indices.map(load) + requestsOfCode)),
            ("replicas", .array((code?.replicas ?? []).map(replica))),
            ("probes", .array((code?.probes ?? []).map(probe))),
            ("all_events", .array((code?.timeline ?? []).map { .array([.seconds($0), .string($1), .string($2)]) })),
            ("watches", lines(Array(timeline.watchEvents.prefix(Self.maxNotifications)))),
            ("notifications", lines(Array(record.notifications.prefix(Self.maxNotifications)))),
            ("charts", .array(record.alerts?.charts ?? [])),
            ("warnings", .array(warnings.map(JSONValue.string))),
            ("faults", .array(timeline.faults.map { band($0) })),
            ("links", .array(record.links.map(change))),
            ("steps", .array(steps)),
            ("locks", .array((timeline.locks + (code?.locks ?? [])).map(lock))),
            ("expectations", .array(scenario.expectations.indices.map(expectation) + otherFindings)),
        ]

        if let healedAt = record.healedAt {
            members.append(("healed_at", .seconds(healedAt)))
        }

        // These have stand-ins for their secrets, because they must identify the run, and reproduce it.
        let exact = ["scenario", "command"]
        return .object(
            members.map { name, value in
                (name, exact.contains(name) ? value : value.mappingTexts { hidingSecrets(in: $1) })
            }
        )
    }

    private func agent(_ number: Int) -> JSONValue {
        [
            "name": .string(record.agents[number].name),
            "datacenter": .string(record.agents[number].datacenter),
            "role": record.agents[number].isServer ? "server" : "client",
            "states": .array(timeline.states[number].map(\.json)),
        ]
    }

    private func instance(_ instance: ClusterInspector.ServiceInstance) -> JSONValue {
        let states = instance.states.map { since, phase, term in
            Timeline.State(since: max(.zero, since - record.startedAt), phase: phase, term: term, server: nil).json
        }
        return [
            "name": .string(instance.name),
            "service": .string(instance.service),
            "at": .string(instance.agent),
            "datacenter": .string(instance.datacenter),
            "http": .string(instance.address),
            "role": "instance",
            "states": .array(states),
            "calls": load(instance.name, "", clients: 1, events(record.calls[instance.name] ?? [])),
        ]
    }

    private func replica(_ replica: CodeReport.ReplicaReport) -> JSONValue {
        [
            "name": .string(replica.name),
            "at": .string(replica.agent.name),
            "datacenter": .string(replica.agent.datacenter),
            "states": .array(replica.states.map(\.json)),
            "output": lines(replica.output),
        ]
    }

    private func lines(_ output: [(at: Duration, text: String)]) -> JSONValue {
        .array(output.map { .array([.seconds($0), .string($1)]) })
    }

    private func probe(_ report: CodeReport.ProbeReport) -> JSONValue {
        let probe = report.probe
        let clients = scenario.replicas(named: probe.target)?.count ?? 0
        let passes: [JSONValue] = report.passes.map {
            ["replica": .string($0), "from": .seconds($1), "to": .seconds($2)]
        }
        let samples = load(probe.name, probe.source.json.memberText, clients: clients, report.samples)
        let own: JSONValue = [
            "passes": .array(passes),
            "values": .array(values(of: probe)),
            "is_counted": .bool(report.isCounted),
        ]
        return .object(samples.members + own.members)
    }

    /// Returns the periods in which each replica had a value. Empty unless an expectation is about the probe's value.
    private func values(of probe: Probe) -> [JSONValue] {
        var samples: [Sample] = []
        var failures: [(at: Duration, expectation: Expectation)] = []
        for case (let index, let expected?) in record.resolved.expectations.enumerated()
        where expected.condition.measure == .value && expected.condition.subject == probe.name {
            guard case .series(let series)? = record.history.observations[index], case .polls(let all) = series.samples
            else { continue }

            samples = all
            failures += checks[index].failedAt.map { [($0, expected.expectation)] } ?? []
        }

        // A label names its replica.
        var periods: [(text: Sample.Text, from: Duration, to: Duration)] = []
        var open: [String: Int] = [:]
        for (sample, next) in zip(samples, samples.dropFirst().map(\.at) + [duration]) where next > .zero {
            open = open.filter { label, _ in sample.texts.contains { $0.label == label } }
            for text in sample.texts {
                let position = open[text.label] ?? periods.count
                periods += position == periods.count ? [(text, max(.zero, sample.at), next)] : []
                periods[position].to = next
                open[text.label] = position
            }
        }

        return periods.enumerated().compactMap { position, period -> JSONValue? in
            let hasFailed = failures.contains { time, expectation in
                (period.from...period.to).contains(time) && !expectation.accepts(Sample(texts: [period.text]))
            }
            guard hasFailed || position < Self.maxValues else { return nil }
            return [
                "value": .string(period.text.label),
                "from": .seconds(period.from),
                "to": .seconds(period.to),
                "has_failed": .bool(hasFailed),
            ]
        }
    }

    /// The requests of each replica to Consul.
    private var requestsOfCode: [JSONValue] {
        let names = scenario.replicaNames
        let requests = Dictionary(grouping: code?.requests ?? [], by: \.load)
        return requests.sorted { $0.key < $1.key }.map { load(names[$0], "to Consul", clients: 1, $1) }
    }

    private func band(_ fault: Timeline.Span) -> JSONValue {
        [
            "what": .string(fault.what),
            "detail": .string(fault.detail),
            "summary": fault.summary.map { .string($0) } ?? .null,
            "agents": .array(fault.agents.map { .string($0) }),
            "from": .seconds(fault.from),
            "to": .seconds(fault.to ?? duration),
        ]
    }

    private func change(_ links: (at: Duration, changed: [[String]])) -> JSONValue {
        .array([.seconds(links.at), .array(links.changed.map { .array($0.map { .string($0) }) })])
    }

    private func lock(_ lock: Timeline.Span) -> JSONValue {
        [
            "key": .string(lock.what),
            "holder": .string(lock.agents.first ?? ""),
            "from": .seconds(lock.from),
            "to": .seconds(lock.to ?? duration),
        ]
    }

    /// The steps, and the loads that started during the scenario.
    private var steps: [JSONValue] {
        let steps = timeline.steps.map {
            (at: $0.at, what: scenario.steps[$0.step].what, part: "step[\($0.step)]")
        }
        let loads = lateLoads.map { late in
            (at: late.at, what: "\(scenario.loads[late.load].name) started", part: "load[\(late.load)]")
        }
        let all = loads.isEmpty ? steps : (steps + loads).sorted { ($0.at, $0.part) < ($1.at, $1.part) }
        return all.map { at, what, part in
            ["at": .seconds(at), "what": .string(what), "line": .number(scenario.source.line(of: part))]
        }
    }

    private func expectation(_ number: Int) -> JSONValue {
        let check = checks[number]
        return [
            "what": .string(scenario.expectations[number].text),
            "verdict": .string(check.verdict.name),
            "reason": .string(check.verdict.reason),
            "at": check.failedAt.map { .seconds($0) } ?? .null,
            "line": .number(scenario.source.line(of: "expect[\(number)]")),
        ]
    }

    private var otherFindings: [JSONValue] {
        let failed = findings.map { (Check(name: $0.text, verdict: .failed("")), $0.at) }
        return (failed + otherChecks.map { ($0, duration) }).map { check, time in
            [
                "what": .string(check.name),
                "verdict": .string(check.verdict.name),
                "reason": .string(check.verdict.reason),
                "at": .seconds(time),
                "line": .number(0),
            ]
        }
    }

    private static let maxFailures = 200
    private static let maxNotifications = 1_000
    private static let maxValues = 1_000
    private static let slots = 120

    private func load(_ number: Int) -> JSONValue {
        let load = scenario.loads[number]
        return self.load(
            load.name,
            load.clients.json.memberText,
            clients: load.clients.count,
            record.requests.filter { $0.load == number }
        )
    }

    /// Converts journal entries to the request events of a client.
    private func events(_ requests: [JournalEntry]) -> [RequestEvent] {
        requests.flatMap { request -> [RequestEvent] in
            let at = request.at - record.startedAt
            guard at >= .zero, at < duration else { return [] }

            let sent = RequestEvent(at: at, load: 0, client: 0, response: nil)
            guard let took = request.duration else { return [sent] }

            let message = "\(request.method) \(request.path): \(request.explanation)"
            let response = RequestEvent.Response(
                isError: request.isShownAsFailed,
                status: request.status ?? 0,
                took: took,
                message: String(message.prefix(200))
            )

            return [sent, RequestEvent(at: at + took, load: 0, client: 0, response: response)]
        }
    }

    private func load(
        _ name: String,
        _ what: String,
        clients: Int,
        _ events: [RequestEvent]
    ) -> JSONValue {
        let slot = max(.seconds(1), duration / Self.slots)
        var slots: [Int: (requests: Int, errors: Int, slowest: Duration)] = [:]
        var failures: [JSONValue] = []
        for event in events {
            // A response belongs to the time of its request, so that each request is drawn once.
            guard event.countsAt >= .zero else { continue }

            let slotIndex = Int(event.countsAt / slot)
            guard let response = event.response else {
                slots[slotIndex, default: (0, 0, .zero)].requests += 1
                continue
            }

            slots[slotIndex, default: (0, 0, .zero)].slowest = max(slots[slotIndex]?.slowest ?? .zero, response.took)
            guard response.isError || response.isShownAsFailed else { continue }

            // A blocking query can begin long before the fault that ends it, so it moves to the time of its failure.
            let sent = event.at - response.took - response.blockedFor
            if !response.isUnsent, sent >= .zero {
                slots[Int(sent / slot)]?.requests -= 1
            }
            slots[slotIndex]?.requests += 1
            slots[slotIndex]?.errors += 1
            guard failures.count < Self.maxFailures, !response.isUnsent else { continue }

            let parts = response.message.split(separator: ": ", maxSplits: 1).map { JSONValue.string(String($0)) }
            failures.append(
                .array([
                    .seconds(event.countsAt),
                    .number(event.client + 1),
                    parts.first ?? "",
                    .number(response.status),
                    parts.last ?? "",
                    .seconds(response.took),
                ])
            )
        }

        let counts = slots.keys.sorted().map { slotIndex in
            let slot = (at: slot * slotIndex, sums: slots[slotIndex] ?? (0, 0, .zero))
            return JSONValue.array([
                .seconds(slot.at),
                .number(slot.sums.requests),
                .number(slot.sums.errors),
                .seconds(slot.sums.slowest),
            ])
        }

        return [
            "name": .string(name),
            "what": .string(what),
            "clients": .number(clients),
            "requests": .number(slots.values.reduce(0) { $0 + $1.requests }),
            "errors": .number(slots.values.reduce(0) { $0 + $1.errors }),
            "slot": .seconds(slot),
            "slots": .array(counts),
            "failures": .array(failures),
        ]
    }
}

extension Timeline.State {
    /// The state as `[since, phase, term]`, followed for a client agent by the server that it uses.
    fileprivate var json: JSONValue {
        .array(
            [
                .seconds(since),
                .string(phase.rawValue),
                .number("\(term)"),
            ] + (server.map { [.number("\($0)")] } ?? [])
        )
    }
}
