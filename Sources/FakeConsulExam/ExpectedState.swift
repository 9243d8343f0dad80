// SPDX-License-Identifier: MIT

import FakeConsul

/// Everything on which an `ExpectedState` depends.
struct DataConditions: Equatable {
    var indexes: [UInt64] = []
    var change: DataChange?
    var variations: [DataVariation] = []
    /// The instances that a fault keeps from working, whatever Consul says about them.
    var impaired: [String] = []
}

/// The data that the state of any correct program shows sooner or later, under the current conditions.
struct ExpectedState {
    enum Expectation: Equatable {
        /// `maxCount` is the most instances that the state may count; nil if it shows no count, or may show any.
        case shows(isOn: Bool, maxCount: Int? = nil)
        case unknown(because: String)

        var isOn: Bool? { if case .shows(let isOn, _) = self { isOn } else { nil } }
        var maxCount: Int? { if case .shows(_, let count) = self { count } else { nil } }
    }

    let aliases: [String: String]
    let variations: [DataVariation]

    private let data: DataSwitch
    private let impaired: [String]
    private let changed: [DataSource]

    /// A program may reject a key that it doesn't know, and may resolve a host name.
    private static let ambiguousVariations: [DataVariation] = [.emptyKeys, .siblingKeys, .hostName]

    init(of data: DataSwitch, under conditions: DataConditions) {
        self.data = data
        aliases = data.aliases
        changed = data.changedSources
        variations = conditions.variations
        impaired = conditions.impaired
    }

    func expectation(of indicator: Indicator) -> Expectation {
        guard let isOn = data.isOn(indicator.change), !variations.contains(where: Self.ambiguousVariations.contains)
        else { return .unknown(because: "a program may treat this data either way") }

        if let reason = reasonToIgnore(indicator, isOn: isOn) ?? reasonToMisread(indicator, isOn: isOn) {
            return .unknown(because: reason)
        }

        let isCounted = isOn && indicator.signature.instanceCount != nil && variations.isEmpty
        return .shows(isOn: isOn, maxCount: isCounted ? data.instances[indicator.change.source]?.count : nil)
    }

    /// Returns the reason why a correct program may not follow the change.
    private func reasonToIgnore(_ indicator: Indicator, isOn: Bool) -> String? {
        let change = indicator.change
        let others = changed.filter { $0 != change.source }
        if !others.allSatisfy(\.isService) {
            return "another key has changed, which may decide what the program reads"
        }
        if !change.source.isService, others.contains(where: data.lacksInstances) {
            return "a state may show a setting only with its instances"
        }
        if isOn == (change.instance == nil), isImpaired(indicator) {
            return "the program may have found that the instance doesn't work"
        }
        return mayBeDisplaced(change) ? "a further instance may have taken its place" : nil
    }

    /// Returns the reason why the learned words may not show whether the program has followed the change.
    private func reasonToMisread(_ indicator: Indicator, isOn: Bool) -> String? {
        let (change, signature) = (indicator.change, indicator.signature)
        let isOnlySource = changed.allSatisfy { $0 == change.source }
        if case .port = change.kind, !isOnlySource {
            return "another service may have the same port"
        }
        if change.source.isService, isOn != (change.instance == nil), variations.contains(.noAddress) {
            return "another service may have the address of its node"
        }
        if !indicator.coversFaults, isOn, data.current != change {
            return "it lists checks: print only the instances in use"
        }

        if signature.hasMarkers {
            let needsAliases = change.instance != nil || change.kind == .addition
            let lacksAlias = signature.counts.keys.contains { !aliases.values.contains($0.word) }
            let hasAddress = !isOn && decidingAddress(of: indicator) != nil
            return needsAliases && lacksAlias && !hasAddress ? "its ID or address is not unique" : nil
        }
        if data.instances.count > 1, data.lacksInstances(change.source) {
            return "the program may count another service instead: print the instances' IDs"
        }
        // A machine can have instances of several services, and its failure lowers the count of each.
        if isOn, signature.instanceCount != nil, let name = change.instance, impaired.contains(name) {
            return nil
        }
        let isOnlyChange = isOnlySource && (isOn || changed.isEmpty && variations.isEmpty)
        return isOnlyChange ? nil : "other data has changed too"
    }

    /// Returns the marker that alone shows whether the state has an instance, while instances share an ID.
    func decidingAddress(of indicator: Indicator) -> String? {
        guard variations.contains(.sharedID), case .removal(let name) = indicator.change.kind,
            indicator.signature.alternatives.isEmpty
        else { return nil }

        let address = DataSwitch.addressMarker(of: name)
        let isShown = indicator.signature.counts.keys.contains { $0.word == address }
        return isShown && aliases.values.contains(address) ? address : nil
    }

    /// Returns true if the program may have found out by itself that an instance doesn't work.
    func isImpaired(_ indicator: Indicator) -> Bool {
        guard !impaired.isEmpty, indicator.change.source.isService else { return false }
        guard indicator.signature.hasMarkers, let name = indicator.change.instance else { return true }
        return impaired.contains(name)
    }

    /// With a further instance, a program may use only some of the others. After an outage, that one can appear late.
    private func mayBeDisplaced(_ change: DataChange) -> Bool {
        let addition = DataChange(source: change.source, kind: .addition)
        guard addition.source.isService, change != addition else { return false }
        return data.current?.kind == .addition || data.isOn(addition) != false
    }
}
