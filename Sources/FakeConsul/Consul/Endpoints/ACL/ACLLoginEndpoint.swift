// SPDX-License-Identifier: MIT

/// Login and logout with auth methods (`consul agent/consul/auth`).
enum ACLLoginEndpoint: Endpoint {
    static let routes = [Route("/v1/acl/login", (.post, login)), Route("/v1/acl/logout", (.post, logout))]

    private static func login(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        try call.rejectNamespaces()
        let requested = try call.decodeACL("Failed to decode request body") { body throws(JSONError) in
            try JSONObjectReader.read(body, .plain("structs.ACLLoginParams")) { object in
                (
                    authMethod: object.string("AuthMethod"),
                    bearerToken: object.string("BearerToken"),
                    meta: object.stringMap("Meta") ?? [:]
                )
            }
        }

        try call.requireLocalTokens()
        // A login uses no ACL token, not even the agent's default.
        return .write(Write(datacenter: call.datacenter, token: "", metric: MetricsKey(.aclLogin))) {
            (view) throws(ConsulError) in
            guard let method = view.store.acl.authMethod(named: requested.authMethod) else {
                let name = GoQuote.quote(requested.authMethod)
                throw ConsulError(.forbidden, "ACL not found: auth method \(name) not found")
            }

            let agent = view.agent.identity
            let identity: VerifiedIdentity
            switch try view.identity(of: requested.bearerToken, by: method) {
            case .done(let verified): identity = verified
            case .needs(let request): return .fetch(request)
            }

            let binder = ACLBinder(
                acl: view.store.acl,
                datacenter: agent.datacenter,
                release: agent.release
            )

            var token = try binder.token(for: identity, by: method)
            token.description = description(requested.meta)

            if agent.release.has(.tokenNames), !method.tokenNameFormat.isEmpty {
                let claims = agent.release.has(.claimsInNames) ? identity.variables : StringMap()
                token.name = try attempt(method.tokenName(with: claims)) + "-\(view.random.next())"
            }

            let created = try view.tokenWriter.created(token, byLogin: true, random: &view.random)
            return store(view.inStoredOrder(created), in: view.store)
        }
    }

    private static func store(_ token: ACLToken, in store: StateStore) -> Prepared {
        let command = ACLCommand(tokens: [token], options: .login)
        return .propose(.acl(command)) { (result) throws(ConsulError) in
            if case .rejected(StateError.tokenWithoutPrivileges.message) = result {
                // A role was deleted during the login.
                throw .permissionDenied
            }
            try result.throwIfRejected(command.failurePrefix)
            return .json(store.acl.token(secret: token.secretID) ?? token)
        }
    }

    private static func description(_ meta: [String: String]) -> String {
        let text = "token created via login"
        guard !meta.isEmpty else { return text }
        var json = JSONWriter()
        StringMap(meta).write(to: &json)
        return text + ": " + String(decoding: json.bytes, as: UTF8.self)
    }

    private static func logout(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        let token = call.token
        guard !token.isEmpty else { throw ConsulError(.unauthorized, "Supplied token does not exist") }
        try call.requireLocalTokens()
        return .write(logoutWrite(token, datacenter: call.datacenter))
    }

    private static func logoutWrite(_ token: String, datacenter: String) -> Write {
        Write(
            datacenter: datacenter,
            token: token,
            metric: MetricsKey(.aclLogout)
        ) { (view) throws(ConsulError) in
            guard let existing = view.store.acl.tokens[KVKey(token)] else { throw .aclNotFound }
            guard !existing.authMethod.isEmpty else {
                throw ConsulError(.forbidden, "Permission denied: token wasn't created via login")
            }

            if let primary = view.otherPrimary, !existing.isLocal {
                return .forwarded(logoutWrite(token, datacenter: primary), as: "ACL.Logout")
            }

            try view.tokenWriter.requireWritable(existing)
            return .change(ACLCommand(deleted: [existing.accessorID])) { .bool(true) }
        }
    }
}

/// Applies the binding rules of an auth method to a verified identity (`consul agent/consul/auth/binder.go`).
struct ACLBinder {
    let acl: ACLTables
    let datacenter: String
    let release: ConsulRelease

    /// Returns a token without IDs. Throws `Permission denied` if the rules grant nothing.
    func token(for identity: VerifiedIdentity, by method: ACLAuthMethod) throws(ConsulError) -> ACLToken {
        var token = ACLToken()
        for rule in acl.bindingRules(ofMethod: method.name) where identity.matches(rule.selector) {
            // Stored rules have a valid type.
            guard let type = ACLBindingRule.BindType(rawValue: rule.bindType) else { continue }
            bind(
                try attempt(rule.interpolated(as: type, with: identity.variables, release, atLogin: true)),
                type,
                to: &token
            )
        }

        guard !token.isUnprivileged else { throw .permissionDenied }

        token.isLocal = method.tokenLocality != "global"
        token.authMethod = method.name
        token.expirationTTL = method.maxTokenTTL
        return token
    }

    private func bind(_ rule: ACLBindingRule, _ type: ACLBindingRule.BindType, to token: inout ACLToken) {
        let name = rule.bindName
        switch type {
        case .service:
            token.serviceIdentities.append(ACLServiceIdentity(serviceName: name))
        case .node:
            token.nodeIdentities.append(ACLNodeIdentity(nodeName: name, datacenter: datacenter))
        case .templatedPolicy:
            token.templatedPolicies.append(ACLTemplatedPolicy(templateName: name, variables: rule.bindVars))
        // A role or policy that does not exist grants nothing.
        case .role:
            if let role = acl.role(named: name) {
                token.roles.append(ACLLink(id: role.id))
            }
        case .policy:
            if let policy = acl.policy(named: name) {
                token.policies.append(ACLLink(id: policy.id))
            }
        }
    }
}

extension ACLAuthMethod {
    /// Returns a token's name, without its random suffix (`FormatTokenName`).
    func tokenName(with claims: StringMap) throws(FormatError) -> String {
        var variables = claims
        variables["auth_method_type"] = type
        variables["auth_method_name"] = name
        return try attempt(
            BindNameTemplate.interpolate(tokenNameFormat, with: variables, keepsCase: true),
            failure: "failed to generate ACL token name"
        )
    }
}

extension ACLBindingRule {
    /// Returns the rule with an identity's values substituted for its variables.
    ///
    /// - Parameter atLogin: false when validating a new rule. Older releases then use different error messages.
    /// - Throws: Consul's error if the name or the variables are invalid for the bind type.
    func interpolated(
        as type: BindType,
        with variables: StringMap,
        _ release: ConsulRelease,
        atLogin: Bool
    ) throws(FormatError) -> ACLBindingRule {
        var rule = self
        if type == .templatedPolicy {
            rule.bindVars = try templateVariables(with: variables)
            return rule
        }

        let isNewer = release.has(.templatedPolicies)
        let kind = GoQuote.quote(bindType)
        let message = atLogin ? "cannot compute \(kind) bind name for bind target" : "invalid BindName"
        rule.bindName = try attempt(
            BindNameTemplate.interpolate(bindName, with: variables),
            failure: isNewer ? "error interpreting template" : message
        )

        guard type.accepts(rule.bindName) else {
            let name = GoQuote.quote(rule.bindName)
            let older = atLogin ? "computed \(kind) bind name for bind target is invalid: \(name)" : "invalid BindName"
            throw FormatError(isNewer ? "invalid bind name: \(name)" : older)
        }

        return rule
    }

    private func templateVariables(with variables: StringMap) throws(FormatError) -> ACLTemplatedPolicy.Variables? {
        guard let template = ACLTemplate.named(bindName) else {
            throw FormatError(
                "Bind name for templated-policy bind type does not match existing template name: \(bindName)"
            )
        }

        var filled = bindVars
        if let name = bindVars?.name {
            filled?.name = try attempt(
                BindNameTemplate.interpolate(name, with: variables),
                failure: "failed to interpret templated policy variables"
            )
        }

        try attempt(template.validate(filled), failure: "templated policy failed validation")
        return filled
    }
}

extension ACLBindingRule.BindType {
    init?(_ name: String, _ release: ConsulRelease) {
        self.init(rawValue: name)
        switch self {
        case .service, .node, .role:
            break
        case .policy:
            if !release.has(.bindingsToPolicies) {
                return nil
            }
        case .templatedPolicy:
            if !release.has(.templatedPolicies) {
                return nil
            }
        }
    }

    fileprivate func accepts(_ name: String) -> Bool {
        switch self {
        case .service, .node: ACLNames.isIdentity(name)
        case .role: ACLNames.isRole(name)
        case .policy: (try? ACLNames.validatePolicy(name)) != nil
        case .templatedPolicy: true
        }
    }
}

extension AuthMethodKind {
    static func loaded(
        _ method: ACLAuthMethod,
        _ release: ConsulRelease
    ) throws(ConsulError) -> AuthMethodKind {
        try attempt(AuthMethodKind(method, release)) { .uninitialized(method, $0) }
    }
}
