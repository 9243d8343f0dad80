// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let peerings = consulGroup(
        "peering",
        [deletePeering, establishPeering, generatePeeringToken, listPeerings, readPeering]
            + since(.peerExportsCommand, [listExportsToPeer])
    )

    private static let generatePeeringToken: Subcommand = consul("peering generate-token", apiOptions: .agent) { call in
        let meta = call.pairs("meta")
        let name = try call.peer()
        let isJSON = try call.wantsJSON()
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let addresses = call.nonEmptyValue("server-external-addresses")?.split(
            separator: ",",
            omittingEmptySubsequences: false
        )
        .map { JSONValue.string(String($0)) }
        let request = JSONValue.some(
            ("PeerName", .string(name)),
            ("Partition", .string(call.text("partition"))),
            ("Meta", .object(meta)),
            ("ServerExternalAddresses", .array(addresses ?? []))
        )

        let body = try call.withErrorPrefix("Error generating peering token for \(name)") {
            try consul.send("POST", "/v1/peering/token", [], request.json).body
        }
        let response = JSONValue.reading(body) ?? .null
        Terminal.print(isJSON ? response.orderedJSON : response.text("PeeringToken"))
    }

    private static let establishPeering: Subcommand = consul("peering establish", apiOptions: .agent) { call in
        let meta = call.pairs("meta")
        let name = try call.peer()
        if call.nonEmptyValue("peering-token") == nil {
            throw CommandError("Missing the required -peering-token flag")
        }

        let consul = try call.consul()
        let request = JSONValue.some(
            ("PeerName", .string(name)),
            ("PeeringToken", .string(call.text("peering-token"))),
            ("Partition", .string(call.text("partition"))),
            ("Meta", .object(meta))
        )

        try call.withErrorPrefix("Error establishing peering for \(name)") {
            try consul.send("POST", "/v1/peering/establish", [], request.json)
        }
        Terminal.print("Successfully established peering connection with \(name)")
    }

    private static let deletePeering: Subcommand = consul("peering delete", apiOptions: .agent) { call in
        let name = try call.peer()
        let consul = try call.consul()
        try call.withErrorPrefix("Error deleting peering for \(name)") {
            try consul.delete("/v1/peering/" + name.escaped)
        }
        Terminal.print("Successfully submitted peering connection, \(name), for deletion")
    }

    private static let listPeerings: Subcommand = consul("peering list", apiOptions: .agent) { call in
        let isJSON = try call.wantsJSON()
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let peerings = try call.withErrorPrefix("Error listing peerings") {
            try consul.get("/v1/peerings").elements
        }

        if isJSON {
            return Terminal.print(JSONValue.array(peerings).orderedJSON)
        }
        if peerings.isEmpty {
            return Terminal.print("There are no peering connections.")
        }

        let rows = peerings.map { peering in
            [
                peering.text("Name"),
                peering.text("State"),
                peering.count(of: "ImportedServices"),
                peering.count(of: "ExportedServices"),
                peering.pairs("Meta").joined(separator: ","),
            ]
        }

        Terminal.table(
            [
                ["Name", "State", "Imported Svcs", "Exported Svcs", "Meta"]
            ] + rows
        ).forEach(Terminal.print)
    }

    private static let readPeering: Subcommand = consul("peering read", apiOptions: .agent) { call in
        let (peering, isJSON) = try call.readPeering()
        Terminal.print(isJSON ? peering.orderedJSON : details(of: peering))
    }

    private static let listExportsToPeer: Subcommand = consul("peering exported-services", apiOptions: .agent) { call in
        let (peering, isJSON) = try call.readPeering()
        let names = peering["StreamStatus"]?.list("ExportedServices") ?? []
        let json = JSONValue.array(names.map { ["ID": $0] })
        Terminal.print(isJSON ? json.orderedJSON : names.map(\.text).joined(separator: "\n"))
    }

    private static func details(of peering: JSONValue) -> String {
        let text = { (name: String) in peering.text(name) }
        let time = { (name: String) in
            let time = peering["StreamStatus"]?.text(name) ?? ""
            return time.isEmpty ? "<nil>" : time.goTime
        }

        let partition = text("Partition").isEmpty ? "" : "Partition:    \(text("Partition"))\n"
        let end = text("DeletedAt").isEmpty ? "" : "DeletedAt:    \(text("DeletedAt").prefix(19))Z\n"
        let meta = peering.pairs("Meta").map { "    \($0)\n" }.joined()

        // Consul prints all addresses on one line.
        let addresses = peering.list("PeerServerAddresses").map { "    " + $0.text }.joined()
        return """
            Name:         \(text("Name"))
            ID:           \(text("ID"))
            \(partition)\(end)State:        \(text("State"))
            \(meta.isEmpty ? "" : "Meta:\n" + meta)
            Peer ID:               \(text("PeerID"))
            Peer Server Name:      \(text("PeerServerName"))
            Peer CA Pems:          \(peering.list("PeerCAPems").count)
            \(addresses.isEmpty ? "" : "Peer Server Addresses:\n" + addresses)
            Imported Services: \(peering.count(of: "ImportedServices"))
            Exported Services: \(peering.count(of: "ExportedServices"))

            Last Heartbeat:    \(time("LastHeartbeat"))
            Last Send:         \(time("LastSend"))
            Last Receive:      \(time("LastReceive"))

            Create Index: \(text("CreateIndex"))
            Modify Index: \(text("ModifyIndex"))

            """
    }
}

extension CommandCall {
    fileprivate func peer() throws(CommandError) -> String {
        guard let name = nonEmptyValue("name") else { throw CommandError("Missing the required -name flag") }
        return name
    }

    /// Reads the peering that the flags name.
    fileprivate func readPeering() throws -> (JSONValue, isJSON: Bool) {
        let name = try peer()
        let isJSON = try wantsJSON()
        let consul = try consul(errorPrefix: "Error connect to Consul agent")
        let peering = try withErrorPrefix("Error reading peering") {
            try consul.find("/v1/peering/" + name.escaped)
        }
        guard let peering else { throw CommandError("No peering with name \(name) found.") }
        return (peering, isJSON)
    }

    fileprivate func wantsJSON() throws(CommandError) -> Bool {
        let format = values["format"] ?? "pretty"
        guard ["json", "pretty"].contains(format) else {
            throw CommandError("Invalid format, valid formats are {json|pretty}")
        }
        return format == "json"
    }
}

extension JSONValue {
    /// How many services a peering imports or exports.
    fileprivate func count(of services: String) -> String {
        "\(self["StreamStatus"]?.list(services).count ?? 0)"
    }
}
