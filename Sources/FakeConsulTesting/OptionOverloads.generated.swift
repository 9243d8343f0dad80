// SPDX-License-Identifier: MIT

// Generated from the initializer of FakeConsul.Options. Don't edit this file, but run:
// UPDATE_DOCUMENTS=1 swift test --filter optionOverloads

import FakeConsul

/// Starts a simulated Consul for `body`. The default is a single agent.
///
/// The parameters are those of `FakeConsul.Options`, followed by those of
/// ``withFakeConsul(_:function:isolation:_:)``.
public func withFakeConsul<Result>(
    servers: Int? = nil,
    clients: Int? = nil,
    datacenter: String? = nil,
    datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
    copyOf: String? = nil,
    instances: KeyValuePairs<String, Int> = [:],
    acl: FakeConsul.ACLMode = .disabled,
    https: Bool = false,
    configuration: String = "",
    seedData: String? = nil,
    port: Int = 0,
    seed: UInt64? = nil,
    consulVersion: ConsulRelease? = nil,
    startsCold: Bool = false,
    clock: FakeConsul.ClockMode = .running(),
    recordingFile: String? = nil,
    recordingDirectory: String? = nil,
    simulatesTelemetry: Bool = false,
    function: String = #function,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    let options = FakeConsul.Options(
        servers: servers,
        clients: clients,
        datacenter: datacenter,
        datacenters: datacenters,
        copyOf: copyOf,
        instances: instances,
        acl: acl,
        https: https,
        configuration: configuration,
        seedData: seedData,
        port: port,
        seed: seed,
        consulVersion: consulVersion,
        startsCold: startsCold,
        clock: clock,
        recordingFile: recordingFile,
        recordingDirectory: recordingDirectory,
        simulatesTelemetry: simulatesTelemetry
    )
    return try await withFakeConsul(options, function: function, body)
}

#if canImport(Testing)
import Testing

extension Trait where Self == FakeConsulTrait {
    /// Starts a simulated Consul for each test. The default is a single agent.
    ///
    /// ```swift
    /// @Test(.fakeConsul(servers: 3, clients: 1, clock: .manual))
    /// ```
    ///
    /// The parameters are those of `FakeConsul.Options`, followed by those of
    /// ``fakeConsul(_:seeds:regressions:parallel:shared:)``, which describes the trait.
    public static func fakeConsul(
        servers: Int? = nil,
        clients: Int? = nil,
        datacenter: String? = nil,
        datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
        copyOf: String? = nil,
        instances: KeyValuePairs<String, Int> = [:],
        acl: FakeConsul.ACLMode = .disabled,
        https: Bool = false,
        configuration: String = "",
        seedData: String? = nil,
        port: Int = 0,
        seed: UInt64? = nil,
        consulVersion: ConsulRelease? = nil,
        startsCold: Bool = false,
        clock: FakeConsul.ClockMode = .running(),
        recordingFile: String? = nil,
        recordingDirectory: String? = nil,
        simulatesTelemetry: Bool = false,
        seeds: ClosedRange<Int>? = nil,
        regressions: [String] = [],
        parallel: Bool = true,
        shared: Bool = false
    ) -> Self {
        let options = FakeConsul.Options(
            servers: servers,
            clients: clients,
            datacenter: datacenter,
            datacenters: datacenters,
            copyOf: copyOf,
            instances: instances,
            acl: acl,
            https: https,
            configuration: configuration,
            seedData: seedData,
            port: port,
            seed: seed,
            consulVersion: consulVersion,
            startsCold: startsCold,
            clock: clock,
            recordingFile: recordingFile,
            recordingDirectory: recordingDirectory,
            simulatesTelemetry: simulatesTelemetry
        )
        return fakeConsul(options, seeds: seeds, regressions: regressions, parallel: parallel, shared: shared)
    }
}
#endif

#if canImport(XCTest)
import XCTest

extension XCTestCase {
    /// Starts a simulated Consul for the current test, with the parameters of `FakeConsul.Options`. The default
    /// is a single agent.
    public func startFakeConsul(
        servers: Int? = nil,
        clients: Int? = nil,
        datacenter: String? = nil,
        datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
        copyOf: String? = nil,
        instances: KeyValuePairs<String, Int> = [:],
        acl: FakeConsul.ACLMode = .disabled,
        https: Bool = false,
        configuration: String = "",
        seedData: String? = nil,
        port: Int = 0,
        seed: UInt64? = nil,
        consulVersion: ConsulRelease? = nil,
        startsCold: Bool = false,
        clock: FakeConsul.ClockMode = .running(),
        recordingFile: String? = nil,
        recordingDirectory: String? = nil,
        simulatesTelemetry: Bool = false,
        isolation: isolated (any Actor)? = #isolation
    ) async throws -> FakeConsul {
        let options = FakeConsul.Options(
            servers: servers,
            clients: clients,
            datacenter: datacenter,
            datacenters: datacenters,
            copyOf: copyOf,
            instances: instances,
            acl: acl,
            https: https,
            configuration: configuration,
            seedData: seedData,
            port: port,
            seed: seed,
            consulVersion: consulVersion,
            startsCold: startsCold,
            clock: clock,
            recordingFile: recordingFile,
            recordingDirectory: recordingDirectory,
            simulatesTelemetry: simulatesTelemetry
        )
        return try await startFakeConsul(options)
    }

    /// Starts a simulated Consul for the current synchronous test, with the parameters of `FakeConsul.Options`.
    /// The default is a single agent.
    @available(*, noasync, message: "await the call instead")
    public func startFakeConsul(
        servers: Int? = nil,
        clients: Int? = nil,
        datacenter: String? = nil,
        datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
        copyOf: String? = nil,
        instances: KeyValuePairs<String, Int> = [:],
        acl: FakeConsul.ACLMode = .disabled,
        https: Bool = false,
        configuration: String = "",
        seedData: String? = nil,
        port: Int = 0,
        seed: UInt64? = nil,
        consulVersion: ConsulRelease? = nil,
        startsCold: Bool = false,
        clock: FakeConsul.ClockMode = .running(),
        recordingFile: String? = nil,
        recordingDirectory: String? = nil,
        simulatesTelemetry: Bool = false
    ) throws -> FakeConsul {
        let options = FakeConsul.Options(
            servers: servers,
            clients: clients,
            datacenter: datacenter,
            datacenters: datacenters,
            copyOf: copyOf,
            instances: instances,
            acl: acl,
            https: https,
            configuration: configuration,
            seedData: seedData,
            port: port,
            seed: seed,
            consulVersion: consulVersion,
            startsCold: startsCold,
            clock: clock,
            recordingFile: recordingFile,
            recordingDirectory: recordingDirectory,
            simulatesTelemetry: simulatesTelemetry
        )
        return try startFakeConsul(options)
    }
}
#endif
