// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let impact: Subcommand = Subcommand("impact", action: analyzeImpact)

    private static func analyzeImpact(_ call: CommandCall) throws {
        try call.rejectSourceArgument()
        let cluster = try ClusterOptions(call)
        guard !cluster.settings.members.isEmpty else {
            throw CommandError("Expected a cluster to analyze: pass a snapshot with -from")
        }

        let reports = try ReportFiles(call, json: \ImpactAnalysis.json, junit: \ImpactAnalysis.junit)
        try cluster.announceCopy(for: call)

        let seed = cluster.seed ?? 1
        let configuration = try cluster.configuration()

        let names = { (flag: String) in call.list(flag).flatMap { $0.split(separator: ",").map(String.init) } }
        var analysis = try ImpactAnalysis(by: call.values["by"] == nil ? nil : names("by"), allowing: names("allow")) {
            EmbeddedTestbed(configuration, seed: seed, isObserved: false)
        }

        ProgressReporter.show(Progress(total: analysis.simulationCount, unit: "simulation")) {
            analysis.measure(progress: $0.record)
        }

        analysis.allowsInconclusive = call.allowsInconclusive
        try reports.write(analysis)
        let lines = call.isJSON ? [analysis.json] : Terminal.table(analysis.table) + [""] + analysis.notes
        lines.forEach(Terminal.print)
        try call.requirePass(analysis.verdict)
    }
}
