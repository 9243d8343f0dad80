// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static let saveSeedData = sim("save", action: SaveCommand.run)
}

/// Saves a running simulation as a seed folder.
private enum SaveCommand {
    /// The names are fixed, so that neither a key nor a response can choose a path.
    private static let names = [
        "agent.json", "checks.json", "config-entries.json", "kv.json", "nodes.json", "policies.json", "roles.json",
        "services.json", "tokens.json",
    ]

    static func run(_ call: CommandCall) throws {
        let folder = try call.requiredArgument("a folder")
        guard !folder.isEmpty else { throw CommandError("FOLDER: must not be empty") }

        let existing = try Files.names(in: folder).filter { !$0.hasPrefix(".") }
        guard existing.isEmpty || call.isOn("force") else {
            throw CommandError("\(folder) is not empty. Choose a new folder, or pass -force to overwrite files in it")
        }

        let export = try call.read("seed-data")
        var files: [(name: String, bytes: [UInt8])] = []
        for name in names {
            guard let content = export["files"]?[name] else { throw CommandError("The response lacks \(name)") }
            // An empty list must replace the data of an earlier save.
            if content != .array([]) || existing.contains(name) {
                files.append((name, Array((content.prettyJSON + "\n").utf8)))
            }
        }

        let others = existing.filter { !names.contains($0) }
        do throws(FormatError) {
            try ConfigurationLoader.checkSeedData(at: folder, with: files, release: export.text("consul_version"))
        } catch {
            let advice = others.isEmpty ? "" : " with its other files. Choose a new folder"
            throw CommandError("Nothing was saved, because \(folder) would be invalid\(advice).\n\(error.message)")
        }
        try write(files, to: folder)

        let saved = files.map(\.name)
        let omitted = export.list("omitted")
        if call.isJSON {
            let list = JSONValue.array(saved.map(JSONValue.string))
            Terminal.print(JSONValue.object([("files", list), ("omitted", .array(omitted))]).prettyJSON)
        } else {
            Terminal.print("Saved to \(folder): " + saved.joined(separator: ", "))
            omitted.forEach { Terminal.print("Not saved: " + $0.text) }
        }
        if !others.isEmpty {
            let list = abbreviated(others) { $0 }
            Terminal.printError("Warning: the folder's other files also load, and can override saved data: " + list)
        }
    }

    /// Writes all files before it replaces any, so that a full disk changes nothing. It follows no symbolic links.
    private static func write(_ files: [(name: String, bytes: [UInt8])], to folder: String) throws {
        try Files.makeDirectories(folder, mode: 0o700)
        let prefix = "\(folder)/.\(SystemRandomNumberGenerator.seed())-"
        defer { files.forEach { unlink(prefix + $0.name) } }

        for (name, bytes) in files {
            let descriptor = try Files.open(prefix + name, O_WRONLY | O_CREAT | O_EXCL, mode: 0o600)
            defer { closeDescriptor(descriptor) }
            try Files.write(descriptor, bytes, folder + "/" + name)
        }
        for (name, _) in files {
            try Files.rename(prefix + name, to: folder + "/" + name)
        }
    }
}
