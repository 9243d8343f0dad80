// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    static let topology: Subcommand = Subcommand("topology") { call in
        let source = try call.requiredArgument("a snapshot file or the URL of an agent")
        Terminal.print(try copy(of: source).topology.prettyJSON)
    }

    /// Reads the datacenter that a command copies. Describes it on standard error, with warnings about the files that
    /// the command writes.
    static func announceCopy(of source: String, _ call: CommandCall) throws(CommandError) {
        try copy(of: source).summary.forEach(Terminal.printError)
        if call.values["report"] != nil {
            Terminal.printError(DatacenterCopy.reportWarning)
        }
        if call.values["sim-record"] != nil {
            Terminal.printError(DatacenterCopy.recordingWarning)
        }
    }

    private static func copy(of source: String) throws(CommandError) -> DatacenterCopy {
        do {
            return try DatacenterSource.read(source)
        } catch {
            throw CommandError(error.message)
        }
    }
}
