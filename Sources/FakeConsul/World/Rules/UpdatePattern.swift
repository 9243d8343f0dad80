// SPDX-License-Identifier: MIT

/// Decides from the values of one key whether its writers build on what they read, or the last one is meant to win.
///
/// The requests are the same in both cases. But a counter keeps its step, a list keeps its other elements, and a record
/// its other fields. A heartbeat or a cache has the same value whatever its writer has read.
struct UpdatePattern {
    /// A write without a condition or a lock, after a read.
    struct Update {
        let client: String
        /// The number of its plain reads of the key since its previous write.
        let readCount: Int
        /// Nil if the key did not exist.
        let read: [UInt8]?
        let written: [UInt8]
        /// The value that the same client has written before.
        let previous: [UInt8]?
        let time: Instant
        /// The value that another client has written since the read, and the finding if that is lost.
        var conflict: (overwritten: [UInt8], finding: RuleFinding)?
    }

    /// The number of unconditional writes that are no `Update`.
    var blindCount = 0
    private var conflictCount = 0
    /// The first updates, and the first conflicts.
    private var samples: [Update] = []

    private static let maxSamples = 40
    private static let maxConflicts = 20
    /// Fewer equal steps can be chance, or a version that several replicas copy.
    private static let minSteps = 3

    var hasConflict: Bool { conflictCount > 0 }

    mutating func add(_ update: Update) {
        if update.conflict != nil, conflictCount < Self.maxConflicts {
            conflictCount += 1
            samples.append(update)
        } else if samples.count < Self.maxSamples {
            samples.append(update)
        }
    }

    /// A violation if an update is lost, a warning if that is unclear, and nil if the last writer is meant to win.
    var finding: RuleFinding? {
        let edits = samples.map(Edit.init)
        let conflicts = edits.filter { $0.finding != nil }
        let ofExistingKey = edits.filter { $0.read != nil }
        // A cache is read far more often than it is written.
        let writesAfterMostReads = Self.isMost(samples.count { $0.readCount <= 2 }, of: samples.count)

        let steps = Dictionary(grouping: ofExistingKey, by: \.client).values.map(Self.countOfEqualSteps).reduce(0, +)
        let hasSteps = Self.isMost(steps, of: ofExistingKey.count)
        if hasSteps, steps >= Self.minSteps {
            return writesAfterMostReads ? conflicts.first?.finding : conflicts.first?.warning
        }

        let isList = Self.isMost(ofExistingKey.count(where: \.onlyAddsOrRemoves), of: ofExistingKey.count)
        if isList, let lost = conflicts.first(where: \.losesElement) {
            return lost.finding
        }

        // The fields of a heartbeat can match those that were read by chance.
        let reverts = conflicts.filter(\.revertsField)
        if conflicts.allSatisfy({ !$0.changesSameField }), let lost = reverts.first,
            !lost.hasCommonTime || Self.isMost(reverts.count, of: conflicts.count)
        {
            return lost.finding
        }

        guard !isOverwritten else { return nil }

        let mayBuildOnReads = (hasSteps || isList) && writesAfterMostReads
        return conflicts.first { mayBuildOnReads || !$0.agreesWithOther }?.warning
    }

    /// True if at least half of the writes don't depend on a read.
    var isOverwritten: Bool {
        let repeated = samples.filter { $0.previous != nil }.map(Edit.init)
        return 2 * (blindCount + repeated.count(where: \.isIndependent)) >= max(1, blindCount + repeated.count)
    }

    /// Returns how often one client has made its most frequent step. A single step only counts if it is 1.
    private static func countOfEqualSteps(in edits: [Edit]) -> Int {
        let groups = Dictionary(grouping: edits.flatMap(\.steps)) { $0 }
        return groups.filter { $0.value.count > 1 || $0.key.size == 1 }.values.map(\.count).max() ?? 0
    }

    private static func isMost(_ count: Int, of total: Int) -> Bool {
        count > 0 && 4 * count >= 3 * total
    }
}

/// The values of an update as lists of words, so that their format doesn't matter.
private struct Edit {
    /// A change of the number at a position.
    struct Step: Hashable {
        let position: Int
        let size: UInt
    }

    let client: String
    let read: [Word]?
    let written: [Word]
    let previous: [Word]?
    /// Empty unless there is a conflict.
    let overwritten: [Word]
    let finding: RuleFinding?

    init(_ update: UpdatePattern.Update) {
        client = update.client
        read = update.read.map { Word.split($0, at: update.time) }
        written = Word.split(update.written, at: update.time)
        previous = update.previous.map { Word.split($0, at: update.time) }
        overwritten = Word.split(update.conflict?.overwritten ?? [], at: update.time)
        finding = update.conflict?.finding
    }

    var warning: RuleFinding? {
        finding.map {
            RuleFinding($0.rule, .warning, $0.message + ", which is only right if the last write should win")
                .about($0.subject)
        }
    }

    /// Returns true if the client has written the same word there before, such as its own name.
    private func isOwnWord(at position: Int) -> Bool {
        previous?.count == written.count && previous?[position] == written[position]
    }

    var steps: [Step] {
        guard let read, read.count == written.count else { return [] }

        return written.indices.compactMap { position in
            guard let old = read[position].number, let new = written[position].number, old != new,
                !isOwnWord(at: position)
            else { return nil }
            return Step(position: position, size: (new - old).magnitude)
        }
    }

    // MARK: Lists

    /// Counts the words that a value has gained (positive) or lost (negative) since the read. Times are ignored.
    private func difference(of value: [Word]) -> [Word: Int] {
        let changes = value.map { ($0, 1) } + (read ?? []).map { ($0, -1) }
        return Dictionary(changes, uniquingKeysWith: +).filter { $0.value != 0 && !$0.key.isTime }
    }

    var onlyAddsOrRemoves: Bool { Set(difference(of: written).values.map { $0.signum() }).count == 1 }

    /// True if each writer has made a change that the other lacks. Of two copies of one list, one includes the other.
    var losesElement: Bool {
        let own = difference(of: written)
        let other = difference(of: overwritten)
        return read != nil && own.keys.contains { other[$0] == nil } && other.keys.contains { own[$0] == nil }
    }

    // MARK: Records

    /// The positions that each writer has changed, and that both have. All are empty if the values differ in shape.
    private var changedFields: (own: Set<Int>, other: Set<Int>, both: Set<Int>) {
        guard let read, read.count == written.count, read.count == overwritten.count else { return ([], [], []) }

        let own = Set(read.indices.filter { written[$0] != read[$0] })
        let other = Set(read.indices.filter { overwritten[$0] != read[$0] })
        return (own.subtracting(other), other.subtracting(own), own.intersection(other))
    }

    var changesSameField: Bool { changedFields.both.contains { !written[$0].isTime } }
    var hasCommonTime: Bool { changedFields.both.contains { written[$0].isTime } }

    /// True if the client's change to one field undoes the other writer's change to another.
    var revertsField: Bool {
        let (own, other, _) = changedFields
        return !own.isEmpty && other.contains { written[$0].isTime || !isOwnWord(at: $0) }
    }

    // MARK: Heartbeats and caches

    /// True if the value follows from the client's previous one, with another time or its next sequence number.
    var isIndependent: Bool {
        guard let previous, previous.count == written.count else { return false }

        return zip(previous, written).allSatisfy { old, new in
            old.matches(new) || old.number.map { $0 + 1 == new.number } == true
        }
    }

    var agreesWithOther: Bool { written.elementsEqual(overwritten) { $0.matches($1) } }
}

/// A run of letters, or a number.
private struct Word: Hashable {
    let text: String
    /// True for a time of day, or about the current Unix time.
    let isTime: Bool

    private static let maxValueSize = 16 << 10

    var number: Int? { isTime ? nil : Int(text).flatMap { $0 < .max ? $0 : nil } }

    func matches(_ other: Word) -> Bool {
        self == other || isTime && other.isTime
    }

    static func split(_ value: [UInt8], at now: Instant) -> [Word] {
        var words: [Word] = []
        var rest = value.prefix(maxValueSize)
        while let first = rest.first {
            var bytes = rest.prefix { $0.isASCIILetter || $0 >= 0x80 }
            var isTime = false
            if first.isASCIIDigit {
                let time = timePrefix(of: rest, at: now)
                bytes = time ?? rest.prefix { $0.isASCIIDigit }
                isTime = time != nil
            }

            if !bytes.isEmpty {
                words.append(Word(text: String(decoding: bytes, as: UTF8.self), isTime: isTime))
            }
            rest = rest.dropFirst(max(1, bytes.count))
        }
        return words
    }

    /// Returns the time at the start of a text: `12:00:05.25`, or Unix time in seconds or a smaller unit.
    private static func timePrefix(of text: ArraySlice<UInt8>, at now: Instant) -> ArraySlice<UInt8>? {
        let run = text.prefix(40).prefix { $0.isASCIIDigit || ":.".utf8.contains($0) }
        let digits = run.prefix { $0.isASCIIDigit }
        if digits.count <= 2, run.split(separator: UInt8(ascii: ":")).count == 3 {
            return run
        }

        guard [10, 13, 16, 19].contains(digits.count),
            let seconds = Int64(String(decoding: digits.prefix(10), as: UTF8.self))
        else { return nil }

        // A program's clock may be real while that of the simulation is not.
        let tolerance: Int64 = 5 * 365 * 86_400
        return abs(seconds - now.seconds) < tolerance ? run.prefix { $0 != UInt8(ascii: ":") } : nil
    }
}
