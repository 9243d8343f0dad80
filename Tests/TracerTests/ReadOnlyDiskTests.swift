// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTracer
@testable import Scenarios

/// Runs scripts without namespaces, in a folder of the user's that has `file`, `folder/inner` and `link`.
@Suite(.enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"))
struct ReadOnlyDiskTests {
    private let folder = TemporaryDirectory()
    private let path: String

    private static let attributeCalls: [String] = [
        "chmod", "fchmod", "fchmodat", "fchmodat2", "chown", "lchown", "fchown", "fchownat", "setxattr", "lsetxattr",
        "fsetxattr", "setxattrat", "removexattr", "lremovexattr", "fremovexattr", "removexattrat", "file_setattr",
    ]

    init() throws {
        let realPath = Files.realPath(of: folder.path)
        path = try require(realPath)
        try Files.makeDirectories(path + "/folder", mode: 0o755)
        folder.write(Array("old".utf8), to: "file")
        folder.write(Array("old".utf8), to: "folder/inner")
        _ = symlink("file", path + "/link")
    }

    private func run(_ script: String, usesLandlock: Bool = true, variables: [String] = []) -> String {
        var run = TracedRun()
        run.usesNamespaces = false
        run.usesLandlock = usesLandlock
        let probe = "PROBE=" + Bundle.main.bundlePath + "/TracerProbe"
        return TracedRun.runScript("cd \(path); " + script, variables: variables + [probe], with: run)
    }

    /// Any change of a file or a folder sets its `ctime`.
    private var state: [String] {
        ["", "/file", "/folder", "/folder/inner", "/link"].map { name in
            var status = stat()
            lstat(path + name, &status)
            return "\(name) \(status.st_mode) \(status.st_size) \(status.st_nlink) \(changeTime(of: status))"
        }
    }

    private func changeTime(of status: stat) -> timespec {
        #if os(Linux)
        status.st_ctim
        #else
        status.st_ctimespec
        #endif
    }

    @Test(
        arguments: [
            ("echo new > file", "file"), ("echo new >> link", "file"), ("echo > added", "added"),
            ("rm file", "file"), ("rm link", "link"), ("rm -r folder", "folder/inner"), ("mkdir added", "added"),
            ("mkfifo added", "added"), ("ln -s file added", "added"), ("mv file added", "file"),
            ("mv file $TMPDIR", "file"), ("echo > $TMPDIR/a; mv $TMPDIR/a file", "file"),
            ("touch file", "file"), ("touch -h link", "link"), ("chmod 0 folder", "folder"),
            ("ln -s $PWD/file $TMPDIR/a; echo new > $TMPDIR/a", "file"),
            ("ln -s $PWD/added $TMPDIR/a; echo new > $TMPDIR/a", "added"),
            ("ln -s $PWD/folder $TMPDIR/a; rm $TMPDIR/a/../file", "file"),
            ("ln -s $PWD/file $TMPDIR/a; chmod 0 $TMPDIR/a", "file"),
            ("ln file $TMPDIR/a; echo new > $TMPDIR/a", "file"),
            ("exec 3< file; echo new > /dev/fd/3", "file"), ("cd folder; rm /proc/self/cwd/inner", "folder/inner"),
            (#"echo > "$(printf 'a\377')""#, "a\u{fffd}"), ("$PROBE refused_changes", "file"),
        ] as [(script: String, file: String)],
        [true, false]
    )
    func change_isRefused_andNamed(change: (script: String, file: String), usesLandlock: Bool) {
        let before = state
        let output = run(change.script, usesLandlock: usesLandlock)
        expect(output, contains: "a program could not change \(path)/\(change.file),")
        expect(!output.contains("FAILS("), output)
        expectEqual(state, before)
    }

    @Test(arguments: attributeCalls)
    func attribute_isReadOnly(call: String) {
        expect(run("$PROBE \(call) file"), hasPrefix: "ok\na program could not change \(path)/file, because")
    }

    @Test func programsOwnTemporaryFolder_isReadOnly() {
        expect(run("rm $TMPDIR/file", variables: ["TMPDIR=" + path]), contains: "could not change \(path)/file,")
        expectEqual(folder.content("file"), Array("old".utf8))
    }

    @Test(
        arguments: [
            "cd $TMPDIR; mkdir -p $PWD/a b; echo > a/c; chmod 600 a/c; ln a/c b/d; mv a/c b; touch b/c; rm -r a b",
            "ln -s $PWD/file $TMPDIR/a; touch -h $TMPDIR/a; rm $TMPDIR/a; cd $TMPDIR; touch -h .",
            #"cd $TMPDIR; name=$(printf 'a\377'); mkdir "$name"; echo > "$name/b""#,
            "echo > /dev/null; printf '' > /dev/stdout; printf '' > /dev/stderr; printf sh > /proc/self/comm",
            "mkdir -p folder; rm -f missing; ! { echo > missing/a || echo > ''; } 2> /dev/null",
            "! mkdir __pycache__ 2> /dev/null",
        ],
        [true, false]
    )
    func harmlessCall_getsNoRemark(script: String, usesLandlock: Bool) {
        expectEqual(run("set -e; \(script); echo ok", usesLandlock: usesLandlock), "ok")
    }

    @Test func signal_onlyReachesTheMachinesProcesses() throws {
        let users = try ChildProcess(["sleep", "9999"])
        defer { closeDescriptor(users.output) }

        let script = "exec 2> /dev/null; kill \(users.id) || kill -TERM -\(users.id) || { sleep 9 & kill $!; wait $!; }"
        expectEqual(run(script + "; echo $?"), "143")

        users.kill()
        while true {
            if let status = users.collectStatus() {
                return expectEqual(status, 128 + SIGKILL)
            }
            sched_yield()
        }
    }

    @Test func sharedMemory_takesNewFiles_untilTheRunEnds() throws {
        let name = "/dev/shm/\(UUID())"
        try Files.replace(name, with: [1], syncs: false)
        defer { unlink(name) }

        let output = run("echo new > \(name)-new; cat \(name)-new; rm \(name) 2> /dev/null")
        expect(output, hasPrefix: "new\na program could not change \(name), because")
        expectEqual(try Files.read(name), [1])
        expectNil(try Files.read(name + "-new"))
    }
}
