// SPDX-License-Identifier: MIT

import FakeConsul

/// Loads the numeric settings in a folder every few seconds.
struct Settings {
    enum Bug: CaseIterable {
        /// The folder's own key, which has no value, is read as a setting. From Magnetme/consultant#4.
        case readsFolderKey
        /// The prefix has no final slash, so it also matches other folders. Modelled on the cache of saltext-consul.
        case omitsFinalSlash
    }

    let consul: Consul
    let bug: Bug?

    func run(onLoad: ([String: Int?]) -> Void) async throws {
        try await consul.repeating(every: .seconds(5)) {
            let entries = try await consul.list(bug == .omitsFinalSlash ? "limits" : "limits/")
            let settings = entries.filter { $0.Value != nil || bug == .readsFolderKey }
            onLoad(Dictionary(uniqueKeysWithValues: settings.map { ($0.Key, try? $0.value(as: Int.self)) }))
        }
    }
}

extension Settings: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 1)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        try await sim.kv.put("limits/users", "5")

        var settings: [String: Int?] = [:]
        sim.process("app", on: sim.clients[0]) { process in
            try await Settings(consul: Consul(process.transport, process.clock), bug: bug).run { settings = $0 }
        }

        sim.always("every setting is a number") { !settings.values.contains(nil) }
        try await sim.randomFaults(for: .seconds(120))

        try await sim.eventually("Consul accepts writes", within: .seconds(180)) {
            (try? await sim.kv.put("limits/users", "6")) != nil
        }
        try await sim.eventually("the new value is loaded", within: .seconds(180)) { settings == ["limits/users": 6] }
    }
}
