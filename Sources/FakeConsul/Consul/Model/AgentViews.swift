// SPDX-License-Identifier: MIT

/// A service of an agent, its checks and their aggregated status (`consul api AgentServiceChecksInfo`).
struct AgentHealthView: JSONWritable, Sendable {
    let status: HealthStatus
    /// Nil if there is no such service.
    let service: AgentServiceView?
    let checks: [HealthCheck]

    /// Returns the aggregated status of a service's and its node's checks. It is empty if a check has an invalid
    /// status.
    static func aggregated(_ checks: [HealthCheck]) -> HealthStatus {
        let others = checks.filter { !$0.isMaintenance }
        if others.contains(where: { !$0.status.isValid }) {
            return HealthStatus("")
        }
        if others.count < checks.count {
            return .maintenance
        }
        if others.contains(where: { $0.status == .critical }) {
            return .critical
        }

        return others.contains { $0.status == .warning } ? .warning : .passing
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("AggregatedStatus", status.name)
            json.member("Service", service)

            if service == nil {
                return json.member("Checks", JSONValue.null)
            }

            json.array("Checks") { json in
                for check in checks {
                    write(check, to: &json)
                }
            }
        }
    }

    /// `api.HealthCheckDefinition`.
    private static let emptyDefinition = JSONValue.reading(
        Array(
            """
            {"Interval":"0s","Timeout":"0s","DeregisterCriticalServiceAfter":"0s","HTTP":"","Header":null,"Method":"",
             "Body":"","TLSServerName":"","TLSSkipVerify":false,"TCP":"","TCPUseTLS":false,"UDP":"","GRPC":"",
             "OSService":"","GRPCUseTLS":false}
            """.utf8
        )
    )

    /// Writes a check in the format of Consul's client library: without type, interval and timeout, but with every
    /// field of an empty definition.
    private func write(_ check: HealthCheck, to json: inout JSONWriter) {
        json.object { json in
            json.member("Node", check.node)
            json.member("CheckID", check.id)
            json.member("Name", check.name)
            json.member("Status", check.status.name)
            json.member("Notes", check.notes)
            json.member("Output", check.output)
            json.member("ServiceID", check.serviceID)
            json.member("ServiceName", check.serviceName)
            json.member("ServiceTags", check.serviceTags)
            json.member("Type", "")
            json.member("ExposedPort", 0)
            json.member("Definition", Self.emptyDefinition)
            json.indexes(RaftIndexes())
        }
    }
}

/// The proxy part of a service as its agent shows it (`consul api AgentServiceConnectProxyConfig`).
struct AgentProxyView: Sendable {
    let proxy: ConnectProxyConfig
}

extension AgentProxyView: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("DestinationServiceName", unlessEmpty: proxy.destinationServiceName)
            json.member("DestinationServiceID", unlessEmpty: proxy.destinationServiceID)
            json.member("LocalServiceAddress", unlessEmpty: proxy.localServiceAddress)
            json.member("LocalServicePort", unlessZero: proxy.localServicePort)
            json.member("LocalServiceSocketPath", unlessEmpty: proxy.localServiceSocketPath)
            json.member("Mode", unlessEmpty: proxy.mode)

            if proxy.transparentProxy != TransparentProxyConfig() {
                json.member("TransparentProxy", unlessNil: proxy.transparentProxy)
            }

            json.member("Config", unlessEmpty: proxy.config)
            json.member("Upstreams", unlessEmpty: proxy.upstreams.map { AgentUpstreamView(upstream: $0) })
            json.object("MeshGateway") { $0.member("Mode", unlessEmpty: proxy.meshGatewayMode) }
            json.key("Expose")
            writeExpose(to: &json)

            if proxy.accessLogs != AccessLogsConfig() {
                json.member("AccessLogs", unlessNil: proxy.accessLogs)
            }
        }
    }

    private func writeExpose(to json: inout JSONWriter) {
        json.object { json in
            json.member("Checks", ifTrue: proxy.expose.checks)
            guard !proxy.expose.paths.isEmpty else { return }

            json.array("Paths") { json in
                for path in proxy.expose.paths {
                    write(path, to: &json)
                }
            }
        }
    }

    /// Writes a path. Unlike the catalog, an agent always shows `ParsedFromCheck`.
    private func write(_ path: ExposePath, to json: inout JSONWriter) {
        json.object { json in
            json.member("ListenerPort", unlessZero: path.listenerPort)
            json.member("Path", unlessEmpty: path.path)
            json.member("LocalPathPort", unlessZero: path.localPathPort)
            json.member("Protocol", unlessEmpty: path.protocol)
            json.member("ParsedFromCheck", path.parsedFromCheck)
        }
    }
}

/// An upstream as an agent shows it (`consul api Upstream`).
private struct AgentUpstreamView: JSONWritable {
    let upstream: Upstream

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("DestinationType", unlessEmpty: upstream.destinationType)
            json.member("DestinationPartition", unlessEmpty: upstream.destinationPartition)
            json.member("DestinationNamespace", unlessEmpty: upstream.destinationNamespace)
            json.member("DestinationPeer", unlessEmpty: upstream.destinationPeer)
            json.member("DestinationName", upstream.destinationName)
            json.member("Datacenter", unlessEmpty: upstream.datacenter)
            json.member("LocalBindAddress", unlessEmpty: upstream.localBindAddress)
            json.member("LocalBindPort", unlessZero: upstream.localBindPort)
            json.member("LocalBindSocketPath", unlessEmpty: upstream.localBindSocketPath)
            json.member("LocalBindSocketMode", unlessEmpty: upstream.localBindSocketMode)
            json.member("Config", unlessEmpty: upstream.config)
            json.object("MeshGateway") { $0.member("Mode", unlessEmpty: upstream.meshGatewayMode) }
        }
    }
}
