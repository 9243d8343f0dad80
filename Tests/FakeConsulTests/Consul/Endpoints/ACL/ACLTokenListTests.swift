// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ACLTokenListTests {
    @Test(arguments: [
        ("1.16.1", ["", "identity", "other"]),
        ("1.16.2", ["identity"]),
        ("1.17.0", ["identity"]),
        ("1.17.1", ["identity", "template"]),
        ("1.22", ["identity", "template"]),
    ])
    func serviceName_findsTokens_byRelease(_ release: String, _ found: [String]) throws {
        let acl = try ACLWorld(flags: ["-dev", "-sim-consul-version=\(release)"])
        let template = { (name: String) in
            #""TemplatedPolicies":[{"TemplateName":"builtin/\#(name)","TemplateVariables":{"Name":"web"}}]"#
        }
        var tokens = [
            ("identity", #""ServiceIdentities":[{"ServiceName":"web"}]"#),
            ("other", #""ServiceIdentities":[{"ServiceName":"db"}]"#),
        ]

        if !release.hasPrefix("1.16") {
            tokens += [("template", template("service")), ("node", template("node"))]
        }

        for (description, members) in tokens {
            expectEqual(
                acl.send("PUT", "/v1/acl/token", #"{"Description":"\#(description)",\#(members)}"#).status,
                200
            )
        }

        let list = try JSONParser.parse(Array(acl.send("GET", "/v1/acl/tokens?servicename=WEB").text.utf8))
        // The built-in tokens count as one without a description.
        let descriptions = list.elements
            .map { $0.text("Description") }
            .map { $0.hasSuffix("Token") ? "" : $0 }
        expectEqual(Set(descriptions).sorted(), found)
    }
}
