// SPDX-License-Identifier: MIT

/// Valid data that an old, healthy datacenter has, and a new one doesn't.
///
/// In a simulation test, random faults pick some variations for whatever the test has left unspecified. To apply one
/// yourself, inject ``Fault/untidy(_:of:)``. `docs/reference/faults.md` has the source of each.
public enum DataVariation: String, Hashable, Sendable, CaseIterable {
    /// New indexes need more than 32 bits. This cannot be undone.
    case largeIndexes = "large_indexes"
    /// An instance has no address of its own, and is reached at its node's.
    case noAddress = "no_address"
    /// An instance's address is a host name.
    case hostName = "host_name"
    /// An instance has an IPv6 address.
    case ipv6
    /// An instance has another port than the others, above 32767.
    case dynamicPort = "dynamic_port"
    /// An instance is registered without a port. Calls to it fail, so random faults only pick this if you name it.
    case noPort = "no_port"
    /// An instance has further tagged addresses, but only one of `lan` and `wan`.
    case taggedAddresses = "tagged_addresses"
    /// An instance has empty, repeated and non-ASCII tags, and tags with separators.
    case oddTags = "odd_tags"
    /// An instance has metadata with empty, long and non-ASCII values.
    case oddMeta = "odd_meta"
    /// An instance's metadata is an empty object instead of null.
    case emptyMeta = "empty_meta"
    /// An instance has the weight 3, or 0 while it has a warning.
    case weights
    /// An instance has two more passing checks, whose IDs don't start with `service:`.
    case severalChecks = "several_checks"
    /// An instance has a passing check with almost 4 KB of output, in several lines.
    case longOutput = "long_output"
    /// An instance's node has a passing check besides `serfHealth`.
    case nodeCheck = "node_check"
    /// An instance has no check of its own.
    case noChecks = "no_checks"
    /// An instance has a further check with the status `warning`.
    case warning
    /// An instance's node has a check with the status `warning`.
    case nodeWarning = "node_warning"
    /// An instance is in maintenance mode, while its own check passes.
    case serviceMaintenance = "service_maintenance"
    /// An instance is on a node of its own whose check is critical, while the instance's check passes.
    case failedNode = "failed_node"
    /// An instance has the same service ID as one on another node.
    case sharedID = "shared_id"
    /// An instance's service ID has colons, and doesn't start with its service's name.
    case oddID = "odd_id"
    /// An instance is on a node without an agent, an ID, metadata or `serfHealth`. Only the node has an address.
    case externalNode = "external_node"
    /// Instances share a node without an agent, whose address is not theirs. Its only tagged address is `wan`.
    case sharedNode = "shared_node"
    /// The catalog has unrelated services, with similar or odd names. One has no port, and one is a sidecar proxy.
    case otherServices = "other_services"
    /// The folders that a client lists have keys of their own, with null values.
    case folderKeys = "folder_keys"
    /// A folder that a client lists has a further key with a null value, unless clients write keys or use sessions.
    case emptyKeys = "empty_keys"
    /// A folder that a client lists without its final slash has a sibling with the same prefix.
    case siblingKeys = "sibling_keys"
    /// Keys have flags that need all 64 bits. This cannot be undone.
    case keyFlags = "key_flags"

    /// The data that a variation changes.
    enum Subject {
        case indexes, catalog, keys
        /// Simulated instances.
        case instances
        /// Simulated instances, and the services that a test's helpers have registered with agents.
        case services
    }

    /// How long a variation lasts in a schedule.
    enum Span {
        /// It makes an instance unhealthy, so it is as short as other faults.
        case fault
        /// A test may rely on the tidy form after the faults, for example to count keys.
        case schedule
        case run
    }

    var subject: Subject { row.subject }
    var span: Span { row.span }

    /// The text for reports. That of instances follows their name.
    private var row: (subject: Subject, span: Span, text: String) {
        switch self {
        case .largeIndexes: (.indexes, .run, "indexes need more than 32 bits")
        case .noAddress: (.instances, .run, "has no address")
        case .hostName: (.instances, .run, "has a host name as its address")
        case .ipv6: (.instances, .run, "has an IPv6 address")
        case .dynamicPort: (.instances, .run, "has a dynamic port")
        case .noPort: (.instances, .run, "has no port")
        case .taggedAddresses: (.instances, .run, "has further tagged addresses")
        case .oddTags: (.services, .run, "has odd tags")
        case .oddMeta: (.services, .run, "has odd metadata")
        case .emptyMeta: (.instances, .run, "has empty metadata")
        case .weights: (.services, .run, "has other weights")
        case .severalChecks: (.services, .run, "has several checks")
        case .longOutput: (.services, .run, "has a check with a long output")
        case .nodeCheck: (.services, .run, "is on a node with a further check")
        case .noChecks: (.instances, .schedule, "has no check")
        case .warning: (.services, .fault, "has a check with a warning")
        case .nodeWarning: (.services, .fault, "is on a node with a warning")
        case .serviceMaintenance: (.services, .fault, "is in maintenance mode")
        case .failedNode: (.instances, .fault, "is on a node that has failed")
        case .sharedID: (.instances, .schedule, "has the service ID of an instance on another node")
        case .oddID: (.instances, .schedule, "has an odd service ID")
        case .externalNode: (.instances, .schedule, "is on an external node, and has no address")
        case .sharedNode: (.instances, .schedule, "is on a shared external node")
        case .otherServices: (.catalog, .schedule, "the catalog has other services")
        case .folderKeys: (.keys, .schedule, "folders have keys without a value")
        case .emptyKeys: (.keys, .schedule, "a further key has no value")
        case .siblingKeys: (.keys, .schedule, "other folders have the same prefix")
        case .keyFlags: (.keys, .run, "keys have flags")
        }
    }

    /// Returns the lifetime for a whole schedule. Reverting takes writes, which should be done when that ends.
    static func lifetime(in schedule: Duration) -> Duration {
        schedule - min(schedule / 10, .seconds(10))
    }

    /// The variations that cannot be undone.
    static let permanent: [Self] = [.largeIndexes, .keyFlags]

    var takesSelector: Bool { subject == .instances || subject == .services }

    /// True if an instance gets a further address, at which no real socket listens.
    var changesLocation: Bool { self == .noAddress || self == .hostName || self == .ipv6 || self == .dynamicPort }

    /// Returns true if an instance can't have both variations.
    func excludes(_ other: Self) -> Bool {
        Self.alternatives.contains { $0.contains(self) && $0.contains(other) } && self != other
    }

    private static let alternatives: [[Self]] = [
        [.noAddress, .hostName, .ipv6], [.oddMeta, .emptyMeta], [.sharedID, .oddID], [.externalNode, .sharedNode],
        [.sharedID, .sharedNode], [.noChecks, .severalChecks], [.noChecks, .longOutput], [.dynamicPort, .noPort],
    ]

    /// Returns a text such as `web-2 has no address (no_address)`.
    func summary(of selector: AgentSelector?) -> String {
        (takesSelector ? "\(selector?.description ?? "every service") " : "") + "\(row.text) (\(rawValue))"
    }
}

extension Fault {
    package var isVariation: Bool {
        if case .untidy = self { true } else { false }
    }

    static let untidyCodec = Codec<Fault>(
        "untidy",
        "Makes data valid but untidy, as in an old datacenter",
        Field<DataVariation>.choice("variation", "The variation."),
        Field.optional(.selector("of", "The service instances to vary. Default: all.")),
        make: { variation, selector in
            guard variation.takesSelector || selector == nil else {
                throw FakeConsulError("cannot be used with \(variation.rawValue)", field: "of")
            }
            return .untidy(variation, of: selector)
        }
    ) {
        if case .untidy(let variation, let selector) = $0 {
            (variation, selector)
        } else {
            nil
        }
    }
}
