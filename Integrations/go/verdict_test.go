// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"strings"
	"testing"
	"time"
)

func TestReportHasConsulsReasonAndTheLog(t *testing.T) {
	expectFailure(t, func(t testing.TB) {
		c := Start(t, Config{Seed: 7})
		send(c, "GET", "/v1/kv/color?wait=soon", "")
		send(c, "PUT", "/v1/agent/check/register", `{"Name": "disk", "TTL": "10s"}`)
		c.Clock.Advance(time.Minute)
		t.Errorf("the test's own failure")
	}, "FAKE_CONSUL_SEED=7", "400", "Invalid wait time", "TTL expired", "Check missed TTL")
}

func TestNamedFailureNeedsItsSymptom(t *testing.T) {
	// The client watches a service's health, or reads a key, while there is no leader.
	withoutLeader := func(path string) func(testing.TB) {
		return func(t testing.TB) {
			c := Start(t, Config{Servers: 3})
			c.Register(Service{Name: "web"})
			send(c, "GET", "/v1/health/service/web?index=1", "")
			c.Inject(Fail("no-leader"))

			done := make(chan struct{})
			go func() {
				defer close(done)
				send(c, "GET", path, "")
			}()
			c.Eventually("the request", 2*time.Minute, func() bool { return len(c.Requests(Match{})) == 2 })
			c.Clock.Advance(2 * time.Minute)
			<-done
		}
	}

	expectFailure(t, withoutLeader("/v1/health/service/web?index=1000&wait=1m"), "INCONCLUSIVE", "no-leader")
	withoutLeader("/v1/kv/color")(t)
}

func TestHoldWithoutARequestIsInconclusive(t *testing.T) {
	expectFailure(t, func(t testing.TB) {
		c := Start(t, Config{})
		c.HoldRequest(Match{Method: "PUT"}).Release()
		send(c, "PUT", "/v1/kv/color", "")
	}, "INCONCLUSIVE")
}

func TestGapsAreReportedOnce(t *testing.T) {
	c := Start(t, Config{})
	c.Inject(Reset("/v1/misspelled"))
	if gaps, err := c.Gaps(); err != nil || len(gaps) != 1 || !strings.Contains(gaps[0], "/v1/misspelled") {
		t.Errorf("got %q, %v", gaps, err)
	}
}

func TestFaultHasSettledWhenInjectReturns(t *testing.T) {
	for _, servers := range []int{1, 3} {
		c := Start(t, Config{Servers: servers, AllowInconclusive: true})
		c.Clock.Pause()
		c.Inject(Fail("starts-empty"))
		if c.Leader() == "" {
			t.Errorf("%d servers have no leader", servers)
		}
		c.Put("color", "blue")
	}
}

func TestClusterStartsAtTheRealTime(t *testing.T) {
	t.Run("earlier test", func(t *testing.T) { Start(t, Config{}).Clock.Advance(2 * time.Hour) })
	if ahead := time.Until(Start(t, Config{}).Clock.Now()); ahead > time.Minute {
		t.Errorf("the clock is %v ahead", ahead)
	}
}

func TestSharedClusterReportsOnlyTheCurrentTest(t *testing.T) {
	shared, err := StartShared(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Stop()

	failAfter := func(path string) string {
		return record(t, func(t testing.TB) {
			c := shared.Use(t)
			c.Inject(Reset(path + "/misspelled"))
			send(c, "GET", path+"?wait=soon", "")
		}).output.String()
	}
	failAfter("/v1/kv/first")
	if output := failAfter("/v1/kv/second"); strings.Contains(output, "kv/first") || !strings.Contains(output, "kv/second") {
		t.Errorf("got the output:\n%s", output)
	}
}
