// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"net/http"
	"slices"

	"fakeconsul/internal/control"
)

// CommittedData reads what a datacenter has committed up to now. It sends no request to Consul, takes no virtual
// time and ignores ACLs, so conditions can use it. It works without a leader.
type CommittedData struct {
	readInto control.ReadFunc
}

// A Pair is a key with its value.
type Pair struct {
	Key         string
	Value       []byte
	Session     string // the ID of the session that holds the lock, or ""
	ModifyIndex uint64 `json:"modify_index"`
}

// An Instance is a service instance in the catalog.
type Instance struct {
	ID, Node string
	Host     string // its own address, or else that of its node
	Port     int
	Passing  bool // true if all of its checks and those of its node pass
	Tags     []string
	Meta     map[string]string
	Checks   []Check // those of its node, and then its own
}

// A Check is a health check in the catalog.
type Check struct {
	ID     string
	Status string // "passing", "warning" or "critical"
	Output string
}

type committed struct {
	Keys      []Pair
	Instances []Instance
	Sessions  []string
}

// Committed returns a view of the data that a datacenter has committed.
func (c *Cluster) Committed(datacenter ...In) CommittedData {
	return CommittedData{func(query map[string]any, result any) {
		c.t.Helper()
		c.must(http.MethodGet, "/committed"+locate(query, datacenter).query(), nil, result)
	}}
}

// Pair returns the pair with this key, and false if there is none.
func (c CommittedData) Pair(key string) (Pair, bool) {
	pairs := c.Pairs(key)
	if i := slices.IndexFunc(pairs, func(p Pair) bool { return p.Key == key }); i >= 0 {
		return pairs[i], true
	}
	return Pair{}, false
}

// Pairs returns the pairs whose keys have this prefix.
func (c CommittedData) Pairs(prefix string) []Pair {
	return c.read(map[string]any{"prefix": prefix}).Keys
}

// Instances returns the instances of a service, including those that are unhealthy.
func (c CommittedData) Instances(service string) []Instance {
	return c.read(map[string]any{"service": service, "details": true}).Instances
}

// Sessions returns the IDs of all sessions.
func (c CommittedData) Sessions() []string { return c.read(map[string]any{}).Sessions }

func (c CommittedData) read(query map[string]any) (data committed) {
	c.readInto(query, &data)
	return data
}
