// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamChangeTests {
    @Test(arguments: [1, 2])
    func transaction_mustBeAppliedInFull(keysPerResponse: Int) throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            var values: [String: String] = [:]
            program.watch("/v1/kv/app/?recurse") { response in
                let pairs = response.json.elements.filter { ["app/a", "app/b"].contains($0.text("Key")) }
                    .sorted { $0.text("ModifyIndex") > $1.text("ModifyIndex") }
                for pair in pairs.prefix(values.isEmpty ? 2 : keysPerResponse) {
                    values[pair.text("Key")] = try? GoText.string(Base64.standard.decode(pair.text("Value")))
                }
                program.show(values.sorted(by: <).map { "\($0)=\($1)" }.joined(separator: "\n"))
            }
        }
        script.keys = ["app/a": "red", "app/b": "blue"]
        try expectOutcome(script.run(), keysPerResponse == 1 ? "misses updates" : "passed")
    }

    @Test(arguments: [true, false])
    func serviceThatIsMissingAtTheStart_mustBeUsedLater(isIgnored: Bool) throws {
        let report = try examine("late-service", showsState: true) { program in
            var wasMissing: Bool?
            program.watch("/v1/health/service/web?passing") { response in
                wasMissing = wasMissing ?? response.json.elements.isEmpty
                if wasMissing == false || !isIgnored {
                    program.showInstances(in: response)
                }
            }
        }
        expectOutcome(report, isIgnored ? "misses updates" : "passed")
    }

    @Test(arguments: ["Tags", "Meta"], [true, false])
    func attributeOfAnInstance_mustBeUpdated(field: String, isCached: Bool) throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            var known: [String: String] = [:]
            program.watch("/v1/health/service/web?passing") { response in
                let pairs = response.json.elements.compactMap { $0["Service"] }.map { service in
                    let cached = isCached ? known[service.text("ID")] : nil
                    return (service.text("ID"), cached ?? service[field]?.compact ?? "null")
                }
                known = Dictionary(uniqueKeysWithValues: pairs)
                program.show("{" + pairs.map { #""\#($0)": \#($1)"# }.joined(separator: ",") + "}")
            }
        }
        script.configuration = #"simulation { instances "web" { count = 3  tags = ["v1"]  meta { zone = "east" } } }"#
        try expectOutcome(script.run(), isCached ? "misses updates" : "passed", saying: "the tags or metadata of web")
    }

    @Test(arguments: [1, 2])
    func removals_mustAllBeApplied(removalsPerResponse: Int) throws {
        let report = try examine("scale-down", showsState: true) { program in
            var (ids, previous) = (Set<String>(), Set<String>())
            program.watch("/v1/health/service/web?passing") { response in
                guard response.status == 200 else { return }

                let listed = Set(response.instanceIDs)
                ids = ids.union(listed).subtracting(previous.subtracting(listed).sorted().prefix(removalsPerResponse))
                previous = listed
                program.show(ids.sorted().joined(separator: " "))
            }
        }
        expectOutcome(report, removalsPerResponse == 1 ? "misses updates" : "passed")
    }

    @Test(arguments: [true, false])
    func swap_alsoAppliesToDNS(comparesCounts: Bool) throws {
        let report = try examine("scale-down", "swap", showsState: true) { program in
            var known: [String] = []
            program.every(5) {
                program.lookUp("web.service.consul") { addresses in
                    guard let addresses, !comparesCounts || addresses.count != known.count else { return }
                    known = addresses
                    program.show(known.sorted().joined(separator: " "))
                }
            }
        }
        expectOutcome(report, comparesCounts ? "misses updates" : "passed", saying: comparesCounts ? "" : "2 passed")
    }

    @Test(arguments: [true, false])
    func swap_mustRemoveTheOldInstance(comparesCounts: Bool) throws {
        let report = try examine("swap", showsState: true) { program in
            var (ids, count) = (Set<String>(), 0)
            program.watch("/v1/health/service/web?passing") { response in
                guard response.status == 200 else { return }

                let listed = Set(response.instanceIDs)
                ids = comparesCounts && listed.count >= count ? ids.union(listed) : listed
                count = listed.count
                program.show(ids.sorted().joined(separator: " "))
            }
        }
        expectOutcome(report, comparesCounts ? "misses updates" : "passed")
    }
}
