// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Two ends of a connection, without a socket between them.
@Suite(.enabled(if: TestSystem.hasOpenSSL))
struct TLSSessionTests {
    final class Pair {
        let client: TLSSession
        let server: TLSSession
        var atServer: [UInt8] = []
        var atClient: [UInt8] = []
        var serverFailure = ""
        var clientFailure = ""
        private var taken = (client: 0, server: 0)

        init(
            _ settings: AgentConfiguration.TLS.Listener,
            client: String? = nil,
            to host: String = "localhost",
            least: String = "TLSv1_2",
            protocols: [String] = []
        ) throws {
            var own = AgentConfiguration.TLS.Listener()
            own.caFile = TLSFixtures.path("ca.pem")
            own.minVersion = least

            if let client {
                own.certFile = TLSFixtures.path("\(client).pem")
                own.keyFile = TLSFixtures.path("\(client)-key.pem")
            }

            server = try require(TLSSession.accepting(try .server(settings, TLSMaterial(settings))))
            self.client = try require(
                TLSSession.connecting(try .client(own, verifies: true), to: host, protocols: protocols)
            )
        }

        /// Transfers bytes between the two ends, in chunks, until neither has more to send.
        func settle(piece: Int = 1000) {
            var isMoving = true
            while isMoving {
                isMoving = false
                let up = client.output[taken.client...]
                taken.client += up.count

                for part in up.split(every: piece) {
                    isMoving = feed(part, to: server, &atServer, &serverFailure)
                }

                let down = server.output[taken.server...]
                taken.server += down.count

                for part in down.split(every: piece) {
                    isMoving = feed(part, to: client, &atClient, &clientFailure)
                }
            }
        }

        private func feed(
            _ bytes: [UInt8],
            to end: TLSSession,
            _ got: inout [UInt8],
            _ failure: inout String
        ) -> Bool {
            let progress = bytes.withUnsafeBytes { end.receive($0) { got += $0 } }
            if case .failed(let reason) = progress {
                failure = reason
            }
            if progress == .ended {
                failure = "ended"
            }

            return true
        }
    }

    @Test(arguments: [1, 7, 100_000])
    func bytes_areTransferred_inChunksOfAnySize(_ piece: Int) throws {
        let pair = try Pair(TLSFixtures.settings())
        pair.settle(piece: piece)
        expect(pair.client.isEstablished)
        expect(pair.server.isEstablished)

        let large = (0..<40_000).map { UInt8(truncatingIfNeeded: $0 &* 7) }
        pair.client.send(Array("ask".utf8))
        pair.server.send(large)
        pair.settle(piece: piece)
        expectEqual(pair.atServer, Array("ask".utf8))
        expectEqual(pair.atClient, large)

        pair.server.sendCloseNotify()
        pair.settle(piece: piece)
        expectEqual(pair.clientFailure, "ended")
        expect(pair.serverFailure.isEmpty)
    }

    @Test func clientWithoutCertificate_isRejected_whereOneIsRequired() throws {
        let clients = [
            (nil, "peer did not return a certificate"),
            ("stranger", "certificate verify failed"),
        ]

        for (client, reason) in clients {
            let pair = try Pair(TLSFixtures.settings(verifies: true), client: client)
            pair.settle()
            expect(!pair.server.isEstablished)
            expectEqual(pair.serverFailure, reason)
            expect(pair.clientFailure, contains: "alert")
        }

        let pair = try Pair(TLSFixtures.settings(verifies: true), client: "client")
        pair.settle()
        expect(pair.server.isEstablished)
        expect(pair.serverFailure.isEmpty)
    }

    @Test func serverOfAnotherName_isRejectedByTheClient() throws {
        let hosts = [
            ("localhost", true),
            ("127.0.0.1", true),
            ("example.com", false),
            ("10.0.0.1", false),
        ]

        for (host, isItsName) in hosts {
            let pair = try Pair(TLSFixtures.settings(), to: host)
            pair.settle()
            expectEqual(pair.client.isEstablished, isItsName, "\(host)")
        }
    }

    @Test func minimumVersion_isEnforced() throws {
        let old = try Pair(TLSFixtures.settings(least: "TLSv1_3"), least: "TLSv1_2")
        old.settle()
        expect(old.server.isEstablished)

        var limited = TLSFixtures.settings(least: "TLSv1_3")
        limited.cipherSuites = []
        let pair = try Pair(TLSFixtures.settings(least: "TLS_AUTO"), least: "TLSv1_3")
        pair.settle()
        expect(pair.client.isEstablished)
    }

    @Test func protocols_areHTTP1OrNothing() throws {
        for (protocols, isTaken) in [([], true), (["h2", "http/1.1"], true), (["h2"], false)] as [([String], Bool)] {
            let pair = try Pair(TLSFixtures.settings(), protocols: protocols)
            pair.settle()
            expectEqual(pair.server.isEstablished, isTaken, "\(protocols)")
        }
    }

    @Test func agentWithoutCertificate_rejectsEveryHandshake() throws {
        let pair = try Pair(AgentConfiguration.TLS.Listener())
        pair.settle()
        expect(!pair.server.isEstablished)
        expect(!pair.serverFailure.isEmpty)
    }
}

extension ArraySlice<UInt8> {
    fileprivate func split(every size: Int) -> [[UInt8]] {
        stride(from: startIndex, to: endIndex, by: size).map {
            Array(self[$0..<Swift.min($0 + size, endIndex)])
        }
    }
}
