// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A thread of a traced program. Its extensions handle the system calls, while the thread is stopped.
final class Tracee {
    let id: pid_t
    let process: TracedProcess
    let status: ThreadStatus
    /// The call that the kernel is performing, if the tracer waits for its end.
    var pending: PendingCall?
    /// True while it waits for the child of `vfork`.
    var awaitsChild = false

    /// The registers at the start of the current call.
    private var registers = tracer_registers()
    /// True until the kernel has performed the current call, or another one in its place.
    private var isAtEntry = false
    private var isDue = false
    /// The deadline of an interrupted call that the kernel is about to start again.
    private var restartDeadline: Instant?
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
    /// The name of its process, for messages.
    var name: String { ThreadStatus(process.id).field("Name") ?? "a program" }
    var callNumber: Int { tracer_number(&registers) }

    /// An argument of the current call.
    subscript(index: Int) -> Int { tracer_argument(&registers, index) }

    /// Returns an argument of C's type `int`.
    func int(_ index: Int) -> Int32 {
        Int32(truncatingIfNeeded: self[index])
    }

    /// Makes the run inconclusive, and returns the error for the program.
    func unsupported(_ feature: String) -> SystemError {
        tracer.recordGap(
            "\(name) uses \(feature), which virtual time doesn't support: turn that off, or omit -virtual-time"
        )
        return SystemError(ENOSYS)
    }

    // MARK: Stops

    /// Fails if the thread has been killed, which the next event then reports.
    @discardableResult
    private func ptrace(_ request: __ptrace_request, address: Int = 0, _ data: Int = 0) -> Int {
        systemCall(SYS_ptrace, Int(request.rawValue), Int(id), address, data)
    }

    private var currentRegisters: tracer_registers {
        get {
            var current = tracer_registers()
            withAddress(of: &current) { ptrace(PTRACE_GETREGS, $0) }
            return current
        }
        set {
            var new = newValue
            withAddress(of: &new) { ptrace(PTRACE_SETREGS, $0) }
        }
    }

    /// The new thread after `clone`, or the former ID of this one after `exec`.
    var eventThread: pid_t? {
        var message = 0
        return withAddress(of: &message) { ptrace(PTRACE_GETEVENTMSG, $0) } == 0 ? pid_t(message) : nil
    }

    func resume(signal: Int32 = 0) {
        for info in heldSignals.takeAll() {
            resentSignals.append(info)
            systemCall(SYS_tgkill, Int(process.id), Int(id), Int(info.si_signo))
        }
        ptrace(pending == nil ? PTRACE_CONT : PTRACE_SYSCALL, Int(signal))
    }

    /// Leaves the thread stopped until SIGCONT.
    func awaitContinue() {
        ptrace(PTRACE_LISTEN)
    }

    func deliver(_ signal: Int32) {
        if let index = resentSignals.firstIndex(where: { $0.si_signo == signal }) {
            var info = resentSignals.remove(at: index)
            withAddress(of: &info) { ptrace(PTRACE_SETSIGINFO, $0) }
        }
        if restartDeadline != nil, status.hasHandler(for: signal) {
            restartDeadline = nil
        }
        resume(signal: signal)
    }

    // MARK: System calls

    func beginCall() {
        guard withAddress(of: &registers, { ptrace(PTRACE_GETREGS, $0) }) == 0 else { return }

        isAtEntry = true
        defer { restartDeadline = nil }

        do {
            switch try SystemCall.action(for: self) {
            case .proceed: resume()
            case .result(let result): finishCall(with: result)
            case .observe(let call): observe(call)
            }
        } catch {
            finishCall(throwing: error)
        }
    }

    private func observe(_ call: PendingCall) {
        if call.number != nil || !call.arguments.isEmpty {
            var changed = registers
            tracer_set_number(&changed, call.number.map(Int.init) ?? callNumber)
            for (index, value) in call.arguments {
                tracer_set_argument(&changed, index, value)
            }
            currentRegisters = changed
        }

        pending = call
        resume()
    }

    func endCall() {
        guard let call = pending.take() else { return resume() }

        var current = currentRegisters
        var result = tracer_result(&current)
        let restart = PendingCall.Restart(rawValue: result)
        if let deadline = call.deadline, restart != nil || result == -EINTR {
            if isDue {
                result = -Int(call.error)
            } else if restart != .always {
                result = call.restart.rawValue
            }
            restartDeadline = isDue || call.restart == .always ? nil : deadline
        }
        isDue = false
        isAtEntry = false

        do {
            finishCall(with: try call.finish(result))
        } catch {
            finishCall(throwing: error)
        }
    }

    private func finishCall(throwing error: any Error) {
        // Any other error means that the thread is gone.
        if let error = error as? SystemError {
            finishCall(with: -Int(error.code))
        }
    }

    private func finishCall(with result: Int) {
        var final = registers
        tracer_set_result(&final, result)
        if isAtEntry {
            tracer_set_number(&final, -1)
        }
        if PendingCall.Restart(rawValue: result) != nil {
            // The kernel acts on this result only while it handles a signal, and none may be pending.
            ptrace(PTRACE_INTERRUPT)
        }
        currentRegisters = final
        resume()
    }

    // MARK: Deadlines

    /// Returns the deadline for a timeout. A call that a signal without a handler has interrupted keeps its own.
    func deadline(after timeout: Duration) -> Instant {
        restartDeadline ?? tracer.clock.deadline(at: tracer.clock.time + timeout)
    }

    var deadline: Instant? { isDue || program.isFrozen ? nil : pending?.deadline }

    /// Makes the pending call time out.
    func expire() {
        isDue = true
        ptrace(PTRACE_INTERRUPT)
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
            currentRegisters = changed
        } else {
            tracer_enter_call(&changed, Int(number), process.vdso)
            currentRegisters = changed
            try runToCallStop()
        }
        isAtEntry = false
        try runToCallStop()

        changed = currentRegisters
        let result = tracer_result(&changed)
        guard !(-4_095..<0).contains(result) else { throw SystemError(Int32(-result)) }
        return result
    }

    private func runToCallStop() throws {
        while true {
            ptrace(PTRACE_SYSCALL)
            switch try tracer.nextStop(of: self) {
            case .callBoundary:
                return
            case .signal:
                var info = siginfo_t()
                withAddress(of: &info) { ptrace(PTRACE_GETSIGINFO, $0) }
                heldSignals.append(info)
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
    func prepareAfterExec() {
        pending = nil
        isAtEntry = false
        isDue = false
        process.removePOSIXTimers()

        do {
            try runToCallStop()
            registers = currentRegisters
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
            _ = try installVDSO(clock: inject(SYS_shmat, tracer.clock.share(with: id)), replacing: first)
            finishCall(with: 0)
        } catch let error as SystemError where error.code != ESRCH {
            tracer.abort("\(name) cannot get the virtual clock (\(error.message)): omit -virtual-time")
        } catch {
            // It has been killed.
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
            let result = ptrace(PTRACE_POKETEXT, address: process.vdso + 8 * index, word)
            guard result == 0 else { throw SystemError(Int32(-result)) }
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
        var text: [UInt8] = []
        while !text.contains(0), text.count < PATH_MAX {
            // No part crosses the end of a page.
            let start = address &+ text.count
            text += try bytes(256 - (start & 255), at: start)
        }
        return String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
    }

    private func copy(_ call: Int32, _ buffer: UnsafeMutableRawBufferPointer, _ address: Int) throws {
        var local = iovec(iov_base: buffer.baseAddress, iov_len: buffer.count)
        var remote = iovec(iov_base: UnsafeMutableRawPointer(bitPattern: address), iov_len: buffer.count)
        let count = withAddress(of: &local) { local in
            withAddress(of: &remote) { systemCall(call, Int(id), local, 1, $0, 1) }
        }

        if count == -EPERM {
            reportInaccessible()
        }
        guard count == buffer.count else { throw SystemError(count < 0 ? Int32(-count) : EFAULT) }
    }

    func reportInaccessible() {
        tracer.abort("the tracer may not inspect \(name): if that changes its user, run the exam as that user")
    }
}

extension [UInt8] {
    init(contentOf value: some BitwiseCopyable) {
        self = Swift.withUnsafeBytes(of: value) { Array($0) }
    }
}
#endif
