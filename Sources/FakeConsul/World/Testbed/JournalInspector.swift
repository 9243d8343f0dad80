// SPDX-License-Identifier: MIT

/// Reads the journal of a testbed.
package final class JournalInspector {
    private let driver: any WorldDriver

    private var cluster: Cluster { driver.world.cluster }
    private var reader: JournalReader { driver.world.journalReader }

    init(_ driver: any WorldDriver) {
        self.driver = driver
    }

    package func setCapacity(_ count: Int) {
        cluster.journal.resize(to: count)
    }

    /// Makes the journal keep the headers and bodies of real clients' requests.
    package func keepContents() {
        cluster.journal.contents = cluster.journal.contents ?? RequestLog()
    }

    /// Leaves simulated clients out of checks and counts from now on, because other code is under test.
    package func excludeSimulatedClients() {
        cluster.journal.testsSimulatedClients = false
    }

    package var testsSimulatedClients: Bool { cluster.journal.testsSimulatedClients }

    /// Declares that no client uses a real socket, so that the journal has all refused connections.
    package func assumeNoSockets() {
        cluster.journal.hasAllRefusals = true
    }

    /// The counts of the requests of the code under test, since the last reset.
    package var exposure: Exposure { cluster.journal.exposure.total }

    package func exposure(to fault: FaultID) -> FaultExposure {
        cluster.journal.exposure.exposure(to: fault)
    }

    /// True if a real port was closed that the code under test has used.
    package var mayLackRefusals: Bool { mayLackRefusals(since: nil, until: nil) }

    package func mayLackRefusals(since: Instant?, until: Instant?) -> Bool {
        let journal = cluster.journal
        return !journal.hasAllRefusals
            && !journal.exposure.receivers.isDisjoint(with: journal.coverage.closedPorts(since: since, until: until))
    }

    package var hasClosedPort: Bool { !cluster.journal.coverage.closedPorts(since: cluster.now, until: nil).isEmpty }

    /// Calls a closure right after the next request of the code under test has arrived, unless a reset comes first.
    package func afterNextRequest(_ work: @escaping () -> Void) {
        cluster.journal.onNextRequest = { [weak driver] in driver?.after(.zero, work) }
    }

    /// Until the next reset, calls a closure for each cached or stale read of the code under test that succeeds while
    /// there is no leader.
    package func observeReadsWithoutLeader(_ observer: @escaping () -> Void) {
        cluster.journal.outcomeObservers.append { [weak driver] record in
            guard let cluster = driver?.world.cluster, record.hasSucceeded, record.responseIndex > 0 else { return }

            let query = QueryParameters.parse(record.query)
            if query["cached"] != nil || query["stale"] != nil,
                cluster.runningLeader(of: cluster.datacenter(of: record)) == nil
            {
                observer()
            }
        }
    }

    /// Until the next reset, calls a closure for each request of the code under test to an agent, when it has ended.
    package func observeRequests(_ observer: @escaping (JournalEntry) -> Void) {
        cluster.journal.outcomeObservers.append { [weak driver] record in
            if record.agent < Instance.first, let cluster = driver?.world.cluster {
                observer(JournalEntry(record, agent: cluster.name(of: record.agent)))
            }
        }
    }

    package var newestRequest: UInt64 { cluster.journal.total }

    /// Returns the requests to agents after this number that the journal still has, without those of the scenario
    /// itself and refused connections.
    package func requests(after number: UInt64) -> [JournalEntry] {
        entries(after: number) {
            $0.agent < Instance.first && !$0.isRefused
                && ($0.client != Request.inProcessAddress || !$0.userAgent.isEmpty || $0.method == .dns)
        }
    }

    /// The recent requests to agents in the order of their starts, without those of simulated clients. They include
    /// those of watches, of the simulated Prometheus and exporter, and of the scenario's own steps.
    package var monitorRequests: [MonitorRequest] {
        let records = cluster.journal.after(0).filter {
            $0.agent < Instance.first && ($0.isOwn || $0.client != Request.inProcessAddress)
        }
        let requests = records.map { record in
            // A DNS response doesn't say whether ACLs have caused its error.
            let hasDNSError = record.dnsCode.map { $0 != 0 } ?? false
            return MonitorRequest(
                subject: "\(record.process ?? "") \(record.agent) \(record.method.name) \(record.path)",
                start: record.at,
                end: record.endedAt,
                isRestricted: record.status == 403 || record.isFiltered || record.missingPermission != nil
                    || hasDNSError
            )
        }
        return (requests + driver.world.watches.recentQueries).sorted { $0.start < $1.start }
    }

    /// Returns the requests of the code under test to agents after this number, including refused connections.
    package func arrivals(after number: UInt64) -> [(at: Instant, process: String?)] {
        cluster.journal.after(number).filter { $0.agent < Instance.first && $0.isUnderTest }.map { ($0.at, $0.process) }
    }

    /// Returns the times of the matching requests of the code under test after this number.
    package func arrivals(matching request: RequestMatch, after number: UInt64) -> [Instant] {
        let match = JournalMatch(request)
        return cluster.journal.after(number).filter { !$0.isRefused && $0.isUnderTest && match.matches($0, agent: "") }
            .map(\.at)
    }

    /// The requests of the code under test that have no response, and are no blocking queries.
    package var openRequests: [(at: Instant, process: String?)] {
        cluster.journal.openRecords.filter { $0.parkedAt == nil && $0.endedAt == nil && $0.isUnderTest }.map {
            ($0.at, $0.process)
        }
    }

    /// Returns the calls to service instances after this number that the journal still has.
    package func calls(after number: UInt64) -> [JournalEntry] {
        entries(after: number) { $0.agent >= Instance.first }
    }

    private func entries(after number: UInt64, where isIncluded: (JournalRecord) -> Bool) -> [JournalEntry] {
        let reader = reader
        return cluster.journal.after(number).filter(isIncluded).map {
            JournalEntry($0, agent: reader.name(of: $0.agent))
        }
    }

    package func verify(_ check: JournalCheck) -> JournalVerdict {
        reader.verify(check)
    }

    /// Throws if no request can match.
    package func check(_ match: JournalMatch) throws(FakeConsulError) {
        try reader.check(match)
    }
}
