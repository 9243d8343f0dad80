// SPDX-License-Identifier: MIT

package consulsim

import "slices"

// CommittedData reads what the first datacenter has committed up to now. It sends no request and takes no virtual time,
// so conditions can use it.
type CommittedData struct {
	t *T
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

// Committed returns a view of the data that the cluster has committed.
func (t *T) Committed() CommittedData { return CommittedData{t} }

// Pair returns the pair with this key, and false if there is none.
func (c CommittedData) Pair(key string) (Pair, bool) {
	pairs := c.Pairs(key)
	if i := slices.IndexFunc(pairs, func(p Pair) bool { return p.Key == key }); i >= 0 {
		return pairs[i], true
	}
	return Pair{}, false
}

// Pairs returns the pairs whose keys have this prefix.
func (c CommittedData) Pairs(prefix string) []Pair { return c.read(object{"prefix": prefix}).Keys }

// Instances returns the instances of a service, including those that are unhealthy.
func (c CommittedData) Instances(service string) []Instance {
	return c.read(object{"service": service, "details": true}).Instances
}

// Sessions returns the IDs of all sessions.
func (c CommittedData) Sessions() []string { return c.read(object{}).Sessions }

func (c CommittedData) read(query object) (data committed) {
	query["op"] = "committed"
	if err := c.t.run.read(query, &data); err != nil {
		c.t.Fatalf("Committed: %v", err)
	}
	return data
}
