// SPDX-License-Identifier: MIT

import FakeConsulLibC

package struct ChildProcess {
    package let id: pid_t
    /// The pipe with the command's output, which the caller must close. -1 if the command inherits our output.
    package let output: Int32
    /// The command's process or its group, if `ExitCleanup` kills that when we end.
    private let leftover: ExitCleanup.Item?

    /// Held while a new child has copies of all our descriptors, which would delay the effect of closing one.
    package static let spawnLock = Locked(())

    /// Starts a command in its own process group. Its stdin is empty, and its stdout and stderr go to one pipe.
    /// The group is killed if this process ends before it has collected the command's status.
    ///
    /// - Parameters:
    ///   - environment: its environment variables, as `NAME=value`.
    ///   - errors: a descriptor that gets its stderr instead.
    package init(_ arguments: [String], environment: [String] = Environment.all, errors: Int32? = nil) throws(IOError) {
        let path = try Self.find(arguments.first, environment)
        let ends = try Self.makePipe()
        defer { closeDescriptor(ends.writer) }

        do throws(IOError) {
            id = try Self.spawn(
                path,
                arguments,
                environment,
                hasEmptyInput: true,
                outputs: [ends.writer, errors ?? ends.writer],
                hasOwnGroup: true
            )
        } catch {
            closeDescriptor(ends.reader)
            throw error
        }

        output = ends.reader
        leftover = .process(-id)
        leftover.map(ExitCleanup.add)
    }

    /// Starts a command in the foreground, with our input and output.
    ///
    /// - Parameters:
    ///   - environment: its environment variables, as `NAME=value`.
    ///   - input: a descriptor that it reads instead of our input.
    ///   - outputs: the descriptors that replace its stdout and stderr; empty for ours.
    ///   - hasOwnGroup: true to start a new process group, which can't read from our terminal.
    ///   - endsWithUs: true to kill it, or its own group, if this process ends before it has collected the status.
    package init(
        inForeground arguments: [String],
        environment: [String],
        input: Int32? = nil,
        outputs: [Int32] = [],
        hasOwnGroup: Bool = false,
        endsWithUs: Bool = false
    ) throws(IOError) {
        let path = try Self.find(arguments.first, environment)
        id = try Self.spawn(path, arguments, environment, input: input, outputs: outputs, hasOwnGroup: hasOwnGroup)
        output = -1
        let target: pid_t = hasOwnGroup ? -id : id
        leftover = endsWithUs ? .process(target) : nil
        leftover.map(ExitCleanup.add)
    }

    /// Returns a pipe for a command's output.
    package static func makePipe() throws(IOError) -> (reader: Int32, writer: Int32) {
        do throws(SystemError) {
            let (reader, writer) = try Sockets.pipe(blocksWriter: true)
            // A process that has changed its user may open /dev/stdout.
            fchmod(writer, 0o622)
            return (reader, writer)
        } catch {
            throw IOError("pipe: \(error.message)")
        }
    }

    /// Returns the next chunk of output: empty at EOF, nil if none is available yet.
    package func read(maxBytes count: Int) -> [UInt8]? {
        Self.read(output, maxBytes: count)
    }

    package static func read(_ output: Int32, maxBytes count: Int) -> [UInt8]? {
        do throws(SystemError) {
            return try Sockets.bytes(maxBytes: count) { FakeConsulLibC.read(output, $0.baseAddress, $0.count) }
        } catch {
            return error.isWouldBlock ? nil : []
        }
    }

    /// Returns the exit status, or nil while the command runs.
    ///
    /// - Parameter status: converts the signal that terminated the command to a status. By default, as in a shell: 128
    ///   plus the signal's number.
    package func collectStatus(afterSignal status: (Int32) -> Int32 = { 128 + $0 }) -> Int32? {
        var state: Int32 = 0
        guard waitpid(id, &state, WNOHANG) == id else { return nil }

        leftover.map(ExitCleanup.forget)
        // Swift cannot import the macros of <sys/wait.h>. The low seven bits are the signal, the next byte is the
        // status.
        let signal = state & 0x7f
        return signal == 0 ? (state >> 8) & 0xff : status(signal)
    }

    /// Waits for the command to exit, and reports its exit status, or -1 after a signal. Most commands exit when they
    /// close their output. For the others, this polls with increasing delays.
    package func collect(
        on loop: EventLoop,
        delay: Duration = .milliseconds(1),
        _ completion: @escaping (_ status: Int32) -> Void
    ) {
        if let status = collectStatus(afterSignal: { _ in -1 }) {
            return completion(status)
        }
        loop.schedule(after: delay) { collect(on: loop, delay: min(delay * 2, Self.maxPollDelay), completion) }
    }

    private static let maxPollDelay = Duration.milliseconds(50)

    /// Kills the command and its children.
    package func kill() {
        Self.send(SIGKILL, to: -id)
    }

    /// - Parameter id: a process, or a process group as a negative number.
    package static func send(_ signal: Int32, to id: pid_t) {
        _ = FakeConsulLibC.kill(id, signal)
    }

    /// Finds a command like Go's `exec.LookPath`, but with the PATH of the given environment.
    package static func find(_ name: String?, _ environment: [String]) throws(IOError) -> String {
        guard let name else { throw IOError("need an executable to run") }

        if name.utf8.contains(UInt8(ascii: "/")) {
            return name
        }

        let path = environment.first { $0.hasPrefix("PATH=") }?.dropFirst(5) ?? ""
        for folder in path.split(separator: ":", omittingEmptySubsequences: false) {
            let candidate = "\(folder.isEmpty ? "." : folder)/\(name)"
            var status = stat()
            if stat(candidate, &status) == 0,
                status.st_mode & S_IFMT == S_IFREG,
                access(candidate, X_OK) == 0
            {
                return candidate
            }
        }

        throw IOError("exec: \(GoQuote.quote(name)): executable file not found in $PATH")
    }

    private static func spawn(
        _ path: String,
        _ arguments: [String],
        _ environment: [String],
        input: Int32? = nil,
        hasEmptyInput: Bool = false,
        outputs: [Int32],
        hasOwnGroup: Bool
    ) throws(IOError) -> pid_t {
        var actions = Platform.emptySpawnActions
        var attributes = Platform.emptySpawnAttributes
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        var flags = POSIX_SPAWN_SETSIGMASK

        if let input {
            posix_spawn_file_actions_adddup2(&actions, input, 0)
        } else if hasEmptyInput {
            posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        }

        for (output, stream) in zip(outputs, [STDOUT_FILENO, STDERR_FILENO]) {
            posix_spawn_file_actions_adddup2(&actions, output, stream)
        }

        if hasOwnGroup {
            posix_spawnattr_setpgroup(&attributes, 0)
            flags |= POSIX_SPAWN_SETPGROUP
        }

        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        posix_spawnattr_setsigmask(&attributes, &noSignals)
        posix_spawnattr_setflags(&attributes, Int16(flags))
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }

        let argv = arguments.map { strdup($0) }
        let variables = environment.map { strdup($0) }
        defer {
            for text in argv + variables {
                free(text)
            }
        }

        var id: pid_t = 0
        let code = spawnLock { _ in
            waitingForExec { posix_spawn(&id, path, &actions, &attributes, argv + [nil], variables + [nil]) }
        }
        guard code == 0 else { throw IOError("fork/exec \(path): \(SystemError(code).message)") }
        return id
    }

    /// Starts a child, and waits until its `exec` has closed its copies of our descriptors. On Linux, `posix_spawn`
    /// returns before that.
    ///
    /// - Returns: zero, or an error number.
    private static func waitingForExec(_ spawn: () -> Int32) -> Int32 {
        do throws(SystemError) {
            let (reader, writer) = try Sockets.pipe()
            defer { closeDescriptor(reader) }

            let code = spawn()
            closeDescriptor(writer)
            var hangUp = pollfd(fd: reader, events: Int16(POLLIN), revents: 0)
            while poll(&hangUp, 1, maxExecMilliseconds) < 0, errno == EINTR {}
            return code
        } catch {
            return error.code
        }
    }

    /// Other code in the user's process may fork meanwhile, and its child may keep the pipe open.
    private static let maxExecMilliseconds: Int32 = 10_000
}

package enum Environment {
    /// Returns nil if the variable is unset or empty.
    package static subscript(name: String) -> String? {
        guard let value = getenv(name) else { return nil }
        let text = String(cString: value)
        return text.isEmpty ? nil : text
    }

    package static var all: [String] {
        var variables: [String] = []
        while let variable = environ[variables.count] {
            variables.append(String(cString: variable))
        }
        return variables
    }
}
