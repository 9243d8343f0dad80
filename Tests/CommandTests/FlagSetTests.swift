// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct FlagSetTests {
    static let flags = FlagSet([
        FlagSet.Flag("name", "A value."),
        FlagSet.Flag("all", isSwitch: true, "A switch."),
        FlagSet.Flag("addr", "The `address` of the agent."),
        FlagSet.Flag("format", placeholder: "string", defaultValue: "\"pretty\"", "How to print."),
        FlagSet.Flag("x", isSwitch: true, "X."),
    ])

    @Test func usage_wrapsTheHelp() {
        expectEqual(
            FlagSet([Self.flags.flags[0], Self.flags.flags[1]]).section("Command Options"),
            "Command Options\n\n  -addr=<address>\n     The `address` of the agent." + "\n\n  -all\n     A switch."
        )
    }

    @Test func unknownFlag_hasAHint() {
        let flags = FlagSet(["sim-servers", "server", "sim-clients", "client"].map { FlagSet.Flag($0, "") })
        let hints = ["--servers", "-clients", "-clint", "-blob"].map { argument in
            do throws(FlagSet.ParseError) {
                return try flags.parse([argument, "3"]) { _, _ in }.first
            } catch {
                return flags.hint(for: error)
            }
        }

        let expected = ["sim-servers", "sim-clients", "client"].map { "; did you mean -\($0)?" }
        expectEqual(hints, expected + [nil])
    }

    @Test func flagError_hasGosFormat() {
        expectEqual(
            Self.flags.explanation(of: .invalid("bad")),
            """
            bad
            Usage:
              -addr address
                \tThe address of the agent.
              -all
                \tA switch.
              -format string
                \tHow to print. (default "pretty")
              -name value
                \tA value.
              -x\tX.

            """
        )
    }

    @Test func parse_reportsFlagsInOrder() throws {
        var seen: [String] = []
        let rest = try Self.flags.parse(["-name", "-a=b", "--all=false", "-x", "key", "-all"]) {
            seen += ["\($0)=\($1)"]
        }
        expectEqual(seen, ["name=-a=b", "all=false", "x=true"])
        expectEqual(rest, ["key", "-all"])
        try expectEqual(Self.flags.parse(["-", "-all"]) { _, _ in }, ["-", "-all"])
    }
}
