// SPDX-License-Identifier: MIT

/// An input to a world. A world's plan and its inputs, with their times, determine everything else.
package indirect enum Input {
    case request(Request, RequestID, agent: Int)
    /// An operation, with the request to the control API that waits for its result.
    case control(ControlOperation, RequestID?)
    /// A request to the control API for the drivers of a shared world, such as an advance of their clocks. It is
    /// replicated, but not recorded, because it doesn't change the world itself.
    case driverRequest(Request, RequestID)
    case dns([UInt8], RequestID, agent: Int, isTCP: Bool, client: String)
    case resolverAnswer(UInt64, [UInt8]?)
    case probe(ProbeID, ProbeResult)
    case handlerEnded(ProbeID, HandlerResult)
    case command(CommandID, RemoteCommandEvent)
    case relay(RequestID, Response?)
    /// The shell has fetched a document for an agent, or could not.
    case fetched(agent: Int, FetchRequest, FetchResult)
    case hangUp(RequestID)
    /// The shell has performed an effect that a caller is waiting for. The string is the error, if it failed.
    case effectCompleted(UInt64, String?)
    /// Clients start renewing their sessions and checks while the clock is advanced. Nil when the advance is complete.
    case heartbeats(Heartbeats?)
    /// An agent reloaded its configuration; nil if it has no configuration files. The last value has the files in its
    /// data directory, which the user may have edited; nil if it has none.
    case reload(agent: Int, ConfigurationRecord?, LocalFiles?)
    /// The content of a file in a data directory. Follows the input that made the agent read it.
    case file([UInt8]?)
    /// A process adds its agents to a shared world. If it was a member before, its old agents have died.
    case processJoined(process: PeerHello, [AgentRecord])
    /// A process has exited, and its agents with it.
    case processExited(process: String)
    /// A process has stopped responding to its peers without exiting, or is responding again.
    case processHung(process: String, hasRecovered: Bool)
    /// A process is shutting down gracefully. Its agents leave the cluster first.
    case processLeaving(process: String)
    /// A process is shutting down without leaving. Its agents respond to their blocking queries first.
    case processTerminating(process: String)
    /// A shared world resumes from this checkpoint. With nil, it takes a new one if it is quiescent.
    case checkpoint(Checkpoint?)
    /// A client called an instance's address and could not connect.
    case missedCall(String, client: String)
    /// Service instances can't listen at their addresses.
    case listenFailed([ListenFailure])
    /// The shell took the pending effects. The delays of wire rules start here.
    case effectsTaken
    /// The recording ends here, for this reason.
    case end(String)

    /// The number of the agent that a message or a new configuration is for; nil for all other inputs.
    var recipient: Int? {
        switch self {
        case .request(_, _, let agent): agent
        case .dns(_, _, let agent, _, _), .reload(let agent, _, _): agent
        default: nil
        }
    }
}

/// The reason why a service instance can't listen.
package struct ListenFailure: BinaryRecord {
    var instance = 0
    var error = ""

    mutating func fields(_ io: inout some BinaryFields) {
        io(&instance, &error)
    }
}

extension Input: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .request(let request, let id, let agent):
            writer.enumCase(request.isRouted ? 31 : 0, request, id, agent)
        case .dns(let packet, let id, let agent, let isTCP, let client):
            writer.enumCase(1, packet, id, agent, isTCP, client)
        case .resolverAnswer(let number, let answer):
            writer.enumCase(2, number, answer)
        case .probe(let id, let result) where result.interruption != nil:
            writer.enumCase(32, id.number, result.status, result.output, result.interruption)
        case .probe(let id, let result):
            writer.enumCase(3, id.number, result.status, result.output)
        case .handlerEnded(let id, let result):
            writer.enumCase(33, id.number, result)
        case .command(let id, .output(let bytes)):
            writer.enumCase(4, id.number, bytes)
        case .command(let id, .exit(let status)):
            writer.enumCase(5, id.number, Int(status))
        case .command(let id, .failed(let reason)):
            writer.enumCase(6, id.number, reason)
        case .relay(let id, nil):
            writer.enumCase(7, id)
        case .relay(let id, let answer?):
            writer.enumCase(8, id, answer.status.code, answer.headers, answer.body)
        case .fetched(let agent, let request, let result):
            writer.enumCase(30, agent, request, result)
        case .hangUp(let id):
            writer.enumCase(9, id)
        case .heartbeats(nil):
            writer.enumCase(10)
        case .heartbeats(let heartbeats?):
            writer.enumCase(11, heartbeats.clients, heartbeats.dead)
        case .reload(let agent, let record, let files):
            writer.enumCase(12, agent, record, files)
        case .file(let bytes):
            writer.enumCase(13, bytes)
        case .effectsTaken:
            writer.enumCase(14)
        case .end(let reason):
            writer.enumCase(15, reason)
        case .effectCompleted(let number, let failure):
            writer.enumCase(16, number, failure)
        case .processJoined(let process, let agents):
            writer.enumCase(17, process, agents)
        case .processExited(let process):
            writer.enumCase(18, process)
        case .processLeaving(let process):
            writer.enumCase(19, process)
        case .processHung(let process, let hasRecovered):
            writer.enumCase(20, process, hasRecovered)
        case .missedCall(let location, let client):
            writer.enumCase(21, location, client)
        case .checkpoint(let saved):
            writer.enumCase(22, saved)
        case .processTerminating(let process):
            writer.enumCase(23, process)
        case .listenFailed(let failures):
            writer.enumCase(24, failures)
        case .control(let operation, let id):
            writer.enumCase(25, operation, id)
        case .driverRequest(let request, let id):
            writer.enumCase(26, request, id)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0:
            self = .request(try reader.value(), try reader.value(), agent: try reader.value())
        case 31:
            var request = try reader.value(Request.self)
            request.isRouted = true
            self = .request(request, try reader.value(), agent: try reader.value())
        case 1:
            self = .dns(
                try reader.value(),
                try reader.value(),
                agent: try reader.value(),
                isTCP: try reader.value(),
                client: try reader.value()
            )
        case 2:
            self = .resolverAnswer(try reader.value(), try reader.value())
        case 3:
            let id = ProbeID(try reader.value())
            self = .probe(id, ProbeResult(status: try reader.value(), output: try reader.value()))
        case 32:
            let id = ProbeID(try reader.value())
            var result = ProbeResult(status: try reader.value(), output: try reader.value())
            result.interruption = try reader.value(ProbeResult.Interruption?.self)
            self = .probe(id, result)
        case 33:
            self = .handlerEnded(ProbeID(try reader.value()), try reader.value())
        case 4:
            self = .command(CommandID(number: try reader.value()), .output(try reader.value()))
        case 5:
            let id = CommandID(number: try reader.value())
            self = .command(id, .exit(Int32(truncatingIfNeeded: try reader.value(Int.self))))
        case 6:
            self = .command(CommandID(number: try reader.value()), .failed(try reader.value()))
        case 7:
            self = .relay(try reader.value(), nil)
        case 8:
            let id = try reader.value(RequestID.self)
            let status = HTTPStatus(try reader.value())
            self = .relay(
                id,
                Response(status: status, headers: try reader.value(), body: try reader.value())
            )
        case 30:
            self = .fetched(agent: try reader.value(), try reader.value(), try reader.value())
        case 9:
            self = .hangUp(try reader.value())
        case 10:
            self = .heartbeats(nil)
        case 11:
            self = .heartbeats(Heartbeats(clients: try reader.value(), dead: try reader.value()))
        case 12:
            self = .reload(agent: try reader.value(), try reader.value(), try reader.value())
        case 13:
            self = .file(try reader.value())
        case 14:
            self = .effectsTaken
        case 15:
            self = .end(try reader.value())
        case 16:
            self = .effectCompleted(try reader.value(), try reader.value())
        case 17:
            self = .processJoined(process: try reader.value(), try reader.value())
        case 18:
            self = .processExited(process: try reader.value())
        case 19:
            self = .processLeaving(process: try reader.value())
        case 20:
            self = .processHung(process: try reader.value(), hasRecovered: try reader.value())
        case 21:
            self = .missedCall(try reader.value(), client: try reader.value())
        case 22:
            self = .checkpoint(try reader.value())
        case 23:
            self = .processTerminating(process: try reader.value())
        case 24:
            self = .listenFailed(try reader.value())
        case 25:
            self = .control(try reader.value(), try reader.value())
        case 26:
            self = .driverRequest(try reader.value(), try reader.value())
        case let kind:
            throw reader.decodingError("unknown input type \(kind)")
        }
    }
}

extension Heartbeats.Clients: BinaryCodable {}

extension RequestID: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.values(Int(slot), serial)
    }

    /// The serial gets a high bit, so that recorded requests and those after a replay never have the same ID.
    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(
            slot: Int32(truncatingIfNeeded: try reader.value(Int.self)),
            serial: try reader.value() | 1 << 61
        )
    }
}

extension HTTPHeaders: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.array(fields) { $0.values($1.name.name, $1.value) }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(
            try reader.array { (reader) throws(FormatError) in
                (name: HTTPHeader(try reader.value()), value: try reader.value())
            }
        )
    }
}

extension Request: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.values(
            method.name,
            rawPath,
            path,
            rawQuery,
            headers,
            body,
            remoteAddress,
            declaredLength,
            bodyError,
            sender
        )
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let method = HTTPMethod(try reader.value())
        let (rawPath, path, rawQuery): (String, [UInt8], String) = (
            try reader.value(),
            try reader.value(),
            try reader.value()
        )

        self.init(
            method: method,
            rawPath: rawPath,
            path: path,
            rawQuery: rawQuery,
            query: .parse(rawQuery),
            headers: try reader.value(),
            body: try reader.value(),
            remoteAddress: try reader.value(),
            declaredLength: try reader.value(),
            bodyError: try reader.value()
        )

        sender = try reader.value()
        userAgent = headers[.userAgent] ?? ""
    }
}

extension Request.Sender: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.values(process, incarnation)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(process: try reader.value(), incarnation: try reader.value())
    }
}

extension BodyError: BinaryCodable {
    private static let all =
        [.declaredTooLong, .tooLong, .endedEarly] + ChunkedDecoder.Failure.allCases.map(BodyError.malformedChunks)

    package func write(to writer: inout BinaryWriter) {
        writer.value(Self.all.firstIndex(of: self) ?? 0)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let number = try reader.value(Int.self)
        guard Self.all.indices.contains(number) else {
            throw reader.decodingError("unknown body type \(number)")
        }
        self = Self.all[number]
    }
}
