// SPDX-License-Identifier: MIT

package consulsim

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"fakeconsul"
)

// falseDuring returns a condition that is false between each pair of times, in milliseconds from now.
func falseDuring(times ...time.Duration) func() bool {
	var changes atomic.Int64
	for _, at := range times {
		time.AfterFunc(at*time.Millisecond, func() { changes.Add(1) })
	}
	return func() bool { return changes.Load()%2 == 0 }
}

func TestTolerance(t *testing.T) {
	for name, c := range map[string]struct {
		tolerance time.Duration
		times     []time.Duration
		failure   string
	}{
		"none":                      {0, []time.Duration{1500, 1501}, `after 1.500s: "it" was violated \(`},
		"short violations":          {2 * time.Second, []time.Duration{1500, 3400, 3401, 5300}, ""},
		"long violation":            {2 * time.Second, []time.Duration{1500, 3501}, `after 3.500s: "it" was violated for 2s \(`},
		"short one at the end":      {2 * time.Second, []time.Duration{9500, 11000}, ""},
		"long one at the end":       {2 * time.Second, []time.Duration{9500}, `after 11.500s: "it" was violated for 2s`},
		"violation after the end":   {2 * time.Second, []time.Duration{10500}, ""},
		"tolerance must be a limit": {-1, nil, "negative"},
	} {
		t.Run(name, func(t *testing.T) {
			body := func(t *T) {
				t.Always("it", falseDuring(c.times...), Tolerance(c.tolerance))
				check(t, put("key", ""))
				time.Sleep(10 * time.Second)
			}
			if c.failure == "" {
				expect(t, lenient, body, "passed")
			} else {
				expect(t, lenient, body, "failed", c.failure)
			}
		})
	}
}

func TestInvariantSeesTheClockAndTheLastInstant(t *testing.T) {
	expect(t, lenient, func(t *T) {
		end := time.Now().Add(4500 * time.Millisecond)
		t.Always("the lease is valid", func() bool { return time.Now().Before(end) })
		time.Sleep(time.Minute)
	}, "failed", "after 5.000s")

	expect(t, lenient, func(t *T) {
		t.Always("it", func() bool { return false })
	}, "failed", "was violated")
}

func TestEventually(t *testing.T) {
	expect(t, Config{}, func(t *T) {
		isFalse := falseDuring(1234)
		start := time.Now()
		t.Eventually("a change", time.Minute, func() bool { return !isFalse() })
		equal(t, time.Since(start), 1234*time.Millisecond)

		old := t.Leader()
		t.Inject(fakeconsul.Crash("leader"))
		t.Eventually("a write", time.Minute, func() bool { return put("key", "") == nil })
		if t.Leader() == old {
			t.Fatal("the leader is still", old)
		}
	}, "passed")

	expect(t, lenient, func(t *T) {
		t.Eventually("a response", 5*time.Second, func() bool { select {} })
	}, "failed", `after 5.000s: "a response" was still false after 5s \(conditions_test.go:`)
}

func TestSometimes(t *testing.T) {
	for seeds, verdict := range []string{1: "failed", 2: "passed"}[1:] {
		expect(t, Config{Seeds: seeds + 1}, func(t *T) {
			t.Sometimes("the second seed", func() bool { return t.Seed() == 1 })
			check(t, put("key", ""))
		}, verdict)
	}
}

func TestEvidence(t *testing.T) {
	for reason, body := range map[string]func(*T){
		"request": func(t *T) { t.RandomFaults(time.Minute) },
		"never applied": func(t *T) {
			t.Inject(fakeconsul.Reset("/v1/misspelled"))
			check(t, put("key", ""))
		},
		"had not finished": func(t *T) {
			check(t, put("key", ""))
			go t.RandomFaults(time.Hour)
			time.Sleep(time.Second)
		},
	} {
		t.Run(reason, func(t *testing.T) { expect(t, Config{}, body, "inconclusive", reason) })
	}
}

func TestCommitted(t *testing.T) {
	config := Config{Instances: map[string]int{"web": 2}, InstanceTags: map[string][]string{"web": {"urlprefix-/", "v2"}}}
	Test(t, config, func(t *T) {
		session, err := request("PUT", agentURL+"/v1/session/create", "")
		check(t, err)
		id := t.Committed().Sessions()[0]
		equal(t, strings.Contains(session, id), true)
		check(t, put("lock?acquire="+id, "mine"))
		check(t, put("locked", ""))

		pair, _ := t.Committed().Pair("lock")
		equal(t, string(pair.Value)+pair.Session, "mine"+id)
		_, ok := t.Committed().Pair("loc")
		equal(t, ok, false)
		t.Eventually("two healthy instances", time.Minute, func() bool {
			web := t.Committed().Instances("web")
			return len(web) == 2 && web[0].Passing && web[1].Passing
		})
		web := t.Committed().Instances("web")[0]
		equal(t, strings.Join(web.Tags, " "), "urlprefix-/ v2")
		equal(t, web.Checks[1].ID+" "+web.Checks[1].Status, "service:web-1 passing")
		equal(t, len(t.Requests(fakeconsul.Match{Path: "/v1/kv/*"})), 2)
	})
}
