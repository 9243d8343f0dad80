// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A thread of a traced program. Its extensions handle the system calls, while the thread is stopped.
final class Tracee {
    private enum State {
        /// The deadline is that of an interrupted call, which the kernel is about to start again.
        case running(restartDeadline: Instant?)
        /// It is stopped before a call.
        case atEntry(restartDeadline: Instant?)
        /// The kernel performs a call, and will stop the thread again.
        case inCall(PendingCall)
        /// The same, after the tracer has interrupted the call at its deadline.
        case expiring(PendingCall)
        /// It is stopped after a call, or after another one in its place.
        case atExit

        func leads(to next: Self) -> Bool {
            switch (self, next) {
            case (.running, .running), (.running, .atEntry), (.atEntry, .running), (.atEntry, .inCall): true
            case (.inCall, .inCall), (.inCall, .expiring), (.atExit, .running): true
            // An exec or an exit ends any state.
            case (_, .atExit): true
            default: false
            }
        }
    }

    let id: pid_t
    let process: TracedProcess
    let status: ThreadStatus
    /// The private futex of its latest stop, if that has begun a wait.
    var futex: Int?
    /// True if it was seen asleep in that wait, and nothing can have woken it since. `IdleDetector` then skips it.
    var isParked = false
    /// The CPU time of its process when `IdleDetector` has last read its state, and found it asleep.
    var cpuTimeWhenAsleep: Duration?
    var yields = BusyWait()
    /// True while it waits for the child of `vfork`.
    var awaitsChild = false

    /// The registers at the start of the current call.
    private var registers = tracer_registers()
    private var state = State.running(restartDeadline: nil) {
        didSet {
            if !oldValue.leads(to: state) {
                tracer.abort("the tracer has lost track of a thread of \(name), which is a bug in fake-consul")
            }
        }
    }
    /// The signals that have arrived during an injected call, and those that were sent again since.
    private var heldSignals: [siginfo_t] = []
    private var resentSignals: [siginfo_t] = []

    init(_ id: pid_t, of process: TracedProcess) {
        self.id = id
        self.process = process
        status = ThreadStatus(id)
    }

    var program: TracedProgram { process.program }
    var tracer: Tracer { process.program.tracer }
    var kernel: Kernel { process.kernel }
    var clock: SharedClock { process.kernel.clock }
    /// The ID that the program sees.
    var visibleID: pid_t { status.field("NSpid")?.split(separator: "\t").last.flatMap { pid_t($0) } ?? id }
    /// The name of its process, for messages.
    var name: String { ThreadStatus(process.id).field("Name") ?? "a program" }
    var callNumber: Int { tracer_number(&registers) }
    var summary: String {
        "the thread \(GoQuote.quote(status.field("Name") ?? "")) of \(name), last seen in \(SystemCall.name(of: callNumber)),"
    }

    /// True for a JVM that uses its optimizing compiler.
    var isDefaultJVM: Bool {
        guard name == "java" else { return false }

        let settings = ["cmdline", "environ"].flatMap { (try? Files.read("/proc/\(id)/\($0)")) ?? [] }
        return !String(decoding: settings, as: UTF8.self).contains("TieredStopAtLevel")
    }

    /// The first argument of most calls.
    var descriptor: Int32 { int(0) }

    /// The call that the kernel is performing, if the tracer waits for its end.
    var pending: PendingCall? {
        switch state {
        case .inCall(let call), .expiring(let call): call
        case .running, .atEntry, .atExit: nil
        }
    }

    private var isAtEntry: Bool { if case .atEntry = state { true } else { false } }

    private var restartDeadline: Instant? {
        switch state {
        case .running(let deadline), .atEntry(let deadline): deadline
        case .inCall, .expiring, .atExit: nil
        }
    }

    /// An argument of the current call.
    subscript(index: Int) -> Int { tracer_argument(&registers, index) }

    /// Returns an argument of C's type `int`.
    func int(_ index: Int) -> Int32 {
        Int32(truncatingIfNeeded: self[index])
    }

    /// Records a feature without which an exam is inconclusive, and returns the error for the program.
    func unsupported(_ feature: String) -> SystemError {
        let text = "\(name) uses \(feature), which virtual time doesn't support: turn that off, or pass -real-time"
        tracer.recordGap(text)
        tracer.record(.refusedCall, text)
        return SystemError(ENOSYS)
    }

    /// Records a feature that many programs can do without, and returns the error for the program.
    func deny(_ feature: String, with error: Int32) -> SystemError {
        let text = "\(name) was denied \(feature), which virtual time doesn't permit: if it needs that, pass -real-time"
        tracer.recordNote(text)
        tracer.record(.refusedCall, text)
        return SystemError(error)
    }

    // MARK: Stops

    /// ESRCH means that the thread has been killed, which its next event reports. Any other error ends the run.
    private func ptrace(_ request: __ptrace_request, address: Int = 0, _ data: Int = 0) throws(Tracer.ThreadGone) {
        let result = systemCall(SYS_ptrace, Int(request.rawValue), Int(id), address, data)
        guard result < 0 else { return }

        if result != -ESRCH {
            let reason = SystemError(Int32(-result)).message
            tracer.abort("the ptrace request \(request.rawValue) for \(name) has failed (\(reason)): pass -real-time")
        }
        throw Tracer.ThreadGone()
    }

    /// Makes a request that reads or writes a value, and returns that.
    @discardableResult
    private func ptrace<Value>(_ request: __ptrace_request, with value: Value) throws -> Value {
        var value = value
        try withUnsafeMutablePointer(to: &value) { try ptrace(request, Int(bitPattern: $0)) }
        return value
    }

    private func readResult() throws -> Int {
        var current = try ptrace(PTRACE_GETREGS, with: registers)
        return tracer_result(&current)
    }

    /// Returns the new thread after `clone`, or the former ID of this one after `exec`.
    func eventThread() throws -> pid_t {
        pid_t(try ptrace(PTRACE_GETEVENTMSG, with: 0))
    }

    func resume(signal: Int32 = 0) throws {
        for info in heldSignals.takeAll() {
            resentSignals.append(info)
            systemCall(SYS_tgkill, Int(process.id), Int(id), Int(info.si_signo))
        }
        try ptrace(pending == nil ? PTRACE_CONT : PTRACE_SYSCALL, Int(signal))
    }

    /// Leaves the thread stopped until SIGCONT.
    func awaitContinue() throws {
        try ptrace(PTRACE_LISTEN)
    }

    func deliver(_ signal: Int32) throws {
        if let index = resentSignals.firstIndex(where: { $0.si_signo == signal }) {
            try ptrace(PTRACE_SETSIGINFO, with: resentSignals.remove(at: index))
        }
        if restartDeadline != nil, status.hasHandler(for: signal) {
            state = .running(restartDeadline: nil)
        }
        try resume(signal: signal)
    }

    /// Releases the closure of a pending call, which refers to the thread.
    func exited() {
        state = .atExit
    }

    // MARK: System calls

    func beginCall() throws {
        registers = try ptrace(PTRACE_GETREGS, with: registers)
        state = .atEntry(restartDeadline: restartDeadline)
        tracer.log("\(id) \(SystemCall.name(of: callNumber)) \((0..<4).map { self[$0] })")

        do {
            switch try SystemCall.action(for: self) {
            case .proceed:
                state = .running(restartDeadline: nil)
                try resume()
            case .result(let result):
                try finishCall(with: result)
            case .observe(let call):
                try observe(call)
            }
        } catch let error as SystemError {
            try finishCall(with: -Int(error.code))
        }
    }

    private func observe(_ call: PendingCall) throws {
        if call.number != nil || !call.arguments.isEmpty {
            var changed = registers
            tracer_set_number(&changed, call.number.map(Int.init) ?? callNumber)
            for (index, value) in call.arguments {
                tracer_set_argument(&changed, index, value)
            }
            try ptrace(PTRACE_SETREGS, with: changed)
        }

        state = .inCall(call)
        try resume()
    }

    func endCall() throws {
        guard let call = pending else { return try resume() }

        var result = try readResult()
        var restartDeadline: Instant?
        let restart = PendingCall.Restart(rawValue: result)
        if let deadline = call.deadline, restart != nil || result == -EINTR {
            if case .expiring = state {
                result = -Int(call.error)
            } else {
                result = restart == .always ? result : call.restart.rawValue
                restartDeadline = call.restart == .always ? nil : deadline
            }
        }
        state = .atExit

        do {
            try finishCall(with: call.finish(result), restartDeadline: restartDeadline)
        } catch let error as SystemError {
            try finishCall(with: -Int(error.code))
        }
    }

    private func finishCall(with result: Int, restartDeadline: Instant? = nil) throws {
        tracer.log("\(id) returns \(result)")
        var final = registers
        tracer_set_result(&final, result)
        if isAtEntry {
            tracer_set_number(&final, -1)
        }
        if PendingCall.Restart(rawValue: result) != nil {
            // The kernel acts on this result only while it handles a signal, and none may be pending.
            try ptrace(PTRACE_INTERRUPT)
        }
        try ptrace(PTRACE_SETREGS, with: final)
        state = .running(restartDeadline: restartDeadline)
        try resume()
    }

    // MARK: Deadlines

    /// Returns the deadline for a timeout. A call that a signal without a handler has interrupted keeps its own.
    func deadline(after timeout: Duration) -> Instant {
        restartDeadline ?? clock.deadline(at: clock.time + timeout)
    }

    var deadline: Instant? {
        guard case .inCall(let call) = state, !program.isFrozen else { return nil }
        return call.deadline
    }

    /// Moves the deadline of the pending call to now.
    func makeDue() {
        guard case .inCall(var call) = state else { return }

        call.deadline = tracer.testbed.now
        state = .inCall(call)
    }

    /// Keeps the date at which the pending call ends, after the wall clock has jumped ahead by this time.
    func followWallClock(by jump: Duration) {
        guard case .inCall(var call) = state, call.followsWallClock else { return }

        call.deadline = call.deadline.map { SharedClock.roundedUp($0 - jump) }
        state = .inCall(call)
    }

    /// Makes the pending call time out.
    func expire() {
        guard let call = pending else { return }

        state = .expiring(call)
        isParked = false
        try? ptrace(PTRACE_INTERRUPT)
    }

    // MARK: Injected calls

    /// Makes the thread perform a call. The handler must then supply the result of the program's own call.
    @discardableResult
    func inject(_ number: Int32, _ arguments: Int...) throws -> Int {
        var changed = registers
        for index in 0..<6 {
            tracer_set_argument(&changed, index, index < arguments.count ? arguments[index] : 0)
        }

        if isAtEntry {
            tracer_set_number(&changed, Int(number))
            try ptrace(PTRACE_SETREGS, with: changed)
        } else {
            tracer_enter_call(&changed, Int(number), process.vdso)
            try ptrace(PTRACE_SETREGS, with: changed)
            try runToCallStop()
        }
        state = .atExit
        try runToCallStop()

        let result = try readResult()
        guard !(-4_095..<0).contains(result) else { throw SystemError(Int32(-result)) }
        return result
    }

    private func runToCallStop() throws {
        while true {
            try ptrace(PTRACE_SYSCALL)
            switch try tracer.nextStop(of: self) {
            case .callBoundary:
                return
            case .signal:
                heldSignals.append(try ptrace(PTRACE_GETSIGINFO, with: siginfo_t()))
            default:
                break
            }
        }
    }

    /// Copies bytes to the process's scratch memory for an injected call, and returns their address.
    func scratch(_ bytes: [UInt8]) throws -> Int {
        guard bytes.count < TracedProcess.scratchSize else { throw SystemError(ENOMEM) }

        try write(bytes: bytes, to: process.scratch)
        return process.scratch
    }

    // MARK: New programs

    /// Gives a program the virtual clock, scratch memory and seeded randomness, before its first instruction.
    func prepareAfterExec() throws {
        state = .atExit
        process.removePOSIXTimers()

        do {
            try runToCallStop()
            registers = try ptrace(PTRACE_GETREGS, with: registers)
            guard tracer_is_native(&registers) else { throw unsupported("32-bit code") }

            let (randomKey, vdsoKey) = (25, 33)
            let values = try auxiliaryVector()
            try writeRandomBytes(16, to: values[randomKey] ?? 0)
            process.vdso = values[vdsoKey] ?? 0
            // The first version only supplies the instruction for the injected calls.
            let first = try installVDSO(clock: 0, replacing: nil)
            process.scratch = try inject(
                SYS_mmap,
                0,
                TracedProcess.scratchSize,
                Int(PROT_READ | PROT_WRITE),
                Int(MAP_PRIVATE | MAP_ANONYMOUS),
                -1
            )
            _ = try installVDSO(clock: inject(SYS_shmat, clock.share(with: id)), replacing: first)
            try finishCall(with: 0)
        } catch let error as SystemError where error.code != ESRCH {
            tracer.settings.onSystemError(error)
            tracer.abort("\(name) cannot get the virtual clock (\(error.message)): pass -real-time")
        }
    }

    /// Reads the pairs that follow the arguments and the environment on the stack.
    private func auxiliaryVector() throws -> [Int: Int] {
        var position = tracer_stack_pointer(&registers)
        func next() throws -> Int {
            position += 8
            return try read(at: position)
        }

        while try next() != 0 {}
        while try next() != 0 {}

        var values: [Int: Int] = [:]
        while case let key = try next(), key != 0 {
            values[key] = try next()
        }
        return values
    }

    /// Overwrites the process's own copy of the kernel's vDSO, as a debugger does for a breakpoint.
    private func installVDSO(clock: Int, replacing old: [Int]?) throws -> [Int] {
        var words = [Int](repeating: 0, count: Int(TRACER_VDSO_SIZE) / 8)
        tracer_make_vdso(&words, clock)
        for (index, word) in words.enumerated() where word != old?[index] {
            try ptrace(PTRACE_POKETEXT, address: process.vdso + 8 * index, word)
        }
        return words
    }

    // MARK: Memory

    func read<Value: BitwiseCopyable>(_ type: Value.Type = Value.self, at address: Int) throws -> Value {
        try bytes(MemoryLayout<Value>.size, at: address).withUnsafeBytes { $0.loadUnaligned(as: type) }
    }

    func write<Value: BitwiseCopyable>(_ value: Value, to address: Int) throws {
        try write(bytes: [UInt8](contentOf: value), to: address)
    }

    func bytes(_ count: Int, at address: Int) throws -> [UInt8] {
        guard (0...1 << 20).contains(count) else { throw SystemError(EINVAL) }

        var bytes = [UInt8](repeating: 0, count: count)
        try bytes.withUnsafeMutableBytes { try copy(SYS_process_vm_readv, $0, address) }
        return bytes
    }

    func write(bytes: [UInt8], to address: Int) throws {
        try bytes.withUnsafeBytes { try copy(SYS_process_vm_writev, .init(mutating: $0), address) }
    }

    func path(at address: Int) throws -> String {
        String(decoding: try bytes(ofPathAt: address), as: UTF8.self)
    }

    func bytes(ofPathAt address: Int) throws -> [UInt8] {
        var text: [UInt8] = []
        while !text.contains(0), text.count < PATH_MAX {
            // No part crosses the end of a page.
            let start = address &+ text.count
            text += try bytes(256 - (start & 255), at: start)
        }
        return Array(text.prefix { $0 != 0 })
    }

    private func copy(_ call: Int32, _ buffer: UnsafeMutableRawBufferPointer, _ address: Int) throws {
        let count = tracer_copy_memory(Int(call), id, buffer.baseAddress, address, buffer.count)
        if count == -EPERM {
            reportInaccessible()
        }
        guard count == buffer.count else { throw SystemError(count < 0 ? Int32(-count) : EFAULT) }
    }

    func reportInaccessible() {
        tracer.abort("the tracer may not inspect \(name): if that changes its user, run fake-consul as that user")
    }
}

extension [UInt8] {
    init(contentOf value: some BitwiseCopyable) {
        self = Swift.withUnsafeBytes(of: value) { Array($0) }
    }
}
#endif
