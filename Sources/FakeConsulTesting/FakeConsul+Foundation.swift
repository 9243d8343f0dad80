// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

extension ConsulResponse {
    /// The body.
    public var data: Data { Data(body) }

    /// Decodes the JSON body of a successful response.
    ///
    /// ```swift
    /// let peers = try await consul.call("GET", "/v1/status/peers").decode([String].self)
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
    /// Calls any endpoint with a value as its JSON body. Otherwise the same as the `call` that takes a text.
    @discardableResult
    @_disfavoredOverload
    public func call(
        _ method: String,
        _ target: String,
        json: some Encodable,
        headers: [String: String] = [:],
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> ConsulResponse {
        try await called(at: filePath, line) {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            return try await call(
                method,
                target,
                json: String(decoding: encoder.encode(json), as: UTF8.self),
                headers: headers
            )
        }
    }

    /// Calls any endpoint with a dictionary as its JSON body. Otherwise the same as the `call` that takes a text.
    @discardableResult
    public nonisolated(nonsending) func call(
        _ method: String,
        _ target: String,
        json: [String: Any],
        headers: [String: String] = [:],
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> ConsulResponse {
        try await called(at: filePath, line) {
            guard JSONSerialization.isValidJSONObject(json) else {
                throw FakeConsulError(
                    "must consist of strings, numbers, Booleans, arrays and dictionaries",
                    field: "json"
                )
            }

            let data = try JSONSerialization.data(
                withJSONObject: json,
                options: [.sortedKeys, .withoutEscapingSlashes]
            )
            return try await call(method, target, json: String(decoding: data, as: UTF8.self), headers: headers)
        }
    }

    /// Sends a request whose body is `Data`. Otherwise the same as the `send` that takes bytes.
    @discardableResult
    public func send(
        _ method: String,
        _ target: String,
        headers: [String: String] = [:],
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
        headers: [String: String] = [:],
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
    public func put(
        _ key: String,
        data: Data,
        flags: UInt64 = 0,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await put(key, bytes: Array(data), flags: flags, filePath: filePath, line: line)
    }
}

extension FakeConsul.KV.Pair {
    /// The value.
    public var data: Data { Data(value) }
}

extension FakeConsul {
    /// The URL for your client, `http://127.0.0.1:PORT`: that of the first client agent, or else the first server.
    ///
    /// The cluster of `simulate` has no ports, so reading this inside it fails the run.
    public nonisolated var url: URL { makeURL(of: address) }

    /// The same agent's URL for HTTPS, `https://127.0.0.1:PORT`; nil without the option `https` or `ports.https`.
    public nonisolated var httpsURL: URL? { httpsAddress.flatMap { URL(string: "https://" + $0) } }
}

extension FakeConsul.Agent {
    /// The URL of the agent's HTTP API, `http://127.0.0.1:PORT`.
    ///
    /// An agent has no port inside `simulate`, or in a large cluster before `listen(at:)`. Reading this then fails the
    /// test.
    public var url: URL { makeURL(of: address) }

    /// The URL of the agent's HTTPS API, `https://127.0.0.1:PORT`; nil without the option `https` or `ports.https`.
    public var httpsURL: URL? { httpsAddress.flatMap { URL(string: "https://" + $0) } }
}

extension InstanceState {
    /// The URL of the instance, such as `http://127.64.0.2:7380`.
    public var url: URL { makeURL(of: address) }
}

/// Without an address, the test has already failed. Its client gets a port that refuses connections.
private func makeURL(of address: String) -> URL {
    URL(string: "http://" + (address.isEmpty ? "127.0.0.1:0" : address)) ?? URL(filePath: "/")
}

extension JournalEntry {
    /// Decodes the request's JSON body.
    ///
    /// - Throws: `FakeConsulError` if the journal has not kept the body, or that is not valid JSON of this type.
    public func decode<Value: Decodable>(
        _ type: Value.Type,
        using decoder: JSONDecoder = JSONDecoder()
    ) throws(FakeConsulError) -> Value {
        guard let body else { throw FakeConsulError("the journal has not kept the body of \(method) \(path)") }

        do {
            return try decoder.decode(type, from: Data(body))
        } catch {
            throw FakeConsulError("cannot decode the body of \(method) \(path) as \(type): \(error)")
        }
    }
}

extension FakeConsulError: LocalizedError {
    /// The same text as `description`.
    public var errorDescription: String? { description }
}
