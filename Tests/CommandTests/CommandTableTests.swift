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

    /// Returns the names below each heading at the end of a help text.
    private func sections(of usage: String) -> [[String]] {
        usage.split(separator: "\n\n").filter { !$0.hasPrefix(" ") && !$0.hasPrefix("Usage") }.map { section in
            section.split(separator: "\n").dropFirst().map { String($0.split(separator: " ")[0]) }
        }
    }

    @Test func help_listsOurCommandsFirst() {
        let lists = sections(of: CommandLineTool.usage(of: Subcommand.all(for: []))).suffix(2)
        expectEqual(lists.map { Array($0.prefix(2)) }, [["run", "agent"], ["acl", "catalog"]])
        expectEqual(lists.first, Subcommand.own.map(\.name).filter { $0 != "lockstep" })
        expectEqual(lists.last?.contains("lockstep"), false)
    }

    @Test func helpOfOurCommands_hasAnExample_whoseFlagsExist() {
        let groups: [[Subcommand]] = [
            Subcommand.own, Subcommand.simulation, Subcommand.scenarios, Subcommand.alertCommands,
        ]
        let commands = Array(groups.joined())
        let prompt = "      $ fake-consul "

        for command in commands {
            let lines: [String] = command.usage().split(separator: "\n").map { "\($0) " }
            let examples: [Substring] = lines.filter { $0.hasPrefix(prompt) }.map { $0.dropFirst(prompt.count) }
            expect(examples.contains { $0.hasPrefix("\(command.name) ") }, "\(command.name) has no example")

            for example in examples {
                let called = commands.last { example.hasPrefix("\($0.name) ") }
                let flags: [String] = called?.flags().map { "-\($0.name)" } ?? []
                let words = example.split(separator: " ").prefix { $0 != "--" }
                for word in words where word.hasPrefix("-") {
                    let name = String(word.prefix { $0 != "=" })
                    expect(flags.contains(name), "\(name) in \(example)")
                }
            }
        }
    }

    @Test func helpOfSim_listsEverySubcommandOnce_inShortGroups() {
        let lists = sections(of: Subcommand.sim.usage())
        expectEqual(lists.joined().sorted(), Subcommand.simulation.map(\.lastName).sorted())
        expectAtMost(lists.map(\.count).max() ?? 0, 8)
    }

    @Test(arguments: Subcommand.own.map(\.name))
    func commonFlags_haveOneSpellingAndDescription_orAdvice(parent: String) {
        for command in Subcommand.all(for: [parent]) where (command.name + " ").hasPrefix(parent + " ") {
            let flags = FlagSet(command.flags())
            for common in CommonFlags.all {
                let isConsuls = AgentFlags.table.contains { $0.flag.name == common.name }
                let name = (["agent", "run"].contains(parent) && !isConsuls ? "sim-" : "") + common.name
                for typed in [common.name, "sim-" + common.name] {
                    guard let flag = flags.flags.first(where: { $0.name == typed }) else {
                        let advice = CommonFlags.advice(for: typed, flags)
                        expect(advice ?? "", contains: "use ", "\(command.name) -\(typed)")
                        continue
                    }

                    expectEqual(flag.name, name, command.name)
                    // The flags of `sim` are the fields of faults, such as the two sides of a partition.
                    if parent != "sim" {
                        expect(flag.help, contains: common.help, command.name)
                    }
                }
            }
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

    @Test func explanation_isOneLine_forTheFlagsOfAgents() {
        expectEqual(
            AgentCommand.explanation(of: .invalid("flag needs an argument: -node")),
            "==> error parsing flags: flag needs an argument: -node. `fake-consul agent -help` lists the options"
        )
        expectEqual(
            AgentCommand.explanation(of: .extra(["a", "b"])),
            "==> Unexpected extra arguments: [a b]"
        )
    }
}
