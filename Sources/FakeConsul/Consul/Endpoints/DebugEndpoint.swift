// SPDX-License-Identifier: MIT

/// Go's profiler (`net/http/pprof`). The profiles of a simulated agent are valid but empty.
enum DebugEndpoint: Endpoint {
    static let routes = [
        Route("/debug/pprof/", any: { call in reply(to: call) { profile(call) } }),
        Route("/debug/pprof/cmdline", any: { call in reply(to: call) { .text("consul\0agent") } }),
        Route("/debug/pprof/profile", any: { call in reply(to: call) { file("profile", cpuProfile) } }),
        Route("/debug/pprof/symbol", any: { call in reply(to: call) { .text("num_symbols: 0\n") } }),
        Route("/debug/pprof/trace", any: { call in reply(to: call) { file("trace", trace) } }),
    ]

    private static func isAllowed(_ view: AgentView) throws(ConsulError) -> Bool {
        do {
            return try view.authorizer().allows(.read, .operator)
        } catch {
            guard error == .tokenLookupPending else { return false }
            throw error
        }
    }

    /// Requires the permission `operator:read`, and either `enable_debug` or ACLs. Error responses have no body.
    private static func reply(to call: Call, with content: @escaping () -> Reply) -> Operation {
        .agent(as: call.token) { (view) throws(ConsulError) in
            let configuration = view.agent.configuration
            var reply: Reply
            if !configuration.agent.enableDebug && !configuration.acl.isEnabled {
                reply = Reply(.notFound)
            } else if try isAllowed(view) {
                reply = content()
                reply.headers[HTTPHeader("X-Content-Type-Options")] = "nosniff"
            } else {
                reply = Reply(.forbidden, body: call.release.has(.typeWithoutBody) ? .text("") : .none)
            }

            reply.hasAPIHeaders = false
            return reply
        }
    }

    private static let profiles: [(name: String, sample: String, unit: String)] = [
        ("allocs", "alloc_space", "bytes"),
        ("block", "contentions", "count"),
        ("goroutine", "goroutine", "count"),
        ("heap", "inuse_space", "bytes"),
        ("mutex", "contentions", "count"),
        ("threadcreate", "threadcreate", "count"),
    ]

    private static func profile(_ call: Call) -> Reply {
        let name = call.tailText
        if name.isEmpty {
            return index
        }

        guard let profile = profiles.first(where: { $0.name.hasSameBytes(as: name) }) else {
            var unknown = Reply(.notFound, body: .text("Unknown profile\n"))
            unknown.headers[HTTPHeader("X-Go-Pprof")] = "1"
            return unknown
        }

        let debug = Int(call.query["debug"] ?? "") ?? 0
        if debug != 0 {
            return .text("\(name) profile: total 0\n")
        }

        return file(name, emptyProfile(of: profile.sample, in: profile.unit))
    }

    private static var index: Reply {
        let names = (profiles.map(\.name) + ["cmdline", "profile", "symbol", "trace"]).sorted()
        let links = names.map { "<li><a href='\($0)'>\($0)</a></li>\n" }.joined()
        let page =
            "<html>\n<head>\n<title>/debug/pprof/</title>\n</head>\n<body>\n<ul>\n\(links)</ul>\n</body>\n</html>\n"
        return Reply(body: .bytes(Array(page.utf8), contentType: "text/html; charset=utf-8"))
    }

    private static func file(_ name: String, _ bytes: [UInt8]) -> Reply {
        var reply = Reply(body: .bytes(bytes, contentType: "application/octet-stream"))
        reply.headers[HTTPHeader("Content-Disposition")] = #"attachment; filename="\#(name)""#
        return reply
    }

    private static var cpuProfile: [UInt8] { emptyProfile(of: "cpu", in: "nanoseconds") }

    /// Returns a gzipped `profile.proto` without samples. The first string in its table must be empty.
    private static func emptyProfile(of sample: String, in unit: String) -> [UInt8] {
        var profile = ProtobufWriter()
        profile.message(1) { kind in
            kind.uint(1, 1)
            kind.uint(2, 2)
        }

        profile.texts(6, ["", sample, unit])
        return Gzip.store(profile.bytes)
    }

    private static var trace: [UInt8] { Array("go 1.19 trace\0\0\0".utf8) }
}

extension Reply {
    fileprivate static func text(_ text: String) -> Reply {
        Reply(body: .text(text))
    }
}
