// SPDX-License-Identifier: MIT

// Package leaderelection finds one more bug of docs/measurements/bugs-found.md, so its test fails. CI skips it, because Debian lacks
// the library.
package leaderelection

import (
	"context"
	"testing"
	"time"

	"fakeconsul/consulsim"
	election "github.com/dmitriyGarden/consul-leader-election"
	"github.com/hashicorp/consul/api"
)

func TestOnlyOneElectionLeads(t *testing.T) {
	consulsim.Test(t, consulsim.Config{Clients: 2, Seeds: 200}, func(t *consulsim.T) {
		var elections consulsim.PerProcess[*election.Election]
		for _, agent := range t.Clients() {
			t.Process("worker-"+agent.Name, agent, func(ctx context.Context) error {
				client, err := api.NewClient(api.DefaultConfig())
				if err != nil {
					return err
				}
				e := election.NewElection(&election.ElectionConfig{Client: client, Key: "leader", CheckTimeout: 5 * time.Second})
				elections.Set(e)
				go e.Init()
				<-ctx.Done()
				e.Stop()
				return nil
			})
		}

		t.Always("at most one leader", func() bool {
			return elections.CountRunning((*election.Election).IsLeader) <= 1
		}, consulsim.Tolerance(6*time.Second))
		t.RandomFaults(2 * time.Minute)
	})
}
