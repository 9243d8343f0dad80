// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"fmt"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// freePort returns a port below the ephemeral range, so that no other socket gets it before the cluster listens there.
func freePort(t testing.TB) int {
	for _, offset := range rand.Perm(6000) {
		if listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+offset)); err == nil {
			listener.Close()
			return 10_000 + offset
		}
	}
	t.Fatalf("no port is free")
	return 0
}

func startTwoDatacenters(t testing.TB) *Cluster {
	return Start(t, Config{ACL: "deny", Datacenters: []Datacenter{{"east", 1, 2}, {"west", 1, 1}}})
}

// expectInstances checks the instances of "web", which it describes as in "web-1 at c1:8000 passing".
func expectInstances(t *testing.T, data CommittedData, want ...string) {
	t.Helper()
	var got []string
	for _, i := range data.Instances("web") {
		got = append(got, fmt.Sprintf("%s at %s:%d %s", i.ID, i.Node, i.Port, i.Checks[len(i.Checks)-1].Status))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got the instances %q, want %q", got, want)
	}
}

func TestInstanceIsChangedAtAnyAgent(t *testing.T) {
	c := startTwoDatacenters(t)
	c.Clock.Pause()
	const id = "web/1 %?"
	c.Register(Service{Name: "web", ID: id, Port: 1}, At("c2"))
	expectInstances(t, c.Committed(), id+" at c2:1 passing")

	c.Register(Service{Name: "web", ID: id, Port: 2})
	expectInstances(t, c.Committed(), id+" at c2:2 passing")
	for _, status := range []string{"critical", "warning", "passing"} {
		c.SetHealth(id, status)
		expectInstances(t, c.Committed(), id+" at c2:2 "+status)
	}

	c.Deregister(id)
	expectInstances(t, c.Committed())
}

func TestPlaceSelectsAmongEqualIDs(t *testing.T) {
	c := startTwoDatacenters(t)
	web := Service{Name: "web", Port: 1}
	for _, place := range []Place{At("c1"), At("c2"), In("west")} {
		c.Register(web, place)
	}
	node := c.Committed(In("west")).Instances("web")[0].Node

	c.SetHealth("web-1", "critical", In("west"))
	c.SetHealth("web-1", "warning", At("c2"))
	c.Deregister("web-1", At("c1"), In("east"))
	expectInstances(t, c.Committed(), "web-1 at c2:1 warning")
	expectInstances(t, c.Committed(In("west")), "web-1 at "+node+":1 critical")

	c.Deregister("web-1", In("west"))
	expectInstances(t, c.Committed(In("west")))
}

func TestHealthOverridesTheClientsHeartbeats(t *testing.T) {
	c := Start(t, Config{})
	heartbeat := func() { expectResponse(t, c, "PUT", "/v1/agent/check/pass/service:web", "", 200, "") }
	expectResponse(t, c, "PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"TTL": "1h"}}`, 200, "")
	c.SetHealth("web", "critical")
	heartbeat()
	expectResponse(t, c, "GET", "/v1/health/service/web?passing", "", 200, "[]")

	c.SetHealth("web", "auto")
	heartbeat()
	c.Eventually("it passes", 2*time.Minute, func() bool { return c.Committed().Instances("web")[0].Passing })
}

func TestKeysAndLocksOfAnotherDatacenter(t *testing.T) {
	c := startTwoDatacenters(t)
	c.Put("color", "blue", In("west"))
	id := c.HoldLock("leader", "rival", In("west"))
	if east, west := c.Committed().Pairs(""), c.Committed(In("west")).Pairs(""); len(east) > 0 || len(west) != 2 {
		t.Fatalf("got the pairs %v and %v", east, west)
	}
	if east, west := c.Sessions(), c.Sessions(In("west")); len(east) > 0 || len(west) != 1 {
		t.Fatalf("got the sessions %v and %v", east, west)
	}

	c.EndSession(id)
	c.Delete("color", In("west"))
	if pairs := c.Committed(In("west")).Pairs(""); len(pairs) != 1 || pairs[0].Session != "" {
		t.Errorf("got the pairs %v", pairs)
	}
}

func TestLockIsHeldUntilItsSessionEnds(t *testing.T) {
	c := Start(t, Config{})
	rival := c.HoldLock("jobs/report", "rival")
	c.Clock.Advance(24 * time.Hour)
	if lock, _ := c.Committed().Pair("jobs/report"); lock.Session != rival || string(lock.Value) != "rival" {
		t.Fatalf("got the lock %+v", lock)
	}

	c.EndSession(rival)
	if sessions := c.Sessions(); len(sessions) > 0 || !newApp(c.Addr, false).runJob() {
		t.Errorf("the lock isn't free, or these sessions are left: %v", sessions)
	}
}

func TestSessionsAreListedInAnOutage(t *testing.T) {
	c := Start(t, Config{Args: []string{"-node=s1"}})
	send(c, "PUT", "/v1/session/create", `{"Name": "mine", "TTL": "1h", "Behavior": "delete", "LockDelay": "2s"}`)
	id := c.Committed().Sessions()[0]
	send(c, "PUT", "/v1/kv/leader?acquire="+id, "")
	c.Inject(Crash("s1"))

	want := []Session{{id, "mine", "s1", time.Hour, 2 * time.Second, "delete", []string{"leader"}}}
	if got := c.Sessions(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestImpossibleChangeFailsTheTest(t *testing.T) {
	for reason, change := range map[string]func(*Cluster){
		"web-9":     func(c *Cluster) { c.Deregister("web-9") },
		"fine":      func(c *Cluster) { c.SetHealth(c.Register(Service{Name: "web"}), "fine") },
		"c9":        func(c *Cluster) { c.Register(Service{Name: "web"}, At("c9")) },
		"north":     func(c *Cluster) { c.Put("color", "blue", In("north")) },
		"south":     func(c *Cluster) { c.Sessions(In("south")) },
		"nobody":    func(c *Cluster) { c.EndSession("nobody") },
		"jobs/once": func(c *Cluster) { c.HoldLock("jobs/once", "a"); c.HoldLock("jobs/once", "b") },
		"a slash":   func(c *Cluster) { c.Put("/color", "blue") },
		"or Limit":  func(c *Cluster) { c.HoldRequest(Match{Limit: 2}) },
		"is held":   func(c *Cluster) { c.HoldRequest(Match{Path: "/v1/kvv"}).Wait(time.Millisecond) },
	} {
		expectFailure(t, func(t testing.TB) { change(Start(t, Config{})) }, reason)
	}
}

func TestDatacenterPortAndDNSBelongToTheClientsAgent(t *testing.T) {
	port := freePort(t)
	c := Start(t, Config{Servers: 3, Datacenter: "berlin", Port: port})
	agent := c.Agent("c1")
	if c.Addr != fmt.Sprint("127.0.0.1:", port) || c.Addr != agent.Addr || c.DNSAddr != agent.DNSAddr {
		t.Errorf("got the addresses %s and %s, and the agent %+v", c.Addr, c.DNSAddr, agent)
	}
	expectResponse(t, c, "GET", "/v1/catalog/datacenters", "", 200, "berlin")
	expectFailure(t, func(t testing.TB) { Start(t, Config{Port: port}) }, "did not start", fmt.Sprint(port))
}

func TestOnlyOneRequestIsHeld(t *testing.T) {
	c := Start(t, Config{})
	hold := c.HoldRequest(Match{Method: "PUT", Body: "blue"})
	response := make(chan string)
	go func() {
		_, text := send(c, "PUT", "/v1/kv/color?cas=0", "blue")
		response <- text
	}()

	hold.Wait(2 * time.Minute)
	expectResponse(t, c, "PUT", "/v1/kv/color?cas=0", "light blue", 200, "true")
	hold.Release()
	if text := <-response; strings.TrimSpace(text) != "false" {
		t.Errorf("the held request got %q", text)
	}
}
