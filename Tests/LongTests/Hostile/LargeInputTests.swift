// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Inputs of a few hundred kilobytes that are designed to be expensive. Each must take at most linear time.
///
/// The limit is far above their actual cost, and far below the cost of a quadratic algorithm.
struct LargeInputTests {
    struct Input: Sendable, CustomTestStringConvertible {
        let name: String
        var method = "PUT"
        let target: String
        var body = ""
        /// The status code that Consul returns.
        let status: Int

        var testDescription: String { name }
    }

    static let inputs: [Input] = queries + documents

    private static func list(
        _ count: Int,
        _ separator: String = ",",
        _ element: (Int) -> String
    ) -> String {
        (0..<count).map(element).joined(separator: separator)
    }

    private static let queries: [Input] = [
        Input(
            name: "node-meta",
            method: "GET",
            target: "/v1/catalog/nodes?" + list(12_500, "&") { "node-meta=a\($0):b" },
            status: 200
        ),
        Input(
            name: "tags",
            method: "GET",
            target: "/v1/health/service/consul?" + list(22_500, "&") { "tag=a\($0)" },
            status: 200
        ),
        Input(
            name: "parameters",
            method: "GET",
            target: "/v1/kv/x?" + list(75_000, "&") { _ in "a" },
            status: 404
        ),
        Input(
            name: "filter of nots",
            method: "GET",
            target: filter(String(repeating: "not%20", count: 37_500)),
            status: 500
        ),
        Input(
            name: "filter of groups",
            method: "GET",
            target: filter(String(repeating: "(", count: 250_000)),
            status: 500
        ),
        Input(
            name: "filter of alternatives",
            method: "GET",
            target: filter(list(5_000, "%20or%20") { "Node%20==%20a\($0)" }),
            status: 200
        ),
        Input(
            name: "filter of spaces",
            method: "GET",
            target: filter("Meta" + String(repeating: "+", count: 250_000) + "is+empty"),
            status: 200
        ),
        Input(
            name: "filter of a selector",
            method: "GET",
            target: filter(String(repeating: "a.", count: 100_000) + "a%20==%201"),
            status: 500
        ),
        Input(
            name: "filter of an expression",
            method: "GET",
            target: filter("Node%20matches%20%60" + String(repeating: "(a*)*", count: 25_000) + "%60"),
            status: 500
        ),
        Input(
            name: "path of slashes",
            method: "GET",
            target: String(repeating: "/a/..", count: 45_000),
            status: 301
        ),
        Input(
            name: "key of segments",
            method: "GET",
            target: "/v1/kv" + String(repeating: "/a", count: 100_000),
            status: 404
        ),
        Input(
            name: "name of escapes",
            method: "GET",
            target: "/v1/catalog/service/" + String(repeating: "%C3%A9", count: 42_500),
            status: 200
        ),
    ]

    private static func filter(_ text: String) -> String {
        "/v1/catalog/nodes?filter=" + text
    }

    private static let documents: [Input] = [
        service(
            "members of a configuration",
            #""Proxy":{"Config":{"# + list(20_000) { "\"k\($0)\":1" } + "}}",
            200
        ),
        service("metadata", #""Meta":{"# + list(15_000) { "\"k\($0)\":\"v\"" } + "}", 400),
        service("unknown fields", list(15_000) { "\"k\($0)\":1" }, 400),
        service("one field again and again", list(15_000) { "\"Tags\":[\"\($0)\"]" }, 200),
        service("one object again and again", list(15_000) { _ in "\"Proxy\":{\"a\":1}" }, 400),
        service("tags", "\"Tags\":[" + list(37_500) { "\"\($0)\"" } + "]", 200),
        service(
            "addresses",
            "\"TaggedAddresses\":{" + list(7_500) { "\"a\($0)\":{\"Address\":\"x\"}" } + "}",
            200
        ),
        service("checks", "\"Checks\":[" + list(2_500) { _ in "{\"TTL\":\"10s\"}" } + "]", 200),
        service(
            "sidecars of sidecars",
            String(repeating: "\"Connect\":{\"SidecarService\":{", count: 4_900)
                + String(repeating: "}}", count: 4_900),
            400
        ),
        Input(
            name: "lists in lists",
            target: "/v1/txn",
            body: String(repeating: "[", count: 250_000),
            status: 400
        ),
        Input(
            name: "objects in objects",
            target: "/v1/txn",
            body: String(repeating: "{\"a\":", count: 50_000),
            status: 400
        ),
        Input(
            name: "operations",
            target: "/v1/txn",
            body: "[" + list(5_000) { "{\"KV\":{\"Verb\":\"get\",\"Key\":\"\($0)\"}}" } + "]",
            status: 413
        ),
        Input(
            name: "checks of the catalog",
            target: "/v1/catalog/register",
            body: #"{"Node":"n","Address":"1.2.3.4","Checks":["#
                + list(2_500) { "{\"CheckID\":\"c\($0)\",\"Name\":\"c\"}" } + "]}",
            status: 200
        ),
        Input(
            name: "checks of a session",
            target: "/v1/session/create",
            body: #"{"NodeChecks":["# + list(25_000) { "\"c\($0)\"" } + "]}",
            status: 500
        ),
        Input(
            name: "a long number",
            target: "/v1/session/create",
            body: "{\"LockDelay\":" + list(125_000, "") { _ in "9" } + "}",
            status: 200
        ),
        Input(
            name: "a long duration",
            target: "/v1/session/create",
            body: "{\"TTL\":\"" + list(100_000, "") { _ in "1s" } + "\"}",
            status: 500
        ),
        Input(
            name: "escapes",
            target: "/v1/session/create",
            body: "{\"Name\":\"" + list(37_500, "") { _ in "\\ud83d" } + "\"}",
            status: 200
        ),
    ]

    private static func service(_ name: String, _ members: String, _ status: Int) -> Input {
        Input(
            name: name,
            target: "/v1/agent/service/register",
            body: "{\"Name\":\"x\"," + members + "}",
            status: status
        )
    }

    @Test(arguments: inputs)
    func input_getsAResponse_atBoundedCost(_ input: Input) throws {
        let world = try TestWorld(json: #"{"limits": {"kv_max_value_size": 4000000, "txn_max_req_len": 4000000}}"#)
        var response = Response()
        let cost = relativeCost { response = world.send(input.method, input.target, body: Array(input.body.utf8)) }

        expectLessThan(cost, 100)
        expectEqual(
            response.status.code,
            input.status,
            "\(String(decoding: response.body.prefix(300), as: UTF8.self))"
        )
        expect(world.text("PUT", "/v1/kv/after", "x").text, hasPrefix: "true")
    }

    @Test(arguments: ["catalog/services", "query/x/execute", "health/service/x?" + list(5_000, "&") { "tag=\($0)" }])
    func manyTags_areReadAtBoundedCost(path: String) throws {
        let world = try TestWorld()
        let tags = "\"Tags\":[" + Self.list(30_000) { "\"\($0)\"" } + "]"
        world.write("/v1/agent/service/register", "{\"Name\":\"x\",\(tags)}")
        _ = world.text("POST", "/v1/query", "{\"Name\":\"x\",\"Service\":{\"Service\":\"x\",\(tags)}}")

        var text = ""
        expectLessThan(relativeCost { text = world.text("GET", "/v1/" + path).text }, 100)
        expect(text.contains("\"29999\""))
    }

    @Test func longKeysAndManyKeys_ofAFile_areReadAtBoundedCost() throws {
        let long = String(repeating: "k", count: 100_000) + " = [" + Self.list(20_000) { _ in "1" } + "]\n"
        let text = long + Self.list(30_000, "\n") { "k\($0) = 1" }
        var document: LocatedDocument?
        expectLessThan(relativeCost { document = try? LocatedDocument(parsing: Array(text.utf8), lists: []) }, 100)
        expectEqual(document?.value.members.count, 30_001)
        expectLessThan(document?.positions.keys.reduce(0) { $0 + $1.utf8.count } ?? .max, text.utf8.count)
    }

    /// The parser buffers no more than its limit of a 100 MB body.
    @Test(arguments: [false, true])
    func largeBody_isNotKeptInMemory(declared: Bool) {
        let limit = 1 << 20
        var parser = RequestParser()
        let framing = declared ? "Content-Length: 104857600" : "Transfer-Encoding: chunked"
        Array("PUT /x HTTP/1.1\r\nHost: x\r\n\(framing)\r\n\r\n".utf8).withUnsafeBytes { parser.feed($0) }
        let piece =
            (declared ? [] : Array("10000\r\n".utf8)) + [UInt8](repeating: 0x78, count: 1 << 16)
            + (declared ? [] : Array("\r\n".utf8))
        var faults: [BodyError?] = []

        for _ in 0..<1600 {
            if case .request(let request, let framing) = parser.next(bodyLimit: { _ in limit }) {
                faults.append(request.bodyError)
                expect(framing.mustClose)
                expectAtMost(request.body.count, limit + piece.count)
            }

            expectAtMost(parser.bufferedCount, piece.count)
            piece.withUnsafeBytes { parser.feed($0) }
        }

        expectEqual(faults, [declared ? .declaredTooLong : .tooLong])
    }
}
