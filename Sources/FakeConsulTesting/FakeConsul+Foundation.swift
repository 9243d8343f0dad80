// SPDX-License-Identifier: MIT

import FakeConsul

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

extension ConsulResponse {
    /// The body.
    public var data: Data { Data(body) }

    /// Decodes the JSON body of a successful response.
    ///
    /// ```swift
    /// let peers = try await consul.send("GET", "/v1/status/peers").decode([String].self)
    /// ```
    ///
    /// - Throws: `FakeConsulError` with the code `errorResponse` if the status is not 2xx, which includes 404, or
    ///   `invalidResponse` if the body is not valid JSON of this type.
    public func decode<Value: Decodable>(
        _ type: Value.Type,
        using decoder: JSONDecoder = JSONDecoder()
    ) throws(FakeConsulError) -> Value {
        guard (200..<300).contains(status) else {
            throw FakeConsulError(.errorResponse, text.trimmingASCIISpaces(), status: status)
        }

        do {
            return try decoder.decode(type, from: data)
        } catch {
            throw FakeConsulError(.invalidResponse, "cannot decode the response as \(type): \(error)")
        }
    }
}

extension ConsulAPI {
    /// Sends a request whose body is `Data`. Otherwise the same as the `send` that takes bytes.
    @discardableResult
    public func send(
        _ method: String,
        _ target: String,
        headers: [(name: String, value: String)] = [],
        body: Data,
        fileID: StaticString = #fileID,
        line: UInt = #line
    ) async throws -> ConsulResponse {
        try await send(method, target, headers: headers, body: Array(body), fileID: fileID, line: line)
    }

    /// Sends a request to a URL, without a socket. Otherwise the same as the `send` that takes a target.
    ///
    /// The URL must name the transport's agent or a service instance. Inside `simulate`, agents have no ports: use
    /// `http://localhost:8500`, which always stands for the transport's agent.
    @discardableResult
    public func send(
        _ method: String,
        _ url: URL,
        headers: [(name: String, value: String)] = [],
        body: Data = Data(),
        fileID: StaticString = #fileID,
        line: UInt = #line
    ) async throws -> ConsulResponse {
        // HTTP clients don't send the fragment.
        let target = String(url.absoluteString.prefix { $0 != "#" })
        return try await send(method, target, headers: headers, body: body, fileID: fileID, line: line)
    }
}

extension FakeConsul.KV {
    /// Sets a key to a binary value.
    public func put(_ key: String, data: Data, flags: UInt64 = 0) async throws {
        try await put(key, bytes: Array(data), flags: flags)
    }
}

extension FakeConsul.KV.Pair {
    /// The value.
    public var data: Data { Data(value) }
}

extension FakeConsul {
    /// The URL of the first agent's HTTP API, `http://127.0.0.1:PORT`.
    public nonisolated var baseURL: URL {
        // Only the cluster of `simulate` has no address, and reading it there has just failed the run.
        URL(string: url) ?? URL(filePath: "/")
    }
}

extension FakeConsul.AgentInfo {
    /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`.
    ///
    /// - Throws: `FakeConsulError` if the agent has no port, as inside `simulate`.
    public var baseURL: URL {
        get throws(FakeConsulError) { try parseURL(url) }
    }
}

extension FakeConsul.Agent {
    /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`.
    ///
    /// - Throws: `FakeConsulError` if the agent has no port, as inside `simulate`.
    public var baseURL: URL {
        get throws(FakeConsulError) { try info.baseURL }
    }
}

extension InstanceState {
    /// The URL of the instance, such as `http://127.64.0.2:7380`.
    ///
    /// - Throws: `FakeConsulError` if `address` is not a valid host and port.
    public var baseURL: URL {
        get throws(FakeConsulError) { try parseURL(url) }
    }
}

private func parseURL(_ text: String) throws(FakeConsulError) -> URL {
    guard let url = URL(string: text) else { throw FakeConsulError("invalid URL \(text)") }
    return url
}
