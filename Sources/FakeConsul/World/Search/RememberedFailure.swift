// SPDX-License-Identifier: MIT

/// A shrunk failure, which is stored so that its test can try it first next time.
struct RememberedFailure {
    let schedule: RunSchedule
    /// See `RunSettings`. They keep the failure from coming back after the user has excluded its kind of fault.
    let fingerprints: [String]
    /// The number of faults before shrinking.
    let faultCount: Int
    let traceHash: String

    var settings: RunSettings {
        var settings = RunSettings(schedule)
        settings.fingerprints = fingerprints
        settings.recordsTimeline = true
        return settings
    }

    var document: JSONValue {
        .object(merging: [
            "schedule": schedule.text, "periods": fingerprints, "fault_count": faultCount, "trace": traceHash,
        ])
    }
}

extension RememberedFailure {
    init(_ value: JSONValue) throws(FakeConsulError) {
        var fields = try StrictObject(value, at: "remembered")
        schedule = try RunSchedule(parsing: fields.text("schedule", upTo: .max) ?? "", at: "schedule")
        fingerprints = try fields.texts("periods", upTo: 100_000) ?? []
        faultCount = try fields.integer("fault_count", in: 0 ... .max) ?? 0
        traceHash = try fields.text("trace") ?? ""
        try fields.finish()
    }
}
