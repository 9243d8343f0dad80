// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestOrdinaryLastInstanceIsRemoved(t *testing.T) {
	testTwins(t, `"no backends" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		id := c.Register(Service{Name: "web", Port: 8000})
		a := newApp(c.Addr, isBroken)
		start(t, a.watchBackends)
		c.Eventually("one backend", 2*time.Minute, a.routesTo(8000))
		c.Deregister(id)
		c.Eventually("no backends", a.limit(), a.routesTo())
	})
}

func TestOrdinaryHealthChanges(t *testing.T) {
	testTwins(t, "got []", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{Servers: 3, Clients: 2})
		slow := c.Register(Service{Name: "web", Port: 8000}, At("c1"))
		dead := c.Register(Service{Name: "web", Port: 8001}, At("c2"))
		c.SetHealth(slow, "warning")
		c.SetHealth(dead, "critical")
		if ports, err := newApp(c.Addr, isBroken).usablePorts(); !slices.Equal(ports, []int{8000}) {
			t.Fatalf("got %v, %v", ports, err)
		}
	})
}

func TestOrdinaryFailover(t *testing.T) {
	testTwins(t, "got []", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{Datacenters: []Datacenter{{Name: "east"}, {Name: "west"}}})
		c.Register(Service{Name: "web", Port: 8000, Status: "critical"})
		c.Register(Service{Name: "web", Port: 9000}, In("west"))
		if ports := newApp(c.Addr, isBroken).portsWithFailover("east", "west"); !slices.Equal(ports, []int{9000}) {
			t.Fatalf("got %v", ports)
		}
	})
}

func TestOrdinaryDatacenterAndPort(t *testing.T) {
	testTwins(t, "status 500", func(t testing.TB, isBroken bool) {
		port := freePort(t)
		c := Start(t, Config{Datacenter: "berlin", Port: port})
		c.Put("color", "blue")
		expectValue(t, "blue")(newApp(fmt.Sprint("127.0.0.1:", port), isBroken).readIn("berlin", "color"))
	})
}

func TestOrdinaryDNS(t *testing.T) {
	testTwins(t, `got "80"`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		c.Register(Service{Name: "web", Port: 8000})
		expectValue(t, "8000")(newApp(c.Addr, isBroken).resolvePort(c.DNSAddr, "web"))
	})
}

func TestOrdinaryRivalHoldsTheLock(t *testing.T) {
	testTwins(t, "ran without the lock", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		a := newApp(c.Addr, isBroken)
		rival := c.HoldLock("jobs/report", "rival")
		if a.runJob() {
			t.Fatalf("the job ran without the lock")
		}
		c.EndSession(rival)
		if !a.runJob() {
			t.Fatalf("the job didn't run")
		}
	})
}

func TestOrdinarySessionEnds(t *testing.T) {
	testTwins(t, `"it steps down" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{Servers: 3})
		a := newApp(c.Addr, isBroken)
		start(t, a.lead)
		c.Eventually("it leads", 2*time.Minute, a.isLeader.Load)
		lock, _ := c.Committed().Pair("leader")
		c.EndSession(lock.Session)
		c.Eventually("it steps down", a.limit(), func() bool { return !a.isLeader.Load() })
	})
}

func TestOrdinaryShutdown(t *testing.T) {
	testTwins(t, `the session "job" is left`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		newApp(c.Addr, isBroken).workAndShutDown()
		for _, session := range c.Sessions() {
			t.Errorf("the session %q is left", session.Name)
		}
	})
}

func TestOrdinaryRivalWritesFirst(t *testing.T) {
	testTwins(t, "the counter is 2", func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		c.Put("counter", "1")
		write := c.HoldRequest(Match{Method: "PUT", Path: "/v1/kv/counter"})
		done := make(chan struct{})
		start(t, func(ctx context.Context) {
			newApp(c.Addr, isBroken).increment(ctx)
			close(done)
		})

		write.Wait(2 * time.Minute)
		c.Put("counter", "10")
		write.Release()
		<-done
		if counter, _ := c.Committed().Pair("counter"); string(counter.Value) != "11" {
			t.Fatalf("the counter is %s", counter.Value)
		}
	})
}

func TestOrdinaryServersStartEmpty(t *testing.T) {
	testTwins(t, `"green" was still false`, func(t testing.TB, isBroken bool) {
		c := Start(t, Config{})
		for i := range 30 {
			c.Put("filler", fmt.Sprint(i))
		}
		c.Put("config/color", "blue")
		a := newApp(c.Addr, isBroken)
		start(t, a.followColor)
		c.Eventually("blue", 2*time.Minute, func() bool { return a.color.Load() == "blue" })

		c.Inject(Fail("starts-empty"))
		c.Put("config/color", "green")
		c.Eventually("green", a.limit(), func() bool { return a.color.Load() == "green" })
	})
}
