// SPDX-License-Identifier: MIT

/// The wire rules of a world, in order, with their state.
struct WireRuleTable {
    struct Entry {
        let rule: WireRule
        let plan: WirePlan
        let serial: UInt64
        /// The number of requests that matched, including those that were let through.
        fileprivate(set) var matched = 0
        /// The number of requests to which the rule applied.
        fileprivate(set) var applied = 0
        /// The same number without test helpers' requests, and without those that the actions leave alone.
        fileprivate(set) var affected = 0
        /// The number of requests that the rule holds now.
        fileprivate(set) var held = 0
        /// The name of the latest earlier rule that has taken a request which this one matches.
        fileprivate(set) var shadowedBy: String?
        fileprivate var random: SeededRandom
        fileprivate var limiter = WireLimiter()
        fileprivate var responseCache = WireResponseCache()

        var isExhausted: Bool { rule.count.map { applied >= $0 } ?? false }

        var refuses: Bool {
            if case .refuse = plan.handling {
                true
            } else {
                false
            }
        }
    }

    struct Match {
        let rule: String
        let serial: UInt64
        let plan: WirePlan
        var cachedResponse: Response?
        var cacheKey: String?
        /// False if the rule's actions leave this request alone.
        var hasEffect = true
        /// True if a trigger of a schedule has produced it, instead of a rule in the table.
        var isOfScheduledTrigger = false
    }

    private(set) var entries: [Entry] = []
    private var lastSerial: UInt64 = 0

    var isEmpty: Bool { entries.isEmpty }

    /// Returns true if a rule has applied to as many requests as its count allows.
    func isExhausted(_ serial: UInt64?) -> Bool {
        entries.contains { $0.serial == serial && $0.isExhausted }
    }

    /// Adds the rule of a valid injection after the existing ones.
    mutating func add(_ rule: WireRule, random: SeededRandom) throws(FakeConsulError) -> Entry {
        let plan = try WirePlan(rule, checksValues: false)
        lastSerial += 1
        let entry = Entry(rule: rule, plan: plan, serial: lastSerial, random: random.fork("rule \(lastSerial)"))
        entries.append(entry)
        return entry
    }

    mutating func remove(serial: UInt64) -> Entry? {
        entries.firstIndex { $0.serial == serial }.map { entries.remove(at: $0) }
    }

    mutating func countHeld(_ change: Int, by serial: UInt64) {
        if let index = entries.firstIndex(where: { $0.serial == serial }) {
            entries[index].held += change
        }
    }

    /// Returns true if a rule closes the port of an agent, or of a service instance.
    func refuses(_ agent: String, isInstance: Bool = false) -> Bool {
        entries.contains { $0.refuses && $0.rule.match.appliesTo(agent, isInstance: isInstance) }
    }

    /// Counts a refused connection for the rules that close the port. Returns the name of the last one, if any.
    mutating func countRefusal(at agent: String, isInstance: Bool, isOwn: Bool) -> String? {
        var name: String?
        for index in entries.indices
        where entries[index].refuses && entries[index].rule.match.appliesTo(agent, isInstance: isInstance) {
            entries[index].matched += 1
            entries[index].applied += 1
            entries[index].affected += isOwn ? 0 : 1
            name = entries[index].rule.name
        }
        return name
    }

    /// Counts a DNS answer for the rules that stand for a single agent's slow link, and returns their total delay.
    mutating func delayDNSAnswer() -> Duration {
        var total = Duration.zero
        for index in entries.indices where entries[index].plan.isLatency {
            entries[index].matched += 1
            entries[index].applied += 1
            entries[index].affected += 1
            for delay in entries[index].plan.delays {
                total += delay.sample(from: &entries[index].random)
            }
        }
        return total
    }

    /// Returns the rules that apply to the request, in order. A final rule ends the list.
    ///
    /// - Parameter serial: The only rule to try; nil for all.
    mutating func match(
        _ request: Request,
        agent: String,
        isInstance: Bool = false,
        at now: Instant,
        only serial: UInt64? = nil
    ) -> [Match] {
        let context = RequestContext(
            method: request.method.name,
            path: request.path,
            query: request.query,
            agent: agent,
            client: request.remoteAddress,
            token: .secret(request.sentToken),
            contents: request
        )

        var matches: [Match] = []
        for index in entries.indices where !entries[index].refuses && !entries[index].isExhausted {
            if let serial, entries[index].serial != serial {
                continue
            }

            guard entries[index].rule.match.appliesTo(agent, isInstance: isInstance),
                entries[index].rule.match.matches(context)
            else {
                continue
            }

            if let last = matches.last, last.plan.isFinal {
                entries[index].shadowedBy = last.rule
                continue
            }

            entries[index].matched += 1
            guard entries[index].matched > entries[index].rule.after,
                entries[index].random.chance(entries[index].rule.probability),
                let match = apply(index, request, at: now)
            else {
                continue
            }

            matches.append(match)
        }

        return matches
    }

    private mutating func apply(_ index: Int, _ request: Request, at now: Instant) -> Match? {
        let plan = entries[index].plan
        var match = Match(rule: entries[index].rule.name, serial: entries[index].serial, plan: plan)
        if case .limit(let rate, _) = plan.handling {
            let client = Request.host(of: request.remoteAddress)
            if entries[index].limiter.admits(client, perSecond: rate, at: now) {
                return nil
            }
        }

        if plan.repeatsResponses {
            let key = WireResponseCache.key(of: request)
            match.cachedResponse = entries[index].responseCache[key]
            if match.cachedResponse == nil {
                match.cacheKey = key
            }
        }

        if match.cacheKey == nil {
            let blocks = request.blockingIndex != nil || request.query.has("hash")
            let onlyInterrupts = plan.interrupt != nil && entries[index].rule.actions.count == 1
            entries[index].applied += 1
            match.hasEffect = blocks || !onlyInterrupts
            entries[index].affected += match.hasEffect && !request.isOwn ? 1 : 0
        } else {
            match.hasEffect = false
        }

        return match
    }

    mutating func cache(_ response: Response, as key: String, serial: UInt64) {
        guard let index = entries.firstIndex(where: { $0.serial == serial }) else { return }
        entries[index].responseCache.store(response, for: key)
    }
}

/// The first response to each request that a rule has seen, for `staleResponse`. Bounded in count and size.
struct WireResponseCache {
    private var responses: [String: Response] = [:]
    private var bytes = 0
    private static let maxResponses = 1024
    private static let maxBytes = 16 << 20

    /// A key that is equal for requests that differ only in their blocking parameters.
    static func key(of request: Request) -> String {
        let parameters = request.query.pairs.filter {
            $0.name != "index" && $0.name != "wait" && $0.name != "hash"
        }
        return request.method.name + " " + request.rawPath + "?" + QueryParameters(pairs: parameters).encoded + " "
            + TokenFingerprint(request.sentToken).text
    }

    subscript(key: String) -> Response? { responses[key] }

    mutating func store(_ response: Response, for key: String) {
        guard responses[key] == nil,
            responses.count < Self.maxResponses,
            response.status.code < 500
        else {
            return
        }
        guard bytes + response.body.count <= Self.maxBytes else { return }

        bytes += response.body.count
        responses[key] = response
    }
}

/// A rate limiter with a token bucket for each client. A bucket holds one second's worth of requests.
struct WireLimiter {
    private var buckets: [Substring: (left: Int64, at: Instant)] = [:]
    /// The maximum number of buckets. Beyond it, all buckets are reset, which limits the memory.
    private static let maxClients = 4096
    private static let cost: Int64 = 1_000_000_000

    mutating func admits(_ client: Substring, perSecond rate: Int, at now: Instant) -> Bool {
        guard rate > 0 else { return false }

        let full = Int64(rate) * Self.cost
        if buckets.count >= Self.maxClients, buckets[client] == nil {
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
