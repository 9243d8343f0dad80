// SPDX-License-Identifier: MIT

/// An error response with the status and the exact body that Consul sends.
///
/// Handlers throw it. An error that a server returns to an agent over RPC has status 500, and each hop prefixes its
/// message with `rpc error making call:` (`consul agent/pool`).
struct ConsulError: Error, Equatable, Sendable {
    var status: HTTPStatus
    var message: String
    /// The permission that a token lacks, for the journal. Not all messages name it.
    var missingPermission: String?

    init(_ status: HTTPStatus, _ message: String) {
        self.status = status
        self.message = message
    }

    static func badRequest(_ message: String) -> ConsulError {
        ConsulError(.badRequest, message)
    }

    static func notFound(_ message: String) -> ConsulError {
        ConsulError(.notFound, message)
    }

    static func `internal`(_ message: String) -> ConsulError {
        ConsulError(.internalServerError, message)
    }

    static let aclNotFound = ConsulError(.forbidden, "ACL not found")
    static let noClusterLeader = ConsulError(.internalServerError, "No cluster leader")
    static let noKnownServers = ConsulError(.internalServerError, "No known Consul servers")

    static let notReadyForConsistentReads = ConsulError(
        .internalServerError,
        "Not ready to serve consistent reads"
    )

    static let connectNotEnabled = ConsulError.internal("Connect must be enabled in order to use this endpoint")
    static let noPathToDatacenter = ConsulError(.internalServerError, "No path to datacenter")
    static let invalidIndex = ConsulError(.badRequest, "Invalid index")
    static let invalidWait = ConsulError(.badRequest, "Invalid wait time")

    static let staleAndConsistent = ConsulError(
        .badRequest,
        "Cannot specify ?stale with ?consistent, conflicting semantics."
    )

    static let cachedAndConsistent = ConsulError(
        .badRequest,
        "Cannot specify ?cached with ?consistent, conflicting semantics."
    )

    static let invalidCacheControl = ConsulError(.badRequest, "Invalid Cache-Control header.")
}

/// Throws the error if the condition is true.
func reject(if condition: Bool, _ error: @autoclosure () -> ConsulError) throws(ConsulError) {
    if condition {
        throw error()
    }
}

/// Returns the value. If evaluating it throws, converts the error's message to a `ConsulError` and throws that.
func attempt<Value>(
    _ value: @autoclosure () throws(FormatError) -> Value,
    _ makeError: (String) -> ConsulError = { .internal($0) }
) throws(ConsulError) -> Value {
    do {
        return try value()
    } catch {
        throw makeError(error.message)
    }
}
