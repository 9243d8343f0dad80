// SPDX-License-Identifier: MIT

package server

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"fakeconsul"
	"fakeconsul/consulsim"
	"github.com/hashicorp/consul/api"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A busy machine only makes real requests slower, so the limits differ.
const (
	maxFaster = 300 * time.Millisecond
	maxSlower = 2 * time.Second
)

var address = regexp.MustCompile(`[\d.]+:\d+|index=\d+`)

type observation struct {
	Error    string
	Duration time.Duration
}

// observe returns what a blocking query and a write see of a fault.
func observe(t testing.TB, control *fakeconsul.Control, addr string, fault fakeconsul.Fault) (watch, write observation) {
	// Go repeats a read whose reused connection closes, which races with the closing of a real port.
	config := api.DefaultNonPooledConfig()
	config.Address = addr
	client, err := api.NewClient(config)
	require.NoError(t, err)
	put := func(ctx context.Context) error {
		_, err := client.KV().Put(&api.KVPair{Key: "color"}, new(api.WriteOptions).WithContext(ctx))
		return err
	}
	require.NoError(t, put(t.Context()))
	_, meta, err := client.KV().Get("color", nil)
	require.NoError(t, err)

	watching, cancel := context.WithCancel(t.Context())
	defer cancel()
	watched := make(chan error)
	go func() {
		_, _, err := client.KV().Get("color", (&api.QueryOptions{WaitIndex: meta.LastIndex}).WithContext(watching))
		watched <- err
	}()
	for len(control.Requests(fakeconsul.Match{Method: "GET"})) < 2 {
		time.Sleep(50 * time.Millisecond)
	}
	time.Sleep(time.Second)

	control.Inject(fault)
	start := time.Now()
	finish := func(err error) observation {
		if err == nil {
			return observation{"none", time.Since(start)}
		}
		return observation{address.ReplaceAllString(err.Error(), "*"), time.Since(start)}
	}
	time.AfterFunc(7*time.Second, cancel)

	result := make(chan observation, 1)
	go func() { result <- finish(<-watched) }()

	writing, stop := context.WithTimeout(t.Context(), 6*time.Second)
	defer stop()
	time.Sleep(time.Second)
	write = finish(put(writing))
	return <-result, write
}

func TestVirtualTimeAgreesWithRealSockets(t *testing.T) {
	for name, fault := range map[string]fakeconsul.Fault{
		"killed agent": fakeconsul.Crash("c1"),
		"frozen agent": fakeconsul.Pause("c1"),
		"slow link":    fakeconsul.Slow("c1", time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			// The run is a subprocess, so it returns its observations in a file. Its parent's PID is in the name.
			// The file is next to the test binary, because the run has its own temporary folder.
			executable, err := os.Executable()
			require.NoError(t, err)
			file := func(pid int) string { return fmt.Sprint(executable, " ", pid, " ", name) }
			consulsim.Test(t, consulsim.Config{AllowInconclusive: true}, func(t *consulsim.T) {
				watch, write := observe(t, t.Control, t.Clients()[0].Addr, fault)
				text, err := json.Marshal([]observation{watch, write})
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(file(os.Getppid()), text, 0o666))
			})
			var virtual []observation
			defer os.Remove(file(os.Getpid()))
			text, err := os.ReadFile(file(os.Getpid()))
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(text, &virtual))

			cluster := fakeconsul.Start(t, fakeconsul.Config{Servers: 3, AllowInconclusive: true})
			watch, write := observe(t, cluster.Control, cluster.Addr, fault)
			for i, real := range []observation{watch, write} {
				t.Logf("real %v, virtual %v", real, virtual[i])
				assert.Equal(t, real.Error, virtual[i].Error)
				assert.Less(t, virtual[i].Duration-maxFaster, real.Duration)
				assert.Less(t, real.Duration, virtual[i].Duration+maxSlower)
			}
		})
	}
}
