// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"fakeconsul"
)

func TestStoppedProcessDoesNothing(t *testing.T) {
	for name, fault := range map[string]fakeconsul.Fault{"frozen": fakeconsul.Pause("app"), "dead": fakeconsul.Crash("app")} {
		t.Run(name, func(t *testing.T) {
			Test(t, lenient, func(t *T) {
				var events, starts, cleanups atomic.Int64
				app := start(t, "app", 0, func() {
					starts.Add(1)
					defer cleanups.Add(1)
					time.AfterFunc(3*time.Second, func() { events.Add(1) })
					go func() {
						time.Sleep(2 * time.Second)
						events.Add(1)
					}()
					for {
						time.Sleep(time.Second)
						events.Add(1)
					}
				})
				time.Sleep(time.Second / 2)

				injected := t.Inject(fault)
				equal(t, app.Running(), false)
				time.Sleep(time.Minute)
				equal(t, events.Load(), 0)

				injected.Undo()
				equal(t, app.Running(), true)
				time.Sleep(time.Millisecond)
				equal(t, cleanups.Load(), 0)
				equal(t, starts.Load(), map[string]int64{"frozen": 1, "dead": 2}[name])
				equal(t, events.Load(), map[string]int64{"frozen": 3, "dead": 0}[name])
			})
		})
	}
}

func TestExitAndRestart(t *testing.T) {
	for name, c := range map[string]struct {
		main      func() error
		condition RestartCondition
		starts    int64
	}{
		"error":     {func() error { return errors.New("no leader") }, RestartOnFailure, 3},
		"log.Fatal": {func() error { log.Fatal("no leader"); return nil }, RestartOnFailure, 3},
		"exit 0":    {func() error { os.Exit(0); return nil }, RestartOnFailure, 1},
		"return":    {func() error { return nil }, RestartAlways, 3},
		"never":     {func() error { return errors.New("no leader") }, RestartNever, 1},
	} {
		t.Run(name, func(t *testing.T) {
			Test(t, lenient, func(t *T) {
				var starts atomic.Int64
				app := t.Process("app", t.Clients()[0], func(context.Context) error {
					starts.Add(1)
					time.AfterFunc(time.Second, func() { t.Error("a goroutine has outlived its process") })
					return c.main()
				}, RestartPolicy(c.condition, 10*time.Second))

				time.Sleep(25 * time.Second)
				equal(t, starts.Load(), c.starts)
				equal(t, app.Running(), false)
			})
		})
	}
}

func TestGracefulRestartCancelsContext(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var starts atomic.Int64
		t.Process("app", t.Clients()[0], func(ctx context.Context) error {
			starts.Add(1)
			<-ctx.Done()
			check(t, put("goodbye", ""))
			return ctx.Err()
		})

		t.Inject(fakeconsul.RestartGracefully("app"))
		t.Eventually("a restart", 2*time.Second, func() bool { return starts.Load() == 2 })
		_, ok := t.Committed().Pair("goodbye")
		equal(t, ok, true)
	})
}

func TestSignalHandler(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var handled atomic.Bool
		unwanted := make(chan os.Signal, 2)
		start(t, "app", 0, func() {
			signal.Ignore(syscall.SIGPIPE)
			signal.Notify(unwanted)
			signal.Stop(unwanted)
			signal.Notify(unwanted, syscall.SIGHUP)

			ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			<-ctx.Done()
			handled.Store(true)
		})
		time.Sleep(time.Second)

		t.Inject(fakeconsul.RestartGracefully("app"))
		t.Eventually("the handler", time.Second, handled.Load)
		equal(t, len(unwanted), 0)
	})
}

func TestHandlersOfSeveralProcessesMayExit(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var starts atomic.Int64
		for i := range 2 {
			start(t, fmt.Sprint("app-", i), i, func() {
				starts.Add(1)
				signals := make(chan os.Signal, 1)
				signal.Notify(signals, syscall.SIGTERM)
				<-signals
				os.Exit(0)
			})
		}
		time.Sleep(time.Second)

		t.Inject(fakeconsul.RestartGracefully("app-0"))
		t.Inject(fakeconsul.RestartGracefully("app-1"))
		t.Eventually("two restarts", 5*time.Second, func() bool { return starts.Load() == 4 })
	})
}

func TestProcessSignalsItself(t *testing.T) {
	for name, send := range map[string]func() error{
		"syscall.Kill": func() error { return syscall.Kill(syscall.Getpid(), syscall.SIGINT) },
		"os.Process": func() error {
			self, err := os.FindProcess(os.Getpid())
			return errors.Join(err, self.Signal(os.Interrupt))
		},
	} {
		t.Run(name, func(t *testing.T) {
			Test(t, lenient, func(t *T) {
				app := t.Process("app", t.Clients()[0], func(context.Context) error {
					signals := make(chan os.Signal, 1)
					signal.Notify(signals, syscall.SIGHUP)
					signal.Notify(signals, os.Interrupt)
					check(t, send())
					equal(t, <-signals, os.Interrupt)
					check(t, syscall.Kill(os.Getpid(), syscall.SIGUSR1)) // Go ignores this one.
					is(t, syscall.Kill(os.Getppid(), 0), syscall.ESRCH)

					time.Sleep(time.Minute)
					signal.Stop(signals)
					check(t, send())
					select {}
				}, RestartPolicy(RestartNever, 0))

				time.Sleep(time.Second)
				equal(t, app.Running(), true)
				time.Sleep(time.Minute)
				equal(t, app.Running(), false)
			})
		})
	}
}

func TestProcessIdentity(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var identities PerProcess[string]
		for i := range 2 {
			start(t, fmt.Sprint("app-", i), i, func() {
				host, err := os.Hostname()
				check(t, err)
				identities.Set(fmt.Sprint(host, " ", os.Getpid()))
			})
		}
		time.Sleep(time.Second)
		equal(t, fmt.Sprint(slices.Sorted(slices.Values(identities.Running()))), "[c1 5000001 c2 5000002]")

		t.Inject(fakeconsul.Pause("app-0"))
		t.Inject(fakeconsul.Restart("app-1"))
		time.Sleep(time.Second)
		equal(t, fmt.Sprint(identities.Running()), "[c2 5000003]")
	})
}

func TestProcessEnvironment(t *testing.T) {
	Test(t, lenient, func(t *T) {
		t.Setenv("NODE", "test")
		for n, name := range []string{"a", "b"} {
			start(t, name, n, func() {
				equal(t, os.Getenv("NODE"), "test")
				check(t, os.Setenv("NODE", name))
				time.Sleep(time.Second)
				equal(t, slices.Contains(os.Environ(), "NODE="+name), true)
				check(t, os.Unsetenv("NODE"))
				os.Clearenv()
			})
		}
		time.Sleep(2 * time.Second)
		equal(t, os.Getenv("NODE"), "test")
	})
}

func TestTokenRules(t *testing.T) {
	expect(t, Config{ACL: "deny"}, func(t *T) {
		check(t, put("b?token="+t.Token(), 1))
		t.Process("app", t.Clients()[0], func(context.Context) error {
			check(t, put("a?token="+os.Getenv("CONSUL_HTTP_TOKEN"), 1))
			return put("b?token="+os.Getenv("CONSUL_HTTP_TOKEN"), 1)
		}, TokenRules(`key "a" { policy = "write" }`))
		time.Sleep(5 * time.Second)
	}, "failed", `the process app lacks 'key:write' on "b"`)
}

func TestOutputNamesItsProcess(t *testing.T) {
	got := expect(t, lenient, func(t *T) {
		start(t, "app", 0, func() {
			log.SetFlags(0)
			log.Print("one\ntwo")
			fmt.Print("three, ")
			fmt.Println("four")
		})
		time.Sleep(time.Second)
		fmt.Println("five")
		t.Fail()
	}, "failed")
	equal(t, got.output, "[app] one\n[app] two\n[app] three, four\nfive")
}

func TestPerProcessMustBeSetInSomeRun(t *testing.T) {
	body := func(t *T) {
		var values PerProcess[int]
		if t.Seed() == 1 {
			start(t, "app", 0, func() { values.Set(1); check(t, put("app", "")) })
		}
		t.Always("at most one", func() bool { return len(values.Running()) <= 1 })
		check(t, put("key", ""))
		time.Sleep(time.Second)
	}
	expect(t, Config{Servers: 1, Clients: 1}, body, "inconclusive", `read at process_test.go:\d+ was never set`)
	expect(t, Config{Servers: 1, Clients: 1, Seeds: 3}, body, "passed")
}

func TestACLsInHCLGetAToken(t *testing.T) {
	Test(t, Config{HCL: `acl { enabled = true }`}, func(t *T) {
		_, err := request("GET", agentURL+"/v1/acl/tokens?token="+t.Token(), "")
		check(t, err)
	})
}
