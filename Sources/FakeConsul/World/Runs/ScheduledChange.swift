// SPDX-License-Identifier: MIT

/// A change of Consul's data in a schedule of the exam. It is undone when the program has followed it.
///
/// It holds no value, because those of a copied datacenter don't belong in a report. The calibration supplies them.
package struct ScheduledChange: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case newValue = "new_value"
        case emptyValue = "empty_value"
        case deletion
        case newInstance = "new_instance"
        case deregistration
        case maintenance
        case newPort = "new_port"
    }

    package let kind: Kind
    /// The name of a key, a service or an instance.
    package let target: String
    package let datacenter: String
    /// The earliest time since the start of the faults; nil to follow the recovery.
    package var at: Duration?

    package init(_ kind: Kind, of target: String, in datacenter: String, at time: Duration?) {
        self.kind = kind
        self.target = target
        self.datacenter = datacenter
        at = time
    }

    init(_ json: JSONValue, at path: String) throws(FakeConsulError) {
        var fields = try StrictObject(json, at: path)
        at = try fields.duration("at", in: .zero...FaultSchedule.maxDuration)
        let kind: Kind? = try fields.choice("kind")
        let (target, datacenter) = try (fields.text("of"), fields.text("dc"))
        try fields.finish()
        self.kind = try fields.required("kind", kind)
        self.target = try fields.required("of", target)
        self.datacenter = try fields.required("dc", datacenter)
    }

    var document: JSONValue {
        let time = at.map { [("at", GoDuration.format($0))] } ?? []
        let members = time + [("kind", kind.rawValue), ("of", target), ("dc", datacenter)]
        return .object(members.map { ($0, .string($1)) })
    }
}
