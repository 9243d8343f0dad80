// SPDX-License-Identifier: MIT

/// Health checks on simulated instances, which need no sockets.
extension Cluster {
    /// Gives the checks of an instance that is already running the output of their probes. Otherwise, the deferred
    /// sync of the first output would wake all watches, minutes after the start.
    func setInitialOutputs(ofChecksOf serviceID: String, at agent: Agent) {
        for check in agent.local.state.checks(ofService: serviceID) {
            guard let runner = agent.local.runners[check.id, .http] ?? agent.local.runners[check.id, .tcp],
                var request = ProbeRequest(runner.type, kind: runner.kind, outputMaxSize: runner.outputMaxSize),
                let (result, _) = checked(&request, for: check.id, by: agent), result.status == check.status
            else {
                continue
            }
            agent.local.state.checks[check.id]?.check?.output =
                agent.configuration.checks.discardOutput ? "" : result.output
        }
    }

    /// Returns the result of a check on an instance and how long it takes, or nil if the check has another target. If
    /// the instance forwards connections to a real program, the check is redirected to that program and is not counted
    /// as a call.
    func checked(
        _ request: inout ProbeRequest,
        for checkID: String,
        by agent: Agent
    ) -> (result: ProbeResult, after: Duration)? {
        guard !instances.isEmpty,
            let target = request.instanceTarget,
            let instance = instances.instance(at: target.location)
        else {
            return nil
        }

        let timeout = request.timeout > .zero ? request.timeout : .seconds(10)
        let isCurrentAddress = instance.isReached(at: target.location)
        let condition = isCurrentAddress ? links[instance.machine] : .dead
        var time = machines.travelTime(from: agent.machine, to: instance.machine) * 2
        let fail = { (message: String, time: Duration) in
            let prefix = target.url.map { "Get \(GoQuote.quote($0)): " } ?? ""
            return (ProbeResult(status: .critical, output: prefix + message), time)
        }

        // While a copied instance responds, its checks have the results that they have in the source.
        let sourceResult = instance.sources.flatMap(\.checks).first { $0.id == checkID }.map {
            ProbeResult(status: $0.status, output: $0.output)
        }

        let isCut = !links.passesBothWays(.other, between: agent.machine, and: instance.machine)
        if condition == .running, !isCut, !instance.settings.forward.isEmpty {
            request.pass(from: target.location, to: instance.settings.forward)
            return nil
        }

        if condition == .dead && !isCut || links.rejects(.other, from: agent.machine, to: instance.machine) {
            return fail("dial tcp \(target.location): connect: connection refused", time)
        }

        guard let url = target.url else {
            if isCut || time > timeout {
                return fail("dial tcp \(target.location): i/o timeout", timeout)
            }

            let output = "TCP connect \(target.location): Success"
            return (sourceResult ?? ProbeResult(status: .passing, output: output), time)
        }

        time += instance.settings.delay
        if isCut || condition == .frozen || time > timeout {
            return fail(
                "context deadline exceeded (Client.Timeout exceeded while awaiting headers)",
                timeout
            )
        }

        if let sourceResult {
            return (sourceResult, time)
        }

        let response = instance.response
        let code = response.status.code
        let status: HealthStatus =
            switch code {
            case ..<300: .passing
            case 429: .warning
            default: .critical
            }
        let message = "HTTP GET \(url): \(code) \(response.status.reason ?? "") Output: "
        return (
            ProbeResult(
                status: status,
                output: message + String(decoding: response.body, as: UTF8.self)
            ),
            time
        )
    }
}

extension ProbeRequest {
    /// The address to which the check connects, and the URL of an HTTP check. Nil for other checks, and those with TLS.
    fileprivate var instanceTarget: (location: String, url: String?)? {
        switch kind {
        case .http(let probe):
            guard let url = try? ClientURL(parsing: probe.url), url.scheme == "http" else { return nil }
            return (url.dialAddress, probe.url)
        case .tcp(let address, nil), .h2Ping(let address, _):
            return (address, nil)
        case .grpc(let target, _):
            return (String(target.prefix { $0 != "/" }), nil)
        default:
            return nil
        }
    }

    fileprivate mutating func pass(from location: String, to program: String) {
        switch kind {
        case .http(var probe):
            probe.url = probe.url.replacing(location, with: program)
            kind = .http(probe)
        case .tcp:
            kind = .tcp(address: program)
        case .h2Ping(_, let tls):
            kind = .h2Ping(address: program, tls: tls)
        case .grpc(let target, let tls):
            kind = .grpc(target: target.replacing(location, with: program), tls: tls)
        case .udp, .script:
            break
        }
    }
}
