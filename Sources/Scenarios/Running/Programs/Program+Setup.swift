// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The things that a replica needs on its machine before it starts: its files, its services and its user.
///
/// Each error has the name of a field of the program.
extension Program {
    private static let maxTemplateSize = 1 << 20

    /// Checks everything that doesn't depend on a replica's variables.
    func checkSetup(in scenario: Scenario) throws(FakeConsulError) {
        _ = try otherUser()
        try checkAddressVariable(in: scenario)
        for template in templates {
            _ = try text(ofTemplate: template, in: scenario)
        }
        guard templates.map(Self.fileName).unique.count == templates.count else {
            throw FakeConsulError("two files have the same name, but all are copied to $TMPDIR", field: "template")
        }

        let defaults = ProgramLaunch.variables(ofReplica: replicaNames[0], at: ("127.0.0.1", 8_080)) + Environment.all
        for service in services(ofReplica: 1, with: expandedVariables(with: defaults) + defaults, address: nil) {
            do {
                try Testbed.check(service: service)
            } catch {
                throw FakeConsulError(error.reason, field: "service")
            }
        }
    }

    // MARK: Variables

    /// Throws if the file uses a variable that the program doesn't get. Its inherited value could be a real server.
    private func checkAddressVariable(in scenario: Scenario) throws(FakeConsulError) {
        let variable = Self.addressVariable(of: name)
        guard Self.hasReservedVariable(name), !variable.hasPrefix("CONSUL_") else { return }

        let texts = [scenario.text] + scenario.programs.flatMap(\.variables)
        let isUsed = texts.contains { $0.contains("$" + variable) || $0.contains("${\(variable)}") }
        if isUsed, !texts.contains(where: { $0.contains(variable + "=") }) {
            let own = Self.addressVariable(of: replicaNames[0])
            let reason = "\(variable) is not set, because other tools expect a URL there: use $\(own), or set it in env"
            throw FakeConsulError(reason, field: "name")
        }
    }

    /// Throws if a probe's URL, header or body has a `${NAME}` that a replica lacks.
    static func checkVariables(of probe: Probe, among variables: [String]) throws(FakeConsulError) {
        guard case .url(let url) = probe.source else { return }

        let names = ([url, probe.body] + probe.header.map(\.value)).flatMap(references)
        if let name = names.first(where: { name in !variables.contains { $0.hasPrefix(name + "=") } }) {
            throw FakeConsulError(
                "the probe \(probe.name) has the unknown variable \(name); add it to env",
                field: "env"
            )
        }
    }

    // MARK: Templates

    /// Copies the templates to a replica's folder.
    func writeTemplates(
        to folder: String,
        for user: SystemUser?,
        with variables: [String],
        in scenario: Scenario
    ) throws(FakeConsulError) {
        // nginx and others have lower-case variables of their own, such as $http_proxy.
        let usable = variables.filter { Self.isVariableName($0.prefix { $0 != "=" }) }
        for template in templates {
            let lines = try text(ofTemplate: template, in: scenario).utf8
                .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            var output: [String] = []
            for (number, line) in zip(1..., lines) {
                let parts = String(decoding: line, as: UTF8.self).split(
                    separator: "$${",
                    omittingEmptySubsequences: false
                ).map(String.init)
                if let name = parts.flatMap(Self.references).first(where: { name in
                    !usable.contains { $0.hasPrefix(name + "=") }
                }) {
                    let reason =
                        "\(template):\(number): unknown variable \(name); add it to env, or write $${\(name)} to keep it"
                    throw FakeConsulError(reason, field: "template")
                }
                output.append(parts.map { ShellCommand.expand($0, with: usable) }.joined(separator: "${"))
            }

            do {
                let bytes = Array(output.joined(separator: "\n").utf8)
                let isScript = access(scenario.path(of: template), X_OK) == 0
                let copy = folder + "/" + Self.fileName(template)
                try Files.replace(copy, with: bytes, syncs: false, mode: isScript ? 0o755 : 0o644)
                if let user {
                    _ = chown(copy, user.id, user.group)
                }
            } catch {
                throw FakeConsulError(error.message, field: "template")
            }
        }
    }

    private func text(ofTemplate name: String, in scenario: Scenario) throws(FakeConsulError) -> String {
        let path = scenario.path(of: name)
        guard Files.isRegular(path, upTo: Self.maxTemplateSize), let bytes = try? Files.read(path) else {
            throw FakeConsulError("\(path) is not a readable file of up to 1 MiB", field: "template")
        }

        let text = String(decoding: bytes, as: UTF8.self)
        guard text.utf8.elementsEqual(bytes) else {
            throw FakeConsulError("\(path) is not UTF-8 text", field: "template")
        }
        return text
    }

    private static func fileName(_ path: String) -> String {
        String(path.split(separator: "/").last ?? "")
    }

    private static func isVariableName(_ name: Substring) -> Bool {
        name.first?.isUppercase == true && name.allSatisfy { $0.isUppercase || $0.isNumber || $0 == "_" }
    }

    /// Returns the names in the form `${NAME}`.
    private static func references(in text: String) -> [String] {
        text.split(separator: "${", omittingEmptySubsequences: false).dropFirst()
            .compactMap { String($0).cut(at: "}")?.0 }.filter { isVariableName($0[...]) }
    }

    // MARK: Services

    /// Returns the complete services of a replica, as in Consul's configuration files.
    ///
    /// - Parameter address: the default address; nil for that of the node.
    func services(ofReplica number: Int, with variables: [String], address: String?) -> [JSONValue] {
        services.map { block in
            let service = block["name"]?.text ?? name
            let defaults: [(name: String, value: JSONValue)] =
                [("name", .string(service)), ("id", .string("\(service)-\(number)")), ("port", "$PORT")]
                + (address.map { [("address", .string($0))] } ?? [])
            return JSONValue.object(defaults.filter { block[$0.name] == nil } + block.members).expanding(variables)
                .changing(["port"]) { port in Int(port.text).map { .number($0) } ?? port }
        }
    }

    /// Throws if a replica's services have an unknown variable, or would replace another one of their agent.
    func checkServices(_ services: [JSONValue], besides others: [JSONValue]) throws(FakeConsulError) {
        if let variable = services.flatMap({ Self.references(in: $0.compact) }).first {
            throw FakeConsulError("a service of \(name) has the unknown variable \(variable)", field: "service")
        }

        var known: Set<String> = []
        if let id = (others + services).map({ $0.text("id") }).first(where: { !known.insert($0).inserted }) {
            let advice = "give each its own name, or an id such as \"web-$PORT\""
            throw FakeConsulError("two services on the agent of \(name) have the ID \(id): \(advice)", field: "service")
        }
    }

    // MARK: The user

    /// Returns the user to change to; nil if the program runs as ours.
    func otherUser() throws(FakeConsulError) -> SystemUser? {
        guard !user.isEmpty else { return nil }
        guard let found = SystemUser(named: user) else {
            throw FakeConsulError("this machine has no user \(GoQuote.quote(user))", field: "user")
        }
        guard found.id != geteuid() else { return nil }
        guard geteuid() != 0 || SystemUser.setpriv != nil else {
            throw FakeConsulError("needs the command setpriv: install the package util-linux", field: "user")
        }
        return found
    }
}

/// An account on the real machine.
struct SystemUser {
    let id: uid_t
    let group: gid_t
    /// The environment variables that a login sets, as `NAME=value`.
    let variables: [String]

    /// The path of the command that changes the user. A program's own `PATH` may lack it.
    static let setpriv = try? ChildProcess.find("setpriv", Environment.all)

    init?(named name: String) {
        let size = 16 << 10
        let buffer = UnsafeMutablePointer<CChar>.allocate(capacity: size)
        defer { buffer.deallocate() }
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        guard getpwnam_r(name, &entry, buffer, size, &found) == 0, found != nil else { return nil }

        id = entry.pw_uid
        group = entry.pw_gid
        variables = ["USER=" + name, "LOGNAME=" + name, "HOME=" + String(cString: entry.pw_dir)]
    }

    /// Returns a folder above an absolute path that neither this user nor their primary group may enter.
    func closedFolder(above path: String) -> String? {
        let parts = path.split(separator: "/")
        return parts.indices.map { "/" + parts[..<$0].joined(separator: "/") }.first { folder in
            var status = stat()
            guard stat(folder, &status) == 0, status.st_uid != id else { return false }
            return status.st_mode & (status.st_gid == group ? 0o010 : 0o001) == 0
        }
    }

    /// Returns a shell command that runs another one as this user. Only root can do that.
    func running(_ command: String) -> String {
        let setpriv = ShellCommand.quoted(Self.setpriv ?? "setpriv")
        return "exec \(setpriv) --reuid \(id) --regid \(group) --init-groups /bin/sh -c " + ShellCommand.quoted(command)
    }
}

extension Files {
    /// Returns false for a pipe or a device, which could block a reader.
    package static func isRegular(_ path: String, upTo size: Int = .max) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && status.st_size <= size
    }
}

extension JSONValue {
    fileprivate func expanding(_ variables: [String]) -> JSONValue {
        switch self {
        case .string(let text): .string(ShellCommand.expand(text, with: variables))
        case .array(let elements): .array(elements.map { $0.expanding(variables) })
        case .object(let members): .object(members.map { ($0.name, $0.value.expanding(variables)) })
        case .null, .bool, .number: self
        }
    }
}
