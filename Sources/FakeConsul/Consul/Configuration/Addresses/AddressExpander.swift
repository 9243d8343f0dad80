// SPDX-License-Identifier: MIT

package enum ConfiguredAddress: Sendable, Hashable, CustomStringConvertible {
    case ip(IPAddress, port: Int)
    /// The path of a Unix socket.
    case unix(String)

    var isUnix: Bool {
        if case .unix = self {
            true
        } else {
            false
        }
    }

    var ip: IPAddress? {
        if case .ip(let address, _) = self {
            address
        } else {
            nil
        }
    }

    package var description: String {
        switch self {
        case .ip(let address, let port): address.description(port: port)
        case .unix(let path): path
        }
    }
}

struct AddressExpander {
    let interfaces: NetworkInterfaces
    let report: ConfigurationReport

    /// Returns the addresses in the string. If one is invalid, reports an error and returns an empty array.
    func targets(_ name: String, _ text: String?, port: Int = 0) -> [ConfiguredAddress] {
        guard let text, let expanded = expand(name, text) else { return [] }

        var targets: [ConfiguredAddress] = []
        for word in words(expanded) {
            if word.hasPrefix("unix://") {
                targets.append(.unix(String(word.dropFirst("unix://".count))))
            } else if let address = IPAddress(word == "[::]" ? "::" : word) {
                targets.append(.ip(address, port: port))
            } else {
                report.fail("\(name): invalid ip address: \(word)")
                return []
            }
        }

        return targets
    }

    func addresses(_ name: String, _ text: String?) -> [IPAddress] {
        addresses(name, targets(name, text))
    }

    /// Returns the only IP address in the string, or nil if the string is empty or invalid.
    func address(_ name: String, _ text: String?) -> IPAddress? {
        let targets = targets(name, text)
        if targets.count < 2 {
            return addresses(name, targets).first
        }

        let list = targets.map { $0.ip?.description ?? $0.description }.joined(separator: " ")
        report.fail("\(name): multiple addresses found: \(list)")
        return nil
    }

    private func addresses(_ name: String, _ targets: [ConfiguredAddress]) -> [IPAddress] {
        if !targets.contains(where: \.isUnix) {
            return targets.compactMap(\.ip)
        }
        report.fail("\(name) cannot be a unix socket")
        return []
    }

    /// Expands the templates in the strings. A template with several results expands to several strings.
    func expandAll(_ name: String, _ expandAll: [String]) -> [String] {
        expandAll.flatMap { text -> [String] in
            guard let expanded = expand(name, text) else { return [] }
            return expanded.hasSameBytes(as: text) ? [text] : words(expanded)
        }
    }

    func recursors(_ text: String) throws(FormatError) -> [String] {
        let words = words(
            try attempt(
                AddressTemplate.expand(text, with: interfaces),
                failure: "Invalid DNS recursor template \(GoQuote.quote(text))"
            )
        )

        if let socket = words.first(where: { $0.hasPrefix("unix://") }) {
            throw FormatError("DNS Recursors cannot be unix sockets: \(socket)")
        }

        return words
    }

    private func expand(_ name: String, _ text: String) -> String? {
        if text.isEmpty {
            return nil
        }

        do {
            return try AddressTemplate.expand(text, with: interfaces)
        } catch {
            report.fail("\(name): error parsing \(GoQuote.quote(text)): \(error.message)")
            return nil
        }
    }

    private func words(_ text: String) -> [String] {
        text.unicodeScalars.split { $0.properties.isWhitespace }.map { String($0) }
    }
}
