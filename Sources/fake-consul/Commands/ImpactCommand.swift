// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let impact: Subcommand = Subcommand("impact", action: analyzeImpact)

    private static func analyzeImpact(_ call: CommandCall) throws {
        try call.rejectArguments()
        guard call.values["from"] != nil || call.values["hcl"] != nil else {
            throw CommandError("Expected a cluster to analyze: pass a snapshot with -from")
        }
        guard let seed = UInt64(exactly: try call.integer("seed") ?? 1) else {
            throw CommandError("-seed: must not be negative")
        }

        if let source = call.values["from"] {
            try announceCopy(of: source, call)
        }

        let configuration: AgentConfiguration
        do throws(FakeConsulError) {
            configuration = try Testbed.configuration(
                call.list("hcl").joined(separator: "\n"),
                simulation: .object(call.values["from"].map { [("from", .string($0))] } ?? []),
                readDatacenter: DatacenterSource.read
            )
        } catch {
            throw CommandError(error.reason)
        }

        let names = { (flag: String) in call.list(flag).flatMap { $0.split(separator: ",").map(String.init) } }
        var analysis = try ImpactAnalysis(by: call.values["by"] == nil ? nil : names("by"), allowing: names("allow")) {
            Testbed(configuration, seed: seed, isObserved: false)
        }

        ProgressReporter.show(Progress(total: analysis.simulationCount, unit: "simulation")) {
            analysis.measure(progress: $0.record)
        }

        let lines = call.isJSON ? [analysis.json] : Terminal.table(analysis.table) + [""] + analysis.notes
        lines.forEach(Terminal.print)
        if !analysis.passed {
            throw CommandError("", status: 2)
        }
    }
}
