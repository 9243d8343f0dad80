// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"context"
	"net/http"
	"net/url"
)

// Put writes a key at the leader, so your client's agent may be down. It waits for an election that is under way, and
// otherwise calls t.Fatal if there is no leader.
//
// Like the other methods that change data, Put has all permissions. Wire rules and the journal ignore it.
func (c *Cluster) Put(key, value string, datacenter ...In) {
	c.t.Helper()
	c.writeKey(http.MethodPut, key, []byte(value), datacenter)
}

// Delete deletes a key at the leader. It needs a leader, like [Cluster.Put].
func (c *Cluster) Delete(key string, datacenter ...In) {
	c.t.Helper()
	c.writeKey(http.MethodDelete, key, nil, datacenter)
}

func (c *Cluster) writeKey(method, key string, value []byte, datacenter []In) {
	c.t.Helper()
	query := url.Values{}
	for _, name := range datacenter {
		query.Set("dc", string(name))
	}
	target := url.URL{Path: "/leader/v1/kv/" + key, RawQuery: query.Encode()}
	if err := c.exchange(context.Background(), method, target.RequestURI(), value, nil); err != nil {
		c.t.Fatalf("fakeconsul: %s of the key %q: %v", method, key, err)
	}
}

// A Service describes an instance of a service, for [Cluster.Register].
type Service struct {
	Name string
	// ID identifies the instance. The default consists of the name, the address and the port, such as "web-8000". So
	// another address or port is another instance.
	ID string
	// Address is the instance's host. If it is empty, clients use the address of the agent's node.
	Address string
	Port    int
	Tags    []string
	Meta    map[string]string
	// Status is that of the instance's check: "passing", which is the default, "warning" or "critical". With "none",
	// the instance has no check.
	Status string
}

// Register registers an instance, or replaces the one that has the same ID. It returns the ID.
//
// By default, it uses the datacenter's agent that has this ID, or else its first running client agent, or else its first
// running server. As in Consul, the agent accepts the service without a leader, and syncs it later.
func (c *Cluster) Register(service Service, place ...Place) string {
	c.t.Helper()
	fields := parameters{
		"name":    service.Name,
		"id":      service.ID,
		"address": service.Address,
		"port":    service.Port,
		"tags":    service.Tags,
		"meta":    service.Meta,
		"status":  service.Status,
	}
	var registered struct{ ID string }
	c.must(http.MethodPost, "/services", locate(fields, place), &registered)
	return registered.ID
}

// SetHealth makes any instance "passing", "warning" or "critical", even one that your code has registered. Probes and
// heartbeats then no longer change its status, until you set "auto", it is registered again, or its agent restarts.
//
// SetHealth looks for the ID in all datacenters. It needs a place only if several nodes have the ID.
func (c *Cluster) SetHealth(id, status string, place ...Place) {
	c.t.Helper()
	c.must(http.MethodPut, "/health/"+url.PathEscape(id), locate(parameters{"status": status}, place), nil)
}

// Deregister removes any instance. It finds the instance as [Cluster.SetHealth] does, and calls t.Fatal if there is none.
func (c *Cluster) Deregister(id string, place ...Place) {
	c.t.Helper()
	c.must(http.MethodDelete, "/services/"+url.PathEscape(id)+locate(parameters{}, place).query(), nil, nil)
}
