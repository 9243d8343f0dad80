// SPDX-License-Identifier: MIT

/// The data of the first datacenter as the files of a seed folder, and the state that these files lack.
///
/// Both follow from one `StateDescription`. To find what is missing, the export starts an agent from its own files, and
/// compares that agent's description with the original.
struct SeedExport {
    private let cluster: Cluster
    private let description: StateDescription

    private static let maxNames = 5

    init(of cluster: Cluster) throws(FakeConsulError) {
        self.cluster = cluster
        description = try StateDescription(of: cluster)
    }

    /// The JSON of each file, by its name.
    var files: [(name: String, value: JSONValue)] {
        var files = [(name: "agent.json", value: description.settings)]
        for part in description.parts {
            if let name = part.file {
                files.append((name, .array(part.items.compactMap(\.saved))))
            }
        }
        return files
    }

    /// Describes each way in which an agent that starts from the files differs, such as `2 sessions: a, b`.
    ///
    /// - Throws: `FakeConsulError` if no agent can start from the files.
    func omissions() throws(FakeConsulError) -> [String] {
        let trial = try load()
        let loaded = try withExtendedLifetime(trial) { () throws(FakeConsulError) in
            try StateDescription(of: trial.cluster)
        }
        return zip(description.parts, loaded.parts).flatMap { Self.differences(of: $0, loadedAs: $1) }
    }

    private func load() throws(FakeConsulError) -> World {
        let identity = cluster.agents[0].identity
        let contents = files.map {
            SeedData.File(path: $0.name, name: $0.name, bytes: Array($0.value.orderedJSON.utf8))
        }
        do throws(FormatError) {
            let configuration = try AgentConfiguration.development(
                JSONValue.object(merging: ["node_name": identity.nodeName]).orderedJSON,
                simulation: ["seed_data": .string("."), "consul_version": .string(identity.release.description)],
                readSeedData: { _ in SeedData(path: ".", files: contents) }
            )

            // With the same seed, generated values such as the CA's key would only seem to be saved.
            let plan = WorldPlan(configuration, seed: cluster.random.seed &+ 1)
            let world = World(plan, now: cluster.now, keepsHistory: false)
            try reject(if: world.startError != nil, world.startError ?? "")
            return world
        } catch {
            throw FakeConsulError("the data can't be saved, because no agent could load it: " + error.message)
        }
    }

    private static func differences(of part: StateDescription.Part, loadedAs other: StateDescription.Part) -> [String] {
        var remaining = Dictionary(other.items.map { ($0.id, $0) }) { first, _ in first }
        var found: [(prefix: String, name: String)] = []
        for item in part.items {
            guard let loaded = remaining.removeValue(forKey: item.id) else {
                found.append(("", item.name))
                continue
            }
            guard item.state != loaded.state else { continue }

            let fields = (item.state.members + loaded.state.members).map(\.name).unique
            let changed = fields.filter { item.state[$0] != loaded.state[$0] }
            if !changed.isEmpty {
                found.append(("the \(changed.joined(separator: " and ")) of ", item.name))
            }
        }
        if !part.isGenerated {
            found += other.items.filter { remaining[$0.id] != nil }.map { ("the removal of ", $0.name) }
        }

        return found.map(\.prefix).unique.map { prefix in
            let names = found.filter { $0.prefix == prefix }.map(\.name)
            let list = abbreviated(names, to: maxNames) { $0.shortened(to: 100) }
            return prefix + counted(names.count, part.noun, plural: part.plural) + ": " + list
        }
    }
}
