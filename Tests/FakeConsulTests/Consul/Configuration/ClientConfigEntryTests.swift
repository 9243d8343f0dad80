// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ClientConfigEntryTests {
    /// A file in both formats, and the result that Consul's Go client produces.
    struct Sample: Sendable, CustomTestStringConvertible {
        let snake: String
        let camel: String
        let json: String

        var testDescription: String { String(snake.prefix { $0 != "\n" }) }
    }

    static let samples = [
        Sample(
            snake: """
                kind = "proxy-defaults"
                config { local_connect_timeout_ms = 1000 "Inner" { "rate" = 1.5 } }
                mesh_gateway { mode = "remote" }
                transparent_proxy { outbound_listener_port = 10101 }
                access_logs { enabled = true }
                expose { paths = [{ path = "/metrics" listener_port = 80 }] }
                """,
            camel: """
                Kind = "proxy-defaults"
                Config { local_connect_timeout_ms = 1000 "Inner" { "rate" = 1.5 } }
                MeshGateway { Mode = "remote" }
                TransparentProxy { OutboundListenerPort = 10101 }
                AccessLogs { Enabled = true }
                Expose { Paths = [{ Path = "/metrics" ListenerPort = 80 }] }
                """,
            json: #"{"Kind":"proxy-defaults","Name":"","TransparentProxy":{"OutboundListenerPort":10101},"#
                + #""Config":{"Inner":{"rate":1.5},"local_connect_timeout_ms":1000},"MeshGateway":{"Mode":"remote"},"#
                + #""Expose":{"Paths":[{"ListenerPort":80,"Path":"/metrics","ParsedFromCheck":false}]},"#
                + #""AccessLogs":{"Enabled":true},"CreateIndex":0,"ModifyIndex":0}"#
        ),
        Sample(
            snake: """
                kind = "service-router"
                name = "web"
                routes = [{
                  match { http { path_prefix = "/admin" query_param = [{ name = "v" exact = "2" }] } }
                  destination { service = "admin" request_timeout = "15s" retry_on_status_codes = [503] }
                }]
                """,
            camel: """
                Kind = "service-router"
                Name = "web"
                Routes = [{
                  Match { HTTP { PathPrefix = "/admin" QueryParam = [{ Name = "v" Exact = "2" }] } }
                  Destination { Service = "admin" RequestTimeout = "15s" RetryOnStatusCodes = [503] }
                }]
                """,
            json: #"{"Kind":"service-router","Name":"web","Routes":[{"Match":{"HTTP":{"PathPrefix":"/admin","#
                + #""QueryParam":[{"Name":"v","Exact":"2"}]}},"Destination":{"RequestTimeout":"15s","Service":"admin","#
                + #""RetryOnStatusCodes":[503]}}],"CreateIndex":0,"ModifyIndex":0}"#
        ),
        Sample(
            snake: """
                kind = "service-intentions"
                name = "db"
                sources = [{ description = "d" action = "allow" name = "web" peer = "east" }]
                jwt { providers = [{ name = "okta" verify_claims = [{ path = ["a"] value = "b" }] }] }
                """,
            camel: """
                Kind = "service-intentions"
                Name = "db"
                Sources = [{ Description = "d" Action = "allow" Name = "web" Peer = "east" }]
                JWT { Providers = [{ Name = "okta" VerifyClaims = [{ Path = ["a"] Value = "b" }] }] }
                """,
            json: #"{"Kind":"service-intentions","Name":"db","Sources":[{"Name":"web","Peer":"east","Action":"allow","#
                + #""Precedence":0,"Type":"","Description":"d"}],"JWT":{"Providers":[{"Name":"okta","VerifyClaims":"#
                + #"[{"Path":["a"],"Value":"b"}]}]},"CreateIndex":0,"ModifyIndex":0}"#
        ),
        Sample(
            snake: """
                kind = "ingress-gateway"
                name = "in"
                listeners = [{ port = 80 protocol = "http" tls { enabled = true }
                  services = [{ name = "web" hosts = ["a.b"] max_connections = 5 }] }]
                """,
            camel: """
                Kind = "ingress-gateway"
                Name = "in"
                Listeners = [{ Port = 80 Protocol = "http" TLS { Enabled = true }
                  Services = [{ Name = "web" Hosts = ["a.b"] MaxConnections = 5 }] }]
                """,
            json: #"{"Kind":"ingress-gateway","Name":"in","TLS":{"Enabled":false},"Listeners":[{"Port":80,"#
                + #""Protocol":"http","Services":[{"Name":"web","Hosts":["a.b"],"MaxConnections":5}],"#
                + #""TLS":{"Enabled":true}}],"CreateIndex":0,"ModifyIndex":0}"#
        ),
        Sample(
            snake: """
                kind = "mesh"
                meta { "Some_Key" = "x" }
                tls { incoming { tls_min_version = "TLSv1_2" } }
                """,
            camel: """
                Kind = "mesh"
                Meta { "Some_Key" = "x" }
                TLS { Incoming { TLSMinVersion = "TLSv1_2" } }
                """,
            json: #"{"Kind":"mesh","TransparentProxy":{"MeshDestinationsOnly":false},"#
                + #""TLS":{"Incoming":{"TLSMinVersion":"TLSv1_2"}},"Meta":{"Some_Key":"x"},"#
                + #""CreateIndex":0,"ModifyIndex":0}"#
        ),
    ]

    @Test(arguments: samples)
    func file_becomesWhatTheClientSends(_ sample: Sample) throws {
        // The client also accepts its own output.
        for text in [sample.snake, sample.camel, sample.json] {
            try expectEqual(
                ClientConfigEntry(parsing: Array(text.utf8), .v1_16).json.orderedJSON,
                sample.json
            )
        }
    }

    @Test func singletonKinds_haveFixedNames() throws {
        for (kind, name) in [("proxy-defaults", "global"), ("mesh", "mesh"), ("service-defaults", "")] {
            let entry = try ClientConfigEntry(parsing: Array("Kind = \"\(kind)\"".utf8), .v1_16)
            expectEqual(entry.kind, kind)
            expectEqual(entry.name, name)
        }
    }

    @Test func response_isReorderedLikeTheClientsStruct() throws {
        let response = """
            {"Kind": "service-intentions", "Name": "db", "Sources": [{"Name": "web", "Action": "allow", "Precedence": 9,
              "LegacyID": "x", "Type": "consul", "Description": "d", "Peer": "east"}],
              "Hash": 7, "Newer": {"Field": 1}, "CreateIndex": 5, "ModifyIndex": 6}
            """

        let entry = try ClientConfigEntry(response: JSONValue(parsing: Array(response.utf8)), .v1_16)
        expectEqual(
            entry.json.orderedJSON,
            #"{"Kind":"service-intentions","Name":"db","Sources":[{"Name":"web","Peer":"east","Action":"allow","#
                + #""Precedence":9,"Type":"consul","Description":"d","LegacyID":"x"}],"#
                + #""CreateIndex":5,"ModifyIndex":6}"#
        )
    }

    @Test(arguments: [
        ("kind = \"mesh\"\ncornfig = 1", "1 error occurred:\n\t* invalid config key \"cornfig\"\n\n"),
        ("name = \"web\"", "Payload does not contain a kind/Kind key at the top level"),
        ("kind = \"bound-api-gateway\"", "invalid config entry kind: bound-api-gateway"),
        ("kind = \"toaster\"", "invalid config entry kind: toaster"),
    ])
    func unknownKindOrKey_isRejected(_ text: String, _ message: String) {
        #expect(throws: FormatError(message)) { try ClientConfigEntry(parsing: Array(text.utf8), .v1_16) }
    }

    @Test(arguments: ["kind = }", "{\"Kind\": "])
    func brokenFile_isRejected(_ text: String) {
        #expect { try ClientConfigEntry(parsing: Array(text.utf8), .v1_16) } throws: { error in
            (error as? FormatError)?.message.hasPrefix("Failed to decode config entry input: ") == true
        }
    }
}
