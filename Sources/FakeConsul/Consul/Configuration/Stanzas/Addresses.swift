// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    package struct Addresses: Sendable, Equatable, ConfigurationPart {
        var bind = IPAddress.anyV4
        /// The addresses that client interfaces bind to, unless `addresses` overrides them for a protocol.
        var clients: [IPAddress] = [.loopbackV4]
        var advertiseLAN = IPAddress.loopbackV4
        var advertiseWAN = IPAddress.loopbackV4
        package var serfLAN = IPAddress.anyV4
        package var serfWAN = IPAddress.anyV4
        package var dns: [ConfiguredAddress] = [.ip(.loopbackV4, port: 8600)]
        package var http: [ConfiguredAddress] = [.ip(.loopbackV4, port: 8500)]
        package var https: [ConfiguredAddress] = []
        var grpc: [ConfiguredAddress] = []
        package var grpcTLS: [ConfiguredAddress] = []

        /// The addresses tagged `lan`, `lan_ipv4`, `wan`, `wan_ipv4` and so on, and those from the configuration.
        var tagged: [String: String] = [
            "lan": "127.0.0.1",
            "lan_ipv4": "127.0.0.1",
            "wan": "127.0.0.1",
            "wan_ipv4": "127.0.0.1",
        ]

        var translateWAN = false
        package var unixSocket = UnixSocket()

        /// `unix_sockets`: the owner and permissions of socket files; empty for the system's defaults.
        package struct UnixSocket: Sendable, Equatable, ConfigurationPart {
            package var group = ""
            package var mode = ""
            package var user = ""

            static let keys: [ConfigurationKey<Self>] = [
                .string("group", \.group),
                .string("mode", \.mode),
                .string("user", \.user),
            ]
        }

        static let keys: [ConfigurationKey<Self>] = [
            .custom("dns", .string, \.dns),
            .custom("http", .string, \.http),
            .custom("https", .string, \.https),
            .custom("grpc", .string, \.grpc, .noGRPC),
            .custom("grpc_tls", .string, \.grpcTLS, .noGRPC),
        ]
    }

    /// The address keys. `Addresses.read` reads most of them, because they depend on the machine's interfaces and on
    /// each other.
    static let addressKeys: [ConfigurationKey<Self>] = [
        .custom("advertise_addr", .string, \.addresses.advertiseLAN),
        .custom("advertise_addr_ipv4", .string, \.addresses.tagged),
        .custom("advertise_addr_ipv6", .string, \.addresses.tagged),
        .custom("advertise_addr_wan", .string, \.addresses.advertiseWAN),
        .custom("advertise_addr_wan_ipv4", .string, \.addresses.tagged),
        .custom("advertise_addr_wan_ipv6", .string, \.addresses.tagged),
        .custom("bind_addr", .string, \.addresses.bind),
        .custom("client_addr", .string, \.addresses.clients),
        .custom("serf_lan", .string, \.addresses.serfLAN),
        .custom("serf_wan", .string, \.addresses.serfWAN),
        .custom("tagged_addresses", .stringMap, \.addresses.tagged),
        .bool("translate_wan_addrs", \.addresses.translateWAN),
        .table("unix_sockets", \.addresses.unixSocket),
        .table("addresses", \.addresses),
    ]

    /// `ports`: -1 disables a port, and 0 picks any free port. In Consul, 0 also disables it.
    package struct Ports: Sendable, Equatable, ConfigurationPart {
        package var dns = 8600
        package var http = 8500
        package var https = -1
        var grpc = -1
        /// Defaults to 8503 for a server.
        var grpcTLS = -1
        var serfLAN = 8301
        var serfWAN = 8302
        var server = 8300
        var proxy = 20000...20255
        var sidecar = 21000...21255
        var expose = 21500...21755

        static let keys: [ConfigurationKey<Self>] = [
            .port("dns", \.dns),
            .port("http", \.http),
            .port("https", \.https),
            .port("server", \.server),
            .port("grpc", \.grpc, .noGRPC),
            .port("grpc_tls", \.grpcTLS, .noGRPC),
            .port("serf_lan", \.serfLAN),
            .port("serf_wan", \.serfWAN),
            .custom("proxy_min_port", .int, \.proxy, .asInConsul),
            .custom("proxy_max_port", .int, \.proxy, .asInConsul),
            .custom("sidecar_min_port", .int, \.sidecar),
            .custom("sidecar_max_port", .int, \.sidecar),
            .custom("expose_min_port", .int, \.expose),
            .custom("expose_max_port", .int, \.expose),
        ]

        mutating func complete(_ stanza: StanzaReader) throws(FormatError) {
            // An ephemeral HTTP port suggests several agents on one machine, so the default DNS port could be in use.
            if http == 0 && !stanza.tree.has("dns") {
                dns = 0
            }

            try reject(if: server < 0, "server-port must be greater than zero")
            try reject(if: serfLAN < 0, "serf-lan-port must be greater than zero")
            try Self.read(stanza, "proxy", into: &proxy)
            try Self.read(stanza, "sidecar", into: &sidecar)
            try Self.read(stanza, "expose", into: &expose)
        }

        private static func read(
            _ stanza: StanzaReader,
            _ name: String,
            into range: inout ClosedRange<Int>
        ) throws(FormatError) {
            var minimum = range.lowerBound
            var maximum = range.upperBound
            stanza.read("\(name)_min_port", port: &minimum)
            stanza.read("\(name)_max_port", port: &maximum)
            try reject(
                if: minimum > maximum,
                "\(name)_min_port must be less than \(name)_max_port. To disable, set both to zero."
            )

            range = minimum...maximum
        }
    }
}

extension AgentConfiguration.Addresses {
    /// Reads the addresses. Templates and defaults depend on this machine's interfaces (agent/config/builder.go).
    mutating func read(
        _ root: StanzaReader,
        _ ports: AgentConfiguration.Ports,
        _ interfaces: NetworkInterfaces,
        _ release: ConsulRelease
    ) throws(FormatError) {
        let expander = AddressExpander(interfaces: interfaces, report: root.report)
        try readBind(root.tree, expander, release)
        try readAdvertised(root.tree, expander)
        readClients(root.tree, expander, ports)
    }

    private mutating func readBind(
        _ tree: ConfigurationTree,
        _ expander: AddressExpander,
        _ release: ConsulRelease
    ) throws(FormatError) {
        if let text = tree.string("bind_addr") {
            let earlier = expander.report.errors.count
            let targets = expander.targets("bind_addr", text)
            let errors = expander.report.errors[earlier...]
            try reject(
                if: release.has(.validationTexts) && !errors.isEmpty,
                GoMultiError.text(Array(errors))
            )

            try reject(if: targets.isEmpty, "bind_addr cannot be empty")
            try reject(
                if: targets.count > 1,
                "bind_addr cannot contain multiple addresses. Use 'addresses.{dns,http,https}' instead."
            )

            guard let address = targets[0].ip else {
                throw FormatError("bind_addr cannot be a unix socket")
            }

            bind = address
        }

        serfLAN = expander.address("serf_lan", tree.string("serf_lan")) ?? bind
        serfWAN = expander.address("serf_wan", tree.string("serf_wan")) ?? bind
    }

    private mutating func readAdvertised(
        _ tree: ConfigurationTree,
        _ expander: AddressExpander
    ) throws(FormatError) {
        func address(_ key: String) -> IPAddress? {
            expander.address(key, tree.string(key))
        }

        for (key, name) in [("advertise_addr", "Advertise"), ("advertise_addr_wan", "Advertise WAN")] {
            let isAny = ["0.0.0.0", "::", "[::]"].contains(tree.string(key) ?? "")
            try reject(if: isAny, "\(name) address cannot be 0.0.0.0, :: or [::]")
        }

        advertiseLAN = address("advertise_addr") ?? bind
        if advertiseLAN.isUnspecified {
            advertiseLAN = try Self.detect(like: advertiseLAN, expander.interfaces)
        }

        // Consul reads this address twice, so its errors are reported twice.
        _ = address("advertise_addr")
        advertiseWAN = address("advertise_addr_wan") ?? advertiseLAN
        tagged = tree.stringMap("tagged_addresses") ?? [:]

        // If an IP family has no setting, the advertise address is used if it belongs to that family.
        for (name, key, plain) in [
            ("lan", "advertise_addr", advertiseLAN),
            ("wan", "advertise_addr_wan", advertiseWAN),
        ] {
            tagged[name] = plain.description
            for (family, isV4) in [("ipv4", true), ("ipv6", false)] {
                let own = (plain.v4 != nil) == isV4 ? plain : nil
                guard let tag = address("\(key)_\(family)") ?? own else { continue }
                try reject(if: (tag.v4 != nil) != isV4, "\(key)_\(family) must be an \(family) address")
                tagged["\(name)_\(family)"] = tag.description
            }
        }
    }

    private static func detect(
        like any: IPAddress,
        _ interfaces: NetworkInterfaces
    ) throws(FormatError) -> IPAddress {
        let (kind, found) =
            any.v4 != nil ? ("private IPv4", interfaces.privateV4) : ("public IPv6", interfaces.publicV6)
        try reject(if: found.isEmpty, "No \(kind) address found")
        try reject(
            if: found.count > 1,
            "Multiple \(kind) addresses found. Please configure one with 'bind' and/or 'advertise'."
        )

        return found[0]
    }

    private mutating func readClients(
        _ tree: ConfigurationTree,
        _ expander: AddressExpander,
        _ ports: AgentConfiguration.Ports
    ) {
        if let text = tree.string("client_addr") {
            clients = expander.addresses("client_addr", text)
        }

        if clients.isEmpty {
            expander.report.warn(
                "client_addr is empty, client services (DNS, HTTP, HTTPS, GRPC) will not be listening for connections"
            )
        }

        let stanza = tree.table("addresses")
        func listeners(_ key: String, _ port: Int) -> [ConfiguredAddress] {
            let own = expander.targets("addresses.\(key)", stanza.string(key), port: port)
            if port < 0 {
                return []
            }
            return own.isEmpty ? clients.map { .ip($0, port: port) } : own
        }

        dns = listeners("dns", ports.dns)
        http = listeners("http", ports.http)
        https = listeners("https", ports.https)
        grpc = listeners("grpc", ports.grpc)
        grpcTLS = listeners("grpc_tls", ports.grpcTLS)
    }
}
