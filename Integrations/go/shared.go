// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"fmt"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
)

// A Shared is a cluster that outlives a test, for an application that starts once for many tests.
type Shared struct {
	Endpoints

	process *process
	config  Config
	isInUse atomic.Bool
}

// StartShared is like [Start], but needs no test, so TestMain can call it. Each test then calls [Shared.Use].
func StartShared(config Config) (*Shared, error) {
	p, err := startProcess(config)
	if err != nil {
		return nil, fmt.Errorf("fakeconsul: %w", err)
	}
	for _, note := range p.log.Notes() {
		fmt.Fprintln(os.Stderr, note)
	}
	return &Shared{Endpoints: p.Endpoints, process: p, config: config}, nil
}

// Stop stops the cluster, and deletes its files.
func (s *Shared) Stop() { s.process.stop() }

// Use returns the cluster for one test, with an empty journal and the data that earlier tests have left. It calls
// t.Fatal if another test is using the cluster.
//
// The end of the test is checked as with [Start]. Then all faults are undone, the clock is advanced until the cluster
// has recovered, and it runs in real time again.
func (s *Shared) Use(t testing.TB) *Cluster {
	t.Helper()
	if !s.isInUse.CompareAndSwap(false, true) {
		t.Fatalf("fakeconsul: another test is using the shared cluster, and its faults would affect this one. " +
			"Call Use once in each test, and not in its parent. A parallel test needs its own cluster from Start.")
	}
	t.Cleanup(func() { s.isInUse.Store(false) })

	c := newCluster(t, s.process)
	c.must(http.MethodPost, "/test/begin", struct{}{}, nil)
	t.Cleanup(func() {
		t.Helper()
		c.finish(s.config)
		c.must(http.MethodPost, "/test/end", struct{}{}, nil)
	})
	return c
}
