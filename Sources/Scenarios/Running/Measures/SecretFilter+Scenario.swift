// SPDX-License-Identifier: MIT

import FakeConsul

extension SecretFilter {
    /// The credentials in this process's variables, which programs inherit.
    package static let ofEnvironment: SecretFilter = {
        var secrets: SecretFilter = SecretFilter()
        secrets.addAll(inWords: Environment.all)
        return secrets
    }()

    /// Adds the credentials that a scenario, its command line and the environment name.
    mutating func addAll(of scenario: Scenario) {
        add(Self.ofEnvironment)
        addAll(in: scenario.json)
        addAll(inWords: scenario.source.flags + scenario.source.variedFields + (scenario.command?.arguments ?? []))
    }

    /// Adds the credentials in a call to a pager.
    mutating func addAll(in call: Request, body: JSONValue?, to host: String?) {
        let headers: [String] = call.headers.fields.map { "\($0.name.name)=\(GoQuote.quote($0.value))" }
        addAll(inWords: [(host ?? "") + call.target] + headers)

        // Most services identify a webhook by a long random part of its URL.
        for part in call.target.split(whereSeparator: "/?&=".contains)
        where part.count >= Self.minLengthOfWebhookKey && part.contains(where: \.isNumber) {
            add(String(part))
        }

        if let body {
            return addAll(in: body)
        }

        // This gives each field of a multipart form the syntax of an assignment.
        addAll(inText: String(decoding: call.body, as: UTF8.self).replacing("\"\r\n\r\n", with: "="))
    }

    private static let minLengthOfWebhookKey: Int = 16
}
