// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct InvocationTests {
    @Test(
        arguments: [
            ([], .unknown),
            (["agent", "-dev"], .command("agent", arguments: ["-dev"])),
            (["kv", "get", "a", "-keys"], .command("kv get", arguments: ["a", "-keys"])),
            (["kv", "a"], .command("kv", arguments: ["a"])),
            (["kv", "-x", "get"], .command("kv", arguments: ["-x", "get"])),
            (["nonsense"], .unknown),
            (["kv get"], .unknown),
            (["-v"], .version),
            (["--version", "agent"], .version),
            (["agent", "-v"], .command("agent", arguments: ["-v"])),
            (["-h"], .help("")),
            (["help"], .help("")),
            (["help", "help"], .help("")),
            (["help", "kv", "get"], .help("kv get")),
            (["help", "nonsense"], .unknown),
            (["kv", "help"], .help("kv")),
            (["kv", "help", "get"], .help("kv get")),
            (["kv", "get", "help"], .command("kv get", arguments: ["help"])),
            (["--help"], .help("")),
            (["kv", "get", "-h"], .help("kv get")),
            (["-help", "agent"], .help("agent")),
            (["nonsense", "-h"], .unknown),
            (["agent", "--", "-h"], .command("agent", arguments: ["--", "-h"])),
            (["-dev", "agent"], .misplacedFlags(before: "agent")),
            (["-dev"], .unknown),
            (["-autocomplete-install"], .autocomplete(isAmbiguous: false)),
            (["version", "--autocomplete-uninstall"], .autocomplete(isAmbiguous: false)),
            (["--autocomplete-install", "-autocomplete-uninstall"], .autocomplete(isAmbiguous: true)),
            (["-autocomplete-install", "-h"], .help("")),
            (["--", "-autocomplete-install"], .unknown),
        ] as [([String], Invocation)]
    )
    func arguments_areReadAsConsulDoes(_ arguments: [String], _ invocation: Invocation) {
        expectEqual(Invocation(arguments, commands: ["agent", "kv", "kv get"]), invocation)
    }
}
