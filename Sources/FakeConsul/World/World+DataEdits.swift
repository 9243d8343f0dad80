// SPDX-License-Identifier: MIT

/// A change of Consul's data that is no fault. It bypasses wire rules, the journal and ACLs.
package enum DataEdit: Sendable {
    /// Without a value, the key is deleted.
    case key(String, datacenter: String, value: String?, flags: UInt64)
    /// Starts an instance like the service's first one.
    case newInstance(service: String, datacenter: String)
    /// The instance keeps running. Faults skip it while it is deregistered.
    case registration(Bool, instance: String)
    case maintenance(Bool, instance: String)
    /// Only clients in virtual time can reach the new port.
    case port(Int, instance: String)
}

extension World {
    /// - Returns: the name of the new instance, if there is one.
    /// - Throws: `FakeConsulError` if the agent or the leader that must take the change is missing.
    func apply(_ edit: DataEdit) throws(FakeConsulError) -> String? {
        switch edit {
        case .key(let key, let datacenter, let value, let flags):
            let target = "/v1/kv/\(PercentEncoding.encodePath(key))?flags=\(flags)"
            try write(value == nil ? "DELETE" : "PUT", target, value ?? "", at: requireLeader(of: datacenter))
        case .newInstance(let service, let datacenter):
            return try addInstance(of: service, in: datacenter)
        case .registration(let isRegistered, let name):
            setRegistered(isRegistered, try editableInstance(name))
        case .maintenance(let isOn, let name):
            let instance = try editableInstance(name)
            let id = PercentEncoding.encodePath(instance.serviceID)
            try write("PUT", "/v1/agent/service/maintenance/\(id)?enable=\(isOn)", "", at: instance.agent)
        case .port(let port, let name):
            guard UInt16(exactly: port) != nil else { throw FakeConsulError("invalid port \(port)") }
            setPort(port, of: try editableInstance(name))
        }
        return nil
    }

    private func requireLeader(of datacenter: String) throws(FakeConsulError) -> Int {
        guard let leader = cluster.runningLeader(of: datacenter) else {
            throw FakeConsulError("\(datacenter) has no leader")
        }
        return leader.number
    }

    private func editableInstance(_ name: String) throws(FakeConsulError) -> Instance {
        guard let instance = cluster.instances.named(name) else { throw FakeConsulError("unknown instance \(name)") }
        guard cluster.links[cluster.agents[instance.agent].machine] == .running else {
            throw FakeConsulError("the agent of \(name) is not running")
        }
        return instance
    }

    private func write(_ method: String, _ target: String, _ body: String, at agent: Int) throws(FakeConsulError) {
        guard let request = Request(method: method, target: target, headers: [], body: Array(body.utf8)) else {
            throw FakeConsulError("invalid request \(method) \(target)")
        }
        sendInternal(request, at: agent)
    }

    private func setRegistered(_ isRegistered: Bool, _ instance: Instance) {
        guard instance.isRegistered != isRegistered else { return }

        instance.exists = isRegistered
        guard isRegistered else { return cluster.deregister(instance) }

        // Its machine may have restarted without it.
        if cluster.links[instance.machine] == .dead, instance.start == nil, !instance.faults.isDown {
            cluster.setPower(true, of: [instance.number])
            cluster.markReady(instance)
        }
        cluster.register(instance, status: "passing")
    }

    private func setPort(_ port: Int, of instance: Instance) {
        let former = instance.location
        cluster.instances.addAlias(instance.address.description(port: port), of: instance)
        instance.port = port
        cluster.instances.addAlias(former, of: instance)
        cluster.register(instance, status: "passing")
    }

    private func addInstance(of service: String, in datacenter: String) throws(FakeConsulError) -> String {
        let model = cluster.members(of: Instances.Group(service: service, datacenter: datacenter)).first
        let settings = model?.settings ?? InstanceSettings(service)
        guard cluster.instances.shortage(adding: 1, like: settings) == nil else {
            throw FakeConsulError("there is no capacity for another instance of \(service)")
        }

        let agent = if let model { try editableInstance(model.name).agent } else { try requireLeader(of: datacenter) }
        let instance = cluster.addInstance(of: settings, at: agent, like: model, isRunning: true)
        // An agent takes an equal second registration for synced, so the first would wait for a full sync.
        if instance.tags != model?.tags {
            instance.tags = model?.tags
            cluster.register(instance, status: "passing")
        }
        return instance.name
    }
}

extension DataEdit: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .key(let key, let datacenter, let value, let flags): writer.enumCase(0, key, datacenter, value, flags)
        case .newInstance(let service, let datacenter): writer.enumCase(1, service, datacenter)
        case .registration(let isRegistered, let name): writer.enumCase(2, isRegistered, name)
        case .maintenance(let isOn, let name): writer.enumCase(3, isOn, name)
        case .port(let port, let name): writer.enumCase(4, port, name)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0:
            self = try .key(reader.value(), datacenter: reader.value(), value: reader.value(), flags: reader.value())
        case 1: self = try .newInstance(service: reader.value(), datacenter: reader.value())
        case 2: self = try .registration(reader.value(), instance: reader.value())
        case 3: self = try .maintenance(reader.value(), instance: reader.value())
        case 4: self = try .port(reader.value(), instance: reader.value())
        case let kind: throw reader.decodingError("unknown edit \(kind)")
        }
    }
}
