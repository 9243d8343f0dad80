// SPDX-License-Identifier: MIT

/// Lists and changes the encryption keys of gossip pools (`serf keymanager.go`,
/// `consul agent/consul/internal_endpoint.go KeyringOperation`).
extension Cluster {
    /// Loads an agent's keys from its files, or else the key from its configuration.
    func loadKeyrings(of agent: Agent, _ files: SortedMap<[UInt8]>) {
        let settings = agent.configuration.encryption
        let configured = (try? Base64.standard.decode(settings.key)).flatMap {
            $0.isEmpty ? nil : Keyring(primary: $0)
        }

        for file in agent.identity.isServer ? [KeyringFile.lan, .wan] : [.lan] {
            let kept = settings.disableKeyringFile ? nil : files[file.rawValue].flatMap { Keyring(file: $0) }
            agent.keyrings[file] = kept ?? configured
            if kept == nil {
                keepKeyring(of: agent, file)
            }
        }
    }

    /// Writes a keyring's file, if the agent stores its keys.
    private func keepKeyring(of agent: Agent, _ file: KeyringFile) {
        guard !agent.configuration.encryption.disableKeyringFile,
            !agent.configuration.isDevMode,
            let keyring = agent.keyrings[file]
        else {
            return
        }

        let change = LocalFile.write(.serf, id: file.rawValue, keyring.file)
        agent.disk.carryOut(change)
        effects.append(.file(agent: agent.number, change))
    }

    /// Runs an operation in a server's pools: first the WAN pool, unless `onlyLAN` is true, then the LAN pool.
    func askKeyrings(
        _ operation: KeyringOperation,
        by agent: Agent,
        onlyLAN: Bool,
        then proceed: @escaping ([KeyringResponse]) -> Void
    ) {
        guard onlyLAN || agent.identity.serfWANPort < 0 else {
            return askKeyring(operation, by: agent, .wan) { [unowned self] wan in
                askKeyring(operation, by: agent, .lan) { proceed([wan, $0]) }
            }
        }
        askKeyring(operation, by: agent, .lan) { proceed([$0]) }
    }

    /// Runs an operation on every member of a pool. If some members do not respond, it completes after a timeout.
    private func askKeyring(
        _ operation: KeyringOperation,
        by agent: Agent,
        _ file: KeyringFile,
        then proceed: @escaping (KeyringResponse) -> Void
    ) {
        let members = agents.filter { isMember($0, of: file, seenBy: agent) }
        let heard = members.filter { $0 === agent || isHeard($0, by: agent) }
        var response = KeyringResponse(
            isWAN: file == .wan,
            datacenter: agent.identity.datacenter,
            memberCount: members.count
        )

        for member in heard {
            let name = file == .lan ? member.identity.nodeName : member.wanMember.name
            if response.gather(operation, from: name, &member.keyrings[file]) {
                keepKeyring(of: member, file)
            }
        }

        response.summarize(answers: heard.count)
        guard heard.count < members.count else { return proceed(response) }
        later(Self.patience(file, members: members.count), at: agent) { proceed(response) }
    }

    private func isMember(_ subject: Agent, of file: KeyringFile, seenBy agent: Agent) -> Bool {
        if subject === agent {
            return true
        }

        let status: Member.Status
        switch file {
        case .lan:
            guard subject.identity.datacenter == agent.identity.datacenter else { return false }
            status = memberStatus(of: subject, seenBy: agent)
        case .wan:
            guard subject.identity.isServer else { return false }
            status = gossip.wan.status(of: subject.number, seenBy: agent.number)
        }

        return status == .alive || status == .leaving
    }

    /// Returns how long serf waits for responses: the gossip interval, times 16, times the number of digits of the
    /// member count (`DefaultQueryTimeout`).
    private static func patience(_ file: KeyringFile, members: Int) -> Duration {
        let digits = String(members).utf8.count
        return (file == .lan ? .milliseconds(200) : .milliseconds(500)) * 16 * max(1, digits)
    }
}
