// SPDX-License-Identifier: MIT

extension AgentFlags {
    package init(parsing arguments: [String]) throws(FlagSet.ParseError) {
        self.init()
        let table = Self.table
        let rest = try FlagSet(table.map(\.flag)).parse(arguments) { name, value in
            guard let entry = table.first(where: { $0.flag.name == name }) else { return }
            try set(entry, value)
        }

        guard rest.isEmpty else { throw .extra(rest) }

        for (old, new) in [("-join", "retry_join"), ("-join-wan", "retry_join_wan")] {
            applyDeprecated(old, new)
        }
    }

    package mutating func set(_ entry: Entry, _ value: String) throws(FormatError) {
        let key = entry.setting[0]
        switch entry.target {
        case .dev:
            isDevMode = try GoNumber.bool(value)
        case .path:
            configurationPaths.append(value)
        case .fragment:
            fragments.append(value)
        case .format:
            formatName = value
            format = ConfigurationFormat(rawValue: value)
        case .randomFaults:
            randomFaultsDuration = try? GoDuration.parse(value)
            guard (try? FaultSchedule.checkDuration(randomFaultsDuration, field: "")) != nil else {
                throw FormatError("must be a positive duration of at most 24h, such as 2m")
            }
        case .excludedFaults:
            excludedFaults += value.split(separator: ",").map(String.init)
        case .bool:
            values.set(entry.setting, to: .bool(try GoNumber.bool(value)))
        case .int:
            values.set(entry.setting, to: .int(try GoNumber.atoi(value)))
        case .uint:
            values.set(entry.setting, to: .int(try Self.uint(value)))
        case .string:
            values.set(entry.setting, to: .string(value))
        case .list:
            lists[key] = .strings((lists.strings(key) ?? []) + [value])
        case .lateList:
            let earlier = values.table(key).strings(entry.setting[1]) ?? []
            values.set(entry.setting, to: .strings(earlier + [value]))
        case .map:
            let parts = value.split(
                separator: ":",
                maxSplits: 1,
                omittingEmptySubsequences: false
            ).map(String.init)
            var map = values.stringMap(key) ?? [:]
            map[parts[0]] = parts.count > 1 ? parts[1] : ""
            values[key] = .stringMap(map)
        }
    }

    private mutating func applyDeprecated(_ old: String, _ new: String) {
        guard let addresses = lists.strings(old) else { return }
        lists[new] = .strings((lists.strings(new) ?? []) + addresses)
        lists[old] = nil
        let replacement = "-" + new.map { $0 == "_" ? "-" : $0 }
        warnings.append("The flag '\(old)' is deprecated. Use the '\(replacement)' flag instead.")
    }

    private static func uint(_ text: String) throws(FormatError) -> Int {
        let isNumber = !text.isEmpty && text.utf8.allSatisfy { (0x30...0x39).contains($0) }
        if isNumber, let number = Int(text) {
            return number
        }
        throw isNumber ? .range("ParseUint", text) : .syntax("ParseUint", text)
    }
}

extension AgentFlags {
    enum Target: String {
        case dev, path, format, fragment, randomFaults, excludedFaults
        case bool, int, uint, string
        /// A top-level list of the configuration.
        case list
        /// A list within a stanza, appended to the list from the files.
        case lateList
        /// A `key:value` pair, which overrides the same key in the files.
        case map
    }

    package struct Entry: Sendable {
        package let flag: FlagSet.Flag
        let target: Target
        /// The path of the setting.
        let setting: [String]

        /// - Parameter spec: the target, followed by the setting's path unless the flag is named after it.
        fileprivate init(_ name: String, _ spec: String) {
            let spec = spec.split(separator: " ").map(String.init)
            guard let target = Target(rawValue: spec[0]) else {
                preconditionFailure("no target \(spec[0])")
            }

            let isOurs = name.hasPrefix("sim-")
            flag = FlagSet.Flag(name, isSwitch: target == .dev || target == .bool, "")
            self.target = target
            let own = String(name.map { $0 == "-" ? "_" : $0 })
            let defaultPath: String = isOurs ? "simulation." + own.dropFirst(4) : own
            let path = spec.count > 1 ? spec[1] : defaultPath
            self.setting = path.split(separator: ".").map(String.init)
        }
    }

    /// All agent flags. Their descriptions are in `commands.txt`.
    package static let table = BuiltInFile.lines(of: "agent-flags.txt").map { Entry($0.name, $0.text) }
}
