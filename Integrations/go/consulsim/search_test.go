// SPDX-License-Identifier: MIT

package consulsim

import (
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const partitionSchedule = `{"seed":77,"faults":[{"at":"6s","kind":"partition","groups":[["c1"]],"for":"25s"}]}`

// Many tests fail on purpose, and must not start with the failures of an earlier go test.
func TestMain(m *testing.M) {
	os.Setenv("FAKE_CONSUL_CACHE", "off")
	m.Run()
}

func writeWithoutRetries(t *T) {
	http.DefaultClient.Timeout = 2 * time.Second
	go func() {
		for ; ; time.Sleep(5 * time.Second) {
			check(t, put("key", ""))
		}
	}()
	t.RandomFaults(time.Minute)
}

func TestRegressionCaseRunsBeforeTheSeeds(t *testing.T) {
	config := Config{Seeds: 20, Regressions: []string{partitionSchedule}}
	expect(t, config, writeWithoutRetries, "failed", "c1 is cut off", `"seed":77`)
}

func TestScheduleReplacesTheSeeds(t *testing.T) {
	t.Setenv("FAKE_CONSUL_SCHEDULE", partitionSchedule)
	got := expect(t, Config{Seeds: 20}, writeWithoutRetries, "failed", "c1 is cut off for 25s", `"seed":77`)
	equal(t, len(got.traces), 1)
}

func TestFailureIsRemembered(t *testing.T) {
	t.Setenv("FAKE_CONSUL_CACHE", t.TempDir())
	config := Config{Seeds: 20, Sequential: true}
	found := expect(t, config, writeWithoutRetries, "failed")

	// The cache's key has the number of the call, so repeat the first one.
	again, err := search(t, callID{t.Name(), 0}, config)
	check(t, err)
	equal(t, again.Verdict, "failed")
	equal(t, len(again.traces), 1)
	equal(t, again.traces[0], found.traces[len(found.traces)-1])
}

func TestParkedWatchNeedsTimeout(t *testing.T) {
	// The wait for the half-open query must not count towards the limit.
	config := Config{Seeds: 5, TimeLimit: 100 * time.Second}
	body := func(timeout time.Duration) func(*T) {
		return func(t *T) {
			var seen atomic.Value
			start(t, "watcher", 0, func() {
				dialer := net.Dialer{KeepAlive: -1} // Keep-alive would also detect the broken connection.
				client := http.Client{Timeout: timeout, Transport: &http.Transport{DialContext: dialer.DialContext}}
				for index := "0"; ; time.Sleep(time.Second) {
					if response, err := client.Get(agentURL + "/v1/kv/key?raw&wait=5m&index=" + index); err == nil {
						value, _ := io.ReadAll(response.Body)
						response.Body.Close()
						index = response.Header.Get("X-Consul-Index")
						seen.Store(string(value))
					}
				}
			})
			time.Sleep(5 * time.Second)
			t.RandomFaults(time.Minute, Kinds("half_open"))
			check(t, put("key", "new"))
			t.Eventually("the new value", 10*time.Second, func() bool { return seen.Load() == "new" })
		}
	}
	expect(t, config, body(330*time.Second), "passed")
	expect(t, config, body(0), "failed", `"the new value" was still false`)
}

func TestSearchEndsBeforeTheTimeout(t *testing.T) {
	_, err := search(t, identify(t), Config{Seeds: 20, deadline: time.Now()})
	if err == nil || !strings.Contains(err.Error(), "about to expire: 0 of 20 runs passed") {
		t.Fatalf("got the error %v", err)
	}
}

func TestVariableSelectsTheSeeds(t *testing.T) {
	t.Setenv("FAKE_CONSUL_SEEDS", "1000..1001")
	got := expect(t, lenient, func(t *T) {
		equal(t, t.Seed() >= 1000, true)
		check(t, put("key", ""))
	}, "passed")
	equal(t, len(got.traces), 2)
}
