// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let kv = consulGroup("kv", [deleteKeys, exportKeys, getKeys, importKeys, putKey])

    private static let getKeys: Subcommand = consul("kv get") { call in
        let key = try call.key()
        let lists = call.isOn("recurse")
        let names = call.isOn("keys")
        if key.isEmpty, !lists, !names {
            throw CommandError("Error! Missing KEY argument")
        }

        let consul = try call.consul()
        let path = "/v1/kv/" + key.escaped
        if names, !lists {
            let separator = call.values["separator"] ?? "/"
            let found = try call.withErrorPrefix("Error querying Consul agent") {
                try consul.find(path, [("keys", ""), ("separator", separator)] + call.staleQuery)
            }
            return found?.elements.forEach { Terminal.print($0.text) } ?? ()
        }

        let pairs = try call.withErrorPrefix("Error querying Consul agent") {
            try consul.find(path, call.staleQuery + (lists ? [("recurse", "")] : []))?.elements ?? []
        }
        if pairs.isEmpty, !lists {
            throw CommandError("Error! No key exists at: \(key)")
        }

        for (number, pair) in pairs.enumerated() {
            let value = call.isOn("base64") ? Array(pair.text("Value").utf8) : pair.bytes("Value")
            if call.isOn("detailed") {
                if number > 0 {
                    Terminal.print("")
                }
                Terminal.print(details(of: pair, value: names ? nil : value))
            } else if names {
                Terminal.print(pair.text("Key"))
            } else {
                Terminal.print((lists ? Array("\(pair.text("Key")):".utf8) : []) + value)
            }
        }
    }

    private static func details(of pair: JSONValue, value: [UInt8]?) -> [UInt8] {
        var rows = ["CreateIndex", "Flags", "Key", "LockIndex", "ModifyIndex"].map { [$0, pair[$0]?.text ?? ""] }
        rows.append(["Session", pair["Session"]?.text ?? "-"])

        for name in ["Partition", "Namespace"] {
            if let text = pair[name]?.text {
                rows.append([name, text])
            }
        }

        let head = Terminal.table(rows + [["Value", ""]], gap: 6).dropLast(value == nil ? 1 : 0)
        return Array(head.joined(separator: "\n").utf8) + (value ?? [])
    }

    private static let exportKeys: Subcommand = consul("kv export") { call in
        let key = try call.key()
        let consul = try call.consul()
        let pairs = try call.withErrorPrefix("Error querying Consul agent") {
            try consul.find("/v1/kv/" + key.escaped, [("recurse", "")] + call.staleQuery)?.elements ?? []
        }
        let entries = pairs.map { pair in
            JSONValue.object(
                [
                    ("key", "Key"),
                    ("flags", "Flags"),
                    ("value", "Value"),
                    ("namespace", "Namespace"),
                ].compactMap { name, member in
                    let value = pair[member].flatMap { $0 == .null ? nil : $0 }
                    return value.map { (name, $0) } ?? (name == "value" ? (name, .string("")) : nil)
                }
            )
        }

        Terminal.print(JSONValue.array(entries).pretty(indentation: "\t"))
    }

    private static let putKey: Subcommand = consul("kv put") { call in
        guard let key = call.arguments.first else { throw CommandError("Error! Missing KEY argument") }

        if call.arguments.count > 2 {
            throw CommandError("Error! Too many arguments (expected 1 or 2, got \(call.arguments.count))")
        }

        var data: [UInt8] = []
        if call.arguments.count == 2 {
            data = try ArgumentData.data(call.arguments[1])
        }

        if call.isOn("base64") {
            // Consul continues with what it could decode.
            do throws(FormatError) {
                data = try Base64.standard.decode(String(decoding: data, as: UTF8.self))
            } catch {
                Terminal.printError("Error! Cannot base 64 decode data: \(error.message)")
                data = []
            }
        }

        let session = call.values["session"] ?? ""
        if session.isEmpty, call.isOn("acquire") || call.isOn("release") {
            throw CommandError("Error! Missing -session (required with -acquire and -release)")
        }

        let index = call.values["modify-index"] ?? "0"
        var query = call.values["flags"].flatMap { $0 == "0" ? nil : [(name: "flags", value: $0)] } ?? []
        let mode = ["cas", "acquire", "release"].first(where: call.isOn)
        if let mode {
            query.append((mode, mode == "cas" ? index : session))
        }

        let what = mode == "cas" ? "Error! Did not write to \(key)" : "Error! Failed writing data"
        let response = try call.withErrorPrefix(what) {
            try rejectLeadingSlash(before: key)
            return try call.consul().send("PUT", "/v1/kv/" + key.escaped, query, data)
        }

        let isDone = response.text.hasPrefix("true")
        switch mode {
        case "cas" where !isDone:
            let reason = index == "0" ? "CAS performed with index=0 and key already exists." : "CAS failed"
            throw CommandError("Error! Did not write to \(key): \(reason)")
        case "acquire" where !isDone, "release" where !isDone:
            throw CommandError("Error! Did not \(mode ?? "") lock")
        default:
            break
        }

        if let warning = response.header("X-Consul-KV-Warning") {
            Terminal.printError("Warning: " + warning)
        }

        let result =
            [
                "acquire": "Lock acquired on",
                "release": "Lock released on",
            ][mode ?? ""] ?? "Data written to"

        Terminal.print("Success! \(result): \(key)")
    }

    private static let deleteKeys: Subcommand = consul("kv delete") { call in
        let key = try call.key()
        let isTree = call.isOn("recurse")
        let index = call.values["modify-index"] ?? "0"
        if key.isEmpty, !isTree {
            throw CommandError("Error! Missing KEY argument")
        }
        if call.isOn("cas"), index == "0" {
            throw CommandError("Cannot delete a key that does not exist. Provide a -modify-index greater than than 0.")
        }
        if !call.isOn("cas"), index != "0" {
            throw CommandError("Cannot specify -modify-index without -cas!")
        }
        if call.isOn("cas"), isTree {
            throw CommandError("Cannot specify both -cas and -recurse!")
        }

        var query: [(name: String, value: String)] = []
        var what = "Error deleting key \(key)"
        if isTree {
            query = [("recurse", "")]
            what = "Error! Did not delete prefix \(key)"
        } else if call.isOn("cas") {
            query = [("cas", index)]
            what = "Error! Did not delete key \(key)"
        }

        let isDone = try call.withErrorPrefix(what) {
            try call.consul().delete("/v1/kv/" + key.escaped, query)
        }
        if isDone == .bool(false) {
            throw CommandError("\(what): CAS failed")
        }

        Terminal.print("Success! Deleted \(isTree ? "keys with prefix" : "key"): \(key)")
    }

    private static let importKeys: Subcommand = consul("kv import") { call in
        guard let argument = call.arguments.first else {
            throw CommandError("Error! Missing DATA argument")
        }

        if call.arguments.count > 1 {
            throw CommandError("Error! Too many arguments (expected 1, got \(call.arguments.count))")
        }
        if argument.isEmpty {
            throw CommandError("Error! Empty DATA argument")
        }

        let data = try ArgumentData.data(argument)
        let consul = try call.consul()
        let entries: JSONValue
        do throws(FormatError) {
            entries = try JSONValue(parsing: data)
        } catch {
            throw CommandError("Cannot unmarshal data: \(error.message)")
        }

        if case .object = entries {
            throw CommandError(
                "Cannot unmarshal data: json: cannot unmarshal object into Go value of type []*impexp.Entry"
            )
        }

        for entry in entries.elements {
            // Go matches keys case-insensitively, so responses from /v1/kv/ can be imported, too.
            let entry = JSONValue.object(entry.members.map { ($0.name.lowercased(), $0.value) })
            let name = entry.text("key")
            let value: [UInt8]
            do throws(FormatError) {
                value = try Base64.standard.decode(entry.text("value"))
            } catch {
                throw CommandError("Error base 64 decoding value for key \(name): \(error.message)")
            }

            let key = GoPath.join(call.values["prefix"] ?? "", name)
            let query = [("flags", entry["flags"]?.text ?? "0"), ("ns", entry.text("namespace"))]
                .filter { !$0.1.isEmpty && $0.1 != "0" }
                .map { (name: $0, value: $1) }
            try call.withErrorPrefix("Error! Failed writing data for key \(key)") {
                try rejectLeadingSlash(before: key)
                return try consul.send("PUT", "/v1/kv/" + key.escaped, query, value)
            }

            Terminal.print("Imported: \(key)")
        }
    }

    private static func rejectLeadingSlash(before key: String) throws {
        if key.hasPrefix("/") {
            throw CommandError("Invalid key. Key must not begin with a '/': \(key)")
        }
    }
}

extension CommandCall {
    /// Returns the only argument as a key, without a leading slash.
    fileprivate func key() throws -> String {
        try checkArgumentCount(upTo: 1)
        let key = arguments.first ?? ""
        return key.hasPrefix("/") ? String(key.dropFirst()) : key
    }
}
