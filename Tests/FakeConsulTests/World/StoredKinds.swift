// SPDX-License-Identifier: MIT

import FakeConsulTestSupport

@testable import FakeConsul
@testable import FakeConsulHarness

/// An enum that is stored with a tag, and samples of its cases.
struct StoredKind {
    let name: String
    /// The bytes before the tag.
    let prefix: [UInt8]
    let samples: [[UInt8]]
    /// Reads bytes of a version, and writes them in the current one.
    let convert: ([UInt8], BinaryVersion) throws -> [UInt8]

    init<Value: BinaryCodable>(_ name: String, prefix: [UInt8] = [], _ values: [Value]) {
        self.name = name
        self.prefix = prefix
        samples = values.map(\.binaryEncoding)
        convert = { try Value(binaryEncoding: $0, version: $1).binaryEncoding }
    }
}

extension Samples {
    /// The enums of data directories and recordings.
    static func storedKinds() throws -> [StoredKind] {
        let groups: [[Command]] = [
            CommandBinaryTests.commands, registrations, accessControl, peerings, try certificates(),
            try configEntries(), others,
        ]
        let commands: [Command] = groups.flatMap { $0 }

        var connect: [ConnectCommand] = []
        var peering: [PeeringCommand] = []
        var transaction: [TransactionOperation] = []
        var sessions: [RecordChange<Session>] = []
        for command in commands {
            switch command {
            case .connect(let changes): connect += changes
            case .peering(let change): peering.append(change)
            case .transaction(let operations): transaction += operations
            case .session(let change): sessions.append(change)
            default: break
            }
        }

        let entries = LogEntryBinaryTests.kinds.prefix(4).map { LogEntryBinaryTests.entry(3, term: 7, $0) }
        let records: [DurableRecord] = [
            .vote(term: 3, votedFor: ServerID("a")), .entry(entries[3]), .truncate(from: 9),
        ]
        return [
            StoredKind("record", records),
            StoredKind("entry", prefix: Array(entries[0].binaryEncoding.dropLast()), entries),
            StoredKind("command", commands),
            StoredKind("connect", connect),
            StoredKind("peering", peering),
            StoredKind("transaction", transaction),
            StoredKind("change", sessions),
            StoredKind("input", try inputs()),
            StoredKind("operation", operations),
            StoredKind("edit", edits),
        ]
    }

    private static let edits: [DataEdit] = [
        .key("k", datacenter: "dc2", value: "v", flags: 3),
        .newInstance(service: "web", datacenter: "dc2"),
        .registration(true, instance: "web-1"),
        .maintenance(false, instance: "web-2"),
        .port(81, instance: "web-3"),
    ]

    private static var operations: [ControlOperation] {
        let crash = Injection(.crash("s1"), lifetime: .seconds(5))
        let schedule = FaultSchedule(seed: 7, entries: [FaultSchedule.Entry(at: .seconds(2), Injection(.pause("c1")))])
        return [
            .inject(crash), .injectSchedule(crash, schedule), .undo(FaultID(path: [1, 2])), .heal, .elect("s2"),
            .addInstances(2, service: "web", tags: ["a"], agent: 3),
            .addApplication("app", agent: 3, restart: .onFailure),
            .exitApplication("app", status: 4, reason: "panic"),
            .addToken(rules: "a"), .addToken(rules: "b", isShared: false), .edit(edits[0]), .clearJournal, .beginRun,
        ]
    }

    private static func inputs() throws -> [Input] {
        let id = RequestID(slot: 1, serial: 2)
        var request = Request(
            method: HTTPMethod("PUT"),
            rawPath: "/%61",
            path: Array("/a".utf8),
            rawQuery: "b=c",
            query: .parse("b=c"),
            headers: HTTPHeaders([(name: HTTPHeader("Accept"), value: "d")]),
            body: [5],
            remoteAddress: "192.0.2.1:6",
            declaredLength: 7,
            bodyError: .endedEarly
        )
        request.sender = Request.Sender(process: "app", incarnation: 9)
        var routed = request
        routed.isRouted = true

        let probe = ProbeResult(status: .warning, output: "slow")
        var interrupted = probe
        interrupted.interruption = .scriptNotStarted
        var files = LocalFiles()
        files[.checkState]["name"] = [3]
        var configuration = ConfigurationRecord()
        let network = try require(IPNetwork("192.0.2.0/24"))
        configuration.interfaces = [InterfaceAddress(interface: "eth0", network: network, flags: .init(rawValue: 1))]
        var hello = PeerHello()
        hello.version = "1.2.3"

        let command = CommandID(number: 4)
        let response = Response(status: .forbidden, headers: request.headers, body: [6])
        return [
            .request(request, id, agent: 3), .request(routed, id, agent: 3), .driverRequest(request, id),
            .control(.heal, id), .dns([1], id, agent: 3, isTCP: true, client: "c"), .resolverAnswer(5, [2]),
            .probe(ProbeID(6), probe), .probe(ProbeID(6), interrupted), .handlerEnded(ProbeID(6), HandlerResult()),
            .command(command, .output([1])), .command(command, .exit(2)), .command(command, .failed("f")),
            .relay(id, nil), .relay(id, response), .fetched(agent: 3, FetchRequest(), FetchResult()), .hangUp(id),
            .effectCompleted(7, "e"), .heartbeats(nil), .heartbeats(Heartbeats(clients: .keep, dead: ["d"])),
            .reload(agent: 3, configuration, files), .file([8]), .processJoined(process: hello, [AgentRecord()]),
            .processExited(process: "p"), .processHung(process: "p", hasRecovered: true),
            .processLeaving(process: "p"), .processTerminating(process: "p"), .checkpoint(Checkpoint()),
            .missedCall("a", client: "c"), .listenFailed([ListenFailure(instance: 1, error: "e")]), .effectsTaken,
            .end("r"),
        ]
    }
}
