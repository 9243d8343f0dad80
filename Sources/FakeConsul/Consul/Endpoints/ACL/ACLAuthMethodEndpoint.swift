// SPDX-License-Identifier: MIT

/// Auth methods (`consul agent/acl_endpoint.go`, `agent/consul/acl_endpoint.go`).
enum ACLAuthMethodEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/auth-methods", (.get, list)),
        Route("/v1/acl/auth-method", (.put, set)),
        Route("/v1/acl/auth-method/", (.get, read), (.put, set), (.delete, delete)),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclList(.authMethod) { view in
            let methods = view.store.acl.authMethods
            return .json(index: methods.index) { json in
                json.array { json in
                    for method in methods.all {
                        method.writeStub(to: &json)
                    }
                }
            }
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclRecord(.authMethod, by: "name", in: \.authMethods) { $0.authMethod(named: $1) }
    }

    private static func set(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        // Empty for a new auth method.
        let name = call.tailText
        try call.rejectNamespaces()
        var requested: ACLAuthMethod = try call.decodeACL("AuthMethod decoding failed")

        if !name.isEmpty {
            guard requested.name.isEmpty || requested.name == name else {
                throw .badRequest("AuthMethod Name in URL and payload do not match")
            }
            requested.name = name
        }

        try call.requireLocalTokens()
        let method = requested
        return call.aclWrite("authmethod", in: call.datacenter) { (view) throws(ConsulError) in
            let method = try validated(method, view)
            let invalid = { ConsulError.internal("Invalid Auth Method: " + $0) }
            if let source = try attempt(AuthMethodKind(method, view.agent.identity.release), invalid).remoteSource {
                guard let response = view.fetched[source.request] else { return .fetch(source.request) }
                _ = try attempt(JWTAuthMethod.check(source, response: response), invalid)
            }

            let key = method.key
            let store = view.store
            return .change(ACLCommand(kind: .authMethod, authMethods: [method])) {
                .json(store.acl.authMethods[key] ?? ACLAuthMethod())
            }
        }
    }

    /// Returns the method if it passes Consul's validation (`AuthMethodSet`). Its `Config` is validated separately.
    private static func validated(
        _ method: ACLAuthMethod,
        _ view: LeaderView
    ) throws(ConsulError) -> ACLAuthMethod {
        guard !method.name.isEmpty else { throw .internal("Invalid Auth Method: no Name is set") }
        guard ACLNames.isAuthMethod(method.name) else {
            throw .internal("Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }

        var method = method
        if let existing = view.store.acl.authMethod(named: method.name) {
            if method.type.isEmpty {
                method.type = existing.type
            }
            guard method.type == existing.type else {
                throw .internal("the Type field of an Auth Method is immutable")
            }
        }

        guard AuthMethodKind.types.contains(method.type) else {
            let types = AuthMethodKind.types.joined(separator: " ")
            throw .internal("Invalid Auth Method: Type should be one of: [\(types)]")
        }

        try validate(maxTokenTTL: method.maxTokenTTL)
        let release = view.agent.identity.release
        if release.has(.tokenNames) {
            try completeNameFormat(of: &method, release)
        }

        try validate(locality: method.tokenLocality, isPrimary: view.agent.requests.acl.isPrimary)
        return method
    }

    private static func completeNameFormat(
        of method: inout ACLAuthMethod,
        _ release: ConsulRelease
    ) throws(ConsulError) {
        var claims = StringMap()
        if release.has(.claimsInNames) {
            let rest = method.tokenNameFormat.drop { $0 == " " }
            method.tokenNameFormat = String(rest.dropLast(rest.reversed().prefix { $0 == " " }.count))
            claims = (try? AuthMethodKind(method, release))?.blankIdentity.variables ?? claims
        }

        if method.tokenNameFormat.isEmpty {
            method.tokenNameFormat = "${auth_method_type}-${auth_method_name}"
        }

        _ = try attempt(method.tokenName(with: claims)) {
            .internal("Failed to validate token-format-name: " + $0)
        }
    }

    private static func validate(maxTokenTTL ttl: Duration) throws(ConsulError) {
        guard ttl != .zero else { return }

        let minimum = ACLTokenWriter.minTTL
        let maximum = ACLTokenWriter.maxTTL
        let requested = GoDuration.format(ttl)
        if ttl > maximum {
            throw .internal("MaxTokenTTL \(requested) cannot be more than \(GoDuration.format(maximum))")
        }
        if ttl < minimum {
            throw .internal("MaxTokenTTL \(requested) cannot be less than \(GoDuration.format(minimum))")
        }
    }

    private static func validate(locality: String, isPrimary: Bool) throws(ConsulError) {
        switch locality {
        case "local", "":
            break
        case "global":
            try reject(
                if: !isPrimary,
                .internal("Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter")
            )
        default:
            throw .internal("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'")
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclDeletion(.authMethod, by: "name") { acl, name in
            acl.authMethod(named: name) == nil ? nil : ACLCommand(kind: .authMethod, deleted: [name])
        }
    }
}

/// Binding rules (`consul agent/acl_endpoint.go`, `agent/consul/acl_endpoint.go`).
enum ACLBindingRuleEndpoint: Endpoint {
    static let routes = [
        Route("/v1/acl/binding-rules", (.get, list)),
        Route("/v1/acl/binding-rule", (.put, set)),
        Route("/v1/acl/binding-rule/", (.get, read), (.put, set), (.delete, delete)),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let method = call.query["authmethod"] ?? ""
        return try call.aclList(.bindingRule) { view in
            .json(view.store.acl.bindingRules(ofMethod: method), index: view.store.acl.bindingRules.index)
        }
    }

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclRecord(.bindingRule, in: \.bindingRules) { (acl, id) throws(ConsulError) in
            try acl.bindingRule(id: id)
        }
    }

    private static func set(_ call: Call) throws(ConsulError) -> Operation {
        try call.requireACLs()
        // Empty for a new rule.
        let id = call.tailText
        try call.rejectNamespaces()
        var requested: ACLBindingRule = try call.decodeACL("BindingRule decoding failed")
        guard requested.id.isEmpty || requested.id == id else {
            throw .badRequest("BindingRule ID in URL and payload do not match")
        }

        requested.id = id
        try call.requireLocalTokens()
        let rule = requested
        return call.aclWrite("bindingrule", in: call.datacenter) { (view) throws(ConsulError) in
            var rule = try resolvingExisting(rule, in: view.store.acl)
            if rule.id.isEmpty {
                rule.id = view.newID { $0.acl.bindingRules[.uuid($1)] != nil || ACLUUID.isReserved($1) }
            }

            let release = view.agent.identity.release
            if let method = view.store.acl.authMethod(named: rule.authMethod),
                let source = try AuthMethodKind.loaded(method, release).remoteSource,
                try view.remoteKeys(of: method, source) == nil
            {
                return .fetch(source.request)
            }

            try validate(rule, in: view.store.acl, release)
            let key = rule.key
            let store = view.store
            return .change(ACLCommand(kind: .bindingRule, bindingRules: [rule])) {
                .json(store.acl.bindingRules[key] ?? ACLBindingRule())
            }
        }
    }

    private static func resolvingExisting(
        _ rule: ACLBindingRule,
        in acl: ACLTables
    ) throws(ConsulError) -> ACLBindingRule {
        var rule = rule
        guard !rule.id.isEmpty else { return rule }
        guard UUIDText.isValid(rule.id) else { throw .internal("Binding Rule ID invalid UUID") }
        guard let existing = acl.bindingRules[.uuid(rule.id)] else {
            throw .internal("cannot find binding rule \(rule.id)")
        }

        if rule.authMethod.isEmpty {
            rule.authMethod = existing.authMethod
        }

        try reject(
            if: rule.authMethod != existing.authMethod,
            .internal("the AuthMethod field of an Binding Rule is immutable")
        )

        return rule
    }

    /// Throws if the rule fails Consul's checks (`BindingRuleSet`).
    private static func validate(
        _ rule: ACLBindingRule,
        in acl: ACLTables,
        _ release: ConsulRelease
    ) throws(ConsulError) {
        guard !rule.authMethod.isEmpty else {
            throw .internal("Invalid Binding Rule: no AuthMethod is set")
        }
        guard let method = acl.authMethod(named: rule.authMethod) else {
            throw .internal("cannot find auth method with name \(GoQuote.quote(rule.authMethod))")
        }

        let blank = try AuthMethodKind.loaded(method, release).blankIdentity
        try attempt(blank.validate(selector: rule.selector)) {
            .internal("invalid Binding Rule: Selector is invalid: " + $0)
        }
        guard !rule.bindType.isEmpty else { throw .internal("Invalid Binding Rule: no BindType is set") }
        guard !rule.bindName.isEmpty else { throw .internal("Invalid Binding Rule: no BindName is set") }
        guard rule.bindVars == nil || rule.bindType == ACLBindingRule.BindType.templatedPolicy.rawValue else {
            throw .internal("invalid Binding Rule: BindVars cannot be set when bind type is not templated-policy.")
        }

        let kind = GoQuote.quote(rule.bindType)
        let prefix = "Invalid Binding Rule: "
        let isNewer = release.has(.templatedPolicies)
        guard let type = ACLBindingRule.BindType(rule.bindType, release) else {
            let context = isNewer ? "invalid BindName or BindVars: invalid Binding Rule: " : ""
            throw .internal("\(prefix)\(context)unknown BindType \(kind)")
        }

        let sample = StringMap(blank.variables.keys.map { (key: $0, value: "fake") })
        let context = isNewer ? "invalid BindName or BindVars: failed to validate bindType \(kind): " : ""
        _ = try attempt(rule.interpolated(as: type, with: sample, release, atLogin: false)) {
            .internal(prefix + context + $0)
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        try call.aclDeletion(.bindingRule) { (acl, id) throws(ConsulError) in
            try acl.bindingRule(id: id) == nil ? nil : ACLCommand(kind: .bindingRule, deleted: [id])
        }
    }
}
