// SPDX-License-Identifier: MIT

// Package bugs finds the bugs of docs/measurements/bugs-found.md in published Go libraries. So its tests fail, except with -calm.
package bugs

import (
	"bytes"
	"context"
	"flag"
	"sync/atomic"
	"testing"
	"time"

	"fakeconsul/consulsim"
	"github.com/go-kit/kit/sd"
	kitconsul "github.com/go-kit/kit/sd/consul"
	"github.com/go-kit/log"
	"github.com/hashicorp/consul/api"
	"github.com/stretchr/testify/require"
)

var calm = flag.Bool("calm", false, "run one seed without faults")

func config() consulsim.Config {
	if *calm {
		return consulsim.Config{Clients: 2}
	}
	return consulsim.Config{Clients: 2, Seeds: 200}
}

func outages(t *consulsim.T) {
	if *calm {
		time.Sleep(2 * time.Minute)
	} else {
		t.RandomFaults(2 * time.Minute)
	}
}

func newClient(t testing.TB) *api.Client {
	client, err := api.NewClient(api.DefaultConfig())
	require.NoError(t, err)
	return client
}

// startSemaphoreWorkers starts processes that compete for one slot. The result says which of them hold it.
func startSemaphoreWorkers(t *consulsim.T) *consulsim.PerProcess[bool] {
	var holds consulsim.PerProcess[bool]
	for _, agent := range t.Clients() {
		t.Process("worker-"+agent.Name, agent, func(ctx context.Context) error {
			for client := newClient(t); ctx.Err() == nil; time.Sleep(3 * time.Second) {
				semaphore, err := client.SemaphorePrefix("slots", 1)
				require.NoError(t, err)
				if lost, err := semaphore.Acquire(ctx.Done()); err == nil && lost != nil {
					holds.Set(true)
					select {
					case <-lost:
					case <-ctx.Done():
					}
					holds.Set(false)
					semaphore.Release()
				}
			}
			return nil
		})
	}
	return &holds
}

func TestSemaphoreHasOneHolder(t *testing.T) {
	consulsim.Test(t, config(), func(t *consulsim.T) {
		holds := startSemaphoreWorkers(t)
		t.Always("at most one holder", func() bool {
			return holds.CountRunning(func(holds bool) bool { return holds }) <= 1
		}, consulsim.Tolerance(2*time.Second))
		outages(t)
	})
}

func TestSemaphoreNeedsLiveSession(t *testing.T) {
	consulsim.Test(t, config(), func(t *consulsim.T) {
		startSemaphoreWorkers(t)

		// A session may end while its write is on the way, so only one that has been gone for a while counts.
		lastSeen := map[string]time.Time{} // when each session was last alive or a holder
		t.Always("no ended session takes a slot", func() bool {
			lock, _ := t.Committed().Pair("slots/.lock")
			for id, at := range lastSeen {
				if bytes.Contains(lock.Value, []byte(id)) {
					if time.Since(at) > 15*time.Second {
						return false
					}
					lastSeen[id] = time.Now()
				}
			}
			for _, id := range t.Committed().Sessions() {
				lastSeen[id] = time.Now()
			}
			return true
		})
		outages(t)
	})
}

func TestGoKitReportsRecovery(t *testing.T) {
	config := config()
	config.Instances = map[string]int{"web": 2}
	consulsim.Test(t, config, func(t *consulsim.T) {
		var latest consulsim.PerProcess[*atomic.Pointer[sd.Event]]
		t.Process("app", t.Clients()[0], func(context.Context) error {
			events, last := make(chan sd.Event), new(atomic.Pointer[sd.Event])
			go func() {
				for event := range events {
					last.Store(&event)
				}
			}()
			kitconsul.NewInstancer(kitconsul.NewClient(newClient(t)), log.NewNopLogger(), "web", nil, true).Register(events)
			latest.Set(last)
			return nil
		})

		outages(t)
		t.Eventually("subscribers hear of the recovery", 2*time.Minute, func() bool {
			return latest.CountRunning(func(last *atomic.Pointer[sd.Event]) bool {
				return last.Load() != nil && last.Load().Err == nil
			}) == 1
		})
	})
}
