// SPDX-License-Identifier: MIT

package server

import (
	"path/filepath"
	"testing"

	"fakeconsul"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/sdk/testutil"
)

func TestColor(t *testing.T) {
	server, err := testutil.NewTestServerConfigT(t, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	server.WaitForLeader(t)
	server.SetKVString(t, "config/color", "blue")

	client, err := api.NewClient(&api.Config{Address: server.HTTPAddr})
	if err != nil {
		t.Fatal(err)
	}
	pair, _, err := client.KV().Get("config/color", nil)
	if err != nil || pair == nil || string(pair.Value) != "blue" {
		t.Fatalf("got %v, %v", pair, err)
	}
}

func TestFaultInTestServer(t *testing.T) {
	readyFile := filepath.Join(t.TempDir(), "ready.json")
	server, err := testutil.NewTestServerConfigT(t, func(c *testutil.TestServerConfig) {
		c.Args = append(c.Args, "-sim-ready-file="+readyFile)
	})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	fault := fakeconsul.Attach(t, readyFile).Inject(fakeconsul.Respond("/v1/kv/*", 500, "No cluster leader"))

	client, err := api.NewClient(&api.Config{Address: server.HTTPAddr})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := client.KV().Get("config/color", nil); err == nil || fault.Applied() != 1 {
		t.Fatalf("got the error %v", err)
	}
}
