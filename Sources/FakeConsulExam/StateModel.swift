// SPDX-License-Identifier: MIT

import FakeConsul

/// The meaning of a program's state, according to the calibration. Nothing else in the state is ever judged.
struct StateModel: Sendable {
    var indicators: [Indicator] = []
    /// One for each independent election.
    var claims: [Claim] = []
    /// False if the program is known to keep showing its data without its locks.
    var mayDropDataWithLock = true
    /// True if the state keeps a critical instance, and shows its health in another way.
    var listsUnhealthyInstances = false
    /// The longest time that the state may need to show a response.
    var settlingTime = Duration.zero
    /// All places that the state has had.
    var places: Set<String> = []

    // For the report.
    var learned: [String] = []
    var notShown: [String] = []
    /// The reason why the state is of no use.
    var gap: String?

    var showsInstances: Bool { indicators.contains(where: \.change.source.isService) }
}

/// The part of a state that shows whether the program leads.
struct Claim: Sendable {
    /// The features that the state has only while the program holds the locks.
    let signature: Signature
    /// True if these are only the leader's name, which the other replicas show too.
    let isName: Bool
    /// The first replica's locks on which the claim depends, and its others.
    let keys: [String]
    let unrelatedKeys: [String]
}

/// The part of a state that shows whether a change is on.
struct Indicator: Sendable {
    var change: DataChange
    var signature: Signature
    /// True if runs make this change, to see that the state still follows.
    var isExercised = true
    /// False if the state may show a fault with the same effect in another way, or not at all.
    var coversFaults = true
}

/// The features that have followed an experiment, with their counts.
struct Signature: Sendable {
    var counts: [ProgramState.Feature: (off: Int, on: Int)] = [:]
    /// True if the words are the data itself, so that other data doesn't affect them.
    var hasMarkers = false
    /// The markers that may take their place, if the program picks some of the instances.
    var alternatives: [String] = []
    /// The position of a number that has equalled the count of instances, with and without the change.
    var instanceCount: ProgramState.Feature?

    /// Keeps the features whose counts are the same in all states with the change, and another in all without it.
    init(off: [ProgramState], on: [ProgramState]) {
        guard let before = off.first, let after = on.first else { return }

        for feature in Set(before.counts.keys).union(after.counts.keys) where before[feature] != after[feature] {
            if off.allSatisfy({ $0[feature] == before[feature] }), on.allSatisfy({ $0[feature] == after[feature] }) {
                counts[feature] = (before[feature], after[feature])
            }
        }
    }

    /// Creates the signature of words that a change removes from all of these places.
    init(of words: [String], at places: [String]) {
        for place in places {
            for word in words {
                counts[ProgramState.Feature(place: place, word: word)] = (off: 1, on: 0)
            }
        }
    }

    /// Returns nil if no feature is left.
    func filter(_ isIncluded: (ProgramState.Feature) -> Bool) -> Self? {
        var result = self
        result.counts = counts.filter { isIncluded($0.key) }
        return result.counts.isEmpty ? nil : result
    }

    /// The features that the change makes rarer.
    var vanishing: Self? { filter { counts[$0].map { $0.off > $0.on } == true } }

    /// The features that only the change brings.
    var appearing: Self? { filter { counts[$0]?.off == 0 } }

    /// True if the change only adds words where the state already has them.
    var onlyRepeatsWords: Bool { counts.values.allSatisfy { $0.off > 0 && $0.on > $0.off } }

    var places: [String] { Set(counts.keys.map(\.place)).sorted() }

    /// The subject of a sentence about it.
    var name: String {
        guard let place = places.filter({ !$0.isEmpty }).min(by: { $0.count < $1.count }) else { return "the state" }
        return place.hasPrefix(".") ? place : GoQuote.quote(place.shortened(to: 60))
    }

    func isOff(_ feature: ProgramState.Feature, count: Int) -> Bool {
        guard let (off, on) = counts[feature] else { return false }
        guard hasMarkers, off > 0 else { return count == off }
        return off > on ? count > on : count < on
    }

    /// Returns true if all features are as without the change.
    func isUnchanged(in state: ProgramState) -> Bool {
        counts.keys.allSatisfy { isOff($0, count: state[$0]) }
    }

    /// Returns true if the state has reacted to the change. If that adds markers, it must show one.
    func hasFollowed(in state: ProgramState) -> Bool {
        let added = counts.filter { hasMarkers && $0.value.on > $0.value.off }
        guard alternatives.isEmpty || !added.isEmpty else {
            return !counts.keys.contains { isOff($0, count: state[$0]) }
        }
        return (added.isEmpty ? counts : added).keys.contains { !isOff($0, count: state[$0]) }
    }

    /// Returns true if the state has numbers at the position of `instanceCount`, and all are above a limit.
    func hasCount(above limit: Int, in state: ProgramState) -> Bool {
        let own = state.counts.keys.filter { $0.place == instanceCount?.place && $0.column == instanceCount?.column }
        return own.compactMap { Int($0.word) }.min().map { $0 > limit } ?? false
    }

    /// Returns true if a marker that the change adds is at a place that the calibration has never seen.
    func hasMovedMarker(in state: ProgramState, knownPlaces: Set<String>) -> Bool {
        hasMarkers && vanishing == nil
            && state.features(of: counts.keys.map(\.word)).contains { !knownPlaces.contains($0.place) }
    }

    /// Returns true if the state has a marker that only the change brings.
    func hasAddedMarker(in state: ProgramState) -> Bool {
        hasMarkers && counts.contains { $1.off == 0 && state[$0] > 0 }
    }

    /// Returns true if most of the features that show the original data have changed. A few may waver in any state.
    ///
    /// - Parameter knownPlaces: a word is not lost if it has moved to a new place, such as a line with another status.
    func isLost(in state: ProgramState, knownPlaces: Set<String>) -> Bool {
        guard alternatives.isEmpty else {
            return !state.features(of: alternatives).map(\.place).contains(where: places.contains)
        }

        let original = counts.filter { $0.value.off > 0 }
        let features = (original.isEmpty ? counts : original).keys
        func isLost(_ feature: ProgramState.Feature) -> Bool {
            guard !isOff(feature, count: state[feature]) else { return false }
            return state.places.contains(feature.place)
                || state.features(of: [feature.word]).allSatisfy { knownPlaces.contains($0.place) }
        }

        // The ID of an instance doesn't make up for its address.
        let groups = Dictionary(grouping: features) { hasMarkers ? $0.word : "" }
        return groups.values.contains { $0.count(where: isLost) * 2 > $0.count }
    }
}
