// SPDX-License-Identifier: MIT

/// Lists the registered instances of all datacenters, for the web UI and the command line. No request to an agent is
/// involved, so no fault or ACL hides an instance.
enum SimCatalogEndpoint {
    private static let maxReasonLength = 300

    static func list(_ call: SimCall) -> SimResult {
        let datacenters = call.cluster.serverAgents.map(\.identity.datacenter).unique
        let stores = datacenters.map { call.cluster.newestStore(of: $0) }
        let indexes: [String] = stores.map { store in store.map { String($0.catalog.newest) } ?? "none" }
        let version = "\(call.world.readyAt.document.text)/" + indexes.joined(separator: ",")
        guard call.query["unless"] != version else { return .json(["version": version] as JSONMembers) }

        var instances: [JSONValue] = []
        var unavailable: [String] = []
        for (datacenter, store) in zip(datacenters, stores) {
            guard let store else {
                unavailable.append(datacenter)
                continue
            }

            var watch = WatchSet(isRecording: false)
            // The servers register themselves as the service consul.
            for instance in store.catalog.allInstances(watch: &watch).value where instance.service.id != "consul" {
                instances.append(describe(instance, in: datacenter))
            }
        }

        return .json(["version": version, "instances": instances, "unavailable": unavailable] as JSONMembers)
    }

    private static func describe(_ instance: InstanceHealth, in datacenter: String) -> JSONValue {
        let status = Catalog.worst(instance.checks)
        let cause = instance.checks.first { status != .passing && $0.value.status == status }?.value
        let reason: String = cause.map { $0.output.isEmpty ? $0.name : "\($0.name): \($0.output)" } ?? ""
        let service = instance.service
        return .object(merging: [
            "id": service.id,
            "service": service.name,
            "node": instance.node.value.name,
            "datacenter": datacenter,
            "host": service.address.isEmpty ? instance.node.value.address : service.address,
            "port": service.port,
            "status": status.name,
            "reason": reason.shortened(to: maxReasonLength),
        ])
    }
}
