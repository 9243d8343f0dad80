// SPDX-License-Identifier: MIT

/// A behavior change that a Consul release introduced. Version numbers are confined to this type: other code checks
/// `release.has(.namedPorts)`.
///
/// To add a change, add a case here and a line at the same position in `changes.txt`. The line has the first release
/// with the change (and, if it was reverted, the first without it), its effect on clients, and a sentence for
/// `docs/reference/versions.md`. Sources: recordings of 1.16.4, 1.22.0 and 2.0.0, Consul's
/// changelog and its source.
package enum Change: Int, CaseIterable, Sendable {
    // Agent configuration
    case dnsToken, defaultsVerifyServerHostname, intentionPolicy, logStoreChoice, serviceLocality,
        tenancyMetricsSetting, preVote, datacenterWarning, validationTexts, newSettings, virtualRanges, federationPause,
        noCloudSettings, connectionLimit, featureGates, plainLogName
    // Services, nodes and checks
    case namedPorts, serviceNameRequired, checksFollowSessions, readableNodesOnly, catalogOfPeers, samenessGroups,
        passingAtServers, hostRewrite, exportedServices, importedServices, aliasInErrors, meshPorts, portAddresses,
        sidecarChecksKept, zoneNeedsRegion, streamTokenErrors, checkServerName, cacheStopsRefreshing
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
    case agentBodyLimit, deregisterWithoutPeer, idleStreamsClosed, bodyLimit, checkFollowsPolicy, externalFilters,
        invertedHeaders

    /// The effect on programs that work with the previous release, most harmful first.
    package enum Effect: String, CaseIterable, Sendable {
        /// Requests that used to be accepted are rejected.
        case rejects
        /// Responses or data are different.
        case changes
        /// A feature is added.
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

    private static let lines = BuiltInFile.lines(of: "changes.txt")
    private static let entries = lines.map { Entry($0.text) }

    /// Parses a change marker as it appears in tables: `@namedPorts`.
    package init?(marked word: Substring) {
        guard word.hasPrefix("@"), let index = Self.lines.firstIndex(where: { $0.name == word.dropFirst() }) else {
            return nil
        }
        self.init(rawValue: index)
    }

    package var span: Range<ConsulRelease.Number> { Self.entries[rawValue].span }
    package var effect: Effect { Self.entries[rawValue].effect }
    /// A one-sentence description, without the final period.
    package var text: String { Self.entries[rawValue].text }
}
