// SPDX-License-Identifier: MIT

/// The error that fake-consul throws. Switch on its ``code`` to find out what went wrong.
///
/// ```swift
/// do {
///     try await consul.kv.put("config/color", "blue")
/// } catch let error as FakeConsulError where error.code == .errorResponse {
///     print(error.status, error.reason)  // Consul's status and message
/// }
/// ```
///
/// Apart from this error, calls only throw `CancellationError` and the errors of your own closures.
public struct FakeConsulError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of an error. Later releases may add more.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        private enum Kind: String {
            case invalidArgument, startFailed, stopped, connectionRefused, connectionReset, errorResponse
            case invalidResponse, timedOut, simulationFailed, outsideSimulation, inconclusive, verificationFailed
            case taskFailed
        }

        private let kind: Kind

        /// A setting, a name or a fault is invalid, or doesn't apply to the cluster right now. Nothing has changed.
        public static let invalidArgument = Code(kind: .invalidArgument)
        /// The machine couldn't provide a port, a file or enough memory.
        public static let startFailed = Code(kind: .startFailed)
        /// The simulation has been stopped.
        public static let stopped = Code(kind: .stopped)
        /// Nothing accepted the connection, so the request had no effect.
        public static let connectionRefused = Code(kind: .connectionRefused)
        /// The connection broke before the response was complete. The request may have taken effect.
        public static let connectionReset = Code(kind: .connectionReset)
        /// Consul responded to a helper, such as `kv.put`, with an error. See ``FakeConsulError/status``.
        public static let errorResponse = Code(kind: .errorResponse)
        /// A response doesn't have the expected format, for example because a wire rule has corrupted it.
        public static let invalidResponse = Code(kind: .invalidResponse)
        /// A condition was not met in time, or an attempt to connect got no answer.
        public static let timedOut = Code(kind: .timedOut)
        /// The code inside `simulate` violated an invariant, threw an error or got stuck. See
        /// ``FakeConsulError/report``.
        public static let simulationFailed = Code(kind: .simulationFailed)
        /// The requests in the journal don't meet an expectation.
        public static let verificationFailed = Code(kind: .verificationFailed)
        /// A task that the test has spawned threw an error, or stayed busy after its cancellation.
        public static let taskFailed = Code(kind: .taskFailed)
        /// Nothing failed, but the test lacks evidence, for example because a wire rule was never applied.
        public static let inconclusive = Code(kind: .inconclusive)
        /// Code inside `simulate` ran outside the simulation's executor, so the run can't be repeated.
        public static let outsideSimulation = Code(kind: .outsideSimulation)

        /// The code's name, such as `timedOut`.
        public var description: String { kind.rawValue }
    }

    /// The kind of error.
    public let code: Code
    /// The message, such as `must be at least 1`. If the error comes from Consul, this is Consul's own.
    public let reason: String
    /// The invalid field, such as `actions[0].delay.fixed`; empty if the error isn't about a specific field.
    public let field: String
    /// The HTTP status code if the code is ``Code/errorResponse``; otherwise nil.
    public let status: Int?
    /// The run that failed, with as few faults as possible, if the code is ``Code/simulationFailed``, or the run
    /// that was inconclusive; otherwise nil.
    public let report: SimulationReport?

    /// The line of the test that has failed, for the test framework.
    package private(set) var location: Location?

    package struct Location: Hashable, Sendable {
        package let filePath: String
        package let line: Int

        package var fileName: Substring { filePath.split(separator: "/").last ?? "" }
    }

    package func located(at location: Location?) -> Self {
        var error = self
        error.location = location
        return error
    }

    /// Creates an error for an invalid argument.
    package init(_ reason: String, field: String = "") {
        code = .invalidArgument
        self.reason = reason
        self.field = field
        status = nil
        report = nil
    }

    package init(_ code: Code, _ reason: String, status: Int? = nil, report: SimulationReport? = nil) {
        self.code = code
        self.reason = reason
        field = ""
        self.status = status
        self.report = report
    }

    /// The reason, preceded by the test's line, and by the field or the status code, if there are any.
    public var description: String {
        let place = location.map { "\($0.fileName):\($0.line): " } ?? ""
        if let status {
            return place + "status \(status): \(reason)"
        }
        return place + (field.isEmpty ? reason : "\(field): \(reason)")
    }

    package static let stopped = FakeConsulError(.stopped, "the simulation was stopped")
}
