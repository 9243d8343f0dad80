// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"log"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"fakeconsul"
)

var (
	globalMutex   sync.Mutex
	globalRWMutex sync.RWMutex
)

// A slowWriter makes a logger hold its mutex for a second.
type slowWriter struct{}

func (slowWriter) Write(p []byte) (int, error) {
	time.Sleep(time.Second)
	return len(p), nil
}

func TestSharedMutex(t *testing.T) {
	hold := func(l sync.Locker) func() {
		return func() {
			l.Lock()
			defer l.Unlock()
			time.Sleep(time.Second)
		}
	}
	briefly := func() { globalMutex.Lock(); defer globalMutex.Unlock() }
	logger := log.New(slowWriter{}, "", 0)
	write, read, fake := hold(&globalRWMutex), hold(globalRWMutex.RLocker()), hold(new(sync.Mutex))
	logLine, once := func() { logger.Print() }, sync.OnceFunc(func() { time.Sleep(time.Second) })

	for name, c := range map[string]struct {
		a, b               func()
		killsA, isReported bool
	}{
		"Mutex":                    {a: hold(&globalMutex), b: briefly, isReported: true},
		"TryLock":                  {a: func() { globalMutex.TryLock() }, b: briefly, isReported: true},
		"writer and reader":        {a: write, b: read, isReported: true},
		"reader and writer":        {a: read, b: write, isReported: true},
		"dead holder in a library": {a: logLine, b: logLine, killsA: true, isReported: true},
		"library":                  {a: logLine, b: logLine},
		"two readers":              {a: read, b: read},
		"no wait":                  {a: briefly, b: briefly},
		"within a process":         {a: func() { go write(); write() }, b: func() {}},
		"Once":                     {a: once, b: once},
		"fake of the test":         {a: fake, b: fake},
	} {
		t.Run(name, func(t *testing.T) {
			body := func(t *T) {
				start(t, "a", 0, func() { check(t, put("a", "")); c.a() })
				time.Sleep(time.Second / 2)
				if c.killsA {
					t.Inject(fakeconsul.Crash("a"))
				}
				start(t, "b", 1, func() { check(t, put("b", "")); c.b() })
				time.Sleep(3 * time.Second)
			}
			if c.isReported {
				expect(t, lenient, body, "inconclusive", `"b" waited at sharing_test.go:\d+ for a mutex that the process "a" held`)
			} else {
				expect(t, lenient, body, "passed")
			}
		})
	}
}

// stuckAfterRestart restarts a process, and then fails in Eventually.
func stuckAfterRestart(main func()) func(*T) {
	return func(t *T) {
		start(t, "app", 0, main)
		time.Sleep(time.Second)
		t.Inject(fakeconsul.Restart("app"))
		t.Eventually("progress", 5*time.Second, func() bool { return false })
	}
}

func TestFailureNamesMutexOfDeadProcess(t *testing.T) {
	place := nextLine()
	body := stuckAfterRestart(func() { globalMutex.Lock() })
	expect(t, lenient, body, "failed", `"app" waits \(sync.Mutex.Lock\) at `+place, place+` .* "app" held when it died`)
}

func TestFailureNamesWorkerOfGlobalOnce(t *testing.T) {
	place := nextLine()
	startWorker := func() int { go func() { select {} }(); return 0 }
	global := sync.OnceValue(startWorker)
	expect(t, lenient, stuckAfterRestart(func() { global() }), "failed", "a sync.Once started a goroutine at "+place)

	got := expect(t, lenient, stuckAfterRestart(func() { sync.OnceValue(startWorker)() }), "failed")
	equal(t, strings.Contains(got.Message, "sync.Once"), false)
}

func lockDataFile(context.Context) error {
	file, err := os.Create(filepath.Join(os.TempDir(), "data"))
	if err != nil {
		return err
	}
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

func TestFileLockLastsUntilDeath(t *testing.T) {
	Test(t, lenient, func(t *T) {
		t.Process("app", t.Clients()[0], lockDataFile)
		time.Sleep(time.Second)
		t.Inject(fakeconsul.Pause("app"))
		is(t, lockDataFile(t.Context()), syscall.EWOULDBLOCK)
		t.Inject(fakeconsul.Crash("app"))
		check(t, lockDataFile(t.Context()))
	})
}

func TestFileLockOfAnotherMachineIsExplained(t *testing.T) {
	expect(t, lenient, func(t *T) {
		t.Process("a", t.Clients()[0], lockDataFile)
		t.Process("b", t.Clients()[1], lockDataFile)
		time.Sleep(time.Second)
	}, "failed", "share files and their locks")
}
