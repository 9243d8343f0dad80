// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestVariablesHaveNoToken(t *testing.T) {
	if c := Start(t, Config{ACL: "deny"}); c.Token == "" || strings.Contains(fmt.Sprint(c.Env), c.Token) {
		t.Errorf("got the token %q and the variables %q", c.Token, c.Env)
	}
}

func TestInheritedTokenIsRejected(t *testing.T) {
	for _, name := range []string{"CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "a developer's")
			expectFailure(t, func(t testing.TB) { Start(t, Config{ACL: "deny"}) }, name+" is set")
			Start(t, Config{})
		})
	}
}

func TestInstancesAreRegisteredAndReadBack(t *testing.T) {
	c := Start(t, Config{Servers: 3, ACL: "deny"})
	id := c.Register(Service{Name: "web", Port: 8000, Tags: []string{"v1"}, Meta: map[string]string{"zone": "a"}})
	c.Register(Service{Name: "web", Port: 8000, Address: "10.0.0.1", Status: "warning"})
	c.Register(Service{Name: "web", ID: "my canary", Port: 1})
	c.Register(Service{Name: "web", ID: "my canary", Port: 2, Status: "critical"})

	var got []string
	for _, i := range c.Committed().Instances("web") {
		got = append(got, fmt.Sprintf("%s at %s:%d %v %v %s", i.ID, i.Node, i.Port, i.Tags, i.Meta, i.Checks[1].Status))
	}
	want := []string{
		"my canary at c1:2 [] map[] critical",
		"web-10.0.0.1-8000 at c1:8000 [] map[] warning",
		"web-8000 at c1:8000 [v1] map[zone:a] passing",
	}
	if id != "web-8000" || !slices.Equal(got, want) {
		t.Errorf("got the ID %q and the instances %q", id, got)
	}
}

func TestSetupWorksWhileTheAgentIsDown(t *testing.T) {
	const key = "odd/a b+c?d#e%f"
	c := Start(t, Config{Servers: 3})
	c.Inject(Crash("c1"))
	c.Put(key, "blue")
	c.Register(Service{Name: "web"})
	c.Inject(Crash("servers"))

	if pair, _ := c.Committed().Pair(key); string(pair.Value) != "blue" || len(c.Committed().Pairs("")) != 1 {
		t.Errorf("got the pairs %v", c.Committed().Pairs(""))
	}
	if instances := c.Committed().Instances("web"); len(instances) != 1 || instances[0].Node != "s1" {
		t.Errorf("got the instances %v", instances)
	}
	if requests := c.Requests(Match{}); len(requests) > 0 {
		t.Errorf("got the requests %v", requests)
	}
}

func TestFailedSetupFailsTheTest(t *testing.T) {
	expectFailure(t, func(t testing.TB) { Start(t, Config{}).Put("", "blue") }, "Missing key name")
	expectFailure(t, func(t testing.TB) { Start(t, Config{}).Register(Service{Name: "web", Status: "fine"}) }, `not "fine"`)
	expectFailure(t, func(t testing.TB) {
		c := Start(t, Config{})
		c.Inject(Crash("s1"))
		c.Put("color", "blue")
	}, "no leader")
}

func TestResponsesAreChangedOnceOrForAWhile(t *testing.T) {
	c := Start(t, Config{})
	delay := Delay("/v1/kv/*", 100*time.Millisecond)
	c.Inject(delay.Times(1))
	send(c, "GET", "/v1/kv/color", "")
	if took := c.Requests(Match{})[0].Duration; took < 100*time.Millisecond || strings.Contains(fmt.Sprint(delay), "count") {
		t.Errorf("the request took %v, and the original fault is %v", took, delay)
	}

	c.Inject(Respond("/v1/kv/*", 503, "busy").For(time.Hour))
	for range 2 {
		expectResponse(t, c, "GET", "/v1/kv/color", "", 503, "busy")
	}
	c.Clock.Advance(time.Hour)
	expectResponse(t, c, "GET", "/v1/kv/color", "", 404, "")
}

func TestTimesNeedsAWireRule(t *testing.T) {
	expectFailure(t, func(t testing.TB) { Start(t, Config{}).Inject(Crash("leader").Times(1)) }, "needs a wire rule")
}

func TestWithSetsAFieldOfAWireRule(t *testing.T) {
	c := Start(t, Config{})
	c.Inject(Respond("/v1/kv/*", 503, "busy").With("count", 1))
	expectResponse(t, c, "GET", "/v1/kv/color", "", 503, "busy")
	expectResponse(t, c, "GET", "/v1/kv/color", "", 404, "")
}

func TestRequestsAreMatchedByHeadersAndBodies(t *testing.T) {
	c := Start(t, Config{})
	for body, trace := range map[string]string{"blue & green": "a:1", "red": "b"} {
		request, _ := http.NewRequest("PUT", "http://"+c.Addr+"/v1/kv/color", strings.NewReader(body))
		request.Header.Set("X-Trace", trace)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}

	for _, match := range []Match{{Body: "e & g", Status: "200"}, {Headers: map[string]string{"x-trace": "a:1"}}} {
		if got := c.Requests(match); len(got) != 1 || got[0].Body != "blue & green" {
			t.Errorf("%+v: got %v", match, got)
		}
		c.Verify(match, Exactly(1))
	}
}

func TestVerify(t *testing.T) {
	// The cluster has had one request before the step.
	after := func(step func(c *Cluster)) func(testing.TB) {
		return func(t testing.TB) {
			c := Start(t, Config{})
			send(c, "GET", "/v1/kv/color", "")
			step(c)
		}
	}

	after(func(c *Cluster) {
		c.Clock.Advance(time.Hour)
		c.Verify(Match{}, AtMost(1).AllowSkippedTime())
		c.Inject(Crash("s1"))
		c.Verify(Match{}, AtLeast(1))
	})(t)
	expectFailure(t, after(func(c *Cluster) { c.Verify(Match{}, AtLeast(2)) }), "FAIL: 1 request")
	expectFailure(t, after(func(c *Cluster) { c.Verify(Match{Limit: 1}, AtMost(1)) }), "instead of Limit")
	expectFailure(t, after(func(c *Cluster) { c.Verify(Match{Path: "/v1/kvv"}, AtMost(1)) }), "INCONCLUSIVE", "/v1/kvv")
	expectFailure(t, after(func(c *Cluster) {
		c.Clock.Advance(time.Hour)
		c.Verify(Match{}, AtMost(1))
	}), "INCONCLUSIVE", "AllowSkippedTime")
	expectFailure(t, after(func(c *Cluster) {
		c.Inject(Crash("s1")).Undo()
		c.Verify(Match{}, AtMostPerSecond(5))
	}), "INCONCLUSIVE", "connection-reset")
	expectFailure(t, after(func(c *Cluster) {
		c.Inject(Crash("s1")).Undo()
		c.Verify(Match{}, AtMost(0))
	}), "FAIL: 1 request")
}

func TestFaultNeedsAClient(t *testing.T) {
	for _, fault := range []Fault{Pause("c1"), Partition("c1")} {
		expectFailure(t, func(t testing.TB) {
			c := Start(t, Config{Servers: 3})
			c.Put("color", "blue")
			c.Inject(fault).Undo()
		}, "INCONCLUSIVE", "none has sent any request")
	}

	// The client may start later, and a closed port may hide its requests.
	c := Start(t, Config{})
	c.Inject(Pause("s1")).Undo()
	send(c, "GET", "/v1/kv/color", "")
	Start(t, Config{}).Inject(Crash("s1"))
}

func TestMajorityIncludesTheLeader(t *testing.T) {
	for _, seed := range []uint64{10, 11, 13, 19} {
		c := Start(t, Config{Servers: 3, Seed: seed, AllowInconclusive: true})
		if leader := c.Leader(); !slices.Contains(c.Inject(Crash("majority")).Agents, leader) {
			t.Errorf("seed %d spares the leader %s", seed, leader)
		}
	}
}

func TestSharedClusterKeepsItsDataButNotItsFaults(t *testing.T) {
	shared, err := StartShared(Config{Servers: 3, Seed: 7})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Stop()

	t.Run("setup", func(t *testing.T) { shared.Use(t).Put("color", "blue") })
	for _, selector := range []string{"follower", "leader", "all", "c1"} {
		t.Run(selector, func(t *testing.T) {
			c := shared.Use(t)
			var state struct{ Agents []struct{ Voter bool } }
			c.must("GET", "/cluster?agents=s1,s2,s3", nil, &state)
			if got := fmt.Sprint(state.Agents); got != "[{true} {true} {true}]" {
				t.Errorf("the servers' votes are %s", got)
			}
			expectResponse(t, c, "GET", "/v1/kv/color?raw&consistent", "", 200, "blue")
			c.Verify(Match{}, Exactly(1))

			c.Inject(Crash(selector))
			c.Clock.Advance(time.Minute)
			c.Clock.Pause()
		})
	}

	expectFailure(t, func(t testing.TB) {
		c := shared.Use(t)
		c.Inject(Reset("/v1/misspelled"))
		send(c, "GET", "/v1/kv/color", "")
	}, "INCONCLUSIVE", "FAKE_CONSUL_SEED=7", "GET /v1/kv/color at c1: 200")
	t.Run("overlap", func(t *testing.T) {
		shared.Use(t)
		expectFailure(t, func(t testing.TB) { shared.Use(t) }, "another test is using")
	})
}
