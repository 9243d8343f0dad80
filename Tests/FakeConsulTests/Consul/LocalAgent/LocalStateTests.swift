// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct LocalStateTests {
    private var state = LocalState(nodeName: "n")
    private let now = Instant(nanoseconds: 1_000_000_000_000)

    private static func service(_ id: String, port: Int = 0) -> NodeService {
        var service = NodeService(id: id, name: id)
        service.port = port
        return service
    }

    private static func check(
        _ id: String,
        service: String = "",
        _ status: HealthStatus = .passing
    ) -> HealthCheck {
        var check = HealthCheck(node: "n", id: id)
        check.serviceID = service
        check.status = status
        return check
    }

    @Test mutating func removedService_isHidden_untilTheCatalogHasRemovedIt() {
        state.add(Self.service("web"), token: "t", isLocallyDefined: false, isSidecar: false)
        let wasThere = state.removeService("web")
        expect(wasThere)
        expectNil(state.service("web"))
        expectEqual(state.services["web"]?.isDeleted, true)

        let isStillThere = state.removeService("web")
        expect(!isStillThere)
    }

    @Test mutating func check_needsItsService() {
        expectEqual(
            state.add(Self.check("c", service: "web"), token: "", isLocallyDefined: false),
            #"Check ID "c" refers to non-existent service ID "web""#
        )
        state.add(Self.service("web"), token: "", isLocallyDefined: false, isSidecar: false)
        expectNil(state.add(Self.check("c", service: "web"), token: "", isLocallyDefined: false))
    }

    @Test mutating func check_thatMovesToAnotherService_belongsToThatOne() {
        for id in ["web", "db"] {
            state.add(Self.service(id), token: "", isLocallyDefined: false, isSidecar: false)
        }

        for (id, service) in [("b", "web"), ("a", "web"), ("b", "db")] {
            _ = state.add(Self.check(id, service: service), token: "", isLocallyDefined: false)
        }

        expectEqual(["web", "db"].map { state.checks(ofService: $0).map(\.id) }, [["a"], ["b"]])
        state.removeCheck("a")
        state.pruneService("web")
        expectEqual(state.checks.keys, ["b"])
    }

    @Test mutating func changedOutput_isSyncedLater_whenTheStatusIsTheSame() {
        state.checkSettings.updateInterval = .seconds(300)
        _ = state.add(Self.check("c"), token: "", isLocallyDefined: false)
        state.checks["c"]?.isInSync = true
        _ = state.takeSignals()
        state.update(check: "c", status: .passing, output: "x", at: now)
        let signals1 = state.takeSignals()
        expectEqual(signals1, [.syncDeferred(check: "c")])
        expectEqual(state.checks["c"]?.isInSync, true)
        expectEqual(state.check("c")?.output, "x")

        state.update(check: "c", status: .passing, output: "y", at: now)
        let signals2 = state.takeSignals()
        expect(signals2.isEmpty)

        state.deferredSyncDue(check: "c")
        let signals3 = state.takeSignals()
        expectEqual(signals3, [.syncRequested])
        expectEqual(state.checks["c"]?.isInSync, false)
    }

    @Test mutating func criticalSince_isTheFirstMoment() {
        _ = state.add(Self.check("c", .critical), token: "", isLocallyDefined: false)
        expectNil(state.checks["c"]?.criticalSince)

        state.update(check: "c", status: .critical, output: "", at: now)
        state.update(check: "c", status: .critical, output: "again", at: now + .seconds(5))
        expectEqual(state.checks["c"]?.criticalSince, now)

        state.update(check: "c", status: .warning, output: "", at: now + .seconds(6))
        expectNil(state.checks["c"]?.criticalSince)
    }

    @Test mutating func repeatedRegistration_staysInSync() {
        state.add(Self.service("web", port: 1), token: "", isLocallyDefined: false, isSidecar: false)
        state.services["web"]?.isInSync = true
        state.add(Self.service("web", port: 1), token: "", isLocallyDefined: false, isSidecar: false)
        expectEqual(state.services["web"]?.isInSync, true)
        state.add(Self.service("web", port: 2), token: "", isLocallyDefined: false, isSidecar: false)
        expectEqual(state.services["web"]?.isInSync, false)
    }
}

struct LocalStateDifferenceTests {
    private let node = Node(id: "i", name: "n", address: "a")

    private static func state() -> LocalState {
        var state = LocalState(nodeName: "n")
        state.add(
            NodeService(id: "web", name: "web"),
            token: "",
            isLocallyDefined: false,
            isSidecar: false
        )

        state.isNodeInSync = true
        return state
    }

    @Test func foreignRegistrations_areMarkedForRemoval_butThoseOfServersAreNot() {
        var state = Self.state()
        let checks = ["serfHealth", "old"].map { HealthCheck(node: "n", id: $0) }
        let services = ["consul", "foreign", "web"].map { NodeService(id: $0, name: $0) }
        state.compare(with: CatalogNodeView(node: node, services: services, checks: checks), node: node)
        expectEqual(state.services.pairs.filter { $0.value.isDeleted }.map(\.key), ["foreign"])
        expectEqual(state.checks.pairs.filter { $0.value.isDeleted }.map(\.key), ["old"])
        expectEqual(state.services["web"]?.isInSync, true)
        expect(state.isNodeInSync)
    }

    @Test func missingOrDifferentRecords_areOutOfSync() {
        var state = Self.state()
        state.services["web"]?.isInSync = true
        state.compare(with: CatalogNodeView(node: node), node: node)
        expectEqual(state.services["web"]?.isInSync, false)

        var other = node
        other.meta = ["k": "v"]
        state.compare(with: CatalogNodeView(node: other), node: node)
        expect(!state.isNodeInSync)
    }

    @Test func catalogTags_replaceLocalOnes_withEnableTagOverride() {
        var state = LocalState(nodeName: "n")
        var service = NodeService(id: "web", name: "web")
        service.enableTagOverride = true
        service.tags = ["mine"]
        state.add(service, token: "", isLocallyDefined: false, isSidecar: false)
        service.tags = ["theirs"]
        state.compare(with: CatalogNodeView(node: node, services: [service]), node: node)
        expectEqual(state.service("web")?.tags, ["theirs"])
        expectEqual(state.services["web"]?.isInSync, true)
    }
}
