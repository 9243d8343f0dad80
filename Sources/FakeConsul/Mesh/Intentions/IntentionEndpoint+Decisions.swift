// SPDX-License-Identifier: MIT

/// Endpoints that evaluate intentions for a connection.
extension IntentionEndpoint {
    static func match(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let by = call.query.all("by")
        guard by.count == 1 else { throw .notSet("by") }
        guard let side = IntentionSide(rawValue: by[0]) else {
            throw .internal("'by' parameter must be one of 'source' or 'destination'")
        }

        let names = call.query.all("name")
        guard !names.isEmpty else { throw .notSet("name") }

        let entries = try names.map { (name) throws(ConsulError) in
            try IntentionName(name, parameter: "name")
        }
        if let rejection = connectDisabledOperation(call, stampsErrors: true) {
            return rejection
        }

        let earlier = PreviousResult<[UInt8]>([])
        return .read(
            Read(
                options: options,
                showsConsistency: true,
                addsMetadataToErrors: true,
                cacheType: "intention-match"
            )
        ) { (view) throws(ConsulError) in
            try view.requireConnect()
            let authorizer = try view.initialAuthorizer()
            for entry in entries {
                try entry.requireDefaultTenancy("match entry ")
            }

            for entry in entries where !entry.name.isEmpty {
                try authorizer.require(.read, .intention(entry.name))
            }

            let found = entries.map {
                view.store.intentions(matching: $0.name, on: side, watch: &view.watch)
            }
            let named = SortedMap(zip(names, found).map { (key: $0, value: $1.isEmpty ? nil : $1) })
            var json = JSONWriter()
            named.write(to: &json)
            let isSame = earlier.replace(by: json.bytes, isFirst: view.earlierRuns == 0)
            let changeStatus = Reply.ChangeStatus(isSame: isSame, isEmpty: found.allSatisfy(\.isEmpty))
            return .json(named, index: view.store.configEntries.index, changeStatus: changeStatus)
        }
    }

    /// Returns whether a connection is allowed. An intention with L7 permissions counts as a denial.
    static func check(_ call: Call) throws(ConsulError) -> Operation {
        var options = try call.queryOptions()
        options.minIndex = 0
        try call.rejectNamespaces()
        let type = call.query.has("source-type") ? call.query["source-type"] ?? "" : Intention.consul
        let source = try call.singleValue("source")
        let destination = try call.singleValue("destination")
        let from = type == Intention.consul ? try IntentionName(source, parameter: "source") : .plain(source)
        let target = try IntentionName(destination, parameter: "destination")

        if let rejection = connectDisabledOperation(call) {
            return rejection
        }

        return .read(Read(options: options, omitsIndexHeaders: true)) { (view) throws(ConsulError) in
            try view.requireConnect()
            let authorizer = try view.authorizer()
            try from.requireDefaultNamespace("source ")
            try target.requireDefaultNamespace("destination ")
            guard type == Intention.consul else {
                throw .internal("unsupported SourceType: \(GoQuote.quote(type))")
            }

            if !target.name.isEmpty {
                try authorizer.require(.read, .service(target.name))
            }

            let intentions = view.store.intentions(matching: from.name, on: .source, watch: &view.watch)
            let decision = intentions.decision(
                on: target.name,
                as: .destination,
                default: view.allowsByDefault(authorizer),
                allowingPermissions: false
            )

            return .json(["Allowed": decision.isAllowed])
        }
    }

    // MARK: Agent endpoints

    /// Decides whether a service may accept a connection, given the client's certificate.
    static func authorize(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let shape = JSONStruct.plain("structs.ConnectAuthorizeRequest")
        let requested = try call.decode(shape, orReject: Call.undecodable) { object in
            _ = object.string("ClientCertSerial")
            return (target: object.string("Target"), uri: object.string("ClientCertURI"))
        }

        guard !requested.target.isEmpty else { throw .badRequest("Target service must be specified") }

        let id = try? SpiffeID(uri: String(requested.uri.prefix { $0 != "?" && $0 != "#" }))
        guard let id else { throw .badRequest("ClientCertURI not a valid Connect identifier") }
        guard case .service(_, _, let namespace, _, let client) = id else {
            throw .badRequest("ClientCertURI not a valid Service identifier")
        }

        let isDefaultNamespace = namespace == Intention.defaultNamespace
        return .read(read(target: requested.target, client: isDefaultNamespace ? client : nil, call))
    }

    /// Returns the read of the intentions, which the agent caches for each service.
    ///
    /// - Parameter client: the client's name; nil if it is in another namespace, for which there are no intentions.
    private static func read(target: String, client: String?, _ call: Call) -> Read {
        let options = QueryOptions(
            datacenter: call.agent.identity.datacenter,
            token: call.token,
            useCache: true
        )

        let agent = call.agent
        return Read(
            options: options,
            cacheType: "intention-match",
            cacheKey: "intention-match?destination=" + target
        ) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            try authorizer.require(.write, .service(target))
            guard agent.configuration.connect.isEnabled || !agent.identity.isServer else {
                throw .connectNotEnabled
            }

            try authorizer.require(.read, .intention(target))
            let intentions = view.store.intentions(matching: target, on: .destination, watch: &view.watch)
            let match = client.flatMap { intentions.first(covering: $0, on: .source) }
            let policy = agent.configuration.connect.defaultIntentionPolicy
            let fallback =
                policy.isEmpty
                ? (view.allowsByDefault(authorizer), "Default behavior configured by ACLs")
                : (policy == "allow", "Default intention policy")

            return decision(match, default: fallback).with(.none)
        }
    }

    /// Returns the authorization response. An intention with L7 permissions counts as a denial.
    private static func decision(_ match: Intention?, default fallback: (Bool, String)) -> Reply {
        let decision =
            match.map { intention in
                let kind = intention.permissions.isEmpty ? "L4" : "L7"
                let isAllowed = intention.permissions.isEmpty && intention.isAllowed
                return (isAllowed, "Matched \(kind) intention: \(intention.text)")
            } ?? fallback

        return .json(["Authorized": decision.0, "Reason": decision.1])
    }
}

extension ReadView {
    func requireConnect() throws(ConsulError) {
        if !agent.configuration.connect.isEnabled {
            throw .connectNotEnabled
        }
    }

    /// Returns true if services may connect to each other when no intention matches.
    func allowsByDefault(_ authorizer: Authorizer) -> Bool {
        let policy = agent.configuration.connect.defaultIntentionPolicy
        if !policy.isEmpty, store.release.has(.checkFollowsPolicy) {
            return policy == "allow"
        }
        return authorizer.isUnrestricted || agent.requests.defaultACLPolicy == "allow"
    }
}
