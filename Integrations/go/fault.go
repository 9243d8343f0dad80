// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"encoding/json"
	"maps"
	"reflect"
	"time"
)

// A Fault describes a fault, with the JSON fields that docs/reference/faults.md lists. This package has functions for the common
// faults. Write any other as a literal:
//
//	fakeconsul.Fault{"kind": "fill_disk", "selector": "leader"}
//
// A selector names agents by role ("leader", "followers", "servers", "clients", "minority", "majority") or by name
// ("s2"). It can also name a service instance ("web-2"), a whole machine ("machine:c1"), or a process of a simulation
// test.
type Fault map[string]any

// MarshalJSON converts each [time.Duration] to the text that the API expects, also in nested maps and slices.
func (f Fault) MarshalJSON() ([]byte, error) { return json.Marshal(formatDurations(map[string]any(f))) }

func formatDurations(value any) any {
	if duration, ok := value.(time.Duration); ok {
		return duration.String()
	}

	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.Map && v.Type().Key().Kind() == reflect.String && !v.IsNil():
		fields := map[string]any{}
		for name, field := range v.Seq2() {
			fields[name.String()] = formatDurations(field.Interface())
		}
		return fields
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 && !v.IsNil():
		elements := make([]any, v.Len())
		for i := range elements {
			elements[i] = formatDurations(v.Index(i).Interface())
		}
		return elements
	}
	return value
}

// With returns a copy of the fault with one more field. For a wire rule, it can be a field of the rule.
func (f Fault) With(field string, value any) Fault {
	if rule, ok := f["rule"].(map[string]any); ok && field != "kind" && field != "rule" && field != "for" {
		field, value = "rule", map[string]any(Fault(rule).With(field, value))
	}

	changed := Fault{}
	maps.Copy(changed, f)
	changed[field] = value
	return changed
}

// For returns a copy of the fault that is undone after this much virtual time.
func (f Fault) For(lifetime time.Duration) Fault {
	return f.With("for", lifetime)
}

// Times returns a copy of a wire rule, such as [Respond], [Delay] or [Reset], that applies to at most this many requests.
func (f Fault) Times(count int) Fault {
	if f["kind"] != "wire" {
		return f.With(misplacedTimes, count)
	}
	return f.With("count", count)
}

// misplacedTimes is the field by which Inject recognizes a call of Times on another kind of fault.
const misplacedTimes = "times"

// Crash kills processes, as kill -9 does. They start again when the fault is undone.
func Crash(selector string) Fault {
	return Fault{"kind": "crash", "selector": selector}
}

// Restart kills processes, and starts them again at once.
func Restart(selector string) Fault {
	return Fault{"kind": "restart", "selector": selector}
}

// RestartGracefully sends SIGTERM to processes, and starts them again a second after they have exited.
func RestartGracefully(selector string) Fault {
	return Restart(selector).With("graceful", true)
}

// Pause freezes processes, as kill -STOP does.
func Pause(selector string) Fault {
	return Fault{"kind": "pause", "selector": selector}
}

// Partition silently drops all packets between a group of agents and the other agents.
func Partition(selectors ...string) Fault {
	return Fault{"kind": "partition", "groups": [][]string{selectors}}
}

// Slow delays each message on the links of agents.
func Slow(selector string, latency time.Duration) Fault {
	return Fault{"kind": "slow", "selector": selector}.With("latency", latency)
}

// Lose drops messages on the links of agents. A ratio of 0.1 drops one in ten.
func Lose(selector string, ratio float64) Fault {
	return Fault{"kind": "lose", "selector": selector, "ratio": ratio}
}

// Lag makes servers apply committed entries late, so that their stale reads return old data.
func Lag(selector string, by time.Duration) Fault {
	return Fault{"kind": "lag", "selector": selector}.With("time", by)
}

// Fail reproduces a known failure, such as "no-leader". `fake-consul sim fail` lists the names.
func Fail(name string) Fault {
	return Fault{"kind": "fail", "name": name}
}

// Respond replaces the response to each request for a path, in which * is a wildcard. The request is not executed.
func Respond(path string, status int, body string) Fault {
	return wireRule(path, "respond", map[string]any{"status": status, "body": body})
}

// Delay delays the response to each request for a path, in which * is a wildcard. The request is executed at once. To
// delay its execution, use [Cluster.HoldRequest].
func Delay(path string, by time.Duration) Fault {
	return wireRule(path, "delay", map[string]any{"fixed": by})
}

// Reset resets the connection of each request for a path, in which * is a wildcard. The request is not executed.
func Reset(path string) Fault {
	return wireRule(path, "reset", map[string]any{})
}

func wireRule(path, action string, settings map[string]any) Fault {
	return Fault{"kind": "wire", "rule": map[string]any{
		"match":   map[string]any{"path": path},
		"actions": []any{map[string]any{action: settings}},
	}}
}
