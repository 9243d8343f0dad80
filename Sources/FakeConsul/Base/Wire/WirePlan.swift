// SPDX-License-Identifier: MIT

/// The actions of a rule, grouped by the stage of a request that they affect. Built once per rule.
struct WirePlan {
    enum Handling {
        /// Consul handles the request.
        case consul
        /// This response replaces Consul's.
        case respond(WireResponse)
        /// This response replaces Consul's if the client is over the limit.
        case limit(perSecond: Int, WireResponse)
        case hang
        case refuse
    }

    /// The response to a blocking query that the rule interrupts.
    enum Interrupt {
        /// The current data.
        case early
        case respond(WireResponse)
    }

    enum DeliveryMode {
        case complete
        case wrongLength(by: Int)
        case reset(afterBytes: Int?)
        case emptyReply
        case garbage(bytes: Int)
    }

    /// A wait before the other actions, and before Consul gets the request.
    struct Hold {
        /// Nil to wait until the rule ends.
        let limit: Duration?
    }

    typealias Rewrite = @Sendable (inout Response, Request) -> Void

    private(set) var hold: Hold?
    private(set) var handling = Handling.consul
    private(set) var interrupt: (after: Duration, what: Interrupt)?
    private(set) var delays: [WireDelay] = []
    private(set) var drip: (bytes: Int, every: Duration)?
    private(set) var rewrites: [Rewrite] = []
    private(set) var repeatsResponses = false
    /// True if reads run as if the token could read nothing.
    private(set) var hidesData = false
    private(set) var deliveryMode = DeliveryMode.complete
    /// True if Consul executes the request even if the client does not get its response.
    let executesRequest: Bool
    /// True if the delay stands for a slow link.
    let isLatency: Bool

    static let maxBodySize = 1 << 20
    private static let maxActions = 16

    /// - Parameter checksValues: false if the values in the actions are known to be valid. Checking them is slow.
    init(_ rule: WireRule, checksValues: Bool = true) throws(FakeConsulError) {
        executesRequest = rule.executesRequest
        isLatency = rule.isLatency
        do throws(FakeConsulError) {
            try rule.match.check()
        } catch {
            throw FakeConsulError(error.reason, field: "match")
        }

        guard rule.after >= 0 else { throw FakeConsulError("must be at least 0", field: "after") }
        if let count = rule.count, count < 1 {
            throw FakeConsulError("must be at least 1", field: "count")
        }
        guard rule.probability.denominator > 0 else {
            throw FakeConsulError("the denominator must be greater than zero", field: "probability")
        }
        guard !rule.actions.isEmpty else {
            throw FakeConsulError("must have at least one action", field: "actions")
        }
        guard rule.actions.count <= Self.maxActions else {
            throw FakeConsulError("must have at most \(Self.maxActions) actions", field: "actions")
        }

        for (number, action) in rule.actions.enumerated() {
            if checksValues {
                try action.check(at: "actions[\(number)]")
            }
            guard add(action) else {
                throw FakeConsulError(
                    "conflicts with an earlier action",
                    field: "actions[\(number)].\(action.name)"
                )
            }
        }

        switch handling {
        case .hang, .refuse:
            guard rule.actions.count == 1 else {
                throw FakeConsulError(
                    "hang and refuse cannot be combined with other actions",
                    field: "actions"
                )
            }
        case .consul, .respond, .limit:
            break
        }

        if hold != nil, rule.includesInFlight {
            throw FakeConsulError(
                "cannot be combined with hold: Consul already has the requests in flight",
                field: "includes_in_flight"
            )
        }
        if case .refuse = handling, !rule.matchesOnlyByAgent {
            throw FakeConsulError(
                "only works with match.agent: a refused connection sends no request",
                field: "actions[0].refuse"
            )
        }
    }

    /// True if the plan replaces the response or breaks the connection, which leaves nothing to later rules.
    var isFinal: Bool {
        guard case .consul = handling, case .complete = deliveryMode else { return true }
        return false
    }

    var isHang: Bool {
        if case .hang = handling { true } else { false }
    }

    /// Returns the plan for a request to which an earlier rule, which is not final, has applied too.
    func following(_ earlier: WirePlan) -> WirePlan {
        var plan = self
        plan.delays = earlier.delays + delays
        plan.rewrites = earlier.rewrites + rewrites
        plan.drip = earlier.drip ?? drip
        plan.hidesData = earlier.hidesData || hidesData
        if let other = earlier.interrupt, other.after <= interrupt?.after ?? other.after {
            plan.interrupt = other
        }
        return plan
    }

    /// Returns false if the action conflicts with an earlier one.
    private mutating func add(_ action: WireAction) -> Bool {
        switch action {
        case .delay(let new):
            guard delays.isEmpty else { return false }
            delays = [new]
        case .hold(let limit):
            guard hold == nil else { return false }
            hold = Hold(limit: limit)
        case .drip(let bytes, let every):
            guard drip == nil, case .complete = deliveryMode else { return false }
            drip = (bytes, every)
        case .respond(let status, let body, let headers):
            return setHandling(.respond(WireResponse(status, body, headers)))
        case .htmlPage(let status):
            return setHandling(.respond(.htmlPage(status)))
        case .aclNotFound:
            return setHandling(.respond(.aclNotFound))
        case .rateLimit(let rate, let kind):
            return setHandling(.limit(perSecond: rate, WireResponse(kind.status.code, kind.message)))
        case .hang:
            return setHandling(.hang)
        case .refuse:
            return setHandling(.refuse)
        case .respondEarly(let after):
            return interrupt(after, .early)
        case .invalidateToken(let after, .forbidden):
            return interrupt(after, .respond(.aclNotFound))
        case .invalidateToken(let after, .emptyList):
            return interrupt(after, .respond(.emptyArray))
        case .staleResponse:
            guard !repeatsResponses else { return false }
            repeatsResponses = true
        case .aclFilter:
            hidesData = true
        case .indexBack(let by):
            rewrites.append { WireRewrite.indexBack(by, &$0, $1.blockingIndex) }
            return interrupt(.zero, .early) || interrupt != nil
        case .emptyList:
            rewrites.append { WireRewrite.emptyList(&$0, for: $1) }
        case .indexZero:
            rewrites.append { response, _ in WireRewrite.indexZero(&response) }
        case .dropHeaders(let names):
            rewrites.append { response, _ in
                for name in names {
                    response.headers[HTTPHeader(name)] = nil
                }
            }
        case .setHeaders(let fields):
            rewrites.append { response, _ in
                for field in fields {
                    WireRewrite.replace(HTTPHeader(field.name), field.value, in: &response.headers)
                }
            }
        case .truncateBody(let bytes):
            rewrites.append { response, _ in WireRewrite.truncate(&response, after: bytes) }
        case .cutGzip:
            rewrites.append { WireRewrite.cutGzip(&$0, for: $1) }
        case .wrongLength(let by):
            return setDeliveryMode(.wrongLength(by: by))
        case .reset(let bytes):
            return setDeliveryMode(.reset(afterBytes: bytes))
        case .emptyReply:
            return setDeliveryMode(.emptyReply)
        case .garbage(let bytes):
            return setDeliveryMode(.garbage(bytes: bytes))
        }

        return true
    }

    private mutating func setHandling(_ new: Handling) -> Bool {
        guard case .consul = handling else { return false }
        handling = new
        return true
    }

    private mutating func interrupt(_ after: Duration, _ action: Interrupt) -> Bool {
        guard interrupt == nil else { return false }
        interrupt = (after, action)
        return true
    }

    private mutating func setDeliveryMode(_ new: DeliveryMode) -> Bool {
        guard case .complete = deliveryMode, drip == nil else { return false }
        deliveryMode = new
        return true
    }
}

/// A response that a wire rule sends instead of Consul's.
struct WireResponse: Sendable {
    let status: HTTPStatus
    let body: [UInt8]
    let headers: [WireHeader]
    /// True to add Consul's usual headers.
    let addsConsulHeaders: Bool

    init(_ status: Int, _ body: String, _ headers: [WireHeader] = [], addsConsulHeaders: Bool = true) {
        self.status = HTTPStatus(status)
        self.body = Array(body.utf8)
        self.headers = headers
        self.addsConsulHeaders = addsConsulHeaders
    }

    static let aclNotFound = WireResponse(403, "ACL not found")
    /// Consul's response for a list in which the token can see nothing.
    static let emptyArray = WireResponse(200, "[]", [WireHeader("Content-Type", "application/json")])

    static func htmlPage(_ status: Int) -> WireResponse {
        let title = "\(status) \(HTTPStatus(status).reason ?? "Error")"
        let page = """
            <html>
            <head><title>\(title)</title></head>
            <body>
            <center><h1>\(title)</h1></center>
            <hr><center>proxy</center>
            </body>
            </html>

            """

        return WireResponse(
            status,
            page,
            [WireHeader("Content-Type", "text/html")],
            addsConsulHeaders: false
        )
    }
}

/// Applies a rule's actions to Consul's responses.
enum WireRewrite {
    static func apply(_ rewrites: [WirePlan.Rewrite], to response: inout Response, for request: Request) {
        for rewrite in rewrites {
            rewrite(&response, request)
        }
        if !rewrites.isEmpty && response.headers[.contentLength] != nil {
            response.headers[.contentLength] = String(response.body.count)
        }
    }

    static func indexZero(_ response: inout Response) {
        if response.headers[.consulIndex] != nil {
            replace(.consulIndex, "0", in: &response.headers)
        }
    }

    static func truncate(_ response: inout Response, after bytes: Int?) {
        decompress(&response)
        response.body = Array(response.body.prefix(bytes ?? response.body.count / 2))
    }

    /// Replaces a header without changing the order.
    static func replace(_ name: HTTPHeader, _ value: String, in headers: inout HTTPHeaders) {
        var fields = headers.fields
        guard let index = fields.firstIndex(where: { $0.name.name.equalsIgnoringASCIICase(name.name) }) else {
            return headers.add(name, value)
        }
        fields[index].value = value
        headers = HTTPHeaders(fields)
    }

    static func indexBack(_ by: UInt64, _ response: inout Response, _ sentIndex: UInt64?) {
        guard let index = response.headers[.consulIndex].flatMap({ UInt64($0) }) else { return }
        let known = min(index, sentIndex ?? index)
        replace(.consulIndex, String(known > by ? max(1, known - by) : 1), in: &response.headers)
    }

    /// The list endpoints that return JSON objects instead of arrays.
    private static let maps = ["/v1/agent/checks", "/v1/agent/services", "/v1/catalog/services"]

    /// Replaces a list with Consul's response for no results. For KV reads that is a 404, except when listing all keys.
    static func emptyList(_ response: inout Response, for request: Request) {
        guard request.method == .get, response.status == .ok else { return }

        let root = Array("/v1/kv/".utf8)
        if request.path.starts(with: root),
            request.path.count > root.count || !request.query.has("keys")
        {
            response.status = .notFound
            response.body = []

            for header in [
                HTTPHeader.contentEncoding,
                .contentSecurityPolicy,
                .contentType,
                .contentTypeOptions,
            ] {
                response.headers[header] = nil
            }

            return
        }

        decompress(&response)
        let end: [UInt8] = response.body.last == UInt8(ascii: "\n") ? [UInt8(ascii: "\n")] : []
        if response.body.first == UInt8(ascii: "[") {
            response.body = Array("[]".utf8) + end
        } else if maps.contains(where: { request.path.elementsEqual($0.utf8) }) {
            response.body = Array("{}".utf8) + end
        }
    }

    static func cutGzip(_ response: inout Response, for request: Request) {
        guard request.headers[.acceptEncoding].map(AcceptEncoding.acceptsGzip) ?? false else { return }
        if response.headers[.contentEncoding] == nil {
            response.body = Gzip.store(response.body)
            response.headers.add(.contentEncoding, "gzip")
        }
        response.body.removeLast(response.body.count - response.body.count / 2)
    }

    /// Decompresses the body, so that rules can change it.
    private static func decompress(_ response: inout Response) {
        guard response.headers[.contentEncoding] != nil,
            let body = try? Gzip.decompress(response.body, limit: 256 << 20)
        else {
            return
        }

        response.body = body
        response.headers[.contentEncoding] = nil
    }
}

extension Request {
    /// The index that a blocking query was sent with; nil for other requests.
    var blockingIndex: UInt64? { query["index"].flatMap { UInt64($0) }.flatMap { $0 > 0 ? $0 : nil } }
}
