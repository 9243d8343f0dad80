// SPDX-License-Identifier: MIT

import FakeConsul

/// Compares the state that a program prints with Consul's data, and changes that data.
///
/// The state can have any format, so it is only searched for words: values, and the IDs, addresses and number of
/// instances. A program may filter or validate its data. It must only follow what it has followed without faults.
final class StateRules {
    private enum Source: Equatable {
        case key(String, datacenter: String)
        case service(String)
    }

    /// A piece of Consul's data that the state may show.
    private final class Item {
        let source: Source
        let name: String
        var words: Set<String>
        /// Nil if a program may show it or not, such as an instance with a warning.
        var isPresent: Bool?
        var changedAt: Instant
        var isShown = false
        var mustShow = false
        /// The rule that requires the state to drop it; nil if it may stay.
        var mustDrop: ClientRule?
        /// The first successful read since the change, and since the latest outage.
        var readAt: Instant?
        var stateBeforeChange = ""
        /// True once it has violated a rule, so that it doesn't violate another one when its status changes.
        var isReported = false

        init(_ source: Source, _ name: String, words: Set<String>, at now: Instant) {
            self.source = source
            self.name = name
            self.words = words
            changedAt = now
        }

        var differs: Bool { isPresent != nil && isPresent != isShown }
        var isWrong: Bool { differs && (isShown ? mustDrop != nil : mustShow) }
    }

    /// A key that the exam switches between two values. An added key has no original one.
    private struct Edit {
        let key: String
        let datacenter: String
        let flags: UInt64
        let original: (value: String, item: Item)?
        var other: (value: String, item: Item)?
    }

    private let testbed: Testbed
    private let services: ServiceTracker
    private let checker: RuleChecker
    private var items: [Item] = []
    private var edits: [Edit] = []
    /// The services whose instances were all in the state without faults.
    private var listedServices: Set<String> = []
    private var state = ""
    private var isChanged = false
    private var isLearning = true
    private var lastChange: Instant
    /// The program's latest read of each target that has ended, and the latest that has succeeded.
    private var reads: [String: (last: JournalEntry, success: JournalEntry?)] = [:]
    private(set) var findings: [RuleFinding] = []
    /// The time between the program's polls.
    var interval = Duration.zero
    /// True while the data is unusual. A program that keeps an instance has then probably rejected the response.
    var isUntidy = false
    /// True if Consul loses the registrations of healthy instances, which a program may then keep.
    var losesData = false

    /// The time that a program may take to apply a response.
    private static let applyTime = Duration.seconds(40)
    /// The same, after which the exam assumes that the program has filtered a change out.
    private static let filterTime = Duration.seconds(6)
    private static let maxKeys = 100
    private static let maxItems = 2_000
    private static let maxValueSize = 16_384

    private var now: Instant { testbed.now }

    init(on testbed: Testbed, services: ServiceTracker, checker: RuleChecker) {
        self.testbed = testbed
        self.services = services
        self.checker = checker
        lastChange = testbed.now
    }

    // MARK: Learning

    /// Finds the data in a stable state.
    ///
    /// - Parameter values: the second valid values that the user has named, by key.
    func begin(with state: String, after requests: [JournalEntry], values: [String: String]) {
        let words = StateText.valueWords(in: state)
        for datacenter in requests.compactMap(\.access?.datacenter).unique {
            planEdits(in: datacenter, after: requests, values: values, shownAmong: words)
        }
        for key in values.keys.sorted() where !edits.contains(where: { $0.key == key && $0.other != nil }) {
            report(
                .missesUpdates,
                .notChecked,
                "-value has no effect on \(key): the program must keep reading it, and show its first value"
            )
        }

        for service in services.lookedUp where !services.registered.contains(service) {
            let healthy = health(of: service).filter(\.isPassing)
            if healthy.count > 1, healthy.allSatisfy({ words.contains($0.id) || words.contains($0.address) }) {
                listedServices.insert(service)
            }
        }
        compare(state, isPortClosed: false)
    }

    private func health(of service: String) -> [(id: String, address: String, isPassing: Bool, isCritical: Bool)] {
        services.datacenters(of: service).flatMap { testbed.state.health(of: service, in: $0) }
    }

    private func planEdits(
        in datacenter: String,
        after all: [JournalEntry],
        values: [String: String],
        shownAmong words: Set<String>
    ) {
        let requests = all.filter { $0.access?.datacenter == datacenter }
        let reads = Dictionary(grouping: requests.flatMap(\.operations).filter(\.readsKeys)) { $0 }
        let repeated = reads.filter { $0.value.count > 1 }.keys
        let written = Set(
            requests.filter { $0.at > all[0].at + .seconds(5) }.flatMap(\.operations).filter(\.writesKeys).compactMap(
                \.key
            )
        )
        let keys = testbed.state.plainKeys(in: datacenter).filter { key, _ in
            !written.contains(KVKey(key)) && repeated.contains { $0.covers(KVKey(key)) }
        }

        let showsOnlyKeys = all.allSatisfy { $0.has { $0.key != nil } } && words.count <= 2 * keys.count
        for (key, flags) in keys.prefix(Self.maxKeys) {
            planEdit(
                of: key,
                in: datacenter,
                flags: flags,
                to: values[key],
                shownAmong: words,
                showsOnlyKeys: showsOnlyKeys
            )
        }

        let prefixes: [String] = repeated.compactMap {
            if case .readKeys(let prefix, _) = $0 { prefix.text } else { nil }
        }
        for prefix in prefixes.sorted().unique {
            let sibling = keys.first { $0.key.hasPrefix(prefix) && !$0.key.hasSuffix("/") }
            planNewKey(below: prefix, in: datacenter, like: sibling?.key)
        }
    }

    private func planEdit(
        of key: String,
        in datacenter: String,
        flags: UInt64,
        to named: String?,
        shownAmong words: Set<String>,
        showsOnlyKeys: Bool
    ) {
        guard let value = testbed.state.value(of: key, in: datacenter), value.utf8.count <= Self.maxValueSize,
            !value.unicodeScalars.contains("\u{FFFD}")
        else { return }

        let namedWords = named.map(StateText.valueWords)
        let shown = StateText.fields(of: value, named: String(key.split(separator: "/").last ?? "")).first {
            name,
            word in
            // A flag or a small number can be in the state for another reason.
            let isCommon = word.count <= 2 && Int(word) != nil || StateText.opposite(of: word) != nil
            return words.contains(word) && !services.lookedUp.contains(word) && namedWords?.contains(word) != true
                && (!isCommon || showsOnlyKeys || words.contains(name) || words.contains("value"))
        }
        guard let word = shown?.word else { return }

        let original = item(.key(key, datacenter: datacenter), "the value \(word) of \(key)", words: [word])
        original.mustShow = true
        var edit = Edit(key: key, datacenter: datacenter, flags: flags, original: (value, original))
        let candidates =
            namedWords?.subtracting(StateText.valueWords(in: value)).sorted() ?? StateText.replacements(for: word)
        if let new = candidates.first(where: { new in !words.contains(new) && !items.contains { $0.words.contains(new) }
        }) {
            let other = item(
                .key(key, datacenter: datacenter),
                "the value \(new) of \(key)",
                words: named == nil ? [new] : Set(candidates)
            )
            other.mustShow = named != nil
            edit.other = (named ?? StateText.replacing(word: word, with: new, in: value), other)
        }
        edits.append(edit)
    }

    /// The new key has the folder and the value of another one, so that the program can parse it.
    private func planNewKey(below prefix: String, in datacenter: String, like sibling: String?) {
        let folder = sibling.flatMap { key in key.lastIndex(of: "/").map { String(key[...$0]) } } ?? ""
        let name = "exam\(edits.count)"
        let key = (folder.hasPrefix(prefix) ? folder : prefix) + name
        guard let value = sibling.flatMap({ testbed.state.value(of: $0, in: datacenter) }) else { return }

        edits.append(
            Edit(
                key: key,
                datacenter: datacenter,
                flags: 0,
                original: nil,
                other: (value, item(.key(key, datacenter: datacenter), "the key \(key)", words: [name]))
            )
        )
    }

    private func item(_ source: Source, _ name: String, words: Set<String>) -> Item {
        if let known = items.first(where: { $0.name == name }) {
            return known
        }

        let item = Item(source, name, words: words, at: now)
        if items.count < Self.maxItems {
            items.append(item)
        }
        return item
    }

    /// Undoes the changes that the program has not followed, and stops making them.
    func endLearning() {
        isLearning = false
        for (index, edit) in edits.enumerated() where edit.other?.item.mustShow == false {
            write(edit.original?.value, to: edit)
            edits[index].other = nil
            if edit.original != nil {
                let advice = "name a valid one with -value \(edit.key)=VALUE"
                report(.missesUpdates, .notChecked, "the state did not show a made-up value: \(advice)")
            }
        }

        let readsKeys = reads.values.compactMap(\.last.access).contains {
            $0.has(\.readsKeys) && !testbed.state.plainKeys(in: $0.datacenter).isEmpty
        }
        if !items.contains(where: \.mustShow), !items.isEmpty || readsKeys {
            report(
                .missesUpdates,
                .notChecked,
                "the state shows none of the values or instances that the program reads"
            )
        }
    }

    // MARK: Changes

    /// Adds and changes keys and instances, or undoes that. Does nothing without a leader.
    func change(includingInstances: Bool) {
        let datacenters = edits.map(\.datacenter) + services.lookedUp.flatMap(services.datacenters)
        guard datacenters.unique.allSatisfy({ testbed.state.leader(of: $0) != nil }) else { return }

        isChanged.toggle()
        lastChange = now
        for edit in edits where edit.other != nil {
            write(isChanged ? edit.other?.value : edit.original?.value, to: edit)
        }
        if includingInstances {
            services.setExtraInstances(isChanged)
        }
    }

    private func write(_ value: String?, to edit: Edit) {
        if let leader = testbed.state.leader(of: edit.datacenter) {
            testbed.write(
                value == nil ? "DELETE" : "PUT",
                Client.path(of: edit.key) + "?flags=\(edit.flags)",
                value ?? "",
                at: leader
            )
        }
    }

    // MARK: Comparing

    private static func reads(_ source: Source, _ request: JournalEntry) -> Bool {
        switch source {
        case .key(let key, let datacenter):
            request.access?.datacenter == datacenter && request.has { $0.covers(KVKey(key)) }
        case .service(let name): request.lookup?.service?.lowercased() == name.lowercased()
        }
    }

    /// Records a request of the program that has ended.
    func record(_ request: JournalEntry) {
        if let target = request.access?.target, request.isRead, reads.count < Self.maxItems {
            reads[target] = (request, request.hasFailed ? reads[target]?.success : request)
        }
    }

    /// Records that the program has restarted, or has stepped down. It need not show anything until it reads again.
    func forgetReads() {
        reads = [:]
        for item in items {
            item.isShown = false
            item.readAt = nil
        }
    }

    /// Notices the changes of Consul's data. To judge a watch, it must be called every second.
    func updateItems() {
        let absence: Bool? = losesData ? nil : false
        var presence: [ObjectIdentifier: Bool?] = [:]
        for edit in edits {
            let stored = testbed.state.value(of: edit.key, in: edit.datacenter)
            for case (let value, let item)? in [edit.original, edit.other] {
                presence[ObjectIdentifier(item)] = stored == value
            }
        }

        // A number doesn't say which service it counts, so it only means something while all have the same.
        let counted = services.lookedUp.filter {
            !listedServices.contains($0) && !services.instanceNames(of: $0).isEmpty
        }
        let counts = Set(counted.map { health(of: $0).count(where: \.isPassing) })
        for service in counted {
            if counts.count > 1 {
                for item in items where item.source == .service(service) {
                    presence[ObjectIdentifier(item)] = .some(nil)
                }
            } else if let count = counts.first, count > 1 {
                let item = item(.service(service), "\(count) instances of \(service)", words: ["\(count)"])
                presence[ObjectIdentifier(item)] = true
            }
        }

        for service in listedServices.sorted() {
            let instances = health(of: service)
            for item in items where item.source == .service(service) {
                item.mustDrop = .trustsDeadInstances
            }
            for instance in instances where services.serviceOfInstance[instance.id] != nil {
                let item = item(
                    .service(service),
                    "the instance \(instance.id) at \(instance.address)",
                    words: [instance.id, instance.address]
                )
                item.mustShow = true
                item.mustDrop = .ignoresHealthChecks
                let isClear = instance.isPassing || instance.isCritical
                presence[ObjectIdentifier(item)] = .some(isClear ? instance.isPassing : nil)
            }
        }

        for item in items where item.isPresent != presence[ObjectIdentifier(item)] ?? absence {
            item.isPresent = presence[ObjectIdentifier(item)] ?? absence
            item.changedAt = now
            item.readAt = nil
            item.stateBeforeChange = state
        }
    }

    func compare(_ state: String, isPortClosed: Bool) {
        updateItems()
        self.state = state
        let words = StateText.valueWords(in: state)
        // A replaced instance keeps its ID, and two values can have a word in common.
        let unexplained = words.subtracting(items.filter { $0.isPresent != false }.flatMap(\.words))
        let healthySince = checker.healthySince

        for item in items {
            let wasShown = item.isShown
            item.isShown = !item.words.isDisjoint(with: item.isPresent == false ? unexplained : words)
            if isLearning, isChanged, item.isShown != wasShown, !item.differs,
                item.words.isDisjoint(with: StateText.valueWords(in: item.stateBeforeChange)) == item.isShown
            {
                learn(item)
            }
            guard item.differs else {
                item.readAt = nil
                continue
            }

            let own = reads.values.filter { Self.reads(item.source, $0.last) }
            if wasShown, !item.isShown, item.mustShow,
                let error = own.first(where: { $0.last.hasFailed || isPortClosed }),
                own.allSatisfy({
                    $0.success?.isEmptyResult == false && ($0.success?.outdatedFor ?? .zero) < .seconds(1)
                })
            {
                let cause = error.last.hasFailed ? error.last.status.map { "a response with status \($0)" } : nil
                report(.forgetsState, .violation, "the program drops \(item.name) after \(cause ?? "a failed request")")
            }

            // A program that has cancelled its watch no longer needs the data.
            guard own.isEmpty || own.contains(where: { $0.last.wakeReason != .hangUp }) else { continue }

            // A change is only noticed with the next state, a second after it has woken a blocking query.
            let since = max(item.changedAt, healthySince)
            let isRead = own.compactMap(\.success).contains { read in
                let lead = Duration.milliseconds(read.wakeReason == .key && since == item.changedAt ? 1_500 : 0)
                let end = read.endedAt ?? read.at
                return end > since - lead && (!read.isEmptyResult || read.has(\.readsKeys))
            }
            item.readAt = isRead ? item.readAt ?? now : nil
            if item.isWrong, now > item.readAt.map({ $0 + Self.applyTime }) ?? since + interval + checker.retryTime {
                reportMismatch(of: item)
            }
        }
    }

    private func learn(_ item: Item) {
        item.mustShow = true
        if case .service = item.source {
            item.mustDrop = item.mustDrop ?? .trustsDeadInstances
        } else if edits.contains(where: { $0.original == nil && $0.other?.item === item }) {
            item.mustDrop = .missesUpdates
        }
    }

    private func reportMismatch(of item: Item) {
        // Another rule reports a program that has stopped reading.
        guard !item.isReported, item.readAt != nil || !checker.hasStalledClient else { return }

        let time = (now - item.changedAt).roughText
        guard item.isShown, let rule = item.mustDrop else {
            return report(.missesUpdates, .violation, "the state lacks \(item.name), which Consul has had for \(time)")
        }

        if rule == .ignoresHealthChecks, state != item.stateBeforeChange {
            report(
                rule,
                .notChecked,
                "the state has changed, but still has an unhealthy instance: print only those in use"
            )
        } else {
            item.isReported = true
            report(
                isUntidy ? .missesUpdates : rule,
                .violation,
                "the state still shows \(item.name), \(time) after that became outdated"
            )
        }
    }

    private func report(_ rule: ClientRule, _ severity: RuleFinding.Severity, _ message: String) {
        if !findings.contains(where: { $0.rule == rule && $0.severity == severity }) {
            findings.append(RuleFinding(rule, severity, message))
        }
    }

    /// True if the state is known to follow the instances of a service.
    var followsInstances: Bool { items.contains { $0.mustDrop != nil && $0.mustDrop != .missesUpdates } }

    /// True until the state has followed the latest change, or has had the time to.
    var isPending: Bool {
        let isAwaited = { [self] (item: Item) in
            guard !item.isWrong else {
                return now < max(item.changedAt, checker.healthySince) + interval + checker.retryTime + .seconds(5)
            }
            return isLearning && item.differs && now < (item.readAt ?? item.changedAt + interval) + Self.filterTime
        }
        return !items.isEmpty && (now - lastChange < .seconds(3) || items.contains(where: isAwaited))
    }
}

extension JournalEntry {
    /// True for a successful read that has found nothing.
    var isEmptyResult: Bool {
        !hasFailed && (status == 404 || dnsStatus == "NXDOMAIN" || status == 200 && !has(\.readsKeys) && bytes < 5)
    }
}
