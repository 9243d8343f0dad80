// SPDX-License-Identifier: MIT

import FakeConsul

/// One of the user's own programs in a scenario file.
package struct Program: Sendable {
    let name: String
    /// A shell command.
    let command: String
    let replicas: Int
    /// Additional environment variables, as `NAME=value`. A value may refer to other variables.
    let variables: [String]
    /// Nil for a client agent for each replica.
    let agents: AgentSelector?
    var token: String?
    /// The programs that must be ready before this one starts.
    let dependencies: [String]
    /// The condition under which it is ready; empty for the default of `ProgramSet.isReady`.
    let readiness: String
    let restart: RestartPolicy.Condition
    let isJob: Bool
    /// The time after each start during which it doesn't listen yet.
    var startsIn = Duration.zero
    /// The name of the user as whom it runs; empty for ours.
    var user = ""
    /// The files of which each replica gets a copy, with its variables.
    var templates: [String] = []
    /// The services that its agent registers, as in Consul's configuration files.
    var services: [JSONValue] = []
    /// The words after `--`, if the program stands for those. It then has no `command`.
    var arguments: [String]?
    /// False if it may outlast the steps by more than the scenario's `convergence_timeout`.
    var hasTimeLimit = true

    static let maxReplicas = 100
    package static let commandName = "command"

    var replicaNames: [String] { (1...replicas).map { "\(name)-\($0)" } }

    /// The variables that Consul's clients and related tools read themselves, without `_ADDR`.
    private static let reservedVariables = [
        "CONSUL_HTTP", "CONSUL_GRPC", "CONSUL_DNS", "CONSUL_SIM", "CONSUL_EXPORTER", "NOMAD", "BOUNDARY", "BAO",
        "VAULT", "VAULT_AGENT", "VAULT_API", "VAULT_CLUSTER", "VAULT_PROXY", "VAULT_REDIRECT",
    ]

    /// Returns the name of the variable with the address of a program, a replica or a receiver.
    static func addressVariable(of name: String) -> String {
        name.uppercased().replacing("-", with: "_") + "_ADDR"
    }

    /// Returns true if that variable already has another meaning, as `VAULT_ADDR` has.
    static func hasReservedVariable(_ name: String) -> Bool {
        let variable = addressVariable(of: name)
        return reservedVariables.contains { $0 + "_ADDR" == variable }
    }

    /// The longest interval of its services' checks. An agent runs a check for the first time within its interval.
    var checkInterval: Duration {
        let blocks = services.flatMap { [$0["check"], $0["checks"]] }.compactMap { $0 }
        let checks = blocks + blocks.flatMap(\.elements)
        return checks.compactMap { try? GoDuration.parse($0.text("interval")) }.max() ?? .zero
    }

    /// Returns its own variables. Each can refer to those before it, and to the given ones.
    func expandedVariables(with others: [String]) -> [String] {
        variables.reduce(into: []) { earlier, variable in
            earlier.append(ShellCommand.expand(variable, with: earlier + others))
        }
    }
}

extension Program: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "program",
            "One of your own programs",
            Field<String>.text("name", "Its name. Its replicas are NAME-1, NAME-2 and so on.")
                .converted(validName, back: { $0 }),
            Field<String>.text("command", "The shell command, which runs in the file's folder."),
            Field<Int>.integer("replicas", in: 1...maxReplicas, else: 1, "The number of copies."),
            variablesField,
            Field<AgentSelector?>.optional(
                .selector("agent", "The agents on whose machines it runs. Default: a client agent for each replica.")
            ),
            Field<String?>.optional(.text("token", "Its CONSUL_HTTP_TOKEN. Default: the scenario's.")),
            Field<[String]>.oneOrMore("after", "The programs that must be ready first."),
            Field<String>.text("ready", else: "", "The condition under which it is ready."),
            Field<RestartPolicy.Condition>.choice("restart", else: .never, "When it starts again after an exit."),
            Field<Bool>.flag("job", "It ends by itself, and must exit with status 0."),
            Field<Duration>.duration(
                "starts_in",
                in: Duration.zero...Duration.seconds(3_600),
                else: .zero,
                "The time that it takes until it listens."
            ),
            Field<String>.text("user", else: "", "The user as whom it runs."),
            Field<[String]>.oneOrMore("template", "The files to copy to $TMPDIR, with their variables replaced."),
            servicesField,
            make: {
                Program(
                    name: $0,
                    command: $1,
                    replicas: $2,
                    variables: $3,
                    agents: $4,
                    token: $5,
                    dependencies: $6,
                    readiness: $7,
                    restart: $8,
                    isJob: $9,
                    startsIn: $10,
                    user: $11,
                    templates: $12,
                    services: $13
                )
            },
            parts: {
                (
                    $0.name, $0.command, $0.replicas, $0.variables, $0.agents, $0.token, $0.dependencies, $0.readiness,
                    $0.restart, $0.isJob, $0.startsIn, $0.user, $0.templates, $0.services
                )
            }
        )
    ]

    /// The name is also a host name, a selector, and a part of variable names.
    @Sendable static func validName(_ name: String) throws -> String {
        guard name.first?.isLetter == true, name.count <= 50,
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) })
        else {
            throw FakeConsulError("must be a word of up to 50 letters, digits and hyphens", field: "name")
        }
        guard try AgentSelector(name) == .named(name) else {
            throw FakeConsulError("in a step, \(name) selects agents; use a name such as my-\(name)", field: "name")
        }
        return name
    }

    private static let variablesField: Field<[String]> =
        Field<JSONValue>.value("env", else: .object([]), "Additional environment variables.").converted { json in
            guard case .object(let members) = json,
                members.allSatisfy({ !$0.name.contains("=") && ($0.value == "" || !$0.value.text.isEmpty) })
            else {
                throw FakeConsulError(#"must be names with values, such as { MODE = "test" }"#, field: "env")
            }
            return members.map { "\($0.name)=\($0.value.text)" }
        } back: { variables in
            .object(variables.compactMap { $0.cut(at: "=") }.map { ($0, .string($1)) })
        }

    private static let servicesField: Field<[JSONValue]> =
        Field<JSONValue>.value("service", else: .array([]), "A service that its agent registers, as in Consul's files.")
        .converted { json in
            let blocks = if case .array(let elements) = json { elements } else { [json] }
            guard blocks.allSatisfy({ if case .object = $0 { true } else { false } }) else {
                throw FakeConsulError(#"must be a block, such as service { name = "web" }"#, field: "service")
            }
            // Consul ignores the case of these names.
            return blocks.map { .object($0.members.map { ($0.name.lowercased(), $0.value) }) }
        } back: { blocks in
            blocks.count == 1 ? blocks[0] : .array(blocks)
        }
}

extension Field<[String]> {
    /// A text, or a list of texts.
    static func oneOrMore(_ name: String, _ summary: String) -> Self {
        Field<JSONValue>.value(name, else: .array([]), summary).converted { json in
            let values = if case .array(let elements) = json { elements } else { [json] }
            guard !values.contains(where: \.text.isEmpty) else {
                throw FakeConsulError(#"must be a name or a list of names, as in \#(name) = "NAME""#, field: name)
            }
            return values.map(\.text)
        } back: { names in
            names.count == 1 ? .string(names[0]) : .array(names.map(JSONValue.string))
        }
    }
}

extension Scenario {
    /// The replicas of all programs. Their indexes identify them in a run.
    var replicaNames: [String] { programs.flatMap(\.replicaNames) }

    /// The program that stands for the command after `--`.
    var command: Program? { programs.last.flatMap { $0.arguments == nil ? nil : $0 } }
    /// The other programs, which the file declares.
    var declaredPrograms: ArraySlice<Program> { programs.prefix { $0.arguments == nil } }
    package var declaresPrograms: Bool { !declaredPrograms.isEmpty }
    /// The replicas that steps can hit. A command is none of them, because it is the test itself.
    var declaredReplicaNames: [String] { declaredPrograms.flatMap(\.replicaNames) }

    /// True if a probe or an expectation needs the output of the programs.
    package var readsOutput: Bool { probes.contains(where: \.readsOutput) || readsHistory }
    var readsHistory: Bool { expectations.contains { if case .command = $0.assertion { true } else { false } } }

    /// Resolves its names, also if it refers to a command that only the command line will add.
    func resolvedForAnyRun() throws(FakeConsulError) -> ResolvedScenario {
        do {
            return try ResolvedScenario(self)
        } catch {
            guard command == nil else { throw error }

            let withCommand = Result { () throws(FakeConsulError) in try ResolvedScenario(adding(command: [])) }
            // An error about the command's name would hide the file's real mistake.
            let isAboutCommand = error.reason.contains(GoQuote.quote(Program.commandName))
            return try withCommand.mapError { isAboutCommand ? $0 : error }.get()
        }
    }

    /// Returns the scenario with one more program: a job named `command`, which starts when the others are ready.
    package func adding(command arguments: [String], hasTimeLimit: Bool = true) -> Scenario {
        var scenario = self
        scenario.programs.append(
            Program(
                name: Program.commandName,
                command: "",
                replicas: 1,
                variables: [],
                agents: nil,
                token: nil,
                dependencies: [],
                readiness: "",
                restart: .never,
                isJob: true,
                arguments: arguments,
                hasTimeLimit: hasTimeLimit
            )
        )
        return scenario
    }

    /// True if the scenario starts processes, and therefore needs a `ProgramHost`.
    package var startsProcesses: Bool {
        !programs.isEmpty || hasWatchScripts || actions.contains(where: \.action.isCommand)
    }

    /// Returns the indexes of a program's replicas, or that of a single replica; nil for any other name.
    func replicas(named name: String) -> Range<Int>? {
        let names = programs.first { $0.name == name }?.replicaNames ?? [name]
        return replicaNames.firstIndex(of: names[0]).map { $0..<$0 + names.count }
    }

    /// Returns the start of an error message about a program, such as `outage.hcl:12: `; empty if there is no file.
    func location(of program: Program, field: String = "") -> String {
        let index = programs.firstIndex { $0.name == program.name } ?? 0
        let line = source.line(of: "program[\(index)].\(field)")
        return line == 0 ? "" : "\(source.file):\(line): "
    }

    /// Returns a script that runs a shell command in the scenario's folder.
    func script(for command: String) -> String {
        let command = ShellCommand.unindented(command)
        return directory.isEmpty ? command : "cd \(ShellCommand.quoted(directory)) || exit 127; " + command
    }
}
