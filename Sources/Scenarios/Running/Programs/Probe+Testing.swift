// SPDX-License-Identifier: MIT

import FakeConsul

extension Probe {
    /// The result of one reading.
    struct Sample {
        let reading: Replica.Reading
        let hasExpectedStatus: Bool
        /// The text, or the part of it that `json` selects; nil if there is none.
        let value: String?
        let matchingLines: Int
        /// The reason why the sample has not passed; nil if it has.
        let failure: String?
    }

    /// Returns false if the reading may show a mistake in the probe, such as a wrong port, path or command.
    func hasReachedProgram(_ reading: Replica.Reading) -> Bool {
        guard readsURL else { return !ShellCommand.launchFailures.contains(Int32(reading.status)) }
        return reading.text != nil && (reading.status != 404 || status != nil)
    }

    /// Returns true if only the end of the text may have been kept.
    func mayBeIncomplete(_ reading: Replica.Reading) -> Bool {
        let size = reading.text?.utf8.count ?? 0
        return if case .command = source { size >= ProgramOutput.maxSize } else { size >= Replica.maxTextSize }
    }

    func test(_ reading: Replica.Reading) -> Sample {
        guard let text = reading.text else {
            return Sample(
                reading: reading,
                hasExpectedStatus: false,
                value: nil,
                matchingLines: 0,
                failure: reading.error
            )
        }

        let lines = selectedLines(of: text)
        let value = lines?.joined(separator: "\n")
        let statuses = status.map { $0...$0 } ?? (readsURL ? 200...299 : 0...0)
        let hasExpectedStatus = statuses.contains(reading.status)

        var failure: String?
        if !hasExpectedStatus {
            failure = "status \(reading.status) with \(Self.excerpt(of: text))"
        } else if value == nil {
            failure = "no \(jsonPath ?? "") in \(Self.excerpt(of: text))"
        } else if let value, !matches(value) {
            failure = Self.excerpt(of: value)
        }
        return Sample(
            reading: reading,
            hasExpectedStatus: hasExpectedStatus,
            value: value,
            matchingLines: lines?.count(where: matches) ?? 0,
            failure: failure
        )
    }

    static func excerpt(of text: String) -> String {
        GoQuote.quote(text.shortened(to: 100))
    }

    private func matches(_ text: String) -> Bool {
        requiredText.isEmpty || text.contains(requiredText)
    }

    /// Each element of a JSON array is a line.
    private func selectedLines(of text: String) -> [String]? {
        guard let jsonPath else { return text.split(whereSeparator: \.isNewline).map(String.init) }
        return JSONValue.reading(Array(text.utf8))?.texts(at: jsonPath)
    }
}
