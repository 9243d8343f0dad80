// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct CommandTableTests {
    @Test func everyCommand_hasOneNameAndASummary() {
        let commands = Subcommand.all(for: ["sim", "scenario", "alerts"])
        expectEqual(Set(commands.map(\.name)).count, commands.count)

        for command in commands {
            expect(!command.summary().isEmpty, "\(command.name)")
            // The agent and `run` describe themselves.
            expect(command.usage(), hasPrefix: "Usage: ", "\(command.name)")
        }
    }

    @Test func usage_hasNoSectionWithoutOptions() {
        let help = CommandHelp(summary: "Does it")
        expectEqual(help.usage(of: "x", [("Command Options", [])]), "Usage: x [options]\n\n  Does it.")
    }

    @Test func helpForDeployments_hasTheirDefaults_andOffersNoAgents() {
        let usage = Subcommand.faultCommands.first { $0.name == "sim deploy" }?.usage() ?? ""
        expect(usage.split(whereSeparator: \.isWhitespace).joined(separator: " "), contains: "Default: 5s")
        expect(!usage.contains("followers"), usage)
    }

    @Test func everyFlagOfAgents_isDescribed() {
        let described = CommandHelp(of: "agent").flags
        expectEqual(described.map(\.name).sorted(), AgentFlags.table.map(\.flag.name).sorted())

        for flag in described {
            expectEqual(
                flag.isSwitch,
                AgentFlags.table.first { $0.flag.name == flag.name }?.flag.isSwitch
            )
        }
    }

    @Test func explanation_listsTheFlagsOfAgents() {
        let lines = AgentCommand.explanation(of: .invalid("flag needs an argument: -node")).split(separator: "\n")
        expectEqual(lines.prefix(3), ["flag needs an argument: -node", "Usage:", "  -advertise value"])
        expectEqual(lines.last, "==> error parsing flags: flag needs an argument: -node")
        expectEqual(
            AgentCommand.explanation(of: .extra(["a", "b"])),
            "==> Unexpected extra arguments: [a b]"
        )
    }
}
