// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// A stub for the mesh of a primary datacenter. The test sets its responses.
final class TestPrimaryMesh: PrimaryMesh {
    var federationStates: Result<[FederationState], ConsulError> = .failure(.noPathToDatacenter)
    /// The federation states that were written here.
    private(set) var written: [FederationState] = []
    /// The error for the next writes, or nil.
    var error: ConsulError?

    func readRoots(after index: UInt64, _ completed: @escaping Completion<(TrustedRoots, UInt64)>) {
        completed(.failure(.noPathToDatacenter))
    }

    func signIntermediate(_ request: String, _ completed: @escaping Completion<String>) {
        completed(.failure(.noPathToDatacenter))
    }

    func readFederationStates(_ completed: @escaping Completion<[FederationState]>) {
        completed(federationStates)
    }

    func write(_ state: FederationState, _ completed: @escaping Completion<Void>) {
        if let error {
            return completed(.failure(error))
        }
        written.append(state)
        completed(.success(()))
    }
}
