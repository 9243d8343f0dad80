// SPDX-License-Identifier: MIT

// Support for the command's `Rerun`, which replays a recording against another release.

extension Recording {
    /// Makes the agents start with another release than the recorded one.
    package mutating func start(as release: ConsulRelease) {
        origin.configuration.release = release
    }

    /// The names of a request in a report. Both begin with the method.
    package typealias RequestName = (route: String, path: String)

    /// The names of the requests to agents, including those over DNS, in order.
    package var requestNames: [RequestName] {
        let router = Router(World.routes)
        return inputs.map(\.input).compactMap { input -> RequestName? in
            switch input {
            case .request(let request, _, _):
                let name = "\(request.method.name) \(Redaction.path(request.rawPath))"
                guard case .route(let route, _) = router.match(GoPath.clean(request.path)) else {
                    return (name, name)
                }
                return ("\(request.method.name) \(route.pattern)", name)
            case .dns(let packet, _, _, _, _):
                let question = (try? DNSDecoder.decode(packet))?.questions.first
                return ("DNS", question.map { "DNS \($0.type.name) \($0.name.text)" } ?? "DNS")
            default:
                return nil
            }
        }
    }
}

extension Input {
    /// Returns the input with another release in the configurations that it contains.
    package func running(_ release: ConsulRelease) -> Input {
        switch self {
        case .reload(let agent, var record?, let files):
            record.release = release
            return .reload(agent: agent, record, files)
        case .processJoined(let process, var agents):
            for index in agents.indices {
                agents[index].configuration.release = release
            }
            return .processJoined(process: process, agents)
        case .checkpoint(var saved?):
            for index in saved.agents.indices {
                saved.agents[index].record.configuration.release = release
            }
            return .checkpoint(saved)
        default:
            return self
        }
    }
}

extension Cluster {
    /// Makes all agents behave as another release from now on.
    package func behave(as release: ConsulRelease, servers: ConsulRelease) {
        for agent in agents {
            agent.identity.release = release
        }

        storeData(as: servers)
        clearBodyCaches()
    }

    /// Makes the state stores of the running servers behave as another release.
    package func storeData(as release: ConsulRelease) {
        for agent in serverAgents {
            agent.server?.store.release = release
        }
    }
}

/// A DNS response as text.
package struct DNSOutcome {
    package let status: String
    /// True if the query failed. A missing name is not a failure.
    package let isError: Bool
    package let records: [String]

    /// Returns nil if the bytes are not a DNS message.
    package init?(_ message: [UInt8]) {
        guard let answer = try? DNSDecoder.decode(message) else { return nil }

        status = DNSResponseCode.name(of: answer.responseCode)
        isError = ![DNSResponseCode.noError, .nameError].map(\.rawValue).contains(answer.responseCode)
        records = answer.answers.map(\.text)
    }
}
