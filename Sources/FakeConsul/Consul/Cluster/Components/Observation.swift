// SPDX-License-Identifier: MIT

/// An event that invariant checks can observe. Each observation is one line of the trace.
enum Observation: TraceEvent {
    case became(agent: Int, RaftRole, term: Term)
    /// A server follows another leader, or none.
    case followed(agent: Int, leader: Int?)
    case applied(agent: Int, index: LogIndex, term: Term)
    case restored(agent: Int, index: LogIndex)
    /// An agent saw a member of its gossip pool change its status.
    case saw(agent: Int, member: Int, Member.Status)
    /// A server has lost another datacenter, or reaches it again.
    indirect case sawDatacenter(agent: Int, datacenter: String, DatacenterStatus)
    case process(agent: Int, MachineCondition)
    /// An agent received a request, or responded to one.
    case receivedRequest(agent: Int)
    case responded(agent: Int, status: Int)
    indirect case fault(ActiveFault, isOver: Bool)
    /// One of an agent's watches has called its handler, or has failed. The text is for timelines.
    indirect case watch(agent: Int, event: String)

    func write(to line: inout TraceLine) {
        switch self {
        case .became(let agent, let role, let term):
            write("became", agent, to: &line)
            line.text(role.rawValue)
            line.number(term)
        case .followed(let agent, let leader):
            write("followed", agent, to: &line)
            line.number(leader ?? -1)
        case .applied(let agent, let index, let term):
            write("applied", agent, to: &line)
            line.number(index)
            line.number(term)
        case .restored(let agent, let index):
            write("restored", agent, to: &line)
            line.number(index)
        case .saw(let agent, let member, let status):
            write("saw", agent, to: &line)
            line.number(member)
            line.number(status.rawValue)
        case .sawDatacenter(let agent, let datacenter, let status):
            write("saw", agent, to: &line)
            line.text(datacenter)
            line.text(status.rawValue)
        case .process(let agent, let condition):
            write("process", agent, to: &line)
            line.text(condition.rawValue)
        case .receivedRequest(let agent):
            write("asked", agent, to: &line)
        case .responded(let agent, let status):
            write("answered", agent, to: &line)
            line.number(status)
        case .watch(let agent, _):
            write("watch", agent, to: &line)
        case .fault(let fault, let isOver):
            line.word(isOver ? "healed" : "fault")
            line.text(fault.id.description)
            line.text(fault.kind)
            for agent in fault.agents {
                line.number(agent)
            }
        }
    }

    private func write(_ word: StaticString, _ agent: Int, to line: inout TraceLine) {
        line.word(word)
        line.number(agent)
    }
}

/// How a server sees another datacenter.
enum DatacenterStatus: String {
    case reachable
    /// WAN gossip sees all its servers as failed. Requests are still sent to them.
    case failed
    /// No server responded to the last periodic check, so requests fail at once.
    case offline
    /// All its servers have left the WAN pool, or were reaped.
    case left
}
