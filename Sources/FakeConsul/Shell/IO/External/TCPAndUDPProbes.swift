// SPDX-License-Identifier: MIT

/// Opens a connection and closes it immediately (Consul's `CheckTCP`).
final class TCPProbe<Run: TaskContext<ProbeResult>>: ExternalTask {
    let run: Run
    private let address: String
    private let tls: ProbeTLS?

    init(_ address: String, _ tls: ProbeTLS?, _ run: Run) {
        self.address = address
        self.tls = tls
        self.run = run
    }

    func start() {
        run.startTimeout { [self] in fail(run.timeoutMessage) }
        let dial = Dial(address: address, timeout: run.timeout, tls: tls)
        run.connect(dial, failed: fail) { [weak self] in self?.handleEvent($0) }
    }

    private func handleEvent(_ event: SocketStream.Event) {
        switch event {
        case .ready: run.finish(.passing, "TCP\(tls == nil ? "" : "+TLS") connect \(address): Success")
        case .received: break
        case .ended: fail("EOF")
        case .failed(let message): fail(message)
        }
    }

    private func fail(_ message: String) {
        run.finish(.critical, message)
    }
}

/// Sends an empty datagram and waits for any response (Consul's `CheckUDP`). Like Consul, it has no timeout. If the
/// service never responds, the check keeps its status.
final class UDPProbe: ExternalTask {
    let run: TaskRun<ProbeResult>
    private let address: String

    init(_ address: String, _ run: TaskRun<ProbeResult>) {
        self.address = address
        self.run = run
    }

    func start() {
        let fail = { [run] in run.finish(.critical, $0) }
        run.connect(.datagram, to: address, sending: [], failed: fail) { [weak run, address] event in
            switch event {
            case .received: run?.finish(.passing, "UDP connect \(address): Success")
            case .failed(let message): run?.finish(.critical, message)
            case .ready, .ended: break
            }
        }
    }
}

/// A query to a DNS resolver outside the simulation.
final class ResolverExchange: ExternalTask {
    let run: TaskRun<[UInt8]?>
    private let call: ResolverCall
    private var input: [UInt8] = []

    init(_ call: ResolverCall, _ run: TaskRun<[UInt8]?>) {
        self.call = call
        self.run = run
    }

    func start() {
        let fail = { [run] in run.finish(nil) }
        run.startTimeout(fail)
        let length = UInt16(truncatingIfNeeded: call.message.count)
        run.connect(
            call.isTCP ? .stream : .datagram,
            to: call.resolver,
            sending: call.isTCP ? length.bigEndianBytes + call.message : call.message,
            failed: { _ in fail() }
        ) { [weak self] event in
            switch event {
            case .ready: break
            case .received(let bytes): self?.received(bytes)
            case .ended, .failed: fail()
            }
        }
    }

    private func received(_ bytes: [UInt8]) {
        guard call.isTCP else {
            // Ignore responses to other queries.
            if bytes.starts(with: call.message.prefix(2)) {
                run.finish(bytes)
            }
            return
        }

        input += bytes
        guard input.count >= 2 else { return }

        let length = Int(input[0]) << 8 | Int(input[1])
        if input.count >= 2 + length {
            run.finish(Array(input[2..<(2 + length)]))
        }
    }
}
