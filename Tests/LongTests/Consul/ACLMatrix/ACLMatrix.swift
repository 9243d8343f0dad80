// SPDX-License-Identifier: MIT

import Foundation

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// A world with tokens of every kind, in which the rows of the matrix are tested.
final class ACLMatrix {
    let world: TestWorld
    let defaultPolicy: String
    private var tokens: [(bearer: ACLTestToken, secret: String, accessor: String)] = []
    private var saved: [String: String] = [:]
    private let router = Router(World.routes)

    init(defaultPolicy: String) throws {
        self.defaultPolicy = defaultPolicy
        world = try TestWorld(json: ACLTestToken.configuration(defaultPolicy: defaultPolicy))

        for step in Self.objects {
            perform(step)
        }

        tokens.append((.management, ACLTestToken.secret, ""))
        for bearer in bearers {
            tokens.append(try token(for: bearer))
        }

        world.advance(by: .seconds(1))
    }

    /// With the default policy `allow`, a third of the policies is enough to show what rules restrict.
    private var bearers: [ACLTestToken] {
        let all = ACLTestToken.policies
        return defaultPolicy == "deny" ? all : stride(from: 0, to: all.count, by: 3).map { all[$0] }
    }

    /// The objects that the requests read and change.
    private static let objects = [
        ACLStep(
            "PUT",
            "/v1/agent/service/register",
            #"{"ID": "svc1", "Name": "svc", "Check": {"TTL": "100h"}}"#
        ),
        ACLStep(
            "PUT",
            "/v1/agent/check/register",
            #"{"ID": "nodecheck", "Name": "nodecheck", "TTL": "100h"}"#
        ),
        ACLStep("PUT", "/v1/event/fire/e", "x"),
        .instance,
    ]

    private func token(for bearer: ACLTestToken) throws -> (ACLTestToken, String, String) {
        let rules = GoQuote.quote(bearer.rules)
        let requested = #"{"Name": "\#(bearer.name)", "Rules": \#(rules)}"#
        let policy = send("PUT", "/v1/acl/policy", ACLTestToken.secret, requested)
        guard policy.status == .ok else { throw Mismatch("\(bearer.name): \(policy.text)") }

        let body = #"{"Policies": [{"Name": "\#(bearer.name)"}]}"#
        let token = try JSONParser.parse(send("PUT", "/v1/acl/token", ACLTestToken.secret, body).body)
        return (bearer, token.at("/SecretID")?.text ?? "", token.at("/AccessorID")?.text ?? "")
    }

    // MARK: Testing rows

    /// Returns the route and method that a row tests, as one string.
    func route(of row: ACLRow) -> String? {
        let path = Array(row.path.split(separator: "?")[0].utf8)
        guard case .route(let route, _) = router.match(path) else { return nil }
        let takes = route.methods.contains(row.method)
        return takes ? row.method + " " + route.pattern : nil
    }

    /// Tests a row with every token, and returns the problems.
    func problems(of row: ACLRow) -> [String] {
        var problems: [String] = []
        func expect(_ tokenName: String, _ secret: String, _ expectation: ACLExpectation) {
            // An agent that has left no longer responds.
            if row.path == "/v1/agent/leave" && !expectation.isDenial {
                return
            }

            for step in row.before {
                perform(step)
            }

            let response = send(row.method, row.path, secret, row.body)
            if let problem = expectation.problem(with: response) {
                problems.append("\(row.method) \(row.path) by \(tokenName), default \(defaultPolicy): \(problem)")
            }
        }

        expect("an unknown token", ACLTestToken.unknownSecret, .ofUnknownToken(row))
        expect("nobody", "", .of(row, .anonymous, accessor: nil, defaultPolicy))

        for token in tokens {
            expect(
                token.bearer.name,
                token.secret,
                .of(row, token.bearer, accessor: token.accessor, defaultPolicy)
            )
        }

        return problems
    }

    private func perform(_ step: ACLStep) {
        let response = send(step.method, step.path, ACLTestToken.secret, step.body)
        guard let (name, pointer) = step.saves else { return }
        saved[name] = (try? JSONParser.parse(response.body))?.at(pointer)?.text ?? "unsaved"
    }

    private func send(
        _ method: String,
        _ path: String,
        _ secret: String,
        _ body: String = ""
    ) -> Response {
        let headers = secret.isEmpty ? [] : [("X-Consul-Token", secret)]
        let id = world.submit(
            method,
            saved.fill(path),
            headers: headers,
            body: Array(saved.fill(body).utf8)
        )

        let response = world.takeResponse(to: id, within: .seconds(30))?.0
        world.hangUp(id)
        guard let response else { return Response(status: HTTPStatus(504)) }
        return response
    }
}

extension Route {
    /// The route's methods. A route that checks the method itself is tested with those that such routes accept in
    /// Consul.
    var methods: [String] { handlers.isEmpty ? ["GET", "PUT", "DELETE"] : handlers.map(\.method.name) }
}

extension ACLStep {
    /// A node with a service and its check.
    static let instance = ACLStep(
        "PUT",
        "/v1/catalog/register",
        #"""
        {"Node": "n1", "Address": "10.0.0.1", "Service": {"Service": "web", "Port": 80},
         "Check": {"Name": "c", "Status": "passing", "ServiceID": "web"}}
        """#
    )

    static let pair = ACLStep("PUT", "/v1/kv/a", "1")

    static let session = ACLStep(
        "PUT",
        "/v1/session/create",
        #"{"Node": "node1", "Checks": []}"#,
        saving: ("s", "/ID")
    )
}
