// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The action of a step.
///
/// Requests go to the first running client agent or, if there is none, to the first running server. They are retried
/// every second until the cluster can execute them.
public enum Action: Sendable {
    /// Injects a fault, which can also be a known failure or a wire rule.
    case fault(Fault)
    /// Reverts the step with this name, or all steps if the name is `everything`.
    case heal(String)
    /// Sets a key.
    case put(String, value: String)
    /// Deletes a key, or all keys under a prefix such as `orders/`.
    case delete(String)
    /// Registers instances of a service, each with a passing check, round-robin across the client agents.
    ///
    /// Consul deregisters an instance whose check has been critical for `deregistersAfter`.
    case register(String, instances: Int = 1, deregistersAfter: Duration? = nil)
    /// Deregisters the first `instances` instances of a service, or all of them.
    case deregister(String, instances: Int? = nil)
    /// Sets the check status of the first `instances` instances of a service, or of all of them.
    case mark(String, Status, instances: Int? = nil)
    /// Suspends simulated clients, like `kill -STOP`, starting with lock holders. Nil suspends all clients of the load.
    case stop(String, clients: Int? = nil)
    /// Sends a request: `DELETE /v1/acl/token/...`. The body is plain text or JSON.
    case request(String, body: String = "", to: AgentSelector? = nil, token: String? = nil)
    /// Saves a snapshot under a name.
    case save(String)
    /// Restores the snapshot with that name, or from that file.
    case restore(String)
    /// Advances the clock.
    case advance(Duration)
    /// Runs a command with `sh -c`, which must exit with status 0. Only `fake-consul scenario run` can do that.
    ///
    /// With `on`, it runs on the machine of each selected agent or replica.
    case run(String, on: AgentSelector? = nil)
    /// Sends a signal to the main process of replicas. Only a file can declare their program.
    case signal(Signal, to: AgentSelector)

    /// A signal for a program.
    public enum Signal: String, Sendable, CaseIterable {
        /// Most servers reload their configuration.
        case hangUp = "SIGHUP"
        /// The signal of Ctrl-C.
        case interrupt = "SIGINT"
        /// Ends a program. nginx finishes its requests first.
        case quit = "SIGQUIT"
        /// Asks a program to exit.
        case terminate = "SIGTERM"
        /// Ends a process at once.
        case kill = "SIGKILL"
        /// A signal whose meaning the program chooses.
        case user1 = "SIGUSR1"
        /// Another such signal.
        case user2 = "SIGUSR2"
        /// nginx and Gunicorn stop their workers.
        case windowChange = "SIGWINCH"

        var number: Int32 {
            switch self {
            case .hangUp: SIGHUP
            case .interrupt: SIGINT
            case .quit: SIGQUIT
            case .terminate: SIGTERM
            case .kill: SIGKILL
            case .user1: SIGUSR1
            case .user2: SIGUSR2
            case .windowChange: SIGWINCH
            }
        }

        var endsProgram: Bool { [.interrupt, .quit, .terminate, .kill].contains(self) }
    }

    /// The status of a check.
    public enum Status: String, Sendable, CaseIterable {
        /// The instance is healthy.
        case passing
        /// The instance is degraded. DNS still returns it by default, but queries with `?passing` omit it.
        case warning
        /// The instance is unhealthy.
        case critical
    }
}

extension Action: CodecRepresentable {
    package static let codecs =
        Fault.codecs.map {
            $0.embedded(
                { .fault($0) },
                {
                    if case .fault(let fault) = $0 {
                        fault
                    } else {
                        nil
                    }
                }
            )
        } + simulationCodecs + stateCodecs + otherCodecs

    /// The name in `heal` that stands for all steps.
    static let everything = "everything"

    private static let simulationCodecs: [Codec<Action>] = [
        Codec(
            "heal",
            "Reverts a step",
            .text("heal", "The step's name, or everything."),
            make: { .heal($0) }
        ) {
            if case .heal(let step) = $0 {
                step
            } else {
                nil
            }
        },
        Codec(
            "stop",
            "Suspends simulated clients, like kill -STOP, starting with lock holders",
            .text("stop", "The name of their load."),
            Field.optional(.integer("clients", in: 1...10_000, "The number of clients. Default: all.")),
            make: { .stop($0, clients: $1) }
        ) {
            if case .stop(let load, let clients) = $0 {
                (load, clients)
            } else {
                nil
            }
        },
        Codec(
            "advance",
            "Advances the clock",
            .duration("advance", in: Field<Duration>.positive, "The amount of time."),
            make: { .advance($0) }
        ) {
            if case .advance(let time) = $0 {
                time
            } else {
                nil
            }
        },
        Codec(
            "run",
            "Runs a command, which must succeed",
            .text("run", "The shell command."),
            Field.optional(.selector("on", "The replicas or agents on whose machines it runs.")),
            make: { .run($0, on: $1) }
        ) {
            if case .run(let command, let machines) = $0 {
                (command, machines)
            } else {
                nil
            }
        },
        Codec(
            "signal",
            "Sends a signal to the main process of a program",
            Field<Signal>.choice("signal", "The signal."),
            .selector("to", "A program, a replica, or the holder of a lock."),
            make: { .signal($0, to: $1) }
        ) {
            if case .signal(let signal, let target) = $0 { (signal, target) } else { nil }
        },
    ]

    private static let instances = Field.optional(
        Field.integer("instances", in: 1...100_000, "The number of instances. Default: all.")
    )

    static let deregistersAfter = Field.optional(
        .duration(
            "deregisters_after",
            in: Field<Duration>.positive,
            "Consul deregisters an instance whose check has been critical for this long."
        )
    )

    private static let stateCodecs: [Codec<Action>] = [
        Codec(
            "put",
            "Sets a key",
            .text("put", "The key."),
            .text("value", else: "", "The value."),
            make: { .put($0, value: $1) }
        ) {
            if case .put(let key, let value) = $0 {
                (key, value)
            } else {
                nil
            }
        },
        Codec(
            "delete",
            "Deletes a key, or a prefix such as orders/",
            .text("delete", "The key."),
            make: { .delete($0) }
        ) {
            if case .delete(let key) = $0 {
                key
            } else {
                nil
            }
        },
        Codec(
            "register",
            "Registers instances of a service, round-robin across the client agents",
            .text("register", "The service."),
            .integer("instances", in: 1...100_000, else: 1, "The number of instances."),
            deregistersAfter,
            make: { .register($0, instances: $1, deregistersAfter: $2) }
        ) {
            if case .register(let service, let count, let time) = $0 {
                (service, count, time)
            } else {
                nil
            }
        },
        Codec(
            "deregister",
            "Deregisters the first instances of a service",
            .text("deregister", "The service."),
            instances,
            make: { .deregister($0, instances: $1) }
        ) {
            if case .deregister(let service, let count) = $0 {
                (service, count)
            } else {
                nil
            }
        },
        Codec(
            "mark",
            "Sets the check status of the first instances of a service",
            .text("mark", "The service."),
            .choice("status", "The status of their checks."),
            instances,
            make: { .mark($0, $1, instances: $2) }
        ) {
            if case .mark(let service, let status, let count) = $0 {
                (service, status, count)
            } else {
                nil
            }
        },
    ]

    private static let otherCodecs: [Codec<Action>] = [
        Codec(
            "request",
            "Sends a request",
            .text("request", "Method and path: PUT /v1/session/create."),
            .body("body", "The body: a string or any JSON value."),
            Field.optional(.selector("to", "The agent that receives the request.")),
            Field.optional(.text("token", "The ACL token. Default: the scenario's.")),
            make: { .request($0, body: $1, to: $2, token: $3) }
        ) {
            if case .request(let line, let body, let to, let token) = $0 {
                (line, body, to, token)
            } else {
                nil
            }
        },
        Codec("save", "Saves a snapshot", .text("save", "The snapshot's name."), make: { .save($0) }) {
            if case .save(let name) = $0 {
                name
            } else {
                nil
            }
        },
        Codec(
            "restore",
            "Restores a snapshot",
            .text("restore", "The name of a saved snapshot, or a file."),
            make: { .restore($0) }
        ) {
            if case .restore(let name) = $0 {
                name
            } else {
                nil
            }
        },
    ]

    /// Splits a request line, such as `PUT /v1/session/create`, into method and target.
    static func parts(of line: String) -> (method: String, target: String)? {
        let parts = line.split(separator: " ").map(String.init)
        return parts.count == 2 && parts[1].hasPrefix("/") ? (parts[0], parts[1]) : nil
    }

    /// True if a step can revert the action after a duration.
    var isReversible: Bool {
        switch self {
        case .fault(let fault):
            fault.takesLifetime
        case .stop:
            true
        case .heal, .put, .delete, .register, .deregister, .mark, .request, .save, .restore, .advance, .run, .signal:
            false
        }
    }
}

extension Field<String> {
    /// A request body: either a string, or a JSON value that is serialized to one.
    static func body(_ name: String, _ summary: String) -> Self {
        Field<JSONValue>.value(name, else: .string(""), summary).converted { value in
            if case .string(let text) = value {
                text
            } else {
                value.compact
            }
        } back: { text in
            guard let value = JSONValue.reading(Array(text.utf8)),
                case .object = value,
                value.fitsFile(levels: 20)
            else {
                return .string(text)
            }

            return value
        }
    }
}

extension JSONValue {
    /// Returns true if a scenario file can represent the value: no duplicate keys, nulls or infinite numbers, and at
    /// most `levels` levels of nesting.
    fileprivate func fitsFile(levels: Int) -> Bool {
        switch self {
        case .object(let members):
            levels > 0 && Set(members.map(\.name)).count == members.count
                && members.allSatisfy { $0.value.fitsFile(levels: levels - 1) }
        case .array(let elements):
            levels > 0 && elements.allSatisfy { $0.fitsFile(levels: levels - 1) }
        case .number(let text):
            Double(text)?.isFinite ?? false
        case .bool, .string:
            true
        case .null:
            false
        }
    }
}

extension Action {
    var isFault: Bool {
        switch self {
        case .fault: true
        default: false
        }
    }

    var isCommand: Bool { if case .run = self { true } else { false } }

    /// True if it only lets time pass.
    var isWait: Bool { if case .advance = self { true } else { false } }

    /// The time for which a restart keeps its agents down; zero for other actions.
    var downTime: Duration {
        guard case .fault(.restart(_, _, _, _, let down?, _)) = self else { return .zero }
        return down
    }
}
