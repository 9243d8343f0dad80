// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct MetadataTests {
    @Test(arguments: [
        ("", "Key cannot be blank"),
        ("a b", "Key contains invalid characters"),
        ("é", "Key contains invalid characters"),
        (String(repeating: "k", count: 129), "Key is too long (limit: 128 characters)"),
        ("consul-x", "Key prefix 'consul-' is reserved for internal use"),
    ])
    func key_isRejected(_ key: String, _ reason: String) {
        expectEqual(
            Metadata.validationError(ofNode: [key: "v"]),
            "Couldn't load metadata pair ('\(key)', 'v'): \(reason)"
        )
    }

    @Test func limits_areConsuls() {
        var meta = StringMap()
        for index in 0..<64 {
            meta["k\(index)"] = String(repeating: "v", count: 512)
        }

        expectNil(Metadata.validationError(ofNode: meta))
        meta["one"] = "more"
        expectEqual(
            Metadata.validationError(ofNode: meta),
            "Node metadata cannot contain more than 64 key/value pairs"
        )

        let long = String(repeating: "v", count: 513)
        expectEqual(
            Metadata.validationError(ofNode: ["k": long])?.hasSuffix("Value is too long (limit: 512 characters)"),
            true
        )
    }

    @Test func reservedKeys_areForAgentsAndMeshGateways() {
        expectNil(Metadata.validationError(ofNode: ["consul-x": ""], allowsReserved: true))
        let meta: StringMap = ["consul-wan-federation": "1"]
        expectNil(Metadata.validationError(ofService: meta, kind: .meshGateway))
        expect(Metadata.validationError(ofService: meta, kind: .typical) != nil)
    }
}
