// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"errors"
	"flag"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"fakeconsul"
)

func TestFailures(t *testing.T) {
	var mu sync.Mutex
	for name, c := range map[string]struct {
		message, place string
		body           func(*T)
	}{
		"Fatal in a helper": {"got 1, want 2", nextLine(),
			func(t *T) { equal(t, 1, 2) }},
		"Error in a process": {"it is wrong", nextLine(),
			func(t *T) { start(t, "app", 0, func() { t.Error("it is wrong") }) }},
		"Fatal in a cleanup": {"too late", nextLine(),
			func(t *T) { t.Cleanup(func() { <-t.Context().Done(); t.Fatal("too late") }) }},
		"panic in the test": {"the test panicked at .*: boom", nextLine(),
			func(*T) { panic("boom") }},
		"panic in a process": {`the process "app" panicked at .*: boom`, nextLine(),
			func(t *T) { start(t, "app", 0, func() { go func() { panic("boom") }() }); select {} }},
		"exit": {`the process "app" exited with status 3 at .*\n.*consulsim.RestartPolicy`, nextLine(),
			func(t *T) { start(t, "app", 0, func() { os.Exit(3) }); select {} }},
		"signal": {`the process "app" was killed by a signal \(terminated\) from .*\n.*consulsim.RestartPolicy`, nextLine(),
			func(t *T) { start(t, "app", 0, func() { syscall.Kill(os.Getpid(), syscall.SIGTERM) }); select {} }},
		"fatal error": {"the run crashed at .*: fatal error: sync: unlock of unlocked mutex", nextLine(),
			func(*T) { mu.Unlock() }},
		"deadlock": {`did not return within 1h0m0s.*\n.*\(sync.Mutex.Lock\)`, nextLine(),
			func(*T) { mu.Lock(); mu.Lock() }},
		"blocked invariant": {`the condition "it" .* blocked \(sync.Mutex.Lock\)`, nextLine(),
			func(t *T) { mu.Lock(); t.Always("it", func() bool { mu.Lock(); return true }); select {} }},
		"request in an invariant": {`the condition "it" .* blocked`, nextLine(),
			func(t *T) { t.Always("it", func() bool { return put("key", "") == nil }); select {} }},
		"tiny sleeps": {"a busy loop", `\(sleep\) at failures_test.go`,
			func(*T) {
				for {
					time.Sleep(1)
				}
			}},
		"outside address": {"connected to 192.0.2.1:6379, which is outside", nextLine(),
			func(*T) { http.Get("http://192.0.2.1:6379") }},
		"failure after an outside datagram": {"sent a datagram to 192.0.2.1:53, which is outside", "the code at " + nextLine(),
			func(t *T) { c, _ := net.Dial("udp", "192.0.2.1:53"); c.Write(nil); time.Sleep(time.Second); t.Fail() }},
		"TLS at the HTTP port": {"TLS is not simulated.*CONSUL_HTTP_SSL", nextLine(),
			func(*T) { http.Get("https://localhost:8500") }},
		"two errors": {`: first\n.*: second\n`, nextLine(),
			func(t *T) { t.Error("first"); t.Error("second") }},
		"unknown host": {`looked up the host "db.example".*Hosts`, nextLine(),
			func(*T) { http.Get("http://db.example") }},
		"TLS": {"TLS is not simulated", nextLine(),
			func(*T) { http.Get("https://localhost:8501") }},
		"Unix socket": {`a socket of the network "unix"`, nextLine(),
			func(*T) { net.Dial("unix", "/nonexistent") }},
		"subprocess": {"started the subprocess /bin/sh", nextLine(),
			func(*T) { exec.Command("/bin/sh", "-c", "").Run() }},
		"invalid fault": {"s9", nextLine(),
			func(t *T) { t.Inject(fakeconsul.Crash("s9")) }},
		"invalid kind": {"nonsense", nextLine(),
			func(t *T) { t.RandomFaults(time.Minute, Kinds("nonsense")) }},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, lenient, c.body, "failed", "^Seed 0 ", c.message, c.place)
		})
	}
}

func TestErrorOfAProcess(t *testing.T) {
	expect(t, lenient, func(t *T) {
		t.Process("app", t.Clients()[0], func(context.Context) error { return errors.New("no leader") })
		time.Sleep(time.Second)
	}, "failed", `the process "app" returned an error: no leader`)
}

func TestSecondRegistrationIsExplained(t *testing.T) {
	var isRegistered atomic.Bool
	for name, register := range map[string]func() error{
		"handler": func() error { http.Handle("/health", http.NotFoundHandler()); return nil },
		"flag":    func() error { flag.Bool("verbose", false, ""); return nil },
		"error": func() error {
			if isRegistered.Swap(true) {
				return errors.New("duplicate metrics collector registration attempted")
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, lenient, func(t *T) {
				t.Process("app", t.Clients()[0], func(context.Context) error { return register() })
				time.Sleep(time.Second)
				t.Inject(fakeconsul.Restart("app"))
				time.Sleep(time.Minute)
			}, "failed", "share global variables")
		})
	}
}

// These never continue, so the limit can be short.
func TestStalls(t *testing.T) {
	config := lenient
	config.stallLimit = 5 * time.Second
	for name, c := range map[string]struct {
		place string
		body  func(*T)
	}{
		"busy loop": {`\(runnable\) is at failures_test.go`,
			func(*T) {
				for !new(atomic.Bool).Load() {
				}
			}},
		"real pipe": {nextLine(),
			func(*T) { r, w, _ := os.Pipe(); r.Read(make([]byte, 1)); w.Close() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, config, c.body, "failed", "^Seed 0 ", "virtual time could not pass", c.place)
		})
	}
}

func TestDataRace(t *testing.T) {
	if !slices.Contains(buildInfo().Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("needs -race")
	}
	expect(t, lenient, func(*T) {
		var all sync.WaitGroup
		count := 0
		all.Go(func() { count++ })
		all.Go(func() { count++ })
		all.Wait()
	}, "failed", "crashed at failures_test.go:.*DATA RACE", "consulsim test -race")
}

func TestRetryStorm(t *testing.T) {
	expect(t, lenient, func(t *T) {
		t.Inject(fakeconsul.Crash("c1").For(10 * time.Second))
		for put("key", "") != nil {
		}
	}, "failed", `failed after 0\.`, `DisabledRules: .*"no back-off"`)
}

func TestRetryStormHidesNoOtherFailure(t *testing.T) {
	expect(t, lenient, func(t *T) {
		t.Inject(fakeconsul.Crash("c1").For(10 * time.Second))
		for put("key", "") != nil {
		}
		t.Fatal("planted")
	}, "failed", `^Seed 0 failed after 1\d\..*planted`, `1 other failure:\n  the rule "no back-off"`)
}

func TestRulesWaitForTheRecovery(t *testing.T) {
	expect(t, Config{Servers: 1, Clients: 1, Seeds: 3}, func(t *T) {
		t.Process("app", t.Clients()[0], func(ctx context.Context) error {
			for {
				response, err := http.Get("http://localhost:8500/v1/kv/color")
				if err != nil || response.StatusCode != http.StatusNotFound {
					<-ctx.Done()
					return nil
				}
				response.Body.Close()
				time.Sleep(2 * time.Second)
			}
		})
		t.RandomFaults(time.Minute, Kinds("error"))
	}, "failed", `the rule "does not recover" was violated`)
}

func TestFailureIsShrunkAndReproduced(t *testing.T) {
	body := func(t *T) {
		go func() {
			for ; put("key", "") == nil; time.Sleep(time.Second) {
			}
			t.Log("the last words")
			t.Fatal("a write failed")
		}()
		t.RandomFaults(time.Minute)
	}
	found := expect(t, Config{Seeds: 20}, body, "failed", `Faults:\n.* for 1s\nTimeline:`, "the last words",
		`FAKE_CONSUL_SCHEDULE='\S+' go tool consulsim test.* -run '\^TestFailureIsShrunkAndReproduced\$' fakeconsul/consulsim`)

	_, command, _ := strings.Cut(found.Message, "Reproduce it with: ")
	for _, word := range strings.Fields(command) {
		if name, value, ok := strings.Cut(word, "="); ok && strings.HasPrefix(name, "FAKE_") {
			t.Setenv(name, strings.Trim(value, "'"))
		}
	}
	again := expect(t, Config{Seeds: 20}, body, "failed")
	first, _, _ := strings.Cut(found.Message, "\n")
	_, failure, _ := strings.Cut(first, " failed after ")
	equal(t, strings.Contains(again.Message, " failed after "+failure+"\n"), true)
	equal(t, slices.Contains(found.traces, again.traces[0]), true)
	equal(t, found.output, "the last words")
}

// The run must not reach a real server, not even through a client that has a connection to it.
func TestRealServerGetsNoRequest(t *testing.T) {
	// Each run repeats this setup, so the handler reports through a file that all of them find.
	if os.Getenv(runVariable) == "" {
		defer func(old []string) { initialEnv = old }(initialEnv)
		initialEnv = append(slices.Clone(initialEnv), "TEST_FOLDER="+t.TempDir())
		t.Setenv("TEST_FOLDER", strings.TrimPrefix(initialEnv[len(initialEnv)-1], "TEST_FOLDER="))
	}
	evidence := filepath.Join(os.Getenv("TEST_FOLDER"), "reached")
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { os.WriteFile(evidence, nil, 0o666) }))
	defer server.Close()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	check(t, err)
	defer conn.Close()

	expect(t, lenient, func(*T) { http.Get(server.URL) }, "failed", "outside the simulation")
	expect(t, lenient, func(*T) { conn.Write([]byte("GET / HTTP/1.0\r\n\r\n")) }, "failed", "a connection from before the run")
	if _, err := os.Stat(evidence); err == nil {
		t.Fatal("the real server got a request")
	}
}

func TestSkip(t *testing.T) {
	got, _ := simulate(t, Config{Seeds: 2}, func(t *T) { t.Skip("not today") })
	equal(t, got.isSkipped(), true)
	equal(t, got.skipReasons[0], "not today")
}

func TestSkipHidesNoFailure(t *testing.T) {
	got := expect(t, Config{Seeds: 2}, func(t *T) {
		if t.Seed() == 0 {
			t.Skip()
		}
		t.Fatal("it is wrong")
	}, "failed", "^Run 2 ")
	equal(t, got.isSkipped(), false)
}

func TestFailuresOfTheTestFunction(t *testing.T) {
	isRun := os.Getenv(runVariable) != ""
	t.Run("Error", func(outer *testing.T) {
		expect(outer, lenient, func(*T) { outer.Error("it is wrong") }, "failed", "it is wrong")
	})
	t.Run("Fatal in a condition", func(outer *testing.T) {
		body := func(t *T) { t.Always("it", func() bool { outer.Fatal("it is wrong"); return true }) }
		expect(outer, lenient, body, "failed", "ended its goroutine", "it is wrong")
	})
	t.Run("Goexit", func(t *testing.T) {
		expect(t, lenient, func(*T) { runtime.Goexit() }, "failed", "without returning")
	})
	t.Run("cleanup", func(t *testing.T) {
		if isRun {
			t.Cleanup(func() { t.Error("a call is missing") })
		}
		expect(t, lenient, func(*T) {}, "failed", "a call is missing")
	})
	t.Run("blocked cleanup", func(t *testing.T) {
		var mu sync.Mutex
		t.Cleanup(func() { mu.Lock() })
		config := lenient
		config.stallLimit = 5 * time.Second
		expect(t, config, func(*T) { mu.Lock() }, "failed", "cleanup did not end", `\(sync.Mutex.Lock\) is at failures_test.go`)
	})
}

// The setup and the cleanup use real sockets, so they must not be pointed to port 8500.
func TestOnlyTheRunHasItsAgentsAddress(t *testing.T) {
	check := func() { equal(t, os.Getenv("CONSUL_HTTP_ADDR") == "127.0.0.1:8500", false) }
	check()
	defer check()
	Test(t, lenient, func(t *T) { equal(t, os.Getenv("CONSUL_HTTP_ADDR"), "127.0.0.1:8500") })
}

func TestInvalidConfig(t *testing.T) {
	for message, config := range map[string]Config{
		"nonsense":        {HCL: "nonsense = 1"},
		`Hosts["consul"]`: {Hosts: map[string]string{"consul": "c9"}},
	} {
		t.Run(message, func(t *testing.T) {
			call := identify(t)
			if os.Getenv(runVariable) != "" {
				serve(t, call, config, func(*T) {})
			}
			if _, err := search(t, call, config); err == nil || !strings.Contains(err.Error(), message) {
				t.Fatalf("got the error %v", err)
			}
		})
	}
}
