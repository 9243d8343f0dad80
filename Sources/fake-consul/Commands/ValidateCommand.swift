// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    static let validate: Subcommand = consul("validate", apiOptions: .none, action: validate).rejectingInvalidFlags(
        repeatedAs: ""
    )

    private static func validate(_ call: CommandCall) throws {
        guard !call.arguments.isEmpty else {
            throw CommandError("Must specify at least one config file or directory")
        }

        let format = call.values["config-format"] ?? ""
        guard format.isEmpty || ConfigurationFormat(rawValue: format) != nil else {
            throw CommandError("-config-format must be either 'hcl' or 'json")
        }

        let warnings: [String]
        do {
            let files = call.arguments.map { "-config-file=\($0)" }
            let flags = try AgentFlags(parsing: format.isEmpty ? files : files + ["-config-format=\(format)"])
            warnings = try ConfigurationLoader.validate(flags)
        } catch {
            throw CommandError("Config validation failed: \(AgentCommand.describe(error))")
        }

        if call.isOn("quiet") {
            return
        }

        for warning in warnings {
            Terminal.printError(warning)
        }

        Terminal.print("Configuration is valid!")
    }
}
