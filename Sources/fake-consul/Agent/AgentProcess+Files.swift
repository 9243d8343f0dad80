// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Manages the files of a running agent: its PID file, the watched configuration files, and the server metadata.
extension AgentProcess {
    /// Throws if the PID file would replace another file, which the agent's exit would then remove.
    static func checkPIDFile(of configuration: AgentConfiguration) throws(FakeConsulError) {
        do throws(IOError) {
            try OutputKind.pidFile.requireOwnFile(at: configuration.identity.pidFile)
        } catch {
            throw FakeConsulError(.startFailed, "Could not open pid file: \(error.message)")
        }
    }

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
