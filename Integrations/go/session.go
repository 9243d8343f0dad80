// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"net/http"
	"net/url"
	"time"
)

// A Session is a session in Consul.
type Session struct {
	ID, Name, Node string
	TTL            time.Duration // 0 if the session has none
	LockDelay      time.Duration
	Behavior       string   // what happens to its keys when it ends: "release" or "delete"
	Keys           []string // the keys whose locks it holds
}

// HoldLock lets another session acquire a key with this value, and returns the session's ID. It calls t.Fatal if the
// key is locked, or in a lock-delay.
//
// The session never expires, and has no lock-delay. To release the lock, call [Cluster.EndSession]. A new key gets the
// flags that api.Lock of Consul's client expects.
func (c *Cluster) HoldLock(key, value string, datacenter ...In) string {
	c.t.Helper()
	var session struct{ ID string }
	c.must(http.MethodPost, "/locks", locate(parameters{"key": key, "value": value}, datacenter), &session)
	return session.ID
}

// EndSession destroys a session of any datacenter, and calls t.Fatal if there is none. As in Consul, the session's keys
// can't be locked again during its lock-delay.
func (c *Cluster) EndSession(id string) {
	c.t.Helper()
	c.must(http.MethodDelete, "/sessions/"+url.PathEscape(id), nil, nil)
}

// Sessions returns a datacenter's sessions, oldest first. It works without a leader.
func (c *Cluster) Sessions(datacenter ...In) []Session {
	c.t.Helper()
	var entries []struct {
		Session
		TTL       duration
		LockDelay duration `json:"lock_delay"`
	}
	c.must(http.MethodGet, "/sessions"+locate(parameters{}, datacenter).query(), nil, &entries)

	sessions := make([]Session, len(entries))
	for i, entry := range entries {
		sessions[i] = entry.Session
		sessions[i].TTL, sessions[i].LockDelay = time.Duration(entry.TTL), time.Duration(entry.LockDelay)
	}
	return sessions
}
