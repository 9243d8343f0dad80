// SPDX-License-Identifier: MIT

/// A request that crosses the `ClientNetwork` as a value, which is faster than bytes.
///
/// It has a connection to itself, without keep-alive, and travels with the SYN.
final class RoutedRequest {
    typealias Outcome = Result<Response, ClientNetwork.Failure>

    /// Called just before the world gets the request.
    var onArrival: ((RequestID) -> Void)?

    private let request: Request
    private let network: ClientNetwork
    private let connection: ClientConnection
    private var completion: ((Outcome) -> Void)?
    private var timeout: EventID?
    /// The request's ID while the world has it.
    private var pending: RequestID?
    /// Stands for the request among the driver's while it is on a link, so that a reset or a shutdown ends it.
    private var placeholder: RequestID?
    /// Nil if there is no link that could fail.
    private var sockets: (client: VirtualSocket, server: VirtualSocket)?
    private var outcome = Outcome.failure(.reset)

    private var driver: any WorldDriver { network.driver }
    /// The agent or the service instance that the request was sent to.
    var receiver: Int? { connection.destination?.receiver }

    /// - Parameter completion: called once, possibly during `start`, unless the request is cancelled.
    init(_ request: Request, on network: ClientNetwork, completion: @escaping (Outcome) -> Void) {
        self.request = request
        self.network = network
        self.completion = completion

        let agent = request.sender.flatMap { network.cluster.applications.named($0.process)?.agent }
        let owner = VirtualSocket.Owner(agent: agent, sender: request.sender)
        connection = ClientConnection(of: owner, at: request.remoteAddress, in: network.world)
        connection.request = request
    }

    /// - Parameter limit: the time after which the client gives up.
    func start(to target: ClientNetwork.Target, within limit: Duration? = nil) {
        network.dial(connection, to: target) { [self] result, back in
            switch result {
            case .success(let destination):
                arrive(at: destination)
            case .failure(let failure):
                network.after(back + network.nextLatency(to: connection.owner)) { [self] in finish(.failure(failure)) }
            }
        }
        guard completion != nil else { return }

        if connection.destination?.link != nil || connection.isStalled {
            let id = driver.requests.add(to: MachineID.outside.number) { [self] _, _ in finish(.failure(.reset)) }
            placeholder = id
            driver.willSend(id)
        }

        if let limit {
            timeout = driver.after(limit) { [self] in
                let completion = completion
                cancel()
                completion?(.failure(.timedOut))
            }
        }
    }

    /// Closes the connection. The receiver only notices that if the link lets it.
    func cancel() {
        guard completion.take() != nil else { return }

        timeout.take().map(driver.cancel)
        if let sockets, pending != nil {
            sockets.client.close()
        } else {
            release()
        }
    }

    private func arrive(at destination: ClientNetwork.Destination) {
        guard let receiver = destination.receiver else { return finish(.failure(.refused)) }

        let listener: ClientNetwork.Listener? =
            if case .port(_, let listener) = destination.kind { listener } else { nil }
        if destination.link != nil {
            let client = VirtualSocket(clientOf: connection, on: network)
            let server = client.makePeer(listener?.owner)
            sockets = (client, server)
            client.onEvent = { [weak self] in self?.clientReceived($0) }
            server.onEvent = { [weak self] _ in self?.serverLostConnection() }
        }

        if let serve = listener?.serve {
            return serve(request, respond)
        }

        let id = driver.requests.add(to: receiver) { [self] in respond(with: $1) }
        pending = id
        driver.willSend(id)
        onArrival?(id)
        connection.deliver(request, id: id, to: receiver)
        driver.perform()
    }

    private func respond(with response: Response?) {
        pending = nil
        guard completion != nil else { return release() }

        outcome = response.map { .success($0) } ?? .failure(.reset)
        guard let sockets else {
            return network.after(network.nextLatency(to: connection.owner)) { [self] in finish(outcome) }
        }

        // An empty packet stands for the response.
        if response == nil {
            sockets.server.close(with: .failed(.reset))
        } else {
            sockets.server.send(.data([]))
        }
    }

    private func clientReceived(_ event: VirtualSocket.Event) {
        if case .failed(let failure) = event {
            outcome = .failure(failure)
        }
        finish(outcome)
    }

    private func serverLostConnection() {
        if completion == nil {
            release()
        } else {
            pending.take().map(driver.hangUp)
        }
    }

    private func finish(_ outcome: Outcome) {
        let completion = completion.take()
        if completion != nil {
            connection.recordDelivery()
        }
        release()
        completion?(outcome)
    }

    private func release() {
        onArrival = nil
        connection.close()
        timeout.take().map(driver.cancel)
        _ = placeholder.take().map(driver.requests.remove)
        if let (client, server) = sockets.take() {
            client.discard()
            server.discard()
        }
        pending.take().map(driver.hangUp)
    }
}
