// SPDX-License-Identifier: MIT

import FakeConsul

/// Recognizes a folder that `sim save` wrote before it kept a list of its files.
///
/// That command always wrote `agent.json`. Each file had fixed members, and exactly our layout of JSON.
enum UnlistedSave {
    /// The members that each entry of a list had.
    private static let entryMembers: [String: [String]] = [
        "checks.json": ["ID", "Name", "Status"],
        "config-entries.json": ["Kind"],
        "kv.json": ["key", "flags", "value"],
        "nodes.json": ["Node"],
        "policies.json": ["ID", "Name", "Description", "Rules"],
        "roles.json": ["ID", "Name", "Description"],
        "services.json": ["ID", "Name", "Weights"],
        "tokens.json": ["AccessorID", "SecretID", "CreateTime"],
    ]

    /// The members that `agent.json` could have.
    private static let settings: Set<String> = [
        "acl", "alt_domain", "datacenter", "dns_config", "domain", "enable_local_script_checks", "enable_script_checks",
        "limits", "node_id", "node_meta", "node_name", "simulation",
    ]

    /// Returns the names of the saved files in a folder; nil if the folder is not such a save.
    static func files(in folder: String) -> [String]? {
        guard let agent = document(at: folder + "/agent.json"), agent["datacenter"] != nil,
            agent.members.allSatisfy({ settings.contains($0.name) })
        else {
            return nil
        }

        let lists = entryMembers.filter { name, members in
            guard case .array(let entries)? = document(at: folder + "/" + name) else { return false }
            return entries.allSatisfy { entry in members.allSatisfy { entry[$0] != nil } }
        }
        return ["agent.json"] + lists.keys.sorted()
    }

    /// Returns nil if the file is missing, or if `sim save` would have written its content differently.
    private static func document(at path: String) -> JSONValue? {
        guard let bytes = try? Files.read(path, limit: ConfigurationLoader.maxSeedSize),
            let document = JSONValue.reading(bytes)
        else {
            return nil
        }
        return bytes.elementsEqual((document.prettyJSON + "\n").utf8) ? document : nil
    }
}
