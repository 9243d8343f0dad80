// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Replays the recorded runs of Consul's CLI commands, using the built executable and an agent in this process.
@Suite(.liveOverlapping)
struct CommandContractTests {
    static func cases(of releases: [String]) -> [ContractCase] {
        ContractCase.all(in: ["cli", "operator"], of: releases).filter(\.hasCommands)
    }

    @Test(arguments: cases(of: [ContractCase.defaultRelease]))
    func commandsPrintWhatConsulsDo(_ contract: ContractCase) async throws {
        let ports = JSONValue.object([
            ("ports", .object([("http", .number("0")), ("dns", .number("-1"))]))
        ])
        let configuration = ContractRun.merge(try ContractRun.configuration(of: contract), ports)
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }

        // The recorded agent had just started. Here, the first command may be slow to start.
        let consul = try await FakeConsul.startForPrograms(
            .init(
                configuration: configuration.canonicalText,
                consulVersion: ConsulRelease(contract.release),
                clock: .manual
            )
        )

        let status = try await consul.send("GET", "/v1/catalog/nodes")
        let start = status.headers.first { $0.name == "X-Consul-Index" }.flatMap { UInt64($0.value) } ?? 0
        var run = CommandContractRun(
            address: consul.address,
            release: contract.release,
            folder: folder,
            comparer: ContractComparer(
                startIndex: start,
                ports: ContractRun.ports,
                temporaryFolder: folder.path
            )
        )

        for (number, step) in contract.steps.enumerated() {
            do {
                if step.kind == "cli" {
                    try await run.run(step)
                } else {
                    let body = step.request["body"].map { Array($0.canonicalText.utf8) } ?? []
                    let method = step.request["method"]?.text ?? "GET"
                    let path = step.request["path"]?.text ?? ""
                    let status = step.expected?["status"]?.integer
                    try await expectEqual(consul.send(method, path, body: body).status, status)
                }
            } catch {
                let arguments = step.json["args"]?.elements.compactMap(\.text) ?? []
                Issue.record("step \(number + 1): consul \(arguments.joined(separator: " ")): \(error)")
            }
        }

        await consul.stop()
    }
}

/// A running case, with the values that its steps have saved.
private struct CommandContractRun {
    let address: String
    let release: String
    let folder: URL
    var comparer: ContractComparer
    private var saved: [String: String] = [:]

    init(address: String, release: String, folder: URL, comparer: ContractComparer) {
        self.address = address
        self.release = release
        self.folder = folder
        self.comparer = comparer
        saved["tmp"] = folder.path
    }

    mutating func run(_ step: ContractStep) async throws {
        for (name, text) in texts(of: step, "files") {
            try Data(text.utf8).write(to: folder.appendingPathComponent(name))
        }

        let agent = ["CONSUL_HTTP_ADDR": address, ConsulRelease.environmentVariable: release]
        let environment = agent.merging(texts(of: step, "env")) { $1 }
        let outcome = try await BuiltCommand.run(
            (step.json["args"]?.elements ?? []).map { fill($0.text ?? "") },
            environment: environment,
            input: fill(step.json["stdin"]?.text ?? ""),
            in: folder
        )

        for (name, pattern) in texts(of: step, "save") {
            saved[name] = Self.match(String(pattern.drop { $0 != ":" }.dropFirst()), in: outcome.output)
        }

        let status = step.expected?["exit"]?.integer ?? 0
        guard outcome.status == status else {
            throw Mismatch("exit status: expected \(status), got \(outcome.status): \(outcome.errors)")
        }

        for (name, text) in [("stdout", outcome.output), ("stderr", outcome.errors)] {
            let want = step.expected?[name]?.elements.compactMap(\.text) ?? []
            try comparer.compare(text, to: want, named: name, step: step)
        }
    }

    /// Returns the fields of an object whose values are strings.
    private func texts(of step: ContractStep, _ name: String) -> [(String, String)] {
        (step.json[name]?.members ?? []).map { ($0.name, fill($0.value.text ?? "")) }
    }

    private func fill(_ text: String) -> String {
        saved.reduce(text) { $0.replacingOccurrences(of: "${\($1.key)}", with: $1.value) }
    }

    private static func match(_ pattern: String, in text: String) -> String? {
        let whole = NSRange(text.startIndex..., in: text)
        let found = try? NSRegularExpression(pattern: pattern).firstMatch(in: text, range: whole)
        return found.flatMap { Range($0.range(at: 1), in: text) }.map { String(text[$0]) }
    }
}
