// SPDX-License-Identifier: MIT

import FakeConsul

/// The flags of `sim wire`, which describe the most common rules without JSON.
extension WireRule {
    private typealias Members = [(name: String, value: JSONValue)]

    private static let conditionFlags = ["method", "path", "agent"]
    /// In the order in which the actions apply.
    private static let actionFlags = ["hold", "delay", "status", "reset", "action"]
    private static let limitFlags = ["count", "after", "probability"]

    /// The actions that need no settings, for `-action`.
    static let plainActions: [String] = WireAction.codecs.filter { !$0.members.contains(where: \.isRequired) }.map(
        \.name
    )

    /// Reads the rule of a command: its argument in JSON, or its flags.
    init(_ call: CommandCall) throws {
        let flags: [String] = [Self.conditionFlags, Self.actionFlags, Self.limitFlags, ["body"]].flatMap { $0 }
        if let json = try call.optionalArgument("a rule in JSON") {
            if let flag = flags.first(where: { call.values[$0] != nil }) {
                throw CommandError("-\(flag): cannot be combined with an argument. Use either flags or a rule in JSON")
            }
            try self.init(json: Array(json.utf8))
        } else {
            self = try Self.read(flagsOf: call)
        }

        includesInFlight = includesInFlight || call.isOn("in-flight")
    }

    private static func read(flagsOf call: CommandCall) throws -> WireRule {
        guard call.values["body"] == nil || call.values["status"] != nil else {
            throw CommandError("-body: requires -status")
        }

        let actions: Members = actionFlags.compactMap { flag in action(for: flag, call).map { (flag, $0) } }
        guard !actions.isEmpty else {
            throw CommandError("A rule needs an action: pass -status, -delay, -reset, -hold or -action")
        }

        let match: Members = conditionFlags.compactMap { flag in call.values[flag].map { (flag, .string($0)) } }
        var rule: Members = [("match", .object(match)), ("actions", .array(actions.map(\.value)))]
        rule += limitFlags.compactMap { flag in call.values[flag].map { (flag, Schema.number.value(of: $0)) } }

        do throws(FakeConsulError) {
            return try WireRule(json: JSONValue.object(rule).json)
        } catch {
            let flag = flag(for: error.field, actions: actions.map(\.name))
            throw CommandError(flag.map { "-\($0): \(error.reason)" } ?? error.reason)
        }
    }

    private static func action(for flag: String, _ call: CommandCall) -> JSONValue? {
        guard let text = call.values[flag] else { return nil }

        switch flag {
        case "delay":
            return .object([("delay", .object([("fixed", .string(text))]))])
        case "status":
            let response: Members = [
                ("status", Schema.integer.value(of: text)), ("body", .string(call.values["body"] ?? "")),
            ]
            return .object([("respond", .object(response))])
        case "action":
            return .string(text)
        default:
            return call.isOn(flag) ? .string(flag) : nil
        }
    }

    /// Returns the flag that has filled a field of the rule, such as `actions[0].delay.fixed`.
    private static func flag(for field: String, actions: [String]) -> String? {
        if let index = actions.indices.first(where: { field.hasPrefix("actions[\($0)]") }) {
            return actions[index]
        }
        return (conditionFlags + limitFlags).first { field == $0 || field == "match." + $0 }
    }
}
