// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Completes the drafts of one bug to scenario files.
struct ScenarioWriter {
    private typealias Members = [(name: String, value: JSONValue)]

    let exam: Exam
    let destination: ScenarioSaver.Destination
    let plan: TestCase.Planner
    let bug: ExamReport.Finding
    let schedule: RunSchedule
    let record: RunRecord

    /// Long blocks get a line for each field, as long as the file has no more lines than this.
    private static let preferredLineCount = 15
    private static let programToken = "11111111-1111-1111-1111-111111111111"

    /// The file's name without its extension, such as `no-timeout`.
    var title: String { bug.rule.slug }

    var trafficProbe: JSONValue? {
        exam.trafficURL.map { ["name": "traffic", "of": .string(ScenarioDraft.program), "get": .string($0)] }
    }

    /// Returns a probe that reads `-state`.
    func stateProbe(_ name: String, of target: String, _ fields: [(name: String, value: JSONValue)]) -> JSONValue {
        var members: Members = [("name", .string(name)), ("of", .string(target))]
        switch exam.state {
        case .url(let url)?: members.append(("get", .string(url)))
        case .file(let path)?: members.append(("file", .string(path)))
        case .command(let command)?: members.append(("command", .string(command)))
        case nil: break
        }
        return .object(members + fields)
    }

    /// Returns the draft's own probe, and those that give the program the same work as in the exam.
    private func probes(of draft: ScenarioDraft) -> [JSONValue] {
        let isTraffic = draft.probe?["name"] == "traffic"
        var probes = [isTraffic ? nil : trafficProbe, draft.probe].compactMap { $0 }
        switch exam.state {
        case .url?, .command?:
            // A program may read Consul only when its state is read.
            probes += draft.probe == nil || isTraffic ? [stateProbe("state", of: ScenarioDraft.program, [])] : []
        case .file?, nil:
            break
        }
        return probes
    }

    /// Reads the draft's file as `scenario run` would.
    func scenario(for draft: ScenarioDraft) throws -> Scenario {
        try destination.prepare(Scenario(parsing: text(of: draft), name: destination.path(of: title)))
    }

    func text(of draft: ScenarioDraft) -> String {
        let flags = ShellCommand.line(destination.flags, hiding: .ofEnvironment)
        let summary = "A regression test for the bug '\(bug.rule.name)', from the exam's test case \(bug.testCases[0])."
        var fields: Members = [("summary", .string(summary + (flags.isEmpty ? "" : " Run it with " + flags)))]
        if let directory = destination.relativePath(to: ".") {
            fields.append(("directory", .string(directory)))
        }
        fields += clusterFields(for: draft)
        if let seed = draft.seed {
            fields.append(("seed", .number("\(seed)")))
        }
        if let duration = draft.duration {
            fields.append(("duration", .string(GoDuration.format(duration))))
        }

        var blocks: Members = configuration.map { [("config", $0)] } ?? []
        blocks += (configuredServices + record.inventedServices).map { ("instances", $0) }
        blocks += setup(of: draft).map { ("given", Given($0).json) }
        blocks.append(("program", program(of: draft)))
        blocks += probes(of: draft).map { ("probe", $0) }
        blocks += draft.steps.map { ("step", block(for: $0)) }
        blocks += (draft.expectations + draft.preconditions).map { ("expect", $0) }
        return layout(fields, blocks)
    }

    private func layout(_ fields: Members, _ blocks: Members) -> String {
        var lines = blocks.map { "\($0.name) \($0.value.hclBlock(width: .max))" }
        var room = Self.preferredLineCount - fields.count - blocks.count
        for index in lines.indices.sorted(by: { lines[$0].count > lines[$1].count }) {
            let wrapped = "\(blocks[index].name) \(blocks[index].value.hclBlock())"
            let added = wrapped.count(where: \.isNewline)
            if added <= room {
                lines[index] = wrapped
                room -= added
            }
        }

        let firstStep = blocks.firstIndex { $0.name == "step" }
        for index in [firstStep, 0].compactMap({ $0 }).prefix(max(0, room)) {
            lines.insert("", at: index)
        }
        let text = (fields.map { "\($0.name) = \($0.value.hcl)" } + lines).joined(separator: "\n")
        return escapingInterpolations(in: text) + "\n"
    }

    /// Inside `${…}`, HCL reads no escapes, and doesn't end the string. A plain variable needs neither.
    private func escapingInterpolations(in text: String) -> String {
        let parts = text.split(separator: "${", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts[0])) { result, part in
            let isPlain = part.first { #"{}"\"#.contains($0) } == "}"
            return result + (isPlain ? "${" : #"$\u007b"#) + String(part)
        }
    }

    /// The duration follows the action, as in a sentence.
    private func block(for step: Step) -> JSONValue {
        var members = step.json.members
        if case .put(_, "") = step.action {
            members.append(("value", ""))
        }
        let last = ["for", "optional"]
        return .object(members.filter { !last.contains($0.name) } + members.filter { last.contains($0.name) })
    }

    // MARK: The cluster

    private var settings: JSONValue { destination.cluster.json["config"] ?? .null }

    private func clusterFields(for draft: ScenarioDraft) -> Members {
        guard destination.flags.isEmpty else { return [] }

        var cluster = destination.cluster
        // The exam has spare client agents, which a fault of the search can name.
        let highest = draft.wordsOfFaults.filter { $0.first == "c" }.compactMap { UInt8($0.dropFirst()) }.max() ?? 0
        if highest > exam.replicas, cluster.datacenters.isEmpty {
            cluster.clients = max(cluster.clients, Int(highest))
        }
        cluster.configuration = ""
        cluster.token = settings["acl"]?["tokens"]?["initial_management"]?.text ?? ""
        if !cluster.seedData.isEmpty {
            cluster.seedData = destination.relativePath(to: cluster.seedData) ?? "."
        }
        return cluster.json.members
    }

    /// The settings without the instances, which only get machines of their own in `instances` blocks.
    private var configuration: JSONValue? {
        let simulation = (settings["simulation"]?.members ?? []).filter {
            $0.name != "instances" && $0.name != "instance_counts"
        }
        var members = settings.members.filter { $0.name != "simulation" }
        if !simulation.isEmpty {
            members.append(("simulation", .object(simulation)))
        }
        return members.isEmpty || !destination.flags.isEmpty ? nil : .object(members)
    }

    private var configuredServices: [JSONValue] {
        destination.cluster.configuredInstances.map { .object([("name", .string($0.name))] + $0.value.members) }
    }

    // MARK: The program

    /// The requests that create the token of `-token-rules`.
    var tokenCreation: [Action] {
        guard let rules = exam.tokenRules else { return [] }

        let policy: JSONValue = ["Name": "program", "Rules": .string(rules)]
        let token: JSONValue = ["SecretID": .string(Self.programToken), "Policies": .array([["Name": "program"]])]
        return [
            .request("PUT /v1/acl/policy", body: policy.compact), .request("PUT /v1/acl/token", body: token.compact),
        ]
    }

    private func setup(of draft: ScenarioDraft) -> [Action] {
        let indexes: [Action] = draft.hasLargeIndexes ? [.fault(.untidy(.largeIndexes))] : []
        let command: [Action] = exam.setupCommand.isEmpty ? [] : [.run(exam.setupCommand)]
        return indexes + tokenCreation + command
    }

    private func program(of draft: ScenarioDraft) -> JSONValue {
        let replicas = draft.replicas ?? exam.replicas
        // The faults aim at the first replica, so that has to win the election.
        let needsHeadStart = replicas > 1 && plan.usage.usesLocks && !(schedule.startsAllAtOnce && exam.replicas > 1)
        let delay = needsHeadStart ? "[ $REPLICA = replica-1 ] || sleep 5; exec " : ""

        var members: Members = [("name", .string(ScenarioDraft.program)), ("command", .string(delay + exam.name))]
        if replicas > 1 {
            members.append(("replicas", .number(replicas)))
        }
        if exam.tokenRules != nil {
            members.append(("token", .string(Self.programToken)))
        }
        if plan.usage.lifetime != nil {
            members.append(("job", .bool(true)))
        }
        members.append(("restart", plan.usage.lifetime == nil ? "always" : "on_failure"))
        if let readiness = draft.readiness {
            members.append(("ready", .string(readiness)))
        }
        return .object(members)
    }
}
