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

        let earlier = try earlierFiles(in: folder)
        guard earlier.isEmpty || call.isOn("force") else {
            throw CommandError("\(folder) has the data of an earlier save. To replace that data, pass -force")
        }

        let export = try call.read("seed-data")
        var files: [(name: String, bytes: [UInt8])] = []
        for name in names {
            guard let content = export["files"]?[name] else { throw CommandError("The response lacks \(name)") }
            // An empty list must replace the data of an earlier save.
            if content != .array([]) || earlier.contains(name) {
                files.append((name, Array((content.prettyJSON + "\n").utf8)))
            }
        }

        do throws(FormatError) {
            let size = files.reduce(0) { $0 + $1.bytes.count }
            try ConfigurationLoader.checkSeedSize(size, count: files.count, of: folder)
        } catch {
            throw CommandError("Nothing was saved, because the folder could not be loaded.\n\(error.message)")
        }

        let saved = files.map(\.name)
        let list = (name: ConfigurationLoader.savedFileList, bytes: Array(saved.map { $0 + "\n" }.joined().utf8))
        try write([list] + files, to: folder)

        let omitted = export.list("omitted")
        if call.isJSON {
            let list = JSONValue.array(saved.map(JSONValue.string))
            Terminal.print(JSONValue.object([("files", list), ("omitted", .array(omitted))]).prettyJSON)
        } else {
            Terminal.print("Saved to \(folder): " + saved.joined(separator: ", "))
            omitted.forEach { Terminal.print("Not saved: " + $0.text) }
        }
    }

    /// Returns the files that an earlier save has written to a folder.
    ///
    /// - Throws: `CommandError` if the folder has other files, which a save would replace or be loaded with.
    private static func earlierFiles(in folder: String) throws -> [String] {
        let present = try Files.names(in: folder).filter { !$0.hasPrefix(".") }
        let list = try Files.read(folder + "/" + ConfigurationLoader.savedFileList, limit: 1 << 10)
        let listed: [String]? = list.map { String(decoding: $0, as: UTF8.self).split(separator: "\n").map(String.init) }
        let own = listed ?? UnlistedSave.files(in: folder)

        // A saved folder may have got files that are never loaded, such as a README.
        let relevant = own == nil ? present : try ConfigurationLoader.seedFileNames(at: folder)
        let others = relevant.filter { own?.contains($0) != true || !names.contains($0) }
        guard others.isEmpty else {
            let files = abbreviated(others) { GoQuote.quote($0) }
            throw CommandError("\(folder) has files that `sim save` didn't write: \(files). Choose a new folder")
        }
        return relevant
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
