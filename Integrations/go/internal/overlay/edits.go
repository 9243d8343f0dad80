// SPDX-License-Identifier: MIT

package overlay

import "runtime"

// An Edit gives simulation tests one property that stock Go lacks.
type Edit struct {
	Reason string
	// Test is a test of the package consulsim that fails without the edit. `Integrations/test-go BINARY GO_VERSION edits`
	// checks that for all edits. Together, these tests are the self-test for a new release of Go.
	Test    string
	changes []change
}

// A change replaces the match of a regular expression in one file of the standard library. It never adds a line, so
// that stack traces stay correct.
type change struct {
	file, pattern, replacement string
	everyMatch                 bool   // otherwise, there must be exactly one
	movedTo                    string // replaces file in the releases that lack that
}

func replace(file, pattern, replacement string) change {
	return change{file: file, pattern: pattern, replacement: replacement}
}

func replaceAll(file, pattern, replacement string) change {
	return change{file: file, pattern: pattern, replacement: replacement, everyMatch: true}
}

// orIn names the file to which a later release has moved the code.
func (c change) orIn(file string) change {
	c.movedTo = file
	return c
}

// prepend inserts a statement at the start of the function whose declaration begins with the pattern.
func prepend(file, function, statement string) change {
	return replace(file, `(?m)^func `+function+`\(.*\{$`, "$0 "+statement+";")
}

// Edits lists all changes to the standard library. The names that begin with "sim" are declared in the folder _std.
// No edit has an effect outside the process of a run.
var Edits = []Edit{
	// Time

	{
		Reason: "Virtual time must pass while a goroutine waits for a mutex, or for a channel from before the run.",
		Test:   "TestMutexHeldAcrossRequest",
		changes: []change{
			prepend("runtime/runtime2.go", `\(w waitReason\) isIdleInSynctest`, "if simIsIdle(w) { return true }"),
		},
	},
	{
		Reason: "A mutex lets its oldest waiter go first after a millisecond, which must be virtual time.",
		Test:   "TestMutexIsFairInVirtualTime",
		changes: []change{
			prepend("runtime/sema.go", `internal_sync_nanotime`, "if b := simBubble(); b != nil { return b.now }"),
		},
	},
	{
		Reason: "Packages that read the clock in their initialization, often for a random seed, must get the run's start.",
		Test:   "TestSeedDecides/initialization",
		changes: []change{
			prepend("runtime/time.go", `time_runtimeNow`, "if simInitializing { return simStart, 0, 0 }"),
			replace("runtime/proc.go", `\bclose\((main_init_done|mainInitDoneChan)\)`, "$0; simInitializing = false"),
		},
	},
	{
		Reason:  "The test's setup must see the date of the run's start. Its timeouts need the real monotonic clock.",
		Test:    "TestSetupSeesTheStart",
		changes: []change{replace("runtime/time.go", `(?m)^\treturn time_now\(\)`, "if simSeed != 0 { return simStart, 0, nanotime() }; $0")},
	},

	// Randomness

	{
		Reason: "The seed must decide the order of maps.",
		Test:   "TestSeedDecides/map",
		changes: []change{
			replace("runtime/rand.go", `globalRand\.state\.Init\(\*seed\)`, "simSeedHashes(seed); $0"),
			// Go 1.26 has drawn the heap's address by then, except with -race. That must not change the keys.
			replace("runtime/proc.go", `(?m)^\t(alginit|maps\.AlgInit)\(\)`, "simReseedHashes(); $0"),
			prepend("runtime/rand.go", `rand`, "if simSeed != 0 { return simRandOfInstant() }"),
		},
	},
	{
		Reason:  "The seed must decide which of the ready cases a select picks.",
		Test:    "TestSeedDecides/select",
		changes: []change{replace("runtime/select.go", `\bcheaprandn\(`, "simCheapRandN(")},
	},
	{
		Reason:  "The seed must decide the order of timers that are due at the same time.",
		Test:    "TestSeedDecides/timers",
		changes: []change{replace("runtime/time.go", `\bcheaprand\(\)`, "simCheapRand()")},
	},
	{
		Reason: "math/rand, temporary files and the resolver need a seeded stream, unlike maps.",
		Test:   "TestRandomNumbersDiffer",
		changes: []change{
			replace("math/rand/rand.go", `runtime_rand runtime\.rand\b`, "runtime_rand runtime.simRand"),
			replace("math/rand/v2/rand.go", `runtime_rand runtime\.rand\b`, "runtime_rand runtime.simRand"),
			replace("net/dnsclient.go", `runtime_rand runtime\.rand\b`, "runtime_rand runtime.simRand"),
			replace("os/tempfile.go", `runtime_rand runtime\.rand\b`, "runtime_rand runtime.simRand"),
		},
	},
	{
		Reason: "The seed must decide crypto/rand, from which programs take their UUIDs.",
		Test:   "TestSeedDecides/crypto",
		changes: []change{
			prepend("crypto/internal/sysrand/rand.go", `Read`, "if simRead(b) { return }"),
		},
	},

	// Scheduling

	{
		Reason: "A long computation or a slow system call must not let another goroutine run.",
		Test:   "TestComputationIsNotPreempted",
		changes: []change{
			prepend("runtime/proc.go", `retake`, "if now < simPreemptionOffUntil.Load() { return 0 }"),
		},
	},
	{
		Reason:  "A program that sets GOMAXPROCS must still run one goroutine at a time.",
		Test:    "TestGOMAXPROCSStaysOne",
		changes: []change{prepend("runtime/debug.go", `GOMAXPROCS`, "if simSeed != 0 { n = 0 }")},
	},
	{
		Reason: "A seed must have the same trace with -race, which otherwise shuffles the run queue.",
		Test:   "TestGoroutinesStartInOrder",
		changes: []change{
			replaceAll("runtime/proc.go", `\bif randomizeScheduler\b`, "if randomizeScheduler && simSeed == 0"),
		},
	},
	{
		Reason: "A finalizer would run outside the simulation, where using a channel of the run is a fatal error.",
		Test:   "TestFinalizersDoNotRun",
		changes: []change{
			prepend("runtime/mfinal.go", `SetFinalizer`, "if finalizer != nil && simBubble() != nil { return }"),
			prepend("runtime/mcleanup.go", `AddCleanup\[T, S any\]`, "if simBubble() != nil { return Cleanup{} }"),
		},
	},

	// Processes

	{
		Reason: "A goroutine belongs to the process that has started it.",
		Test:   "TestStoppedProcessDoesNothing",
		changes: []change{
			replace("runtime/proc.go", `\bnewg\.bubble = callergp\.bubble`, "$0; newg.simProcess = callergp.simProcess"),
		},
	},
	{
		Reason:  "So does the function of a time.AfterFunc.",
		Test:    "TestStoppedProcessDoesNothing",
		changes: []change{prepend("time/sleep.go", `AfterFunc`, "f = simBind(f)")},
	},
	{
		Reason:  "A goroutine must not continue while its process is frozen or dead.",
		Test:    "TestStoppedProcessDoesNothing",
		changes: []change{replace("runtime/proc.go", `(?m)^\tmcall\(park_m\)`, "$0; simAfterPark(gp, reason)")},
	},
	{
		Reason:  "A panic in any goroutine must fail the run, and name its process.",
		Test:    "TestFailures/panic_in_a_process",
		changes: []change{replace("runtime/panic.go", `(?m)^\tpreprintpanics\(&p\)`, "simPanic(p.arg); $0")},
	},
	{
		Reason:  "os.Exit and log.Fatal must end only the calling process.",
		Test:    "TestExitAndRestart",
		changes: []change{prepend("os/proc.go", `Exit`, "if p := simProcess(); p != nil { p.Exit(code) }")},
	},
	{
		Reason: "Each process has its own host name and PID, from which programs derive their IDs.",
		Test:   "TestProcessIdentity",
		changes: []change{
			prepend("os/sys.go", `Hostname`, "if p := simProcess(); p != nil { return p.Hostname(), nil }"),
			replace("os/exec.go", `func Getpid\(\) int \{`, "$0 if p := simProcess(); p != nil { return p.PID() };"),
		},
	},
	{
		Reason: "Each process has its own environment, with its own ACL token.",
		Test:   "TestProcessEnvironment",
		changes: []change{
			prepend("syscall/env_unix.go", `Getenv`, "if e := simEnvironment(); e != nil { return e.Getenv(key) }"),
			prepend("syscall/env_unix.go", `Setenv`, "if e := simEnvironment(); e != nil { return e.Setenv(key, value) }"),
			prepend("syscall/env_unix.go", `Unsetenv`, "if e := simEnvironment(); e != nil { return e.Unsetenv(key) }"),
			prepend("syscall/env_unix.go", `Clearenv`, "if e := simEnvironment(); e != nil { e.Clearenv(); return }"),
			prepend("syscall/env_unix.go", `Environ`, "if e := simEnvironment(); e != nil { return e.Environ() }"),
		},
	},
	{
		Reason: "A process that waits for the mutex of another one must be reported.",
		Test:   "TestSharedMutex",
		changes: []change{
			prepend("sync/mutex.go", `\(m \*Mutex\) Lock`, "m.sim().Request(); defer m.sim().Acquire()"),
			prepend("sync/mutex.go", `\(m \*Mutex\) Unlock`, "m.sim().Release()"),
			replace("sync/mutex.go", `(TryLock\(\)) bool \{`, "$1 (ok bool) { defer m.sim().AcquireIf(&ok);"),
			replaceAll("sync/rwmutex.go", `\*RWMutex\) R?Lock\(\) \{`, "$0 rw.sim().Request(); defer rw.sim().Acquire();"),
			replaceAll("sync/rwmutex.go", `\*RWMutex\) R?Unlock\(\) \{`, "$0 rw.sim().Release();"),
			replaceAll("sync/rwmutex.go", `(TryR?Lock\(\)) bool \{`, "$1 (ok bool) { defer rw.sim().AcquireIf(&ok);"),
		},
	},
	{
		Reason: "The death of a process must release its file locks.",
		Test:   "TestFileLockLastsUntilDeath",
		changes: []change{
			replace("os/file_unix.go", `(?m)^(func newFile\(.*\)) \*File \{$`, "$1 (opened *File) { defer func() { simAddFile(opened) }();"),
		},
	},
	{
		Reason:  "Each line of output must name its process, whichever logger has written it.",
		Test:    "TestOutputNamesItsProcess",
		changes: []change{prepend("os/file.go", `\(f \*File\) Write`, "if f.simIsOutput() { return f.simWriteOutput(b) }")},
	},
	{
		Reason: "Signal handlers must get the simulation's SIGTERM, and no real signals.",
		Test:   "TestSignalHandler",
		changes: []change{
			prepend("os/signal/signal.go", `Notify`, "if p := simProcess(); p != nil { p.Notify(c, sig); return }"),
			prepend("os/signal/signal.go", `Stop`, "if p := simProcess(); p != nil { p.StopNotify(c); return }"),
			prepend("os/signal/signal.go", `cancel`, "if simProcess() != nil { return }"),
		},
	},
	{
		Reason: "Programs shut down by sending themselves a signal, which must not reach a real process.",
		Test:   "TestProcessSignalsItself",
		changes: []change{
			replace(killFile(), `func Kill\(pid int, (\w+) Signal\) \(err error\) \{`,
				"$0 if p := simProcess(); p != nil { return p.Kill(pid, $1) };"),
			prepend("os/exec_unix.go", `findProcess`, "if simProcess() != nil { return newPIDProcess(pid), nil }"),
		},
	},
	{
		Reason: "A subprocess would run in real time, and could reach a real agent.",
		Test:   "TestFailures/subprocess",
		changes: []change{
			prepend("os/exec.go", `StartProcess`, "if err := simRejectSubprocess(name); err != nil { return nil, err }"),
		},
	},

	// The network

	{
		Reason: "TCP and UDP sockets must use the simulated network. Go's own types and errors stay in place.",
		Test:   "TestSockets",
		changes: []change{
			prepend("net/sock_posix.go", `socket`, "if simIsRunning() { return simOpen(ctx, net, laddr, raddr) }"),
			prepend("net/fd_unix.go", `\(fd \*netFD\) accept`, "if fd.sim != nil { return fd.simAccept() }"),
			replaceAll("net/fd_posix.go", `\bfd\.pfd\.`, "fd.simIO()."),
			replace("net/writev_unix.go", `\bfd\.pfd\.`, "fd.simIO()."),
		},
	},
	{
		Reason: "io.Copy must not bypass a simulated socket with splice or sendfile.",
		Test:   "TestCopy",
		changes: []change{
			prepend("net/tcpsock_posix.go", `\(c \*TCPConn\) readFrom`, "if c.fd.sim != nil { return genericReadFrom(c, r) }"),
			prepend("net/tcpsock_posix.go", `\(c \*TCPConn\) writeTo`, "if c.fd.sim != nil { return genericWriteTo(c, w) }"),
			prepend("net/rawconn.go", `\(c \*rawConn\) PollFD`, "if c.ok() && c.fd.sim != nil { return nil }"),
		},
	},
	{
		Reason: "TCP keep-alive, which Go turns on by default, must end a connection to a silent peer.",
		Test:   "TestKeepAlive",
		changes: []change{
			prepend("net/tcpsock_unix.go", `\(c \*TCPConn\) SetKeepAliveConfig`,
				"if c.ok() && c.fd.sim != nil { c.fd.sim.SetKeepAlive(config); return nil }"),
		},
	},
	{
		Reason: "The resolver must ask the process's agent, and ignore the real machine's configuration.",
		Test:   "TestDNS",
		changes: []change{
			prepend("net/conf.go", `\(c \*conf\) lookupOrder`, "if simIsRunning() { return hostLookupFilesDNS, simDNSConfig }"),
			prepend("net/dnsclient_unix.go", `getSystemDNSConfig`, "if simIsRunning() { return simDNSConfig }"),
			prepend("net/hosts.go", `lookupStaticHost`, "if p := simProcess(); p != nil { return p.LookupHost(host), host }"),
			prepend("net/hosts.go", `lookupStaticAddr`, "if simIsRunning() { return simLookupAddr(addr) }"),
		},
	},
	{
		Reason: "Programs register an address of their interfaces, which must be that of their simulated machine.",
		Test:   "TestInterfaces",
		changes: []change{
			replaceAll("net/interface.go", `\binterfaceTable\(`, "simInterfaces("),
			replaceAll("net/interface.go", `\binterfaceAddrTable\(`, "simInterfaceAddrs("),
		},
	},
	{
		Reason:  "A lookup must not wait for that of another process, which may be frozen.",
		Test:    "TestProcessesShareNoLookup",
		changes: []change{replace("net/lookup.go", `\blookupKey := `, "${0}simProcessKey() + ")},
	},
	{
		Reason:  "Each process needs its own connections in a global http.Transport, such as http.DefaultTransport.",
		Test:    "TestProcessesShareNoConnection",
		changes: []change{replace("net/http/transport.go", `\bproxyStr := ""`, "proxyStr := simProcessKey()")},
	},
	{
		Reason: "HTTP/2 has a pool of its own.",
		Test:   "TestProcessesShareNoHTTP2Connection",
		changes: []change{
			prepend("net/http/h2_bundle.go", `(http2)?authorityAddr`, "defer func() { addr = simProcessKey() + addr }()").
				orIn("net/http/internal/http2/transport.go"),
		},
	},
}

// killFile returns the file that declares syscall.Kill.
func killFile() string {
	if runtime.GOOS == "darwin" {
		return "syscall/syscall_darwin.go"
	}
	return "syscall/zsyscall_" + runtime.GOOS + "_" + runtime.GOARCH + ".go"
}

// foundation declares what the edits have in common. The files in _std don't compile without it.
var foundation = []change{
	replace("runtime/rand.go", `(?m)^func randinit\(\) \{$`, "$0 simInit();"),
	replace("runtime/runtime2.go", `(?m)^\tlabels +unsafe\.Pointer`, "$0; simProcess *simProcess"),
	replace("net/fd_posix.go", `(?m)^\tpfd +poll\.FD`, "$0; sim simSocket"),
}
