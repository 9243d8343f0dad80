// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const journalCapacity = 10_000

// A Request is an entry of the journal: a request that a client has sent to an agent, and its outcome.
type Request struct {
	At        time.Time // the virtual time of its arrival
	Agent     string
	Method    string // the HTTP method, or "DNS" for a query, whose name is the path
	Path      string
	Query     string
	Body      string        // with its secrets replaced. The journal keeps the newest 32 MiB, and none in simulation tests
	Status    int           // the HTTP status, or 0 if there is none
	DNSStatus string        `json:"dns_status"` // such as "NXDOMAIN"
	Duration  time.Duration // the virtual time until the response
}

func (r Request) String() string {
	outcome := cmp.Or(r.DNSStatus, "no response")
	if r.Status != 0 {
		outcome = strconv.Itoa(r.Status)
	}
	target := strings.TrimSuffix(r.Path+"?"+r.Query, "?")
	return fmt.Sprintf("%s %s %s at %s: %s", r.At.Format("15:04:05.000"), r.Method, target, r.Agent, outcome)
}

// A Match selects the requests that match all of its fields. Its zero value selects all requests.
type Match struct {
	Method  string
	Path    string // * is a wildcard
	Agent   string
	Headers map[string]string // each must have exactly this value
	Body    string            // a text that the body contains
	Status  string            // such as "404", "5xx" or "NXDOMAIN"
	Since   time.Time         // in virtual time
	Limit   int               // keeps only this many of the newest requests
}

// Requests returns the matching requests, oldest first. The journal holds the last 10,000, without those of the test's
// setup.
func (c *Control) Requests(match Match) []Request {
	c.t.Helper()
	var entries []entry
	c.must(http.MethodGet, "/journal?"+match.query(), nil, &entries)

	requests := make([]Request, len(entries))
	for i, entry := range entries {
		requests[i] = entry.Request
		requests[i].Duration = time.Duration(entry.Duration)
	}
	return requests
}

// An entry is a request as the control API encodes it.
type entry struct {
	Request
	Duration duration
}

// fields returns the filters that have the same form in a query and in JSON.
func (m Match) fields() map[string]string {
	fields := map[string]string{"method": m.Method, "path": m.Path, "agent": m.Agent, "status": m.Status, "body": m.Body}
	if !m.Since.IsZero() {
		fields["since"] = m.Since.UTC().Format(time.RFC3339Nano)
	}
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	return fields
}

func (m Match) query() string {
	query := url.Values{"bodies": {"true"}, "limit": {strconv.Itoa(cmp.Or(m.Limit, journalCapacity))}}
	for name, value := range m.fields() {
		query.Set(name, value)
	}
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		query.Add("header", name+":"+m.Headers[name])
	}
	return query.Encode()
}

func (m Match) object() map[string]any {
	object := map[string]any{}
	for name, value := range m.fields() {
		object[name] = value
	}
	if status, err := strconv.Atoi(m.Status); err == nil {
		object["status"] = status
	}
	if len(m.Headers) > 0 {
		object["headers"] = m.Headers
	}
	return object
}

// An Expectation limits the number of requests, for [Control.Verify].
type Expectation struct {
	field             string
	count             int
	allowsSkippedTime bool
}

// Exactly expects this number of requests. To pass an expectation of 0, a client must have sent some other request.
func Exactly(count int) Expectation { return Expectation{field: "exactly", count: count} }

// AtLeast expects this number of requests, or more.
func AtLeast(count int) Expectation { return Expectation{field: "at_least", count: count} }

// AtMost expects this number of requests, or fewer.
func AtMost(count int) Expectation { return Expectation{field: "at_most", count: count} }

// AtMostPerSecond limits the requests in any second of virtual time. Use it to check that a client backs off.
func AtMostPerSecond(count int) Expectation {
	return Expectation{field: "at_most_per_second", count: count}
}

// AllowSkippedTime returns a copy of the expectation for a client that would not have sent anything in the time that
// [Clock.Advance] has skipped.
func (e Expectation) AllowSkippedTime() Expectation {
	e.allowsSkippedTime = true
	return e
}

// Verify calls t.Fatal unless the matching requests meet the expectation.
//
// It also does if the check is inconclusive: if no request matches, if the journal has dropped some, or if a closed port
// or skipped time may have hidden requests.
func (c *Control) Verify(match Match, expectation Expectation) {
	c.t.Helper()
	if match.Limit != 0 {
		c.t.Fatalf("fakeconsul: Verify checks all matching requests, so use Since instead of Limit")
	}
	var result struct {
		Verdict, Reason      string
		LacksOnlySkippedTime bool `json:"lacks_only_skipped_time"`
		Violations           []entry
	}
	path := fmt.Sprintf("/journal/verify?allow_skipped_time=%t", expectation.allowsSkippedTime)
	c.must(http.MethodPost, path, map[string]any{"match": match.object(), expectation.field: expectation.count}, &result)

	switch {
	case result.Verdict == "failed":
		lines := []string{result.Reason}
		for _, violation := range result.Violations[:min(len(result.Violations), 10)] {
			lines = append(lines, violation.String())
		}
		c.t.Fatalf("FAIL: %s", strings.Join(lines, "\n  "))
	case result.LacksOnlySkippedTime:
		c.t.Fatalf("INCONCLUSIVE: %s. If no client was waiting for a timer, use AllowSkippedTime.", result.Reason)
	case result.Verdict != "passed":
		c.t.Fatalf("INCONCLUSIVE: %s.", result.Reason)
	}
}

// ClearJournal removes all requests from the journal.
func (c *Control) ClearJournal() {
	c.t.Helper()
	c.must(http.MethodDelete, "/journal", nil, nil)
}
