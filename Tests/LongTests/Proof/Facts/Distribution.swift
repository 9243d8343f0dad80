// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// The minimum, median and maximum of one timing on real clusters, such as `kill-leader.newLeader.m1`.
struct MeasuredTime: Sendable {
    let id: String
    let about: String
    let count: Int
    let least: Double
    let median: Double
    let greatest: Double

    static let all: [String: MeasuredTime] = {
        var all: [String: MeasuredTime] = [:]
        for json in MeasurementsFile.read("distributions.json")["measures"]?.elements ?? [] {
            let measure = MeasuredTime(json)
            all[measure.id] = measure
        }
        return all
    }()

    private init(_ json: JSONValue) {
        id = json["id"]?.text ?? ""
        about = json["about"]?.text ?? ""
        count = json["n"]?.integer ?? 0
        least = json["min"]?.double ?? 0
        median = json["median"]?.double ?? 0
        greatest = json["max"]?.double ?? 0
    }
}

/// A timing that is known to differ from that of real clusters (`deviations.json`).
struct Deviation: Sendable {
    /// The simulated minimum, median and maximum with the default seeds. Empty if only other seeds differ.
    let size: [Double]

    static let all: [String: Deviation] = {
        let timings = MeasurementsFile.read("deviations.json").list("deviations").flatMap { $0["of"]?.members ?? [] }
        return Dictionary(uniqueKeysWithValues: timings).mapValues { Deviation(size: $0.elements.compactMap(\.double)) }
    }()

    /// Returns true if the sample's minimum, median and maximum are each within a quarter of the known ones.
    func describes(_ sample: TimeSample) -> Bool {
        zip(size, [sample.least, sample.median, sample.greatest]).allSatisfy { known, actual in
            abs(actual - known) <= max(known / 4, TimeComparison.resolution)
        }
    }
}

/// The times of many simulated runs, in seconds.
struct TimeSample: Sendable {
    private(set) var values: [Double] = []

    mutating func add(_ times: [Duration]) {
        values += times.map { Double($0.nanoseconds) / 1e9 }
    }

    var least: Double { values.min() ?? .nan }
    var greatest: Double { values.max() ?? .nan }

    var median: Double {
        let sorted = values.sorted()
        return sorted.isEmpty ? .nan : (sorted[(sorted.count - 1) / 2] + sorted[sorted.count / 2]) / 2
    }
}

/// Compares simulated times with measured ones. They must be inside the measured range widened by a quarter, and the
/// median must be within a quarter of the measured one. Differences below the measurement's resolution are ignored.
///
/// Fewer than five measured values say little about the range. In that case, they must lie within the simulated range.
struct TimeComparison {
    let measured: MeasuredTime
    let sample: TimeSample
    /// The real clusters were polled every 20 to 50 ms.
    static let resolution = 0.05

    var lowest: Double { measured.least * 0.75 - Self.resolution }
    var highest: Double { measured.greatest * 1.25 + Self.resolution }

    /// The number of runs whose time is outside the widened range.
    var outside: Int { sample.values.filter { $0 < lowest || $0 > highest }.count }

    /// The range of ten measured values is expected to contain nine of eleven future values, so a tenth of the runs may
    /// be outside it. Small samples, such as those of the default effort, get more tolerance.
    var isInside: Bool { Double(outside) <= Double(sample.values.count) * (isShort ? 0.2 : 0.1) }

    var isMedianRight: Bool {
        abs(sample.median - measured.median) <= max(measured.median * (isShort ? 0.4 : 0.25), Self.resolution)
    }

    private var isShort: Bool { sample.values.count < 100 }

    /// True if the measured values are among the simulated ones.
    var containsMeasured: Bool {
        measured.least >= sample.least * 0.75 - Self.resolution
            && measured.greatest <= sample.greatest * 1.25 + Self.resolution
    }

    var isRight: Bool {
        if sample.values.isEmpty {
            return false
        }
        return measured.count < 5 ? containsMeasured : isInside && isMedianRight
    }

    /// A row of the table that the command prints.
    var row: String {
        var verdict =
            if isRight {
                "ok"
            } else if measured.count < 5 {
                "not among them"
            } else {
                isInside ? "median" : "no"
            }
        if measured.count >= 5, outside > 0 {
            verdict += ", \(outside) of \(sample.values.count) outside"
        }

        let simulated = "\(text(sample.least)) \(text(sample.median)) \(text(sample.greatest))"
        let real = "\(text(measured.least)) \(text(measured.median)) \(text(measured.greatest))"
        return pad(measured.id, 38) + pad(simulated, 28) + pad(real, 28) + pad("\(measured.count)", 5) + verdict
    }

    static let heading =
        pad("time in seconds", 38) + pad("simulated: min median max", 28) + pad("measured: min median max", 28)
        + pad("n", 5) + "verdict"

    private func text(_ value: Double) -> String {
        guard value.isFinite else { return "-" }
        let hundredths = Int((value * 100).rounded())
        return "\(hundredths / 100).\(hundredths % 100 < 10 ? "0" : "")\(hundredths % 100)"
    }
}

private func pad(_ text: String, _ width: Int) -> String {
    text + String(repeating: " ", count: max(1, width - text.count))
}
