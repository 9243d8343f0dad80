// SPDX-License-Identifier: MIT

/// Turns replies into responses. This is the only place that adds the common headers (`consul agent/http.go setMeta`,
/// `wrap`).
enum QueryMetadata {
    /// Returns the response to a call, with the headers that all API responses have.
    ///
    /// - Parameter date: the time for the `Date` header; nil to leave the header to the HTTP server.
    static func response(
        _ reply: Reply,
        readInfo: ReadInfo?,
        format: ResponseFormat,
        agent: Agent,
        date: Instant?
    ) -> Response {
        var response = Response(status: reply.status)
        let isTooLate = reply.isLate(in: format)
        addCommonHeaders(&response.headers, agent: agent, date: date, hasAPIHeaders: reply.hasAPIHeaders)

        if let contact = reply.contact {
            addHeaders(&response.headers, lastContact: contact.lastContact, knownLeader: contact.knownLeader)
        } else if let readInfo {
            if reply.metaHeaders != .none && !isTooLate {
                addHeaders(&response.headers, index: reply.index, readInfo: readInfo)
            }
            addHeaders(&response.headers, readInfo.cache)
        }

        if reply.filteredByACLs && !isTooLate {
            response.headers.add(.consulResultsFilteredByACLs, "true")
        }

        add(reply, to: &response, format: format, agent.identity.release)
        return response
    }

    /// Returns a response of the simulation itself. No agent sends it, so it has none of Consul's headers.
    static func response(_ reply: Reply, format: ResponseFormat) -> Response {
        var response = Response(status: reply.status)
        add(reply, to: &response, format: format, .defaultRelease)
        return response
    }

    private static func add(
        _ reply: Reply,
        to response: inout Response,
        format: ResponseFormat,
        _ release: ConsulRelease
    ) {
        if !reply.isLate(in: format) {
            for field in reply.headers.fields {
                response.headers.add(field.name, field.value)
            }
        }

        switch reply.body {
        case .none:
            break
        case .json(let write):
            // Only failed transactions have this status. Consul's handler writes them itself.
            let isFailure = reply.status == .conflict && release.has(.charset)
            let type = isFailure ? "application/json; charset=utf-8" : "application/json"
            response.headers.add(
                .contentType,
                reply.isLate(in: format) ? "text/plain; charset=utf-8" : type
            )
            response.body = JSONWriter.body(format, min(release, reply.oldestHopRelease ?? release), write)
        case .text(let text):
            response.headers.add(.contentType, "text/plain; charset=utf-8")
            response.body = Array(text.utf8)
        case .bytes(let bytes, let contentType):
            if let contentType {
                response.headers.add(.contentType, contentType)
            }
            response.body = bytes
        }

        if !reply.preface.isEmpty {
            response.body.insert(contentsOf: reply.preface.utf8, at: 0)
            response.headers[.contentLength] = nil
        }
        if format.gzip && response.body.count >= AcceptEncoding.minimumSize {
            compress(&response)
        }
    }

    private static func addCommonHeaders(
        _ headers: inout HTTPHeaders,
        agent: Agent,
        date: Instant?,
        hasAPIHeaders: Bool
    ) {
        if hasAPIHeaders {
            for (name, value) in agent.requests.responseHeaders {
                headers[name] = value
            }
        }

        if let date {
            headers.add(.date, Timestamp.httpDate(nanoseconds: date.nanoseconds))
        }

        headers.add(.vary, "Accept-Encoding")
        guard hasAPIHeaders else { return }

        if agent.requests.translatesWANAddresses {
            headers.add(.consulTranslateAddresses, "true")
        }

        headers.add(.consulDefaultACLPolicy, agent.requests.defaultACLPolicy)
    }

    private static func addHeaders(
        _ headers: inout HTTPHeaders,
        lastContact: Duration,
        index: UInt64? = nil,
        knownLeader: Bool
    ) {
        headers.add(.consulLastContact, String(max(0, lastContact.nanoseconds / 1_000_000)))
        // The index is never 0, because `?index=0` does not block and a client would spin. Raft's first entry is
        // internal, so index 1 never belongs to user data.
        if let index {
            headers.add(.consulIndex, String(max(1, index)))
        }

        headers.add(.consulKnownLeader, knownLeader ? "true" : "false")
    }

    private static func addHeaders(_ headers: inout HTTPHeaders, index: UInt64, readInfo: ReadInfo) {
        addHeaders(&headers, lastContact: readInfo.lastContact, index: index, knownLeader: readInfo.knownLeader)
        if let consistency = readInfo.consistency {
            headers.add(.consulEffectiveConsistency, consistency)
        }
        headers.add(.consulQueryBackend, readInfo.backend)
    }

    private static func addHeaders(_ headers: inout HTTPHeaders, _ cache: ReadInfo.CacheInfo?) {
        guard let cache else { return }
        headers.add(.cache, cache.isHit ? "HIT" : "MISS")
        if cache.isHit {
            headers.add(.age, String(cache.age.nanoseconds / 1_000_000_000))
        }
    }

    private static func compress(_ response: inout Response) {
        // Compression takes time, and only matters to clients if it keeps the response from being chunked.
        response.body = Gzip.compress(response.body, limit: Response.maxBufferedSize) ?? Gzip.store(response.body)
        response.headers[.contentLength] = nil
        response.headers.add(.contentEncoding, "gzip")
    }
}

extension JSONWriter {
    /// Returns a response body. An indented one usually ends with a newline.
    static func body(
        _ format: ResponseFormat,
        _ release: ConsulRelease,
        _ write: (inout JSONWriter) -> Void
    ) -> [UInt8] {
        var json = JSONWriter(pretty: format.pretty, reserving: 512, release)
        write(&json)
        if format.pretty && !format.omitsNewline {
            json.newline()
        }
        return json.bytes
    }
}
