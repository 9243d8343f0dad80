// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import Scenarios

/// One start of a program that a test writes as closures. Like a process, it can be frozen and killed.
final class ScriptedProgram: ProgramHandle {
    let testbed: Testbed
    let launch: ProgramLaunch
    let hasChildren = false
    /// Returns the output of the state command, or nil to make that fail.
    var state: () -> String? = { "starting" }
    /// The timeout of `send`; nil for none.
    var timeout: Duration? = .seconds(25)
    /// The `wait` of `watch`.
    var wait = Duration.seconds(20)
    /// Replaces the exit after SIGTERM.
    var onTermination: (() -> Void)?

    private let network: ClientNetwork
    private var isAlive = true
    /// The work that has become due during a freeze; nil while the program runs.
    private var held: [() -> Void]?
    private var requests: [Int: RoutedRequest] = [:]
    private var requestCount = 0

    init(_ launch: ProgramLaunch, on testbed: Testbed, _ network: ClientNetwork) {
        self.launch = launch
        self.testbed = testbed
        self.network = network
    }

    var now: Instant { testbed.now }

    // MARK: The process

    func setFrozen(_ isFrozen: Bool) {
        let due = held ?? []
        held = isFrozen ? [] : nil
        for work in due {
            after(0, work)
        }
    }

    func signalMainProcess(_ signal: Int32) {
        after(0, onTermination ?? { [self] in exit(143) })
    }

    func kill() {
        isAlive = false
        held = nil
        onTermination = nil
        state = { nil }
        // The cluster may be in the middle of an event.
        testbed.after(.zero, closeConnections)
    }

    func closeConnections() {
        for number in requests.keys.sorted() {
            requests.removeValue(forKey: number)?.cancel()
        }
    }

    func exit(_ status: Int32, printing output: String = "") {
        kill()
        launch.onLine?(output)
        launch.onExit(status, output)
    }

    func show(_ text: String) {
        state = { text }
    }

    func after(_ seconds: Double, _ work: @escaping () -> Void) {
        testbed.after(.seconds(seconds)) { [self] in
            guard isAlive else { return }
            held == nil ? work() : held?.append(work)
        }
    }

    func every(_ seconds: Double, _ work: @escaping () -> Void) {
        work()
        after(seconds) { [self] in every(seconds, work) }
    }

    // MARK: The network

    /// Sends a request such as `GET /v1/kv/a`, by default to its agent. Without a complete response, the status is 0.
    @discardableResult
    func send(
        _ line: String,
        _ body: String = "",
        to address: String? = nil,
        then: @escaping (ConsulResponse) -> Void = { _ in }
    ) -> RoutedRequest {
        let (method, target) = line.cut(at: " ")!
        var request = Request(
            method: method,
            target: target,
            headers: [("User-Agent", "client")],
            body: Array(body.utf8)
        )!
        request.sender = launch.sender

        requestCount += 1
        let routed = RoutedRequest(request, on: network) { [self, requestCount] outcome in
            requests[requestCount] = nil
            let response = ConsulResponse(try? outcome.get())
            let length = response.header("Content-Length").flatMap { Int($0) } ?? 0
            after(0.002) { then(length > response.body.count ? ConsulResponse(nil) : response) }
        }
        requests[requestCount] = routed
        routed.start(
            to: address.map { .address(VirtualAddress($0, defaultPort: 80)) } ?? .receiver(launch.agent),
            within: timeout
        )
        return routed
    }

    func poll(
        _ line: String,
        _ body: String = "",
        every seconds: Double = 5,
        then: @escaping (ConsulResponse) -> Void = { _ in }
    ) {
        send(line, body) { [self] response in
            then(response)
            after(seconds) { [self] in poll(line, body, every: seconds, then: then) }
        }
    }

    /// Sends a DNS query to its agent. The completion gets the addresses, or nil after a failure.
    func lookUp(_ name: String, then: @escaping ([String]?) -> Void = { _ in }) {
        let server = network.dns!
        let packet = DNSEncoder.encode(DNSMessage(id: 1, querying: DNSName(name), .a), compresses: false)!
        let owner = VirtualSocket.Owner(agent: launch.agent, sender: launch.sender)
        let query = server.begin(packet, from: VirtualAddress.localhost, of: owner, to: launch.agent)

        var completion: (([String]?) -> Void)? = then
        after(2) { completion.take()?(nil) }
        guard server.isListening(launch.agent) else {
            server.recordRefusal(of: query)
            return after(0.002) { completion.take()?(nil) }
        }

        server.deliver(query, isTCP: false) { [self] bytes in
            guard let reply = bytes.flatMap({ try? DNSDecoder.decode($0) }) else { return }

            let addresses = reply.answers.compactMap { record -> String? in
                guard case .address(let address) = record.data else { return nil }
                return address.description
            }
            after(0.002) { completion.take()?([0, 3].contains(reply.responseCode) ? addresses : nil) }
        }
    }
}
