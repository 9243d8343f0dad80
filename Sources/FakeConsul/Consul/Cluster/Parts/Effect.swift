// SPDX-License-Identifier: MIT

/// Something that the core asks the shell to do.
indirect enum Effect {
    /// Send this answer. Every accepted request gets exactly one, unless it was cancelled when its client hung up.
    case respond(RequestID, Response)
    /// Store this change of an agent's server, before sending any answer that follows among the effects.
    case keep(agent: Int, DurableChange)
    /// Send the head of this answer. Its body follows in pieces, until `end` if the head gives a length, and otherwise
    /// until the client hangs up.
    case begin(RequestID, Response)
    /// Send a piece of the body, after `begin`.
    case send(RequestID, [UInt8])
    case end(RequestID)
    /// Make the client's request fail in this way. If the client gets a part of an answer, it is cut from the response.
    case hangUp(RequestID, HangUp, Response)
    /// Run a health check's probe. The result goes to `Cluster.probed`. A check has at most one probe at a time.
    case probe(ProbeID, ProbeRequest)
    /// Stop this probe if it is running. Nobody needs its result any more.
    case cancelProbe(ProbeID)
    /// Run, continue or kill a command of `consul exec`. The shell reports back to `Cluster.commandReported`.
    case command(CommandID, CommandOrder)
    /// Write or remove a file in the agent's data directory.
    case file(agent: Int, LocalFile)
    /// Read the agent's configuration files again. The outcome goes to `World.reported`.
    case reload(UInt64, agent: Int)
    /// The request gets no answer, because the agent's process has ended.
    case drop(RequestID)
    /// The agent's process has ended: refuse connections to it and reset those that are open.
    case refuseConnections(agent: Int)
    /// A new process of the agent runs: listen at its addresses again.
    case acceptConnections(agent: Int)
    /// A wire rule closes the agent's port: refuse connections to it and reset those that are open.
    case closePort(agent: Int)
    /// No wire rule closes the agent's port any more: accept connections again.
    case openPort(agent: Int)
    case wipe(agent: Int)
    /// The process, the faults or the network of a service instance have changed: hold up or release its connections.
    /// Nil: the network of all.
    case adjustConnections(instance: Int?)
    /// Carry out the order after all other effects, then send the answer that the closure makes of the outcome.
    case control(RequestID, ControlOrder, (Result<ClockState, FaultRefusal>) -> Response)
    /// The agent has left its cluster, or could not join one: end its process with this exit status.
    case stop(agent: Int, status: Int32 = 0)
    /// Send this answer to a DNS query. If the answer is nil, drop the query.
    case answerDNS(RequestID, [UInt8]?)
    /// Ask a DNS resolver outside the simulation.
    case askResolver(ResolverCall)
    /// Join the process that listens at this address. The outcome goes to `World.reported`.
    case meet(UInt64, agent: Int, address: String, MeetingPurpose)
    /// Pass this request on to a server outside the simulation. The answer goes to `Cluster.relayed`.
    case relay(RequestID, RelayRequest)
    /// Fetch a document for this agent. The result goes to `Cluster.fetched`.
    case fetch(agent: Int, FetchRequest)
}

/// Why an agent wants to meet one of another process.
enum MeetingPurpose: String {
    /// To be members of one datacenter.
    case lan
    /// To federate their datacenters.
    case wan
    /// To peer their clusters, which share nothing else.
    case peering
}

/// An operation on the clock or the whole world, which only the shell can carry out.
enum ControlOrder: Sendable {
    case readClock
    case pause
    case resume(rate: Double)
    case advance(by: Duration, Heartbeats)
    case advanceToNextEvent(Heartbeats)
    /// Answered when this much virtual time has passed.
    case sleep(Duration)
    /// Restarts the simulation, but keeps the time.
    case reset
    /// Answered with the metrics of a simulated consul_exporter.
    case export(ExporterTarget)
    /// Answered with what is new in the cluster, again and again.
    case watch
    /// Answered with the history of another run, which is played for this.
    case play(Film)
    /// Answered with the addresses of these agents, which begin to listen.
    case listen([Int])
    /// Answered with an agent's answer to a request.
    case forward(Request, agent: Int)
}

/// A run that somebody wants to see without disturbing the cluster.
enum Film: Sendable {
    case list
    case scenario(name: String, seed: UInt64)
    case recording([UInt8])
}

/// The agent that a simulated consul_exporter asks, and what it asks for.
struct ExporterTarget: Sendable {
    var agent = 0
    var token = ""
    /// The keys with this prefix are exported if they hold numbers. Empty for none.
    var prefix = ""
}

/// The state of the virtual clock.
public struct ClockState: Hashable, Sendable {
    /// True if the clock is paused, so that only `advance` moves it.
    public var isPaused: Bool
    /// Virtual seconds per real second; zero while paused.
    public var rate: Double
    /// The virtual time.
    public var now: Instant
    /// The time of the next event; nil if there is none.
    public var nextEvent: Instant?
}

extension ClockState {
    init(_ clock: VirtualClock, at outside: Instant, nextEvent: Instant?) {
        isPaused = clock.isPaused
        rate = clock.rate ?? 0
        now = clock.time(at: outside)
        self.nextEvent = nextEvent
    }
}

extension ClockState: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("mode", isPaused ? "paused" : "running")
            json.member("rate", rate)
            json.member("now", now)
            json.member("next_event", nextEvent)
        }
    }
}
