// SPDX-License-Identifier: MIT

/// The recorded inputs of a world.
package struct Recording {
    /// The first bytes of a new recording, with the number of its format.
    static let magic: [UInt8] = VersionedFormat.recording.header

    var origin: WorldOrigin
    /// Each input with its virtual time and the trace's hash before it.
    private(set) var inputs: [(time: Instant, hash: UInt64, input: Input)] = []
    let version: BinaryVersion

    /// Reads a recording of any version. An incomplete end is ignored, because the process that wrote it may have been
    /// killed.
    ///
    /// - Throws: `FakeConsulError` if the bytes are not a recording, have a newer format, or are corrupt.
    package init(_ bytes: [UInt8]) throws(FakeConsulError) {
        let header: (length: Int, versions: ClosedRange<BinaryVersion>)
        do throws(FormatError) {
            header = try VersionedFormat.recording.readHeader(of: bytes)
        } catch {
            throw FakeConsulError(error.message)
        }

        var start: WorldOrigin?
        var version = header.versions.upperBound
        var inputs = inputs
        do throws(FormatError) {
            _ = try LogFrames.read(bytes, from: header.length) { (record, _) throws(FormatError) in
                // Two versions share one number. An origin of the older one is never valid in the newer one, because
                // the first byte of its start time is where the newer one has a Boolean.
                if start == nil, version != header.versions.lowerBound,
                    (try? WorldOrigin(binaryEncoding: record, version: version)) == nil
                {
                    version = header.versions.lowerBound
                }

                var reader = BinaryReader(record, version: version)
                if start == nil {
                    start = try reader.value(WorldOrigin.self)
                }

                while !reader.isAtEnd {
                    let pause = Duration.nanoseconds(Int64(clamping: try reader.uint()))
                    let time = (inputs.last?.time ?? start?.now ?? Instant(nanoseconds: 0)) + pause
                    inputs.append((time, try reader.fixed(), try reader.value()))
                }
            }

            guard let start else { throw FormatError("it ends before its first input") }
            origin = start
        } catch {
            throw Self.corruptionError(error)
        }

        self.version = version
        self.inputs = inputs
    }

    /// True if another release of fake-consul has made the recording. That release may have simulated differently.
    package var isOfOtherRelease: Bool { version != .current || origin.version != ProjectVersion.number }

    func plans() throws(FakeConsulError) -> [AgentPlan] {
        try origin.plan().world.agents + joinedPlans()
    }

    /// The plans of agents in processes of their own, in the order in which they joined, without their data.
    func joinedPlans() throws(FakeConsulError) -> [AgentPlan] {
        var plans: [AgentPlan] = []
        for var record in joined {
            record.data = AgentData()
            let plan: AgentPlan
            do throws(FormatError) {
                plan = try record.plan()
            } catch {
                throw Self.configurationError(error)
            }

            if !plans.contains(where: { $0.identity.isSameNode(as: plan.identity) }) {
                plans.append(plan)
            }
        }

        return plans
    }

    private var joined: [AgentRecord] {
        inputs.flatMap { (_, _, input) -> [AgentRecord] in
            if case .processJoined(_, let agents) = input {
                return agents
            }
            if case .checkpoint(let saved?) = input {
                return saved.agents.map(\.record)
            }

            return []
        }
    }

    /// The management token in the recorded configuration; empty if there is none.
    package func managementToken() throws(FakeConsulError) -> String {
        try plans().first?.configuration.acl.tokens.initialManagement ?? ""
    }

    /// The reason why the recording may lack the end of its run; nil if it is complete.
    package var truncation: String? {
        guard case .end(let reason)? = inputs.last?.input else {
            return "the recording has no end: the file is truncated, or its process was killed or is still running"
        }
        guard reason.hasPrefix(Recorder.sizeLimitPrefix) else { return nil }
        return "the recording ends early (\(reason)): raise -sim-record-limit"
    }

    /// True if the simulation has copied a real datacenter.
    package var isOfCopy: Bool {
        (joined.first?.configuration ?? origin.configuration).copy != nil
    }

    /// The recorded release may have accepted a configuration that this one rejects.
    static func configurationError(_ error: FormatError) -> FakeConsulError {
        FakeConsulError("the recording can't be replayed: \(error.message)")
    }

    static func corruptionError(_ error: FormatError) -> FakeConsulError {
        FakeConsulError("the recording is corrupt: \(error.message)")
    }
}

/// The options for a recording, and its output.
package struct RecordingTarget {
    /// The size in bytes at which a recording ends.
    var limit = 256 << 20
    /// True to keep the secrets of ACL tokens as they are.
    var keepsTokens = false
    /// Appends bytes to the recording, or overwrites it when a new one starts. Returns the error, or nil.
    let write: (_ bytes: [UInt8], _ isNew: Bool) -> String?
}

/// Records every input of a world before it takes effect.
///
/// Each input is stored with the virtual time and the trace's hash, so that a replay detects the first difference.
final class Recorder {
    private let target: RecordingTarget
    var cluster: Cluster
    /// Nil to keep tokens.
    private var mask: TokenMask?
    private var batch = BinaryWriter()
    private var lastTime: Instant
    private var size = 0
    private var hasEnded = false

    private static let batchSize = 1 << 16
    fileprivate static let sizeLimitPrefix = "size limit of "

    init(_ plan: WorldPlan, _ target: RecordingTarget, of cluster: Cluster) {
        self.target = target
        self.cluster = cluster
        lastTime = cluster.now
        mask = target.keepsTokens ? nil : TokenMask()
        let origin = WorldOrigin(plan, now: cluster.now)
        let masked = mask?.masked(origin) ?? origin

        // Set this after masking the origin, because the servers already know its tokens.
        mask?.isGenerated = { [weak self] secret in
            guard let cluster = self?.cluster else { return false }
            return secret == cluster.simulationToken || cluster.providedTokens[secret] != nil
                || cluster.serverAgents.contains { $0.server?.store.acl.token(secret: secret) != nil }
        }
        write(masked.binaryEncoding, after: Recording.magic)
    }

    func record(_ input: @autoclosure () -> Input) {
        if hasEnded {
            return
        }

        if size + batch.bytes.count >= target.limit {
            let reason = Self.sizeLimitPrefix + "\(target.limit >> 20) MiB reached"
            end(because: reason)
            return warn(reason)
        }

        let input = input()
        add(mask?.masked(input) ?? input)

        if batch.bytes.count >= Self.batchSize {
            flush()
        }
    }

    private func add(_ input: Input) {
        batch.uint(UInt64((cluster.now - lastTime).nanoseconds))
        batch.fixed(cluster.trace.value)
        batch.value(input)
        lastTime = cluster.now
    }

    func flush() {
        if batch.bytes.isEmpty || hasEnded {
            return
        }
        write(batch.bytes)
        batch = BinaryWriter()
    }

    func end(because reason: String = "the simulation was stopped") {
        if hasEnded {
            return
        }
        add(.end(reason))
        flush()
        hasEnded = true
    }

    private func write(_ record: [UInt8], after start: [UInt8] = []) {
        var bytes = start
        LogFrames.append(record, to: &bytes)
        size += bytes.count
        guard let error = target.write(bytes, !start.isEmpty) else { return }
        hasEnded = true
        warn(error)
    }

    private func warn(_ reason: String) {
        guard let agent = cluster.agents.first else { return }
        cluster.log(
            .warn,
            AgentLog.Line("agent", "Recording stopped", ["reason": reason]),
            of: agent
        )
    }
}
