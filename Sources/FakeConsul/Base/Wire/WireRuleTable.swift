// SPDX-License-Identifier: MIT

/// The wire rules of a world, in order, with their state.
struct WireRuleTable {
    struct Entry {
        let rule: WireRule
        let plan: WirePlan
        /// Distinguishes the rule from an earlier one with the same ID.
        let serial: UInt64
        let addedAt: Instant
        /// The number of requests that matched, including those that were let through.
        fileprivate(set) var matched = 0
        /// The number of requests to which the rule applied.
        fileprivate(set) var acted = 0
        fileprivate var random: SeededRandom
        fileprivate var limiter = WireLimiter()
        fileprivate var memory = WireMemory()

        var isSpent: Bool { rule.count.map { acted >= $0 } ?? false }

        var refuses: Bool {
            if case .refuse = plan.start {
                true
            } else {
                false
            }
        }

        func write(to json: inout JSONWriter) {
            json.object { json in
                rule.writeFields(to: &json)
                json.member("added_at", addedAt)
                json.member("matched", matched)
                json.member("acted", acted)
            }
        }
    }

    struct Hit {
        let rule: String
        let serial: UInt64
        let plan: WirePlan
        var remembered: Response?
        var remembersAs: String?
    }

    private(set) var entries: [Entry] = []
    private let random: SeededRandom
    private var lastSerial: UInt64 = 0
    static let mostRules = 1000

    init(random: SeededRandom) {
        self.random = random
    }

    var isEmpty: Bool { entries.isEmpty }

    /// Adds a rule after the existing ones. Throws an error if it is invalid.
    mutating func add(_ rule: WireRule, at now: Instant) throws(SettingError) -> Entry {
        var rule = rule
        let plan = try WirePlan(rule)
        guard entries.count < Self.mostRules else {
            throw SettingError("there are already \(Self.mostRules) rules: remove some first")
        }

        if rule.id.isEmpty {
            rule.id = freeID()
        }

        guard entry(rule.id) == nil else {
            throw SettingError(
                "there is already a rule \(JSONValue.string(rule.id).shownInErrors)",
                field: "id"
            )
        }

        lastSerial += 1
        let entry = Entry(
            rule: rule,
            plan: plan,
            serial: lastSerial,
            addedAt: now,
            random: random.fork("rule \(lastSerial)")
        )

        entries.append(entry)
        return entry
    }

    private func freeID() -> String {
        var number = lastSerial + 1
        while entry("rule-\(number)") != nil {
            number += 1
        }
        return "rule-\(number)"
    }

    func entry(_ id: String) -> Entry? {
        entries.first { $0.rule.id == id }
    }

    mutating func remove(_ id: String) -> Entry? {
        entries.firstIndex { $0.rule.id == id }.map { entries.remove(at: $0) }
    }

    mutating func remove(serial: UInt64) -> Entry? {
        entries.firstIndex { $0.serial == serial }.map { entries.remove(at: $0) }
    }

    /// Returns true if a rule closes the port of an agent, or of a service instance.
    func refuses(_ agent: String, isInstance: Bool = false) -> Bool {
        entries.contains { $0.refuses && $0.rule.match.concerns(agent, isInstance: isInstance) }
    }

    /// Returns the rule that applies to the request, or nil.
    ///
    /// - Parameter serial: The only rule to try; nil for all.
    mutating func hit(
        _ request: Request,
        agent: String,
        isInstance: Bool = false,
        at now: Instant,
        only serial: UInt64? = nil
    ) -> Hit? {
        let facts = RequestFacts(
            method: request.method.name,
            path: request.path,
            query: request.query,
            agent: agent,
            client: request.remoteAddress,
            token: .secret(request.sentToken)
        )

        for index in entries.indices where !entries[index].refuses && !entries[index].isSpent {
            if let serial, entries[index].serial != serial {
                continue
            }

            guard entries[index].rule.match.concerns(agent, isInstance: isInstance),
                entries[index].rule.match.matches(facts)
            else {
                continue
            }

            entries[index].matched += 1
            guard entries[index].matched > entries[index].rule.after,
                entries[index].random.chance(entries[index].rule.probability)
            else {
                continue
            }

            return act(index, request, at: now)
        }

        return nil
    }

    private mutating func act(_ index: Int, _ request: Request, at now: Instant) -> Hit? {
        let plan = entries[index].plan
        var hit = Hit(rule: entries[index].rule.id, serial: entries[index].serial, plan: plan)
        if case .limit(let rate, _) = plan.start {
            let client = Request.host(of: request.remoteAddress)
            if entries[index].limiter.admits(client, perSecond: rate, at: now) {
                return nil
            }
        }

        if plan.repeatsAnswers {
            let key = WireMemory.key(of: request)
            hit.remembered = entries[index].memory[key]
            if hit.remembered == nil {
                hit.remembersAs = key
            }
        }

        if hit.remembersAs == nil {
            entries[index].acted += 1
        }

        return hit
    }

    mutating func remember(_ response: Response, as key: String, serial: UInt64) {
        guard let index = entries.firstIndex(where: { $0.serial == serial }) else { return }
        entries[index].memory.keep(response, for: key)
    }
}

/// The first response to each request that a rule has seen, for `staleResponse`. Bounded in count and size.
struct WireMemory {
    private var answers: [String: Response] = [:]
    private var bytes = 0
    private static let mostAnswers = 1024
    private static let mostBytes = 16 << 20

    /// A key that is equal for requests that differ only in their blocking parameters.
    static func key(of request: Request) -> String {
        let parameters = request.query.pairs.filter {
            $0.name != "index" && $0.name != "wait" && $0.name != "hash"
        }
        return request.method.name + " " + request.rawPath + "?" + QueryParameters(pairs: parameters).encoded + " "
            + TokenMark(request.sentToken).text
    }

    subscript(key: String) -> Response? { answers[key] }

    mutating func keep(_ response: Response, for key: String) {
        guard answers[key] == nil,
            answers.count < Self.mostAnswers,
            response.status.code < 500
        else {
            return
        }
        guard bytes + response.body.count <= Self.mostBytes else { return }

        bytes += response.body.count
        answers[key] = response
    }
}

/// A rate limiter with a token bucket for each client. A bucket holds one second's worth of requests.
struct WireLimiter {
    private var buckets: [Substring: (left: Int64, at: Instant)] = [:]
    /// The maximum number of buckets. Beyond it, all buckets are reset, which limits the memory.
    private static let mostClients = 4096
    private static let cost: Int64 = 1_000_000_000

    mutating func admits(_ client: Substring, perSecond rate: Int, at now: Instant) -> Bool {
        guard rate > 0 else { return false }

        let full = Int64(rate) * Self.cost
        if buckets.count >= Self.mostClients, buckets[client] == nil {
            buckets = [:]
        }

        var (left, at) = buckets[client] ?? (full, now)
        let (gain, overflow) = (now - at).nanoseconds.multipliedReportingOverflow(by: Int64(rate))
        left = overflow ? full : min(full, left &+ max(0, gain))
        at = now
        let admits = left >= Self.cost
        buckets[client] = (admits ? left - Self.cost : left, at)
        return admits
    }
}
