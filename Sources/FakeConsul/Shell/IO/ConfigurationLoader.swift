// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Collects everything that a configuration depends on: files, the host's name and its network interfaces.
package enum ConfigurationLoader {
    static func inputs(_ flags: AgentFlags) throws(FormatError) -> AgentConfiguration.Inputs {
        try translatingSite(readFiles(flags))
    }

    private static func readFiles(_ flags: AgentFlags) throws(FormatError) -> AgentConfiguration.Inputs {
        try flags.checkFormat()
        var warnings: [String] = []
        var files: [ConfigurationSource] = []
        if let release = Environment[ConsulRelease.environmentVariable] {
            let text = #"{"simulation": {"consul_version": \#(GoQuote.quote(release))}}"#
            files.append(
                ConfigurationSource(
                    name: ConsulRelease.environmentVariable,
                    format: .json,
                    text: Array(text.utf8)
                )
            )
        }

        for path in flags.configurationPaths {
            files += try sources(at: path, as: flags.format, &warnings)
        }

        return AgentConfiguration.Inputs(flags: flags, files: files, environment: environment, warnings: warnings)
    }

    private static func translatingSite(
        _ inputs: AgentConfiguration.Inputs
    ) throws(FormatError) -> AgentConfiguration.Inputs {
        var inputs = inputs
        let baseCount: Int = Environment[ConsulRelease.environmentVariable] == nil ? 0 : 1
        if inputs.flags.translatesSite, let site = try inputs.translateSite(after: baseCount) {
            printOnce(site.summary)
        }

        return inputs
    }

    private static let printedNotes = Locked<Set<String>>([])

    /// Prints a note about the configuration to standard error. Reloads and further seeds don't repeat it.
    package static func printOnce(_ note: String) {
        guard printedNotes({ $0.insert(note).inserted }) else { return }
        _ = try? Files.write(STDERR_FILENO, Array("fake-consul: \(note)\n".utf8), "stderr")
    }

    /// Loads the configuration from flags and from the files that they name.
    ///
    /// - Parameter copy: the datacenter that a running simulation has copied, so that a reload doesn't read it again.
    /// - Returns: the configuration and its warnings, which include settings that a real Consul would reject.
    package static func load(
        _ flags: AgentFlags,
        copy: DatacenterCopy? = nil
    ) throws(FormatError) -> (configuration: AgentConfiguration, warnings: [String]) {
        var inputs = try inputs(flags)
        inputs.copy = copy
        return try load(inputs: inputs)
    }

    private static func load(
        inputs: AgentConfiguration.Inputs
    ) throws(FormatError) -> (configuration: AgentConfiguration, warnings: [String]) {
        var loaded = try AgentConfiguration.load(inputs)
        loaded.configuration.tls.certificateExpiry = TLSMaterial.certificateExpiry(loaded.configuration.tls.internalRPC)
        for errorMessage in TLSMaterial.validationErrors(of: loaded.configuration) {
            loaded.warnings.append(ConfigurationReport.rejectionWarning(errorMessage))
        }

        return loaded
    }

    /// Loads the configuration of an agent that will listen at the configured addresses. If other machines can reach
    /// one of them, this adds a random `SecretSalt` to the flags, which must then be used for reloads.
    package static func loadForListening(
        _ flags: inout AgentFlags
    ) throws(FormatError) -> (configuration: AgentConfiguration, warnings: [String]) {
        // A file can be a pipe, which can only be read once.
        var inputs = try readFiles(flags)
        let loaded = try load(inputs: translatingSite(inputs))
        guard loaded.configuration.isExposed, loaded.configuration.simulation.salt.text.isEmpty else { return loaded }

        let salt: [UInt8] = (0..<32).map { _ in .random(in: 0...255) }
        flags.values.set(["simulation", "salt"], to: .string(Base64.standard.encode(salt)))
        inputs.flags = flags
        inputs.copy = loaded.configuration.simulation.copy
        return try load(inputs: translatingSite(inputs))
    }

    /// Merges the settings of flags, and of the files that they name, in the same order as an agent.
    ///
    /// - Parameter base: settings in HCL or JSON, which the others override.
    /// - Returns: the settings, and the site if the files are those of production agents.
    package static func settings(
        of flags: AgentFlags,
        over base: String = ""
    ) throws(FormatError) -> (settings: JSONValue, site: Site?) {
        var warnings: [String] = []
        let format = ConfigurationFormat(guessing: base)
        var files = [ConfigurationSource(name: "config", format: format, text: Array(base.utf8))]
        for path in flags.configurationPaths {
            files += try sources(at: path, as: flags.format, &warnings)
        }

        var inputs = AgentConfiguration.Inputs(flags: flags, files: files, environment: environment)
        let site = try inputs.translateSite(after: 1)
        return (try inputs.flags.settings(with: inputs.files, .newest, ConfigurationReport()).json, site)
    }

    /// Checks a configuration as `consul validate` does, and returns its warnings. It reads no certificates.
    ///
    /// - Throws: Consul's error, also for settings that a simulated agent accepts.
    package static func validate(_ flags: AgentFlags) throws(FormatError) -> [String] {
        var inputs = try inputs(flags)
        inputs.isStrict = true
        return try AgentConfiguration.load(inputs).warnings.filter { !$0.hasPrefix(ConfigurationReport.noEffect) }
    }

    static var environment: ConfigurationEnvironment {
        ConfigurationEnvironment(
            hostName: hostName,
            interfaces: NetworkInterfaces(
                addresses: interfaceAddresses,
                defaultInterface: defaultInterface
            ),
            introToken: Environment["CONSUL_INTRO_TOKEN"] ?? "",
            openFileLimit: openFileLimit,
            status: status,
            readDatacenter: DatacenterSource.read,
            readSeedData: seedData
        )
    }

    private static let maxSeedDepth = 16
    private static let maxSeedFiles = 10_000
    package static let maxSeedSize = 64 << 20

    /// The file in which `sim save` lists the files that it has written to a folder.
    package static let savedFileList = ".sim-save"
    /// Hidden files that belong to tools, and need no note.
    private static let toolFiles: Set = [
        ".git", ".gitattributes", ".gitignore", ".gitkeep", ".DS_Store", savedFileList,
    ]

    package static func printSeedNote(_ note: String) {
        printOnce("seed data: " + note)
    }

    static let seedData: SeedData.Reader = { (path) throws(FormatError) in
        let (files, skipped) = try seedFiles(at: path)
        let absolute = path.hasPrefix("/") ? path : (Files.realPath(of: ".") ?? ".") + "/" + path
        try reject(if: status(path) == .absent, "seed data: \(absolute) does not exist")
        try reject(
            if: files.isEmpty,
            (["seed data: \(absolute) has no files to load"] + skipped).joined(separator: "\n")
        )
        return SeedData(path: path, files: files, skipped: skipped, printNote: { printSeedNote($0) })
    }

    /// Returns the paths within a folder of the files that would be loaded as seed data.
    package static func seedFileNames(at root: String) throws(FormatError) -> [String] {
        try seedFiles(at: root).files.map(\.name)
    }

    /// Reads a file, or the files of a folder and its subfolders in the order of their names.
    ///
    /// - Returns: the files to load, and a note for each reason to skip others.
    private static func seedFiles(at root: String) throws(FormatError) -> (files: [SeedData.File], skipped: [String]) {
        var files: [SeedData.File] = []
        var skipped: [(path: String, reason: String)] = []
        var pending: [(path: String, depth: Int)] = status(root) == .absent ? [] : [(root, 0)]
        var size = 0
        var count = 0
        while let (path, depth) = pending.popLast() {
            let parts = path.split(separator: "/").suffix(max(1, depth))
            let nameInFolder = parts.joined(separator: "/")
            var found = stat()
            if depth > 0, let name = parts.last, name.hasPrefix(".") {
                if !toolFiles.contains(String(name)) {
                    skipped.append((path, "hidden files aren't loaded"))
                }
            } else if depth > 0, ["~", "#", ".bak", ".orig"].contains(where: path.hasSuffix) {
                skipped.append((path, "backups aren't loaded"))
            } else if stat(path, &found) != 0 {
                throw FormatError("seed data: \(path): \(SystemError.last.message)")
            } else if found.st_mode & S_IFMT == S_IFDIR {
                try reject(if: depth > maxSeedDepth, "seed data: \(path) is \(nestedTooDeeply(limit: maxSeedDepth))")
                let prefix = path.hasSuffix("/") ? path : path + "/"
                let names = try names(in: path)
                pending += names.reversed().map { (prefix + $0, depth + 1) }
                count += names.count
            } else if !SeedData.File.isLoaded(nameInFolder) {
                skipped.append((path, "only .hcl and .json files are loaded outside the subfolder kv"))
            } else {
                // Reading a pipe could block forever.
                try reject(if: found.st_mode & S_IFMT != S_IFREG, "seed data: \(path) is not a regular file")
                let bytes = try read(path, limit: maxSeedSize)
                files.append(SeedData.File(path: path, name: nameInFolder, bytes: bytes))
                size += bytes.count
            }

            try checkSeedSize(size, count: count, of: root)
        }

        let notes: [String] = skipped.map(\.reason).unique.map { reason in
            let paths = abbreviated(skipped.filter { $0.reason == reason }) { GoQuote.quote($0.path) }
            return "skipping \(paths), because \(reason)"
        }
        return (files, notes)
    }

    package static func checkSeedSize(_ size: Int, count: Int, of root: String) throws(FormatError) {
        try reject(
            if: size > maxSeedSize || count > maxSeedFiles,
            "seed data: \(root) has more than \(maxSeedFiles) files, or more than \(maxSeedSize >> 20) MiB"
        )
    }

    /// Reads the configuration file at a path. For a directory, reads all its configuration files, sorted by name.
    private static func sources(
        at path: String,
        as format: ConfigurationFormat?,
        _ warnings: inout [String]
    ) throws(FormatError) -> [ConfigurationSource] {
        switch status(path) {
        case .absent:
            throw FormatError("config: Open failed on \(path). open \(path): no such file or directory")
        case .unknown(let reason):
            throw FormatError("config: Open failed on \(path). open \(path): \(reason)")
        case .file:
            guard let format = format ?? ConfigurationFormat(fileName: path) else {
                throw FormatError(
                    "file \(path) has unknown extension; must be .hcl or .json, or config format must be set"
                )
            }
            return [ConfigurationSource(name: path, format: format, text: try read(path))]
        case .directory:
            break
        }

        var found: [ConfigurationSource] = []
        for name in try names(in: path) {
            let file = String(decoding: GoPath.cleanRelative(Array((path + "/" + name).utf8)), as: UTF8.self)
            guard status(file) == .file else { continue }
            guard let format = format ?? ConfigurationFormat(fileName: file) else {
                warnings.append("skipping file \(file), extension must be .hcl or .json, or config format must be set")
                continue
            }

            found.append(ConfigurationSource(name: file, format: format, text: try read(file)))
        }

        return found
    }

    private static func read(_ path: String, limit: Int = .max) throws(FormatError) -> [UInt8] {
        do throws(IOError) {
            return try Files.read(path, limit: limit) ?? []
        } catch {
            throw FormatError("config: failed to read \(path): \(error.message)")
        }
    }

    private static func names(in path: String) throws(FormatError) -> [String] {
        do throws(IOError) {
            return try Files.names(in: path).sorted()
        } catch {
            throw FormatError("config: Readdir failed on \(path). \(error.message)")
        }
    }

    private static let status: @Sendable (String) -> ConfigurationEnvironment.PathStatus = { path in
        var found = stat()
        if stat(path, &found) == 0 {
            return found.st_mode & S_IFMT == S_IFDIR ? .directory : .file
        }
        return errno == ENOENT || errno == ENOTDIR ? .absent : .unknown(SystemError.last.message)
    }

    private static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
        return name.withUnsafeBufferPointer { $0.baseAddress.map { String(cString: $0) } ?? "localhost" }
    }

    private static var openFileLimit: UInt64? {
        let limit = sysconf(Int32(_SC_OPEN_MAX))
        return limit >= 0 ? UInt64(limit) : nil
    }

    /// The IPv4 address at which other machines and containers reach this one; nil if there is none.
    static var outwardAddress: IPAddress? {
        let all = environment.interfaces
        let main = all.addresses.first { $0.isV4 && $0.interface == all.defaultInterface }
        return (main?.address ?? all.privateV4.first).flatMap { $0.isLoopback ? nil : $0 }
    }

    /// Every address of every interface, in the system's order.
    static var interfaceAddresses: [InterfaceAddress] {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&first) == 0 else { return [] }
        defer { freeifaddrs(first) }
        var found: [InterfaceAddress] = []
        var next = first

        while let entry = next?.pointee {
            next = entry.ifa_next
            guard let network = network(entry.ifa_addr, mask: entry.ifa_netmask) else { continue }

            found.append(
                InterfaceAddress(
                    interface: String(cString: entry.ifa_name),
                    network: network,
                    flags: flags(entry.ifa_flags)
                )
            )
        }

        return found
    }

    private static func flags(_ bits: UInt32) -> InterfaceAddress.Flags {
        let meanings: [(UInt32, InterfaceAddress.Flags)] = [
            (UInt32(IFF_UP), .up),
            (UInt32(IFF_BROADCAST), .broadcast),
            (UInt32(IFF_LOOPBACK), .loopback),
            (UInt32(IFF_POINTOPOINT), .pointToPoint),
            (UInt32(IFF_MULTICAST), .multicast),
        ]

        return meanings.reduce(into: []) {
            if bits & $1.0 != 0 {
                $0.insert($1.1)
            }
        }
    }

    private static func network(
        _ address: UnsafeMutablePointer<sockaddr>?,
        mask: UnsafeMutablePointer<sockaddr>?
    ) -> IPNetwork? {
        guard let address else { return nil }
        // On macOS, the family in the mask itself is not always set.
        let family = Int32(address.pointee.sa_family)
        guard let ip = bytes(of: address, family).flatMap({ IPAddress(bytes: $0) }) else { return nil }
        let prefix = mask.flatMap { bytes(of: $0, family) }?.reduce(0) { $0 + $1.nonzeroBitCount }
        return IPNetwork(ip, prefixLength: prefix ?? (family == AF_INET ? 32 : 128))
    }

    private static func bytes(of address: UnsafeMutablePointer<sockaddr>, _ family: Int32) -> [UInt8]? {
        switch family {
        case AF_INET:
            return address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
                withUnsafeBytes(of: $0.pointee.sin_addr) { [UInt8]($0) }
            }
        case AF_INET6:
            return address.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) {
                withUnsafeBytes(of: $0.pointee.sin6_addr) { [UInt8]($0) }
            }
        default:
            return nil
        }
    }

    /// The interface of the default route, from Linux's `/proc`. Empty on other systems.
    static var defaultInterface: String {
        guard let file = fopen("/proc/net/route", "r") else { return "" }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 512)
        while fgets(&line, Int32(line.count), file) != nil {
            let text = line.withUnsafeBufferPointer { $0.baseAddress.map { String(cString: $0) } ?? "" }
            let fields = text.split(separator: "\t")
            if fields.count > 7, fields[1] == "00000000", fields[7] == "00000000" {
                return String(fields[0])
            }
        }

        return ""
    }
}
