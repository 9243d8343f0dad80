// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The kinds of files that we write at a path of the user's choice. Each only replaces an earlier file of its kind, so
/// that a mistyped command destroys nothing.
package enum OutputKind: String, Sendable {
    case recording = "a recording"
    case readyFile = "a ready file"
    case pidFile = "a PID file"
    case htmlReport = "an HTML report"
    case jsonReport = "a JSON report"
    case junitReport = "a JUnit report"

    /// Throws if the path has a file that is neither empty nor of this kind.
    package func requireOwnFile(at path: String) throws(IOError) {
        var status: stat = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT != S_IFDIR else { return }

        let isRegular: Bool = status.st_mode & S_IFMT == S_IFREG
        // These are written in place, which leaves a device or a pipe as it is.
        guard isRegular ? status.st_size > 0 : self != .recording && self != .pidFile else { return }
        if isRegular, try matches(fileAt: path) {
            return
        }
        throw IOError("\(path) exists, and is not \(rawValue) of fake-consul; choose another name, or remove the file")
    }

    /// Throws the error that `write` would throw now, as far as that is known without writing to the file.
    package func requireWritable(_ path: String) throws(IOError) {
        try requireOwnFile(at: path)
        try Files.requireReplaceable(path, using: Self.draft(of: path))
    }

    package func write(_ bytes: [UInt8], to path: String) throws(IOError) {
        try requireOwnFile(at: path)
        try Files.replace(path, with: bytes, syncs: false, mode: 0o644, using: Self.draft(of: path))
    }

    /// The usual name of a temporary file could be that of a user's file.
    private static func draft(of path: String) -> String {
        "\(path).\(hexadecimal(UInt64.random(in: 0 ... .max))).tmp"
    }

    private func matches(fileAt path: String) throws(IOError) -> Bool {
        guard self != .recording else {
            let descriptor: Int32 = try Files.open(path, O_RDONLY)
            defer { closeDescriptor(descriptor) }

            let name: [UInt8] = Array("fake-consul recording".utf8)
            return (try? Sockets.bytes(maxBytes: name.count) { read(descriptor, $0.baseAddress, $0.count) }) == name
        }

        let bytes: [UInt8] = try Files.read(path) ?? []
        switch self {
        case .htmlReport:
            let marker: String = "<noscript>This report requires JavaScript.</noscript>"
            return String(decoding: bytes.prefix(1 << 16), as: UTF8.self).contains(marker)
        case .junitReport:
            // Other tools have further attributes, such as a time.
            let lines = String(decoding: bytes.prefix(1 << 16), as: UTF8.self).split(separator: "\n")
            let parts = lines.first { $0.hasPrefix("<testsuite ") }?.split(
                separator: "\"",
                omittingEmptySubsequences: false
            )
            let markup: [Substring] = (parts ?? []).enumerated().filter { $0.offset % 2 == 0 }.map(\.element)
            return markup.joined() == "<testsuite name= tests= failures= errors= skipped=>"
        case .pidFile:
            return bytes.allSatisfy { $0.isASCIIDigit || $0 == UInt8(ascii: "\n") }
        case .jsonReport:
            let report: JSONValue? = JSONValue.reading(bytes).map { $0.elements.first ?? $0 }
            return report?["verdict"] != nil && report?["reason"] != nil || report == .array([])
        case .readyFile, .recording:
            return JSONValue.reading(bytes)?["sim_addr"] != nil
        }
    }
}
