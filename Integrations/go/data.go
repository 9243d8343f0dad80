// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// Put writes a key at the leader, so your client's agent may be down. It calls t.Fatal if there is no leader.
//
// Put, Delete and Register have all permissions. Wire rules and the journal ignore their requests.
func (c *Cluster) Put(key, value string) {
	c.t.Helper()
	c.write(c.requireLeader(), http.MethodPut, "/v1/kv/"+key, []byte(value))
}

// Delete deletes a key at the leader. It calls t.Fatal if there is no leader.
func (c *Cluster) Delete(key string) {
	c.t.Helper()
	c.write(c.requireLeader(), http.MethodDelete, "/v1/kv/"+key, nil)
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
	// Status is that of the instance's check: "passing", which is the default, "warning" or "critical".
	Status string `json:"-"`
}

// Register registers an instance, or replaces the one that has the same ID. It returns the ID.
//
// It uses the first running client agent of the first datacenter, or else the first running server. As in Consul, the
// agent accepts the service without a leader, and syncs it later.
func (c *Cluster) Register(service Service) string {
	c.t.Helper()
	service.ID = cmp.Or(service.ID, service.defaultID())
	status := cmp.Or(service.Status, "passing")
	agent := c.runningAgent()

	c.writeJSON(agent, "/v1/agent/service/register", struct {
		Service
		Check map[string]string
	}{service, map[string]string{"TTL": "87600h", "Status": status}})

	// An agent only saves a reported status, and ignores the initial one of a known check.
	c.writeJSON(agent, "/v1/agent/check/update/service:"+service.ID, map[string]string{"Status": status})
	return service.ID
}

func (s Service) defaultID() string {
	id := s.Name
	if s.Address != "" {
		id += "-" + s.Address
	}
	if s.Port != 0 {
		id += "-" + strconv.Itoa(s.Port)
	}
	return id
}

func (c *Cluster) requireLeader() string {
	c.t.Helper()
	leader := c.Leader()
	if leader == "" {
		c.t.Fatalf("fakeconsul: there is no leader. Wait for one with WaitForLeader.")
	}
	return leader
}

func (c *Cluster) runningAgent() string {
	c.t.Helper()
	datacenter := c.Agents[0].Datacenter
	for _, isServer := range []bool{false, true} {
		for _, agent := range c.Agents {
			if agent.Server != isServer || agent.Datacenter != datacenter {
				continue
			}
			if c.agentStates("?agents=" + url.QueryEscape(agent.Name))[0].Process == "running" {
				return agent.Name
			}
		}
	}
	c.t.Fatalf("fakeconsul: no agent is running in %s", datacenter)
	return ""
}

func (c *Cluster) writeJSON(agent, path string, body any) {
	c.t.Helper()
	encoded, err := json.Marshal(body)
	if err != nil {
		c.t.Fatalf("fakeconsul: PUT %s: %v", path, err)
	}
	c.write(agent, http.MethodPut, path, encoded)
}

func (c *Cluster) write(agent, method, path string, body []byte) {
	c.t.Helper()
	escaped := (&url.URL{Path: path}).EscapedPath()
	status, response, err := c.process.sendToAgent(context.Background(), agent, c.Token, method, escaped, body)
	if err != nil {
		c.t.Fatalf("fakeconsul: %s %s: %v", method, path, err)
	}
	if status != http.StatusOK {
		c.t.Fatalf("fakeconsul: %s %s: %d %s", method, path, status, bytes.TrimSpace(response))
	}
}
