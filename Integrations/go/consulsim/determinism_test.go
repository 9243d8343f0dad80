// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	cryptorand "crypto/rand"
	"flag"
	"fmt"
	"log"
	oldrand "math/rand"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var (
	repeats = flag.Int("repeats", 10, "the number of runs that must have the same trace")

	initializedAt = time.Now()
	initialNumber = rand.Int()
)

func numbers(n int) map[string]int {
	m := map[string]int{}
	for i := range n {
		m[fmt.Sprint(i)] = i
	}
	return m
}

// Each source must give one value for one seed, and another value for another seed.
func TestSeedDecides(t *testing.T) {
	for name, source := range map[string]func() any{
		"initialization": func() any { return fmt.Sprint(initializedAt, initialNumber) },
		"rand":           func() any { return fmt.Sprint(oldrand.Int(), rand.Int()) },
		"crypto":         func() any { return cryptorand.Text() },
		"map": func() any {
			var order []int
			for _, i := range numbers(30) {
				order = append(order, i)
			}
			return order
		},
		"select": func() any {
			ready, order := make(chan int), ""
			close(ready)
			for range 40 {
				select {
				case <-ready:
					order += "a"
				case <-ready:
					order += "b"
				}
			}
			return order
		},
		"timers": func() any {
			var mu sync.Mutex
			var order []int
			var all sync.WaitGroup
			for i := range 20 {
				all.Go(func() {
					time.Sleep(time.Second)
					mu.Lock()
					defer mu.Unlock()
					order = append(order, i)
				})
			}
			all.Wait()
			return order
		},
	} {
		t.Run(name, func(t *testing.T) {
			var values []string
			for _, seed := range []int{1, 1, 2} {
				config := lenient
				config.seeds = []int{seed}
				message := expect(t, config, func(t *T) { t.Fatalf("<%v>", source()) }, "failed").Message
				values = append(values, regexp.MustCompile(`<.*>`).FindString(message))
			}
			if values[0] != values[1] || values[0] == values[2] {
				t.Fatalf("the seeds 1, 1 and 2 gave %q", values)
			}
		})
	}
}

func TestRandomNumbersDiffer(t *testing.T) {
	Test(t, lenient, func(t *T) {
		if rand.Int() == rand.Int() || oldrand.Int() == oldrand.Int() {
			t.Fatal("two numbers of the same instant are equal")
		}
		folder := t.TempDir()
		for range 2 {
			file, err := os.CreateTemp(folder, "")
			check(t, err)
			check(t, file.Close())
		}
	})
}

func TestBusyProgramHasOneTrace(t *testing.T) {
	body := func(t *T) {
		for i, agent := range t.Clients() {
			t.Process(fmt.Sprint("app-", i), agent, busyProgram)
		}
		t.RandomFaults(time.Minute)
	}

	// Within one search, each run would get different faults.
	var traces []string
	for range *repeats {
		traces = append(traces, expect(t, Config{Clients: 2, seeds: []int{7}}, body, "passed").traces...)
	}
	equal(t, len(traces), *repeats)
	equal(t, len(slices.Compact(traces)), 1)
	t.Log("trace", traces[0])
}

func busyProgram(ctx context.Context) error {
	var counter atomic.Int64
	for range 3 {
		go func() {
			fast, slow := time.Tick(2*time.Second), time.Tick(4*time.Second)
			for {
				select {
				case <-fast:
					for key := range numbers(12) {
						log.Println("writing", key, put(key, counter.Add(1)))
						break
					}
				case <-slow:
					runtime.Gosched()
					time.Sleep(rand.N(time.Second))
					log.Println("writing an ID", put("id", cryptorand.Text()))
				}
			}
		}()
	}
	<-ctx.Done()
	return nil
}

func TestComputationIsNotPreempted(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var interrupted atomic.Bool
		go interrupted.Store(true)

		// Go would preempt this loop after 10 ms. Unlike time.Now, Gettimeofday returns the real time.
		var start, now syscall.Timeval
		check(t, syscall.Gettimeofday(&start))
		for now.Nano() < start.Nano()+int64(200*time.Millisecond) {
			check(t, syscall.Gettimeofday(&now))
		}
		equal(t, interrupted.Load(), false)
	})
}

// The runtime's monitor has its own thread. It may have decided on a preemption just before a run disables them.
func TestNoPreemptionIsLeftOver(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var turns atomic.Int64
		var isDone atomic.Bool
		defer isDone.Store(true)
		go func() {
			for !isDone.Load() {
				turns.Add(1)
				runtime.Gosched()
			}
		}()

		for range 1_000_000 {
			simRuntime.DisablePreemption(0)
			simRuntime.DisablePreemption(int64(time.Hour))
			before := turns.Load()
			syscall.Close(-1) // A system call lets the monitor pass the processor on.
			if turns.Load() != before {
				t.Fatal("another goroutine has run")
			}
		}
	})
}

func TestGOMAXPROCSStaysOne(t *testing.T) {
	Test(t, lenient, func(t *T) {
		runtime.GOMAXPROCS(4)
		equal(t, runtime.GOMAXPROCS(0), 1)
	})
}

// Only -race would change this order.
func TestGoroutinesStartInOrder(t *testing.T) {
	Test(t, lenient, func(t *T) {
		started := make(chan int, 50)
		for i := range cap(started) {
			go func() { started <- i }()
		}
		time.Sleep(time.Second)

		equal(t, <-started, cap(started)-1) // The newest goroutine runs first.
		for i := range cap(started) - 1 {
			equal(t, <-started, i)
		}
	})
}

var globalSemaphore = make(chan struct{}, 1)

func TestMutexHeldAcrossRequest(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var mu sync.Mutex
		var all sync.WaitGroup
		for i := range 3 {
			all.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				check(t, put(fmt.Sprint("mutex/", i), i))
			})
			all.Go(func() {
				globalSemaphore <- struct{}{}
				check(t, put(fmt.Sprint("channel/", i), i))
				<-globalSemaphore
			})
		}
		all.Wait()
		equal(t, len(t.Committed().Pairs("")), 6)
	})
}

func TestMutexIsFairInVirtualTime(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var mu sync.Mutex
		go func() {
			for {
				mu.Lock()
				time.Sleep(time.Second)
				mu.Unlock()
			}
		}()
		time.Sleep(time.Second / 2)

		start := time.Now()
		mu.Lock()
		equal(t, time.Since(start), 1500*time.Millisecond)
	})
}

var runsInThisProcess int

func TestEachRunStartsFresh(t *testing.T) {
	config := lenient
	config.Seeds = 4
	Test(t, config, func(t *T) {
		runsInThisProcess++
		equal(t, runsInThisProcess, 1)
		equal(t, time.Now().UTC(), time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
	})
}

// Some caches stop their goroutines in a finalizer, which would use the run's channel from outside.
func TestFinalizersDoNotRun(t *testing.T) {
	Test(t, lenient, func(t *T) {
		stop := make(chan bool, 2)
		runtime.SetFinalizer(new([64]byte), func(*[64]byte) { stop <- true })
		runtime.AddCleanup(new([64]byte), func(chan bool) { stop <- true }, stop)
		runtime.AddCleanup(new([64]byte), func(int) {}, 0).Stop()
		for range 3 {
			runtime.GC()
			time.Sleep(time.Second)
		}
		equal(t, len(stop), 0)
	})
}

func TestGarbageIsCollected(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var garbage atomic.Pointer[[]byte]
		for range 500 {
			bytes := make([]byte, 1<<20)
			garbage.Store(&bytes)
			time.Sleep(time.Millisecond)
		}

		var stats runtime.MemStats
		if runtime.ReadMemStats(&stats); stats.HeapAlloc > 250<<20 {
			t.Fatalf("the heap has %d bytes", stats.HeapAlloc)
		}
	})
}

func TestSetupSeesTheStart(t *testing.T) {
	before := time.Now()
	time.Sleep(time.Millisecond)
	equal(t, time.Since(before) >= time.Millisecond, true)
	Test(t, lenient, func(t *T) { equal(t, time.Since(before), 0) })
}

func TestEachRunHasItsOwnTemporaryFolder(t *testing.T) {
	parent := t.TempDir()
	if os.Getenv(runVariable) == "" {
		t.Setenv("TMPDIR", parent)
	}
	body := func(t *T) {
		_, err := os.MkdirTemp("", "")
		check(t, err)
		check(t, put("key", rand.Int()))
	}

	first, second := expect(t, lenient, body, "passed"), expect(t, lenient, body, "passed")
	equal(t, first.traces[0], second.traces[0])
	left, err := os.ReadDir(parent)
	check(t, err)
	equal(t, len(left), 0)
}
