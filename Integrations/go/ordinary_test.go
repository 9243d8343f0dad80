// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// loadedData matches a line that says what a seed folder has become.
var loadedData = regexp.MustCompile(`fake-consul: seed data: loaded .*`)

// testTwins checks that a test passes for the correct app without a warning, and fails for the broken one.
func testTwins(t *testing.T, reason string, test func(t testing.TB, isBroken bool)) {
	t.Parallel()
	r := record(t, func(t testing.TB) { test(t, false) })
	if r.failed || strings.TrimSpace(loadedData.ReplaceAllString(r.output.String(), "")) != "" {
		t.Errorf("the test of the correct app printed:\n%s", &r.output)
	}
	expectFailure(t, func(t testing.TB) { test(t, true) }, reason)
}

// limit is for a condition that the broken app never meets, so that its test needn't wait long.
func (a *app) limit() time.Duration { return choose(a, 2*time.Minute, time.Second) }

func expectValue(t testing.TB, want string) func(string, error) {
	return func(got string, err error) {
		if err != nil || got != want {
			t.Fatalf("got %q, %v", got, err)
		}
	}
}

func TestOrdinaryDiscovery(t *testing.T) {
	testTwins(t, "got [8000 8001]", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		c.Register(Service{Name: "web", Port: 8001, Status: "critical"})
		c.Register(Service{Name: "web", Port: 8000})
		if ports, err := newApp(c.Addr, isBroken).healthyPorts("web"); !slices.Equal(ports, []int{8000}) {
			t.Fatalf("got %v, %v", ports, err)
		}
	})
}

func TestOrdinaryRetry(t *testing.T) {
	testTwins(t, "status 500", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		c.Put("config/color", "blue")
		c.Inject(Respond("/v1/kv/*", 500, "boom").Times(2))
		expectValue(t, "blue")(newApp(c.Addr, isBroken).readWithRetries("config/color"))
	})
}

func TestOrdinaryTimeout(t *testing.T) {
	testTwins(t, `"the default" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{Servers: 3})
		c.Inject(Pause("c1"))
		a := newApp(c.Addr, isBroken)
		start(t, a.loadColorOrDefault)
		c.Eventually("the default", a.limit(), func() bool { return a.color.Load() == "gray" })
	})
}

func TestOrdinaryBackOff(t *testing.T) {
	testTwins(t, "in the busiest second", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		outage := c.Inject(Fail("connection-reset"))
		a := newApp(c.Addr, isBroken)
		start(t, a.poll)
		c.Eventually("retries", 2*time.Minute, func() bool { return outage.Applied() >= choose(a, 4, 20) })
		c.Verify(Match{Path: "/v1/kv/*"}, AtMostPerSecond(3))
	})
}

func TestOrdinaryToken(t *testing.T) {
	testTwins(t, "status 403", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{ACL: "deny"})
		c.Put("secret/db", "hunter2")
		token := c.TokenFor(`key_prefix "secret/" { policy = "read" }`)
		expectValue(t, "hunter2")(newApp(c.Addr, isBroken).readSecret(c.Env, token))
	})
}

func TestOrdinaryLostLock(t *testing.T) {
	testTwins(t, `"it steps down" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		a := newApp(c.Addr, isBroken)
		start(t, a.lead)
		c.Eventually("it leads", 2*time.Minute, a.isLeader.Load)
		c.Inject(Fail("session-gone"))
		c.Eventually("it steps down", a.limit(), func() bool { return !a.isLeader.Load() })
	})
}

func TestOrdinaryHeartbeat(t *testing.T) {
	testTwins(t, `"it registers again" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		isHealthy := func() bool {
			instances := c.Committed().Instances("api")
			return len(instances) == 1 && instances[0].Passing
		}
		a := newApp(c.Addr, isBroken)
		start(t, a.heartbeat)
		c.Eventually("it is healthy", 2*time.Minute, isHealthy)

		c.Inject(Fail("unknown-service"))
		c.Eventually("it registers again", a.limit(), func() bool { return len(c.Requests(Match{Path: "*/register"})) == 2 })
		c.Eventually("it is healthy again", 2*time.Minute, isHealthy)
	})
}

func TestOrdinaryRequestBody(t *testing.T) {
	testTwins(t, `got {"Name": "api"}`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		if err := newApp(c.Addr, isBroken).announce(t.Context()); err != nil {
			t.Fatalf("%v", err)
		}
		if body := c.Requests(Match{Path: "/v1/agent/service/register"})[0].Body; !strings.Contains(body, "TTL") {
			t.Fatalf("got %s", body)
		}
	})
}

func TestOrdinarySeedData(t *testing.T) {
	testTwins(t, "status 404", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{SeedData: "testdata/consul"})
		expectValue(t, "blue")(newApp(c.Addr, isBroken).readSetting("color"))
	})
}

func TestOrdinaryTLS(t *testing.T) {
	testTwins(t, "unknown authority", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{Servers: 3, HTTPS: true})
		c.Put("color", "blue")
		expectValue(t, "blue")(newApp(c.Addr, isBroken).readSecurely(c.HTTPSAddr, c.CAFile, "color"))
	})
}

func TestOrdinaryWatch(t *testing.T) {
	testTwins(t, `"no color" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		c.Put("config/color", "blue")
		a := newApp(c.Addr, isBroken)
		start(t, a.watch)
		c.Eventually("blue", 2*time.Minute, func() bool { return a.color.Load() == "blue" })
		c.Delete("config/color")
		c.Eventually("no color", a.limit(), func() bool { return a.color.Load() == "" })
	})
}

func TestOrdinarySharedCluster(t *testing.T) {
	shared, err := StartShared(Config{Servers: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(shared.Stop)

	testTwins(t, "connection reset", func(t testing.TB, isBroken bool) {
		c := shared.Use(t)
		c.Put("color", "blue")
		c.Inject(Reset("/v1/kv/*").Times(1))
		expectValue(t, "blue")(newApp(shared.Addr, isBroken).readWithRetries("color"))
	})
}
