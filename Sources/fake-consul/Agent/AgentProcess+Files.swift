// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Manages the files of a running agent: its PID file, the watched configuration files, and the server metadata.
extension AgentProcess {
    /// Writes the PID file and starts watching the configuration files (`auto_reload_config`).
    func startFileHandling() throws(IOError) {
        let path = configuration.identity.pidFile
        if !path.isEmpty {
            do throws(IOError) {
                let descriptor = try Files.open(path, O_WRONLY | O_CREAT | O_TRUNC, mode: 0o666)
                defer { closeDescriptor(descriptor) }
                try Files.write(descriptor, Array("\(getpid())".utf8), path)
            } catch {
                throw IOError("Could not open pid file: \(error.message)")
            }
        }

        writeServerMetadata()
        if configuration.agent.autoReload {
            watchFiles(after: fileFingerprints)
        }
    }

    /// Fingerprints of the configuration files and certificates, used to detect changes.
    private var fileFingerprints: [String] {
        let tls = configuration.tls
        let certificates = [tls.internalRPC, tls.grpc, tls.https].flatMap { [$0.keyFile, $0.certFile] }
        return (configurationPaths + certificates.filter { !$0.isEmpty }).flatMap { Files.fingerprints(of: $0) }
    }

    /// Reloads the configuration once its files have stopped changing. Like Consul, waits a second for further changes.
    private func watchFiles(after seen: [String], hasChanged: Bool = false) {
        loop.schedule(after: .seconds(1), owner: self) { process in
            let fingerprints = process.fileFingerprints
            if hasChanged && fingerprints == seen {
                _ = process.reloadConfiguration()
            }
            process.watchFiles(after: fingerprints, hasChanged: fingerprints != seen)
        }
    }

    /// Records each server's last-seen time once an hour (`server_rejoin_age_max`).
    private func writeServerMetadata() {
        for (agent, plan) in host.plan.agents.enumerated() where plan.identity.isServer {
            guard let directory = host.directory(of: agent) else { continue }
            let text = "{\"last_seen_unix\":\(loop.clock.now.seconds)}\n"
            try? Files.replace(directory.metadataPath, with: Array(text.utf8), syncs: false)
        }
        loop.schedule(after: .seconds(3600), owner: self) { $0.writeServerMetadata() }
    }

    // MARK: Requests, timers and handlers for the `watches` of the configuration

    /// Starts watches and returns a closure that stops them. Throws Consul's error if a watch is invalid.
    typealias WatchStarter = (AgentProcess, _ watches: [JSONValue]) throws -> () -> Void

    enum WatchHandler {
        /// A command, which reads the update from its standard input.
        case command([String])
        /// An HTTP endpoint, which receives the update as the request body.
        case http(
            url: String,
            method: String,
            headers: [(name: String, values: [String])],
            timeout: Duration,
            verifies: Bool
        )
    }

    /// Replaces the running watches with those of the given configuration.
    func startWatches(_ configuration: AgentConfiguration) throws {
        stopWatches.take()?()
        if configuration.watches.isEmpty {
            return
        }
        if configuration.addresses.http.isEmpty && configuration.addresses.https.isEmpty {
            throw FormatError("watch plans require an HTTP or HTTPS endpoint")
        }

        stopWatches = try watchStarter?(self, configuration.watches)
    }

    /// Sends the agent a request, as a client would.
    ///
    /// - Parameter completion: called once. The status and the index are 0 if there was no response.
    func sendRequest(
        _ target: String,
        token: String,
        completion: @escaping (_ status: Int, _ index: UInt64, _ text: String) -> Void
    ) {
        let headers = token.isEmpty ? [] : [(name: "X-Consul-Token", value: token)]
        guard var request = Request(method: "GET", target: target, headers: headers, body: []) else {
            return completion(0, 0, "invalid URL \(target)")
        }

        request.userAgent = Request.internalUserAgent
        host.send(request) { response in
            let index = response?.headers[.consulIndex].flatMap { UInt64($0) } ?? 0
            completion(response?.status.code ?? 0, index, response.map { GoText.string($0.body) } ?? "EOF")
        }
    }

    /// True if the simulation has stopped the agent.
    var isAgentDown: Bool { host.listeners.refusesConnections(to: 0) }

    var now: Instant { loop.clock.now }

    func schedule(after delay: Duration, _ action: @escaping () -> Void) {
        loop.schedule(after: delay, action)
    }

    func report(_ message: String, isWarning: Bool = false) {
        writeLog(isWarning ? .warn : .error, message)
    }

    /// Runs a watch's handler, and writes its failure and its output to the agent's log.
    func handle(
        _ update: String,
        index: UInt64,
        with handler: WatchHandler,
        then done: @escaping () -> Void
    ) {
        switch handler {
        case .command(let arguments):
            // Use a file, because a pipe would block when it is full. `/bin/sh` redirects it to standard input.
            let path = "\(Environment["TMPDIR"] ?? "/tmp")/consul-watch-\(UInt64.random(in: 0 ... .max))"
            do throws(IOError) {
                try Files.replace(path, with: Array(update.utf8), syncs: false)
            } catch {
                writeLog(.error, "Failed to setup watch", ["error": error.message])
                return loop.later(done)
            }

            let script = "CONSUL_INDEX=\(index); export CONSUL_INDEX; exec \"$@\" < \"$0\""
            handlers.runHandler(["/bin/sh", "-c", script, path] + arguments) { [weak self] result in
                try? Files.remove(path)
                let name = arguments.joined(separator: " ")
                if let error = result.error {
                    self?.writeLog(.error, "Failed to run watch handler", ["watch_handler": name, "error": error])
                }

                self?.writeLog(.debug, "watch handler output", ["watch_handler": name, "output": result.output])
                done()
            }
        case .http(let url, let method, let headers, let timeout, let verifies):
            handlers.callHandler(
                url: url,
                method: method,
                headers: [("Content-Type", ["application/json"]), ("X-Consul-Index", ["\(index)"])] + headers,
                body: update,
                verifiesCertificate: verifies,
                timeout: timeout
            ) { [weak self] result in
                self?.logResult(result, ofHandlerAt: url)
                done()
            }
        }
    }

    private func logResult(_ result: ExternalTasks.HandlerResult, ofHandlerAt url: String) {
        if let error = result.error {
            writeLog(.error, "Failed to invoke http watch handler", ["watch": url, "error": error])
        } else if result.status.hasPrefix("2") {
            writeLog(.trace, "http watch handler output", ["watch": url, "output": result.output])
        } else {
            let values: KeyValuePairs = ["watch": url, "status": result.status, "output": result.output]
            writeLog(.error, "http watch handler failed with output", values)
        }
    }
}

extension Files {
    /// Returns a fingerprint for a file, or for a directory and each file in it. It changes when the file does.
    fileprivate static func fingerprints(of path: String) -> [String] {
        let names = isDirectory(path) ? (try? names(in: path)) ?? [] : []
        return [fingerprint(of: path)] + names.map { fingerprint(of: path + "/" + $0) }
    }
}

extension DataDirectory {
    fileprivate var metadataPath: String { path + "/server_metadata.json" }

    /// Throws if the server has been offline for too long to rejoin its cluster. Consul repeats the error for a minute
    /// before it exits.
    func checkLastSeen(_ settings: AgentConfiguration.ServerMode, now: Instant) throws(IOError) {
        guard let bytes = try Files.read(metadataPath) else { return }
        guard case .number(let text)? = JSONValue.reading(bytes)?["last_seen_unix"],
            let seen = Int64(text)
        else {
            throw IOError("error reading server metadata: no last_seen_unix in \(metadataPath)")
        }

        if Duration.seconds(now.seconds - seen) <= settings.rejoinAgeMax {
            return
        }

        throw IOError(
            "refusing to rejoin cluster because server has been offline for more than the configured "
                + "server_rejoin_age_max (\(GoDuration.format(settings.rejoinAgeMax))) - consider wiping your data dir"
        )
    }
}

extension ConfigurationLoader {
    /// The node ID derived from the machine ID (`disable_host_node_id = false`), or nil if the machine has none.
    static var nodeID: String? {
        guard let id = Platform.machineID else { return nil }
        // Hashed, because machines that were provisioned together have similar IDs (consul agent/nodeid.go).
        return String(uuid: SHA512.hash(Array(id.lowercased().utf8)).prefix(16))
    }
}
