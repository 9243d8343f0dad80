// SPDX-License-Identifier: MIT

/// The source and the destination of a client's connection. It tells the journal what the network does to the client's
/// requests, which their receiver can't see.
final class ClientConnection {
    let owner: VirtualSocket.Owner
    var destination: ClientNetwork.Destination?
    /// The request, if it is known before it arrives.
    var request: Request?
    /// True once the client has closed the connection, or has got an error.
    private(set) var isClosed = false
    /// True if the trigger `half_open` has broken the connection.
    var isHalfOpen: Bool { lastRequest.map(world.isHalfOpen) ?? false }

    private let world: World
    private let address: String
    private var lastRequest: RequestID?
    /// The number of the journal's record for a request that a fault holds up on its way.
    private var stalled: UInt64?
    /// The same for a request that has arrived, until the client has its response.
    private var unanswered: UInt64?
    private var isResponseStalled = false
    /// The latest request in a timeline, until the client has its outcome.
    private var undelivered: RequestDetails?

    /// The place in the user's code that has last used the connection, for a timeline.
    var place: String? { didSet { recordPlace(of: stalled) } }

    var isStalled: Bool { stalled != nil }
    private var journal: Journal { world.cluster.journal }
    private var now: Instant { world.cluster.now }

    private static let maxRequestLine = 2_048

    init(of owner: VirtualSocket.Owner, at address: String, in world: World) {
        self.owner = owner
        self.address = address
        self.world = world
    }

    /// The port, if it is not the HTTP port of an agent or a service instance.
    private var otherPort: Int? {
        switch destination?.kind {
        case .port(let address, _)?: address.port
        case .dns(let port)?: port
        default: nil
        }
    }

    /// Returns the request that stands for an attempt in the journal; nil for a health check or a dead process.
    private func attempt(sending bytes: [UInt8] = []) -> Request? {
        guard !owner.isOwn else { return nil }

        var attempt = request
        let words = bytes.prefix(Self.maxRequestLine).split(separator: UInt8(ascii: " "), maxSplits: 2)
        if otherPort == nil, words.count == 3, words[2].starts(with: "HTTP/".utf8) {
            let line = words.map { String(decoding: $0, as: UTF8.self) }
            attempt = Request(method: line[0], target: line[1], headers: [], body: [])
        }

        let path = otherPort.map { "/:\($0)" } ?? "/"
        attempt = attempt ?? Request(method: HTTPMethod.tcp.name, target: path, headers: [], body: [])
        attempt?.remoteAddress = address
        attempt?.sender = owner.sender
        return attempt.flatMap { world.isFromDeadProcess($0) ? nil : $0 }
    }

    // MARK: Requests

    /// Records that a fault has delayed or dropped a SYN or data of the client.
    func recordStalledRequest(_ bytes: [UInt8] = []) {
        guard !isClosed, stalled == nil, let receiver = destination?.receiver, let request = attempt(sending: bytes)
        else {
            return
        }
        stalled = journal.recordStalledRequest(request, at: receiver, now: now)
        recordPlace(of: stalled)
    }

    private func recordPlace(of number: UInt64?) {
        if let place, let number {
            journal.record(number)?.details?.place = place
        }
    }

    /// Passes a request to the world.
    func deliver(_ request: Request, id: RequestID, to receiver: Int) {
        var request = request
        request.isRouted = true
        request.sender = owner.sender
        if owner.isOwn, !request.isOwn {
            request.markAsOwn()
        }
        guard !world.isFromDeadProcess(request) else { return world.received(request, id: id, at: receiver) }

        unanswered = journal.continuing(stalled.take()) { world.received(request, id: id, at: receiver) }
        lastRequest = id
        awaitDelivery(of: unanswered)
    }

    /// Records a refused connection, unless one of the user's own servers has closed its port.
    func recordRefusal(byFirewall: Bool) {
        if case .dns? = destination?.kind, let agent = destination?.receiver, let request = attempt() {
            let number = journal.continuing(stalled.take()) {
                journal.recordRefusal(of: request, at: agent, rule: nil, now: now)
            }
            return awaitDelivery(of: number)
        }

        guard let destination, otherPort == nil, let request = attempt() else {
            if byFirewall {
                recordStalledRequest()
            }
            return recordFailure(.refused)
        }

        let receiver = destination.receiver ?? 0
        let number = journal.continuing(stalled.take()) {
            if case .formerLocation(let location) = destination.kind {
                world.recordMissedCall(location, by: address, request: request)
            } else if let instance = world.cluster.instances[receiver] {
                world.recordMissedCall(instance.location, by: address, request: request)
            } else {
                world.recordRefusal(of: request, at: receiver)
            }
        }
        awaitDelivery(of: number)
    }

    // MARK: Responses

    private func awaitDelivery(of number: UInt64?) {
        guard journal.details != nil else { return }

        // Only the last pipelined request is tracked.
        undelivered?.awaitsDelivery = false
        undelivered = number.flatMap(journal.record)?.details
        undelivered?.awaitsDelivery = true
        recordPlace(of: number)
    }

    /// Records for a timeline that the client now has its response or error.
    func recordDelivery() {
        if let undelivered {
            journal.details?.recordDelivery(of: undelivered, now: now)
            self.undelivered = nil
        }
    }

    /// Records that a fault has delayed or dropped data of the server, or the end of its connection.
    func recordStalledResponse() {
        guard !isClosed else { return }
        guard otherPort == nil else { return recordStalledRequest() }
        guard let unanswered, !isResponseStalled else { return }

        isResponseStalled = true
        journal.recordNetworkError("the response is stuck in the network", of: unanswered, endedAt: nil)
    }

    /// Records that the client has received all that the server has sent.
    func recordResponse() {
        if otherPort != nil, let number = stalled.take() {
            journal.recordNetworkError("delayed by the network", of: number, endedAt: now)
        }
        guard let number = unanswered else { return }

        let isComplete = journal.hasEnded(number)
        if isResponseStalled {
            isResponseStalled = false
            journal.recordNetworkError(nil, of: number, endedAt: isComplete ? now : nil)
        }
        if isComplete {
            recordDelivery()
            unanswered = nil
        }
    }

    // MARK: Ending

    func recordFailure(_ failure: ClientNetwork.Failure) {
        recordDelivery()
        end(because: failure.rawValue)
    }

    /// Records that the client has closed the connection.
    func close() {
        if let link = destination?.link, unanswered != nil,
            !world.cluster.links.passesBothWays(.other, between: link.source, and: link.target)
        {
            isResponseStalled = true
        }

        // Otherwise, the receiver records the disconnect.
        if !isResponseStalled {
            unanswered = nil
        }
        end(because: "stuck in the network until the client gave up")
    }

    private func end(because error: String) {
        guard !isClosed else { return }

        isClosed = true
        if let number = unanswered.take() {
            journal.recordNetworkError(error, of: number, endedAt: now)
        }
        if let number = stalled.take() {
            journal.recordNetworkError(error, of: number, endedAt: now)
            destination?.receiver.flatMap { world.cluster.instances[$0] }?.calls.add(at: now)
        }
    }
}
