// SPDX-License-Identifier: MIT

/// Something that Consul does differently since a release. This is the only place that knows versions: other code asks
/// `release.has(.namedPorts)`.
///
/// A new difference is a name here and a line at the same place in `changes.txt`: the release that has it first (and
/// the first that has it no longer), what it means for clients, and a sentence for `docs/versions.md` and
/// `fake-consul upgrade`. Sources: recordings of 1.16.4, 1.22.0 and 2.0.0, Consul's changelog and its source.
package enum Change: Int, CaseIterable, Sendable {
    // Settings of agents
    case dnsToken, defaultsVerifyServerHostname, intentionPolicy, logStoreChoice, serviceLocality,
        tenancyMetricsSetting, preVote, datacenterWarning, validationTexts, newSettings, virtualRanges, federationPause,
        noCloudSettings, connectionLimit, featureGates
    // Services, nodes and checks
    case namedPorts, serviceNameRequired, checksFollowSessions, readableNodesOnly, catalogOfPeers, samenessGroups,
        passingAtServers, hostRewrite, exportedServices, importedServices, aliasInErrors, meshPorts, portAddresses,
        sidecarChecksKept, zoneNeedsRegion, streamTokenErrors
    // KV store, events and transactions
    case keysAsWritten, keysTidied, keyFormat, keyChecks, keysWithoutSlash, eventLimit, chunkedLimits,
        transactionFields, unknownVerbs, transactionNames
    // HTTP
    case noDevNewline, typeWithoutBody, jsonWithoutBody, charset, newlineAfterConflict, developerLinks, writeTimeout,
        shortWriteTimeout, readTimeouts, temporaryRedirects
    // Access control
    case templatedPolicies, bindingsToPolicies, filterAfterACL, anonymousUntold, ruleKeysOnce, tokenNames,
        claimsInNames, joseErrors, tokensByService, tokensByTemplatedService
    // DNS
    case unknownAddresses, malformedAddresses, virtualAddresses, dnsIgnoresTags, sharedSRVTargets
    // Configuration entries
    case noUDP, fileCertificates, routeFilters, routesIgnoreCase, clusterValidation, requestNormalization, keySetSNI,
        headerSizes, zeroWeights, gatewaySDS, gatewayLimits, gatewayFailures, rateLimitKind, lateProtocolIn116,
        lateProtocolIn117
    // Metrics, operators and commands
    case askBeforeElection, agentAddress, hostInGauges, noDoubledMetrics, newMetrics, writeAheadLog, expiryLabels,
        certificateMetrics, escapedMetrics, noRaftMetrics, utilization, rpcMethods, transferLeaderByID,
        resourceCommands, peerExportsCommand, snapshotDecoding, addressChecks, requiredFlagText, configAdvice,
        localhost, profilerTimeout, iamEndpoint
    // After 2.0.0, from release notes
    case agentBodyLimit, deregisterWithoutPeer, idleStreamsClosed, bodyLimit, checkFollowsPolicy

    /// The effect on programs that work with the release before, the most harmful first.
    package enum Effect: String, CaseIterable, Sendable {
        /// Requests that were accepted are refused.
        case refuses
        /// Answers or data are different.
        case changes
        /// There is something new.
        case adds
    }

    private struct Entry {
        let span: Range<ConsulRelease.Number>
        let effect: Effect
        let text: String

        init(_ declaration: String) {
            let colon = declaration.firstIndex(of: ":")!
            let head = declaration[..<colon].split(separator: " ")
            let ends = head[0].split(separator: "-").map { ConsulRelease.Number($0) }
            span = ends[0]..<(ends.dropFirst().first ?? ConsulRelease.Number(.max, 0, 0))
            effect = Effect(rawValue: String(head[1]))!
            text = String(declaration[colon...].dropFirst(2))
        }
    }

    private static let entries = zip(allCases, BuiltInFile.lines(of: "changes.txt")).map { change, line in
        assert(line.name == "\(change)", "changes.txt has \(line.name) in the place of \(change)")
        return Entry(line.text)
    }

    /// Reads a name as tables write it: `@namedPorts`.
    package init?(marked word: Substring) {
        guard let change = Self.allCases.first(where: { "@\($0)" == word }) else { return nil }
        self = change
    }

    var bit: UInt128 { 1 << UInt128(rawValue) }
    var span: Range<ConsulRelease.Number> { Self.entries[rawValue].span }
    package var effect: Effect { Self.entries[rawValue].effect }
    /// A sentence without its full stop.
    package var text: String { Self.entries[rawValue].text }
    /// The first release that has the change.
    package var since: String { span.lowerBound.description }
}
