// SPDX-License-Identifier: MIT

extension BuiltInFile {
    static func simulation(_ path: String) -> BuiltInFile? {
        path == "/" ? named("index.html") : script(String(path.dropFirst()))
    }

    /// Returns the file at a path of an agent's web UI. As in Consul's UI, any path without a file serves the HTML
    /// page.
    static func ui(_ path: String) -> BuiltInFile? {
        script(path.split(separator: "/").last.map(String.init) ?? "") ?? named("ui.html")
    }

    /// Returns a script or a style sheet, or nil.
    private static func script(_ name: String) -> BuiltInFile? {
        name.hasSuffix(".js") || name.hasSuffix(".css") ? named(name) : nil
    }

    /// The HTTP response that serves this file. Its content security policy allows only same-origin resources.
    var response: Response {
        var response = Response()
        response.headers.add(.contentType, contentType)
        response.headers.add(.contentSecurityPolicy, Self.policy)
        response.headers.add(.contentTypeOptions, "nosniff")

        // A different version of fake-consul may later run at the same address.
        response.headers.add(.cacheControl, "no-cache")
        response.headers.add(.contentLength, String(content.count))
        response.body = content
        return response
    }

    private var contentType: String {
        let kind = ["html", "css"].first { name.hasSuffix("." + $0) } ?? "javascript"
        return "text/\(kind); charset=utf-8"
    }

    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

/// Responses for paths outside the API: `/` and every path without a route (`consul agent/http.go Index`).
enum IndexPage {
    static func response(for request: Request, at agent: Agent) -> Response {
        var response = Response()
        for (name, value) in agent.requests.responseHeaders {
            response.headers[name] = value
        }

        if agent.configuration.ui.isEnabled, let page = uiPage(for: request, at: agent, in: response) {
            return page
        }

        guard request.path == [UInt8(ascii: "/")] else {
            response.status = .notFound
            // Consul's experimental v2 API. No resource types are registered, so it has no routes.
            if agent.identity.release.has(.resourceCommands),
                request.path.starts(with: Array("/api/".utf8))
            {
                return text("404 page not found\n", in: response)
            }

            return text(
                String(decoding: request.path, as: UTF8.self).contains("/v1/")
                    ? "Invalid URL path: not a recognized HTTP API endpoint\n"
                    : "Invalid URL path: if attempting to use the HTTP API, ensure the path starts with '/v1/'\n",
                in: response
            )
        }
        guard agent.configuration.ui.isEnabled else {
            return text(
                "Consul Agent: UI disabled. To enable, set ui_config.enabled=true in the agent configuration and restart.",
                in: response
            )
        }

        var redirect = Redirect.response(to: agent.configuration.ui.contentPath, for: request.method)
        for field in response.headers.fields {
            redirect.headers.add(field.name, field.value)
        }

        return redirect
    }

    private static func uiPage(
        for request: Request,
        at agent: Agent,
        in response: Response
    ) -> Response? {
        let root = Array(agent.configuration.ui.contentPath.utf8)
        if request.path == root.dropLast() {
            return Redirect.ofMux(to: agent.configuration.ui.contentPath, for: request, at: agent)
        }

        guard request.path.starts(with: root) else { return nil }

        var page = BuiltInFile.ui(String(decoding: request.path, as: UTF8.self))?.response ?? Response()
        for field in response.headers.fields {
            page.headers.add(field.name, field.value)
        }

        return page
    }

    private static func text(_ text: String, in response: Response) -> Response {
        var response = response
        response.headers.add(.contentType, "text/plain; charset=utf-8")
        response.body = Array(text.utf8)
        return response
    }
}
