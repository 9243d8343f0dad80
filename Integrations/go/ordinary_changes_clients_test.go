// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A healthEntry is an instance in a response of /v1/health/service.
type healthEntry struct {
	Node    struct{ Node string }
	Service struct{ Port int }
	Checks  []struct{ Status string }
}

func (a *app) lookUp(ctx context.Context, service, query string) (entries []healthEntry, index string, err error) {
	text, index, err := a.call(ctx, "GET", "health/service/"+service+"?"+query, "")
	if err == nil {
		err = json.Unmarshal([]byte(text), &entries)
	}
	return entries, index, err
}

func portsOf(entries []healthEntry) (ports []int) {
	for _, entry := range entries {
		ports = append(ports, entry.Service.Port)
	}
	return ports
}

// routesTo returns a condition that is true while the app has exactly these backends.
func (a *app) routesTo(ports ...int) func() bool {
	return func() bool {
		backends := a.backends.Load()
		return backends != nil && slices.Equal(*backends, ports)
	}
}

// watchBackends follows the healthy instances of "web". The bug is to ignore an empty list.
func (a *app) watchBackends(ctx context.Context) {
	for index := "0"; pause(ctx, 50*time.Millisecond); {
		entries, next, err := a.lookUp(ctx, "web", "passing&index="+index)
		if ports := portsOf(entries); err == nil && (len(ports) > 0 || !a.isBroken) {
			a.backends.Store(&ports)
		}
		index = cmp.Or(next, "0")
	}
}

// usablePorts returns the instances that aren't critical. The bug is to drop those with a warning too.
func (a *app) usablePorts() ([]int, error) {
	entries, _, err := a.lookUp(context.Background(), "web", choose(a, "", "passing"))
	isCritical := func(check struct{ Status string }) bool { return check.Status == "critical" }
	entries = slices.DeleteFunc(entries, func(e healthEntry) bool { return slices.ContainsFunc(e.Checks, isCritical) })
	return portsOf(entries), err
}

// portsWithFailover tries each datacenter. The bug is to move on only after an error.
func (a *app) portsWithFailover(datacenters ...string) []int {
	for _, datacenter := range datacenters {
		entries, _, err := a.lookUp(context.Background(), "web", "passing&dc="+datacenter)
		if len(entries) > 0 || err == nil && a.isBroken {
			return portsOf(entries)
		}
	}
	return nil
}

// readIn reads a key in a datacenter. The bug is always to name dc1.
func (a *app) readIn(datacenter, key string) (string, error) {
	value, _, err := a.call(context.Background(), "GET", "kv/"+key+"?raw&dc="+choose(a, datacenter, "dc1"), "")
	return value, err
}

// resolvePort finds a service's port in DNS. The bug is to assume port 80.
func (a *app) resolvePort(server, service string) (string, error) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
	_, records, err := resolver.LookupSRV(context.Background(), "", "", service+".service.consul.")
	if err != nil {
		return "", err
	}
	return fmt.Sprint(choose(a, records[0].Port, 80)), nil
}

func (a *app) createSession() string {
	var session struct{ ID string }
	text, _, _ := a.call(context.Background(), "PUT", "session/create", `{"Name": "job"}`)
	json.Unmarshal([]byte(text), &session)
	return session.ID
}

// runJob reports whether it got the job's lock. The bug is to take status 200 for success.
func (a *app) runJob() bool {
	text, _, err := a.call(context.Background(), "PUT", "kv/jobs/report?acquire="+a.createSession(), "")
	return err == nil && (strings.TrimSpace(text) == "true" || a.isBroken)
}

// workAndShutDown takes a lock for a moment. The bug is to release the lock, but keep the session.
func (a *app) workAndShutDown() {
	session := a.createSession()
	a.call(context.Background(), "PUT", "kv/jobs/report?acquire="+session, "")
	a.call(context.Background(), "PUT", choose(a, "session/destroy/", "kv/jobs/report?release=")+session, "")
}

// increment adds 1 to a counter. The bug is to write without check-and-set.
func (a *app) increment(ctx context.Context) {
	for ctx.Err() == nil {
		text, index, _ := a.call(ctx, "GET", "kv/counter?raw", "")
		count, _ := strconv.Atoi(text)
		result, _, _ := a.call(ctx, "PUT", "kv/counter"+choose(a, "?cas="+index, ""), strconv.Itoa(count+1))
		if strings.TrimSpace(result) == "true" {
			return
		}
	}
}

// followColor follows a key. The bug is to ignore a response with a lower index.
func (a *app) followColor(ctx context.Context) {
	for highest := 0; pause(ctx, 50*time.Millisecond); {
		color, header, err := a.call(ctx, "GET", fmt.Sprintf("kv/config/color?raw&wait=200ms&index=%d", highest), "")
		if index, _ := strconv.Atoi(header); err == nil && (index >= highest || !a.isBroken) {
			a.color.Store(color)
			highest = index
		}
	}
}
