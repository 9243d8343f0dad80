// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ACLLoginEndpointTests {
    private let acl: ACLWorld
    private let signer = TokenSigner()

    init() throws {
        try self.init(release: "1.16")
    }

    private init(release: String) throws {
        acl = try ACLWorld(flags: ["-dev", "-sim-consul-version=\(release)"])
    }

    private func makeMethod(_ more: String = "") -> (status: Int, text: String) {
        let config = """
            {"JWTValidationPubKeys":[\(signer.publicKeyJSON)],"BoundIssuer":"tests","BoundAudiences":["consul"],
            "ClaimMappings":{"sub":"user","/team/name":"team"},"ListClaimMappings":{"groups":"groups"}}
            """

        return acl.send(
            "PUT",
            "/v1/acl/auth-method",
            #"{"Name":"jwt","Type":"jwt"\#(more),"Config":\#(config)}"#
        )
    }

    private func bind(
        _ type: String,
        _ name: String,
        _ selector: String = "",
        variable: String? = nil
    ) -> (status: Int, text: String) {
        var json = JSONWriter()
        json.object { json in
            json.member("AuthMethod", "jwt")
            json.member("BindType", type)
            json.member("BindName", name)
            json.member("Selector", selector)

            if let variable {
                json.key("BindVars")
                StringMap(["Name": variable]).write(to: &json)
            }
        }

        return acl.send("PUT", "/v1/acl/binding-rule", String(decoding: json.bytes, as: UTF8.self))
    }

    private func claims(
        _ more: String = "",
        issuer: String = "tests",
        secondsLeft: Int64 = 600
    ) -> String {
        let now = acl.world.now.seconds
        return #"{"iss":"\#(issuer)","aud":"consul","sub":"Ann","team":{"name":"red"},"groups":["dev","ops"],"#
            + #""iat":\#(now),"exp":\#(now + secondsLeft)\#(more)}"#
    }

    private func login(_ claims: String, meta: String = "{}") -> (status: Int, text: String) {
        let body = #"{"AuthMethod":"jwt","BearerToken":"\#(signer.token(claims))","Meta":\#(meta)}"#
        return acl.send("POST", "/v1/acl/login", body, token: "")
    }

    @Test func login_appliesTheBindingRules() throws {
        expectEqual(makeMethod().status, 200)
        expectEqual(bind("service", "${value.user}-${value.team}", #""dev" in list.groups"#).status, 200)
        expectEqual(bind("node", "n-${value.user}").status, 200)
        expectEqual(bind("service", "nobody", #"value.user == "Bob""#).status, 200)

        let response = login(claims(), meta: #"{"b":"2","a":"1"}"#)
        expectEqual(response.status, 200, "\(response.text)")
        expect(response.text, contains: #""ServiceName": "ann-red""#)
        expect(response.text, contains: #""NodeName": "n-ann""#)
        expect(!response.text.contains("nobody"))
        expect(response.text, contains: #"token created via login: {\"a\":\"1\",\"b\":\"2\"}"#)
        expect(response.text, contains: #""AuthMethod": "jwt""#)
        expect(response.text, contains: #""Local": true"#)
    }

    @Test(arguments: [
        ("2.0", "", "jwt-jwt-"),
        ("2.0", " CI ${auth_method_name}", " CI jwt-"),
        ("2.1", " ${value.user} ", "Ann-"),
    ])
    func login_namesTheToken_withTheMethodsFormat(release: String, format: String, start: String) throws {
        let test = try Self(release: release)
        expectEqual(test.makeMethod(#","TokenNameFormat":"\#(format)""#).status, 200)
        expectEqual(test.bind("service", "web").status, 200)
        let name = try require(JSONValue.reading(Array(test.login(test.claims()).text.utf8))).text("Name")
        expect(name, hasPrefix: start, "\(name)")
        expect(UInt64(name.dropFirst(start.count)) != nil, "\(name)")
    }

    @Test func login_grantsPoliciesAndTemplates_inNewerReleases() throws {
        let test = try Self(release: "1.22")
        expectEqual(test.makeMethod().status, 200)
        expectEqual(test.acl.send("PUT", "/v1/acl/policy", #"{"Name":"red"}"#).status, 200)
        expectEqual(test.bind("policy", "${value.team}").status, 200)
        expectEqual(
            test.bind("templated-policy", "builtin/service", variable: "${value.user}").status,
            200
        )

        let response = test.login(test.claims())
        expect(response.text, contains: #""Name": "red""#, "\(response.text)")
        expect(response.text, contains: #""name": "ann""#, "\(response.text)")
    }

    @Test func login_isRejected_whenNoRuleMatches() {
        expectEqual(makeMethod().status, 200)
        expect(login(claims()) == (403, "Permission denied"))
    }

    @Test func login_isRejected_withConsulsMessages() {
        _ = makeMethod()
        _ = bind("service", "web")
        expectEqual(
            login(claims(issuer: "other")).text,
            "error validating claims: square/go-jose/jwt: validation failed, invalid issuer claim (iss)"
        )
        expectEqual(
            login(claims(secondsLeft: -100)).text,
            "error validating claims: square/go-jose/jwt: validation failed, token is expired (exp)"
        )
        expectEqual(
            acl.send("POST", "/v1/acl/login", #"{"AuthMethod":"jwt","BearerToken":"a.b"}"#).text,
            "error parsing token: square/go-jose: compact JWS format must have three parts"
        )
        expect(
            acl.send("POST", "/v1/acl/login", #"{"AuthMethod":"none","BearerToken":"x"}"#) == (
                403,
                "ACL not found: auth method \"none\" not found"
            )
        )
        expectEqual(acl.send("POST", "/v1/acl/login", #"{"AuthMethod":"jwt"}"#).text, "missing jwt")
    }

    @Test func loginToken_isInvalid_afterItsTTLOrLogout() throws {
        _ = makeMethod(#","MaxTokenTTL":"2m""#)
        _ = bind("service", "web")
        let first = try require(JSONValue.reading(Array(login(claims()).text.utf8))?["SecretID"]?.text)
        let second = try require(JSONValue.reading(Array(login(claims()).text.utf8))?["SecretID"]?.text)
        expectEqual(acl.send("POST", "/v1/acl/logout", token: first).text, "true\n")
        expectEqual(acl.send("GET", "/v1/acl/token/self", token: first).status, 403)
        expect(acl.send("POST", "/v1/acl/logout") == (403, "Permission denied: token wasn't created via login"))

        acl.world.advance(by: .seconds(122))
        expectEqual(acl.send("GET", "/v1/acl/token/self", token: second).status, 403)
    }

    @Test func deletedMethod_removesItsRulesAndTokens() throws {
        _ = makeMethod()
        _ = bind("service", "web")
        let secret = try require(JSONValue.reading(Array(login(claims()).text.utf8))?["SecretID"]?.text)
        expectEqual(acl.send("DELETE", "/v1/acl/auth-method/jwt").text, "true\n")
        expectEqual(acl.send("GET", "/v1/acl/binding-rules").text, "[]\n")
        expectEqual(acl.send("GET", "/v1/acl/token/self", token: secret).status, 403)
    }

    // MARK: Validation

    @Test(arguments: [
        (#"{}"#, "Invalid Auth Method: no Name is set"),
        (
            #"{"Name":"a b","Type":"jwt"}"#,
            "Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed"
        ),
        (#"{"Name":"a","Type":"x"}"#, "Invalid Auth Method: Type should be one of: [aws-iam jwt kubernetes]"),
        (#"{"Name":"a","Type":"jwt","MaxTokenTTL":"1s"}"#, "MaxTokenTTL 1s cannot be less than 1m0s"),
        (
            #"{"Name":"a","Type":"jwt","TokenLocality":"x"}"#,
            "Invalid Auth Method: TokenLocality should be one of 'local' or 'global'"
        ),
        (
            #"{"Name":"a","Type":"jwt","Config":{"Foo":1}}"#,
            "Invalid Auth Method: error decoding config: 1 error(s) decoding:\n\n* '' has invalid keys: Foo"
        ),
        (
            #"{"Name":"a","Type":"jwt"}"#,
            "Invalid Auth Method: exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set "
                + "for type \"jwt\""
        ),
        (
            #"{"Name":"a","Type":"jwt","Config":{"JWTValidationPubKeys":["x"]}}"#,
            "Invalid Auth Method: error parsing public key JWTValidationPubKeys[0]: "
                + "data does not contain any valid RSA, ECDSA, or ED25519 public keys"
        ),
        (#"{"Name":"a","Type":"kubernetes"}"#, "Invalid Auth Method: Config.Host is required"),
        (
            #"{"Name":"a","Type":"aws-iam","Config":{"BoundIAMPrincipalARNs":["arn:aws:s3::1:user/a"]}}"#,
            "Invalid Auth Method: Invalid principal ARN: \"arn:aws:s3::1:user/a\""
        ),
        (
            #"{"Name":"a","Type":"aws-iam","Config":{"BoundIAMPrincipalARNs":["arn:aws:iam::1:user/*"]}}"#,
            "Invalid Auth Method: Must set EnableIAMEntityDetails=true to use wildcards in BoundIAMPrincipalARNs"
        ),
        (
            #"{"Name":"a","Type":"aws-iam","Config":{"BoundIAMPrincipalARNs":["arn:aws:iam::1:a"],"STSEndpoint":"x"}}"#,
            "Invalid Auth Method: STSEndpoint is invalid: url is invalid: \"x\""
        ),
    ])
    func methods_areRejected_withConsulsMessages(body: String, message: String) {
        expect(acl.send("PUT", "/v1/acl/auth-method", body) == (500, message))
    }

    @Test func rules_areRejected_withConsulsMessages() {
        _ = makeMethod()
        expectEqual(bind("", "x").text, "Invalid Binding Rule: no BindType is set")
        expectEqual(bind("service", "").text, "Invalid Binding Rule: no BindName is set")
        expectEqual(bind("policy", "x").text, "Invalid Binding Rule: unknown BindType \"policy\"")
        expectEqual(
            bind("service", "${value.none}").text,
            "Invalid Binding Rule: invalid BindName: 1:3: unknown variable accessed: value.none"
        )
        expectEqual(bind("service", "A b").text, "Invalid Binding Rule: invalid BindName")
        expectEqual(
            bind("service", "x", "foo == 1").text,
            "invalid Binding Rule: Selector is invalid: Selector \"foo\" is not valid"
        )
    }

    @Test(
        arguments: [
            ("policy", "a b", nil, "failed to validate bindType \"policy\": invalid bind name: \"a b\""),
            (
                "service",
                "${value.none}",
                nil,
                "failed to validate bindType \"service\": error interpreting template: "
                    + "1:3: unknown variable accessed: value.none"
            ),
            (
                "templated-policy",
                "x",
                nil,
                "failed to validate bindType \"templated-policy\": "
                    + "Bind name for templated-policy bind type does not match existing template name: x"
            ),
            (
                "templated-policy",
                "builtin/api-gateway",
                "",
                "failed to validate bindType \"templated-policy\": templated policy failed validation: "
                    + "1 error occurred:\n\t* name is required\n\n"
            ),
            ("x", "a", nil, "invalid Binding Rule: unknown BindType \"x\""),
        ] as [(String, String, String?, String)]
    )
    func rules_areRejected_withNewerMessages(
        type: String,
        name: String,
        variable: String?,
        message: String
    ) throws {
        let test = try Self(release: "1.22")
        _ = test.makeMethod()
        expectEqual(
            test.bind(type, name, variable: variable).text,
            "Invalid Binding Rule: invalid BindName or BindVars: " + message
        )
    }
}
