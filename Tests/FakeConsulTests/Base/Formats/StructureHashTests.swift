// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct StructureHashTests {
    /// The published vectors of FNV-1.
    @Test func stringsAndNumbers_areHashedByTheirBytes() {
        expectEqual(StructureHash.string("").value, 0xcbf2_9ce4_8422_2325)
        expectEqual(StructureHash.string("a").value, 0xaf63_bd4c_8601_b7be)
        expectEqual(StructureHash.string("foobar").value, 0x340d_8765_a4dd_a9c2)
        expectEqual(
            StructureHash.uint(0x0807_0605_0403_0201),
            .string("\u{1}\u{2}\u{3}\u{4}\u{5}\u{6}\u{7}\u{8}")
        )
    }

    /// The recorded hash of `{"Kind":"service-defaults","Name":"web","Protocol":"http"}` (config/crud).
    @Test func configEntry_hasTheHashOfConsul() {
        let upTo = [
            ("Kind", StructureHash.string("service-defaults")),
            ("Name", .string("web")),
            ("Protocol", .string("http")),
            ("Mode", .string("")),
            (
                "TransparentProxy",
                .structure(
                    "TransparentProxyConfig",
                    [("OutboundListenerPort", .int(0)), ("DialedDirectly", .bool(false))]
                )
            ),
            ("MutualTLSMode", .string("")),
            ("MeshGateway", .structure("MeshGatewayConfig", [("Mode", .string(""))])),
            ("Expose", .structure("ExposeConfig", [("Checks", .bool(false)), ("Paths", .list([]))])),
        ]

        let rest = [
            ("ExternalSNI", StructureHash.string("")),
            ("UpstreamConfig", .none),
            ("Destination", .none),
            ("MaxInboundConnections", .int(0)),
            ("LocalConnectTimeoutMs", .int(0)),
            ("LocalRequestTimeoutMs", .int(0)),
            ("BalanceInboundConnections", .string("")),
            ("EnvoyExtensions", .list([])),
            ("Meta", .map([])),
            ("EnterpriseMeta", .structure("EnterpriseMeta", [])),
        ]
        expectEqual(
            StructureHash.structure("ServiceConfigEntry", upTo + rest).value,
            1_496_599_537_258_047_714
        )
    }

    @Test func order_countsInListsOnly() {
        let a = StructureHash.string("a")
        let b = StructureHash.string("b")
        expectNotEqual(StructureHash.list([a, b]), .list([b, a]))
        expectEqual(StructureHash.map([(a, b), (b, a)]), .map([(b, a), (a, b)]))
        expectEqual(
            StructureHash.structure("X", [("a", a), ("b", b)]),
            .structure("X", [("b", b), ("a", a)])
        )
        expectEqual(StructureHash.structure("X", []), .string("X"))
    }
}
