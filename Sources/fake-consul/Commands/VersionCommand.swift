// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    /// `version`: prints the Consul version, which some clients parse (`consul command/version`).
    static let version: Subcommand = consul("version", apiOptions: .none) { call in
        switch call.values["format"] ?? "pretty" {
        case "pretty": Terminal.print(release.versionText)
        case "json": Terminal.print(release.versionJSON)
        case let format: throw CommandError("Unknown format: \(format)")
        }
    }
}
