// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

/// Swift can't share a parameter list, so the functions that take each option as an argument are generated from the
/// initializer of `FakeConsul.Options`. With `UPDATE_DOCUMENTS=1` in the environment, this test writes them.
struct OptionOverloadsTests {
    private static let sources = #filePath.replacing(
        "/Tests/FakeConsulTestingTests/OptionOverloadsTests.swift",
        with: "/Sources/"
    )

    @Test func optionOverloads_takeEveryOption() throws {
        let options = try String(
            contentsOfFile: Self.sources + "FakeConsul/API/FakeConsul+Options.swift",
            encoding: .utf8
        )
        let list = options.split(separator: "\n").drop { !$0.hasSuffix("public init(") }.dropFirst()
        let parameters = list.prefix { !$0.hasSuffix(") {") }.map { $0.trimmingCharacters(in: [" ", ","]) }
        let arguments = parameters.map { $0.prefix { $0 != ":" } }.map { "\($0): \($0)" }

        var expected = Self.template
        for (placeholder, items) in [("PARAMETERS", parameters), ("ARGUMENTS", arguments)] {
            for indent in ["            ", "        ", "    "] {
                expected.replace(indent + placeholder, with: items.map { indent + $0 }.joined(separator: ",\n"))
            }
        }

        let path = Self.sources + "FakeConsulTesting/OptionOverloads.generated.swift"
        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try expected.write(toFile: path, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOfFile: path, encoding: .utf8) == expected
        expect(isCurrent, "\(path) is old: UPDATE_DOCUMENTS=1 swift test --filter optionOverloads")
    }

    private static let template = """
        // SPDX-License-Identifier: MIT

        // Generated from the initializer of FakeConsul.Options. Don't edit this file, but run:
        // UPDATE_DOCUMENTS=1 swift test --filter optionOverloads

        import FakeConsul

        /// Starts a simulated Consul for `body`. The default is a single agent.
        ///
        /// The parameters are those of `FakeConsul.Options`, followed by those of
        /// ``withFakeConsul(_:function:isolation:_:)``.
        public func withFakeConsul<Result>(
            PARAMETERS,
            function: String = #function,
            isolation: isolated (any Actor)? = #isolation,
            _ body: (FakeConsul) async throws -> Result
        ) async throws -> Result {
            let options = FakeConsul.Options(
                ARGUMENTS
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
                PARAMETERS,
                seeds: ClosedRange<Int>? = nil,
                regressions: [String] = [],
                parallel: Bool = true,
                shared: Bool = false
            ) -> Self {
                let options = FakeConsul.Options(
                    ARGUMENTS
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
                PARAMETERS,
                isolation: isolated (any Actor)? = #isolation
            ) async throws -> FakeConsul {
                let options = FakeConsul.Options(
                    ARGUMENTS
                )
                return try await startFakeConsul(options)
            }

            /// Starts a simulated Consul for the current synchronous test, with the parameters of `FakeConsul.Options`.
            /// The default is a single agent.
            @available(*, noasync, message: "await the call instead")
            public func startFakeConsul(
                PARAMETERS
            ) throws -> FakeConsul {
                let options = FakeConsul.Options(
                    ARGUMENTS
                )
                return try startFakeConsul(options)
            }
        }
        #endif

        """
}
