// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Uses the values from Consul's own tests (`agent/consul/prepared_query/template_test.go`).
struct QueryTemplateTests {
    private func template(removesEmptyTags: Bool = false) throws -> QueryTemplate {
        var query = PreparedQuery(name: "hello-")
        query.template = .init(
            type: PreparedQuery.namePrefixMatch,
            regexp: "^(.*?)-(.*?)-(.*)$",
            removesEmptyTags: removesEmptyTags
        )

        query.service.service = "${name.prefix} xxx ${name.full} xxx ${name.suffix} xxx ${agent.segment}"
        query.service.tags = (-1...4).map { "${match(\($0))}" } + ["${40 + 2}"]
        query.service.nodeMeta = ["foo": "${match(1)}"]
        query.service.failover.targets = [.init(peer: "${match(2)}", datacenter: "${match(3)}")]
        return try QueryTemplate(query)
    }

    @Test func render_interpolatesEveryString() throws {
        let query = try template().render("hello-foo-bar-none", segment: "segment-bar")
        expectEqual(
            query.service.service,
            "hello- xxx hello-foo-bar-none xxx foo-bar-none xxx segment-bar"
        )
        expectEqual(query.service.tags, ["", "hello-foo-bar-none", "hello", "foo", "bar-none", "", "42"])
        expectEqual(query.service.nodeMeta, ["foo": "hello"])
        expectEqual(query.service.failover.targets, [.init(peer: "foo", datacenter: "bar-none")])
        expectEqual(query.name, "hello-")
    }

    @Test func render_leavesMatchesEmpty_whenTheNameDoesNotMatch() throws {
        let query = try template().render("hello-nope", segment: "")
        expectEqual(query.service.service, "hello- xxx hello-nope xxx nope xxx ")
        expectEqual(query.service.tags, ["", "", "", "", "", "", "42"])
        let without = try template(removesEmptyTags: true).render("hello-nope", segment: "")
        expectEqual(without.service.tags, ["42"])
    }
}
