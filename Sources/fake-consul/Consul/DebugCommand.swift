// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let debug: Subcommand = consul("debug", apiOptions: .agent) { call in
        do {
            try DebugRecording(call).run()
        } catch {
            throw CommandError("==> \(error)")
        }
    }.rejectingInvalidFlags(repeatedAs: "==> Error parsing flags: ")
}

private final class DebugRecording {
    /// The API paths of everything that `-capture` accepts.
    private static let targets = [
        "metrics": "/v1/agent/metrics/stream",
        "logs": "/v1/agent/monitor",
        "host": "/v1/agent/host",
        "agent": "/v1/agent/self",
        "members": "/v1/agent/members",
    ]

    private let call: CommandCall
    private let consul: ConsulClient
    private let duration: Duration
    private let interval: Duration
    private let output: String
    private let captured: [String]
    private var files: [(name: String, content: [UInt8])] = []

    init(_ call: CommandCall) throws {
        if !call.arguments.isEmpty {
            throw CommandError("debug: Too many arguments provided, expected 0")
        }

        self.call = call
        consul = try call.consul()
        duration = call.duration("duration") ?? .seconds(300)
        interval = call.duration("interval") ?? .seconds(30)

        // Many tools treat a colon in a file name as the separator after a host name.
        let now = Timestamp.rfc3339(seconds: Int64(time(nil))).split(separator: ":").joined(separator: "-")
        output = call.values["output"] ?? "consul-debug-" + now
        let wanted = call.list("capture").map { $0 == "cluster" ? "members" : $0 }
        if wanted.contains("pprof") {
            Terminal.printError("[WARN] Unable to capture pprof.")
        }

        captured = wanted.isEmpty ? ["metrics", "logs", "host", "agent", "members"] : wanted.filter { $0 != "pprof" }
    }

    func run() throws {
        let version = try call.withErrorPrefix("Capture validation failed", prepare)
        let isArchive = call.isOn("archive", byDefault: true)
        let path = output + (isArchive ? ".tar.gz" : "")
        Terminal.print(
            """
            ==> Starting debugger and capturing static information...
                 Agent Version: '\(version)'
                      Interval: '\(GoDuration.format(interval))'
                      Duration: '\(GoDuration.format(duration))'
                        Output: '\(path)'
                       Capture: '\(captured.joined(separator: ", "))'
            """
        )

        for target in ["host", "agent", "members"] where captured.contains(target) {
            do {
                let response = try consul.get(
                    Self.targets[target] ?? "",
                    target == "members" ? [("wan", "1")] : []
                )
                files.append((target + ".json", Array(response.pretty(indentation: "\t").utf8)))
            } catch {
                Terminal.printError("Static capture failed: \(error)")
            }
        }

        // Consul gives the last interval two more seconds.
        let whole = duration + .seconds(2)
        if captured.contains("logs") || captured.contains("metrics") {
            record(for: whole)
        }

        let index: JSONValue = [
            "Version": .number(1),
            "AgentVersion": .string(version),
            "Interval": .string(GoDuration.format(interval)),
            "Duration": .string(GoDuration.format(whole)),
            "Targets": .array(captured.map { .string($0) }),
        ]

        files.append(("index.json", Array(index.pretty(indentation: "\t").utf8)))
        try call.withErrorPrefix("Archive creation failed") {
            try isArchive ? writeArchive(path) : writeFiles()
        }
        Terminal.print("    Saved debug archive: \(path)")
    }

    /// Checks the options, and makes the directory. Returns the agent's version.
    private func prepare() throws -> String {
        if duration < .seconds(10) {
            throw CommandError("duration must be longer than 10s")
        }
        if interval < .seconds(5) {
            throw CommandError("interval must be longer than 10s")
        }

        if duration < interval {
            let times = [duration, interval].map(GoDuration.format)
            throw CommandError("duration (\(times[0])) must be longer than interval (\(times[1]))")
        }

        let agent: JSONValue
        do {
            agent = try consul.get("/v1/agent/self")
        } catch {
            throw CommandError("error querying target agent: \(error). verify connectivity and agent address")
        }

        if let unknown = captured.first(where: { Self.targets[$0] == nil }) {
            throw CommandError("target not found: \(unknown)")
        }
        if access(output, F_OK) == 0 {
            throw CommandError("output directory already exists: \(output)")
        }

        try call.withErrorPrefix("could not create output directory") {
            try Files.makeDirectories(output, mode: 0o755)
        }
        return agent["Config"]?.text("Version") ?? ""
    }

    /// Collects logs and metrics on threads of their own.
    private func record(for whole: Duration) {
        let streams = [("logs", "consul.log"), ("metrics", "metrics.json")]
            .filter { captured.contains($0.0) }
            .map { (file: $0.1, bytes: collect($0.0)) }
        for number in [SIGINT, SIGTERM] {
            _ = signal(number) { _ in isInterrupted = true }
        }

        let end = ContinuousClock.now + whole
        var statusLine = StatusLine()
        while !isInterrupted, ContinuousClock.now < end {
            statusLine.show("\((end - .now).components.seconds) seconds left")
            usleep(100_000)
        }

        statusLine.clear()
        if isInterrupted {
            Terminal.printError("==> Error encountered during collection: stopping collection due to shutdown signal")
        }

        files += streams.map { stream in (stream.file, stream.bytes { $0 }) }
    }

    /// Starts reading a streaming response.
    private func collect(_ target: String) -> Locked<[UInt8]> {
        let bytes = Locked<[UInt8]>([])
        // Every request has a connection of its own.
        nonisolated(unsafe) let consul = consul
        Threads.start {
            let query = target == "logs" ? [(name: "loglevel", value: "TRACE")] : []
            do {
                _ = try consul.send(
                    "GET",
                    Self.targets[target] ?? "",
                    query,
                    timeout: .seconds(1 << 31)
                ) { chunk in
                    bytes { $0 += chunk }
                    return true
                }
            } catch {
                Terminal.printError("==> Error encountered during collection: \(error)")
            }
        }

        return bytes
    }

    private func writeFiles() throws(IOError) {
        for (name, content) in files {
            try Files.replace("\(output)/\(name)", with: content, syncs: false, mode: 0o644)
        }
    }

    private func writeArchive(_ path: String) throws(IOError) {
        // The tar format limits names to 100 bytes.
        let folder = output.split(separator: "/").last.flatMap { $0.utf8.count > 80 ? nil : $0 } ?? "consul-debug"
        var tar = TarWriter()
        let now = Int64(time(nil))
        for (name, content) in files {
            tar.add(name: "\(folder)/\(name)", content: content, modified: now)
        }

        try Files.replace(path, with: Gzip.store(tar.finish()), syncs: true)
        rmdir(output)
    }
}

/// True after Ctrl-C. Signal handlers can only reach globals.
private nonisolated(unsafe) var isInterrupted = false
