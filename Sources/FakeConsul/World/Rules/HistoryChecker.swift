// SPDX-License-Identifier: MIT

/// Checks what the clients do to each other's data. It knows who has read, written and held each key.
///
/// A write counts when it is committed, even if its client never learns that. It is judged by what the client knew
/// when it sent the request.
final class HistoryChecker {
    /// A write of a client, with what that client knew when it sent the request.
    struct Write {
        let request: ObservedRequest
        /// The reads on which its unprotected changes may be based.
        var reads: [KVKey: UpdateHistory.Read] = [:]

        var client: ObservedClient { request.client }
    }

    private final class Datacenter {
        let updates: UpdateHistory
        let holdings: HoldingHistory
        /// The keys as of the latest commit.
        var kv: KVTable
        var index: LogIndex

        init(_ name: String, _ store: StateStore, _ checker: RuleChecker) {
            kv = store.kv
            index = store.appliedIndex
            updates = UpdateHistory(from: kv, at: index)
            holdings = HoldingHistory(of: name, checker)
        }
    }

    private unowned let checker: RuleChecker
    private var datacenters: [String: Datacenter] = [:]
    /// By the journal's number.
    private var writes = RecentValues<UInt64, Write>()

    init(_ checker: RuleChecker) {
        self.checker = checker
    }

    func begin() {
        for name in checker.cluster.serverAgents.map(\.identity.datacenter).unique {
            datacenters[name] = checker.commits.store(of: name).map { Datacenter(name, $0, checker) }
        }
        checker.commits.onCommit = { [weak self] in self?.committed(by: $0, index: $1, term: $2) }
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        let access = request.access
        guard !access.isRead, access.usesServers, let datacenter = datacenters[access.datacenter] else { return }

        var write = Write(request: request)
        for case .setKey(let key, isConditional: false) in access.operations {
            guard !access.mayBeDeclined,
                let read = datacenter.updates.unusedRead(of: key, by: request.client),
                !datacenter.holdings.protects(key, of: request.client, since: read.time)
            else { continue }

            write.reads[key] = read
        }
        writes.set(write, for: request.record.number)
        datacenter.holdings.started(request)
    }

    func ended(_ request: ObservedRequest) {
        if request.hasSucceeded, request.record.networkError == nil {
            datacenters[request.access.datacenter]?.updates.succeeded(request)
        }
    }

    func stopped(_ client: ObservedClient) {
        for datacenter in inOrder {
            datacenter.updates.stopped(client)
            datacenter.holdings.stopped(client)
        }
    }

    private func committed(by server: Agent, index: LogIndex, term: Term) {
        let name = server.identity.datacenter
        guard let store = server.server?.store else { return }
        guard let datacenter = datacenters[name], index > datacenter.index else {
            // The servers have lost data, so the indexes of earlier reads mean nothing.
            datacenters[name] = Datacenter(name, store, checker)
            return
        }

        let old = datacenter.kv
        datacenter.index = index
        if store.kv.maxIndex != old.maxIndex {
            datacenter.kv = store.kv
            datacenter.updates.add(store.kv, at: index)
        }

        guard let proposals = checker.cluster.journal.proposals,
            let id = proposals.proposers[.init(datacenter: name, index: index, term: term)],
            let number = proposals.requests[id]?.number, let write = writes[number]
        else { return }

        datacenter.updates.committed(write, at: index, from: old, to: store.kv)
        datacenter.holdings.committed(write.request, from: old, to: store)
    }

    // MARK: Results

    private var inOrder: [Datacenter] { datacenters.sorted { $0.key < $1.key }.map(\.value) }

    var ongoing: [ClientActivity] { inOrder.flatMap { $0.holdings.ongoing + $0.updates.ongoing } }
    var unmet: [Obligation] { inOrder.flatMap(\.holdings.unmet) }
    var findings: [RuleFinding] { inOrder.flatMap { $0.updates.findings(for: checker) } }
}
