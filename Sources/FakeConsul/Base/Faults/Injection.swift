// SPDX-License-Identifier: MIT

/// A fault to apply, with its lifetime.
package struct Injection: Hashable, Sendable {
    package var fault: Fault
    /// The lifetime in virtual time; nil if the fault lasts until it is undone.
    package var lifetime: Duration?

    package init(_ fault: Fault, lifetime: Duration? = nil) {
        self.fault = fault
        self.lifetime = lifetime
    }
}

/// The JSON form: `{"kind":"crash","selector":"leader","for":"30s"}`.
extension Injection: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in writeMembers(to: &json) }
    }

    package var json: JSONValue { JSONWriter.document(write) }

    /// Writes the fields without braces, so that they can be embedded in a larger object.
    func writeMembers(to json: inout JSONWriter) {
        json.member("kind", fault.kind)
        fault.writeFields(to: &json)
        if let lifetime {
            json.member("for", lifetime)
        }
    }

    /// Parses the JSON form, and rejects invalid values. Selectors are checked later, against the `AgentDirectory`.
    package init(body: [UInt8]) throws(FakeConsulError) {
        var object = try StrictObject(body)
        try self.init(reading: &object)
    }

    init(reading object: inout StrictObject) throws(FakeConsulError) {
        let kind = try object.required("kind", object.text("kind"))
        guard let fault = try Fault(kind, reading: &object) else {
            let kinds = Fault.names.joined(separator: ", ")
            throw FakeConsulError("unknown kind \(GoQuote.quote(kind)); valid kinds are \(kinds)")
        }

        self.fault = fault
        lifetime = try object.duration("for", in: .nanoseconds(Int64.min) ... .nanoseconds(Int64.max))
        try object.finish()
        if case .randomFaults = fault {
            try FaultSchedule.checkDuration(lifetime, field: object.field("for"))
        }
        guard let lifetime else { return }

        if case .restart = fault, !fault.isInstantaneous {
            throw object.error("for", "cannot be used with restart: set the downtime with down")
        }

        guard fault.takesLifetime else {
            throw object.error("for", "cannot be used with \(kind), which is instantaneous")
        }
        guard lifetime > .zero else {
            throw object.error("for", "must be greater than zero, not \(GoDuration.format(lifetime))")
        }
    }

    /// Throws if the value has no valid JSON form.
    func validate() throws(FakeConsulError) {
        if case .wire(let rule) = fault {
            _ = try WirePlan(rule)
        }
        _ = try Injection(body: body)
    }

    /// The encoded JSON form.
    package var body: [UInt8] {
        var json = JSONWriter()
        write(to: &json)
        return json.bytes
    }
}
