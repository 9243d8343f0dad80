// SPDX-License-Identifier: MIT

/// The last reported state of a TTL check, and when it expires (`checks/state` in the data directory).
struct PersistedCheckState: Equatable, Sendable {
    var checkID: String
    var status: HealthStatus
    var output: String
    /// Seconds since the Unix epoch.
    var expires: Int64
}

/// Saves registrations in Consul's own format (`consul agent/agent.go persistService`).
extension LocalAgent {
    /// A writer that includes all fields and writes missing lists as null, so that a restart changes nothing in the
    /// catalog.
    private static var writer: JSONWriter {
        var json = JSONWriter(.newest)
        json.writesNilAsNull = true
        return json
    }

    mutating func persist(_ registration: ServiceRegistration) throws(ConsulError) {
        guard registration.isPersistent else { return }
        try checkDiskSpace(.services, id: registration.service.id)

        var json = Self.writer
        json.object { json in
            json.member("Token", registration.token)
            json.member("Service", registration.service)
            json.member("Source", Self.sourceName(isLocal: registration.isLocallyDefined))
            json.member("LocallyRegisteredAsSidecar", ifTrue: registration.isSidecar)
            json.member("DisableSidecarDefaultChecks", ifTrue: registration.hasOwnChecks)
        }

        emit(.file(.write(.services, id: registration.service.id, json.bytes)))
    }

    mutating func persist(_ registration: CheckRegistration, as check: HealthCheck) throws(ConsulError) {
        guard registration.isPersistent, !check.id.hasPrefix(HealthCheck.simulatedPrefix) else { return }
        try checkDiskSpace(.checks, id: check.id)

        var json = Self.writer
        json.object { json in
            json.member("Check", check)
            json.member("ChkType", registration.type)
            json.member("Token", registration.token)
            json.member("Source", Self.sourceName(isLocal: registration.isLocallyDefined))
        }

        emit(.file(.write(.checks, id: check.id, json.bytes)))
    }

    mutating func persist(_ state: PersistedCheckState) throws(ConsulError) {
        if isDiskFull, settings.persists {
            let file = errorPath(.checkState, id: state.checkID) + ".tmp"
            throw .internal(
                "failed persisting state for check \(GoQuote.quote(state.checkID)): "
                    + "failed writing temp file \(GoQuote.quote(file)): \(Self.noSpaceError(file))"
            )
        }

        if settings.persists {
            persistedStates[state.checkID] = state
        }

        var json = JSONWriter()
        json.members([
            "CheckID": state.checkID,
            "Output": state.output,
            "Status": state.status.name,
            "Expires": state.expires,
        ])

        emit(.file(.write(.checkState, id: state.checkID, json.bytes)))
    }

    /// Throws if the disk is full. Consul writes a temporary file first (`consul lib/file/atomic.go`).
    mutating func checkDiskSpace(_ folder: LocalFile.Folder, id: String) throws(ConsulError) {
        guard isDiskFull, settings.persists else { return }
        throw .internal(Self.noSpaceError("\(errorPath(folder, id: id))-\(random.uuid()).tmp"))
    }

    static func noSpaceError(_ path: String) -> String {
        "write \(path): no space left on device"
    }

    /// Returns a file's path for an error message. The default directory is that of Consul's container image.
    func errorPath(_ folder: LocalFile.Folder, id: String) -> String {
        let directory = settings.dataDirectory.isEmpty ? "/consul/data" : settings.dataDirectory
        return directory + (folder == .data ? "/" : "/\(folder.rawValue)/") + folder.fileName(of: id)
    }

    mutating func removeFile(_ folder: LocalFile.Folder, id: String) {
        if folder == .checkState {
            persistedStates[id] = nil
        }
        emit(.file(.remove(folder, id: id)))
    }

    /// Restores the state that a TTL check had before the agent stopped, unless it has expired.
    mutating func restore(_ check: inout HealthCheck, at now: Instant) {
        guard let state = persistedStates[check.id] else { return }
        guard now.seconds < state.expires else {
            log(.debug, "check state expired, not restoring", ["check": check.id])
            return removeFile(.checkState, id: check.id)
        }

        check.output = state.output
        check.status = state.status
    }

    private static func sourceName(isLocal: Bool) -> String {
        isLocal ? "local" : "remote"
    }

    /// Registrations from configuration files take precedence. Files that cannot be decoded are logged and kept.
    mutating func load(_ files: LocalFiles, at now: Instant) {
        registerDefinitions(of: nil, and: files, at: now)
    }

    mutating func loadCheckStates(_ files: LocalFiles) {
        for (name, file) in files[.checkState].pairs {
            loadState(file, path(.checkState, name))
        }
    }

    private func path(_ folder: LocalFile.Folder, _ name: String) -> String {
        (settings.dataDirectory.isEmpty ? "" : settings.dataDirectory + "/") + folder.rawValue + "/" + name
    }

    /// Decodes a file. Logs an error if this fails, or if `fields` returns nil.
    private mutating func decode<Value>(
        _ file: [UInt8],
        _ path: String,
        _ type: String,
        failure: String,
        _ fields: (inout JSONObjectReader) -> Value?
    ) -> Value? {
        do throws(FormatError) {
            let shape = JSONStruct.plain("agent.\(type)", unknownFields: .ignored)
            let value = try JSONObjectReader.read(
                JSONParser.parse(file, .whole, maxDepth: JSONParser.maxWrappedDepth),
                shape,
                rejectsUnknown: false,
                release: .newest,
                fields
            )

            if let value {
                return value
            }

            throw FormatError("\(type) is empty")
        } catch {
            log(.error, failure, ["file": path, "error": error.message])
            return nil
        }
    }

    private mutating func loadState(_ file: [UInt8], _ path: String) {
        let state = decode(
            file,
            path,
            "persistedCheckState",
            failure: "failed decoding check state"
        ) { object in
            let state = PersistedCheckState(
                checkID: object.string("CheckID"),
                status: HealthStatus(object.string("Status")),
                output: object.string("Output"),
                expires: object.int64("Expires")
            )

            return state.checkID.isEmpty ? nil : state
        }

        if let state {
            persistedStates[state.checkID] = state
        }
    }

    mutating func loadService(_ file: [UInt8], named name: String, at now: Instant) {
        let path = path(.services, name)
        let found = decode(
            file,
            path,
            "persistedService",
            failure: "Failed decoding service file"
        ) { object in
            object
                .struct("Service", NodeService.shape) { NodeService(&$0) }
                .map { service in
                    ServiceRegistration(
                        service: service,
                        token: object.string("Token"),
                        isLocallyDefined: object.string("Source") == "local",
                        isSidecar: object.bool("LocallyRegisteredAsSidecar"),
                        hasOwnChecks: object.bool("DisableSidecarDefaultChecks"),
                        isPersistent: false
                    )
                }
        }

        guard let registration = found else { return }

        let id = registration.service.id
        if state.service(id) != nil {
            log(.debug, "service exists, not restoring from file", ["service": id, "file": path])
            return removeFile(.services, id: id)
        }

        log(.debug, "restored service definition from file", ["service": id, "file": path])
        do {
            try add(registration, at: now)
        } catch {
            log(.error, "failed adding service", ["service": id, "error": error.message])
        }
    }

    mutating func loadCheck(_ file: [UInt8], named name: String, at now: Instant) {
        let path = path(.checks, name)
        let found = decode(
            file,
            path,
            "persistedCheck",
            failure: "Failed decoding check file"
        ) { object in
            object
                .struct("Check", HealthCheck.shape) { HealthCheck(&$0) }
                .map { check in
                    CheckRegistration(
                        check: check,
                        type: object.struct("ChkType", CheckType.shape) { CheckType(&$0) },
                        token: object.string("Token"),
                        isLocallyDefined: object.string("Source") == "local",
                        isPersistent: false
                    )
                }
        }

        guard var registration = found else { return }
        // Until the first check result, no traffic should go to a service that may be unhealthy.
        registration.check.status = .critical
        let id = registration.check.id
        if state.check(id) != nil {
            log(.debug, "check exists, not restoring from file", ["check": id, "file": path])
            return removeFile(.checks, id: id)
        }

        do {
            try add(registration, at: now)
        } catch {
            log(.warn, "Failed to restore check", ["check": id, "error": error.message])
            removeFile(.checks, id: id)
        }

        log(.debug, "restored health check from file", ["check": id, "file": path])
    }
}

/// The files of an agent by folder and name. They survive a restart within the simulation even without a data
/// directory.
package struct LocalFiles: Sendable {
    private var folders: [LocalFile.Folder: SortedMap<[UInt8]>] = [:]

    package init() {}

    package subscript(folder: LocalFile.Folder) -> SortedMap<[UInt8]> {
        get { folders[folder] ?? [:] }
        set { folders[folder] = newValue }
    }

    var isEmpty: Bool { self[.services].isEmpty && self[.checks].isEmpty && self[.checkState].isEmpty }

    mutating func apply(_ file: LocalFile) {
        switch file {
        case .write(let folder, let id, let content):
            folders[folder, default: [:]][folder.fileName(of: id)] = content
        case .remove(let folder, let id):
            folders[folder]?[folder.fileName(of: id)] = nil
        }
    }

    func file(_ name: String) -> [UInt8]? {
        folders[.data]?[name]
    }
}

extension LocalFile.Folder {
    /// Returns the name of the file for an ID (`consul agent/agent.go makeServiceFilePath`).
    package func fileName(of id: String) -> String {
        self == .serf || self == .data ? id : Hex.encode(SHA256.hash(Array(id.utf8)))
    }
}
