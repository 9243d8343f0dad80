// SPDX-License-Identifier: MIT

/// The environment variables that reproduce a run.
struct RepeatVariables {
    var environment: (String) -> String? = { Environment[$0] }

    /// Returns the value of `FAKE_CONSUL_SEED`.
    func seed() throws(FakeConsulError) -> UInt64? {
        guard let text = environment("FAKE_CONSUL_SEED") else { return nil }
        guard let seed = UInt64(text) else { throw FakeConsulError("must be a number", field: "FAKE_CONSUL_SEED") }
        return seed
    }

    /// Returns the value of `FAKE_CONSUL_FAULTS`: the numbers of the only faults to inject, or `none`.
    func faults(of seed: UInt64) throws(FakeConsulError) -> Set<Int>? {
        guard let text = environment("FAKE_CONSUL_FAULTS") else { return nil }

        // The numbers belong to one seed. A test that sets its own seeds also runs others, which get all their faults.
        guard let owner = try self.seed() else {
            throw FakeConsulError("requires FAKE_CONSUL_SEED, or must be unset", field: "FAKE_CONSUL_FAULTS")
        }
        guard owner == seed else { return nil }

        let parts = text == "none" ? [] : text.split(separator: ",")
        let numbers = parts.compactMap { Int($0) }
        guard numbers.count == parts.count else {
            throw FakeConsulError("must be numbers such as 2,5, or none", field: "FAKE_CONSUL_FAULTS")
        }
        return Set(numbers)
    }

    /// Returns the assignments to put in front of a test command.
    static func assignments(seed: UInt64, faults: Set<Int>?) -> String {
        guard let numbers = faults?.sorted().map(String.init) else { return "FAKE_CONSUL_SEED=\(seed)" }
        let list = numbers.isEmpty ? "none" : numbers.joined(separator: ",")
        return "FAKE_CONSUL_SEED=\(seed) FAKE_CONSUL_FAULTS=\(list)"
    }
}
