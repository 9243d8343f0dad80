// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

extension CommonFlagsTests {
    /// Some rows provoke an error that only a cluster with the flag's value reports.
    @Test(
        arguments: commands,
        [
            ("-instances db=1 -hcl performance{raft_multiplier=3}", "raft_multiplier 3"),
            ("-instances db=1 -config-file slow.json", "raft_multiplier 7"),
            ("-from source.json", "dc1: 1 server, 0 client agents"),
            (#"-from source.json -hcl datacenter="dc9""#, #"datacenter must be "dc1", as in the source"#),
            ("-consul-version 1.16 -hcl disable_kv_key_validation=true", "invalid config key"),
            (#"-servers 4 -hcl simulation{agent_versions="s4=2.0,s5=2.0"}"#, #"unknown agent "s5""#),
            (#"-clients 4 -hcl simulation{agent_versions="c4=2.0,c5=2.0"}"#, #"unknown agent "c5""#),
            ("-datacenters east=0", #"datacenter "east" must have at least 1 server"#),
            ("-from source.json -servers 5", "edit the output of: fake-consul topology -from source.json"),
            ("-seed x", "-seed: must be a non-negative integer"),
            ("-sim-servers 3", "; use -servers"),
        ]
    )
    func flag_hasTheSameEffectInEveryCommand(command: String, row: (String, String)) async throws {
        let outcome = try await run("\(command) -seed 1 \(row.0)")
        expect(outcome.output + outcome.errors, contains: row.1)
    }

    @Test(arguments: [
        ("scenario run short.hcl -seeds 3", "All 3 seeds passed"),
        ("scenario run short.hcl -seeds 5..7 -json", #""seed":7"#),
        ("scenario run short.hcl -seed 4 -servers 3 -json", "scenario run short.hcl -servers=3 -seed 4"),
        ("scenario run short.hcl -sim-record a", "; use -record"),
        ("alerts test rules.yml -seeds 3..1", "a count such as 100, or a range such as 1..100"),
        ("alerts test rules.yml -junit a.xml", "; use -report FILE.xml"),
        ("topology -from source.json", #""Node": "alpha""#),
        ("topology source.json", "use -from source.json"),
        ("scenario run short.hcl -report a.txt", "must end with"),
        ("run -seeds 10 -- true", "; use -sim-seed,"),
        ("exam -real-time -seeds 10 -- false", "-seeds: requires virtual time"),
        ("replay a -consul-version 2.0", "but you can use"),
        ("run -seed 1 -- true", "; use -sim-seed"),
        ("agent -from source.json", "; use -sim-from"),
    ])
    func commandLine_worksOrSaysWhatToType(line: String, expected: String) async throws {
        let outcome = try await run(line)
        expect(outcome.output + outcome.errors, contains: expected)
    }
}
