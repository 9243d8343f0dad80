// SPDX-License-Identifier: MIT

package consulsim

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// An environment holds the variables of one process. Its methods replace the functions of the package syscall.
type environment struct {
	mu     sync.Mutex
	values map[string]string
}

// newEnvironment takes entries of the form "name=value". The last one with a name counts.
func newEnvironment(entries []string) *environment {
	e := &environment{values: map[string]string{}}
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		e.values[name] = value
	}
	return e
}

func (e *environment) Getenv(name string) (string, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	value, ok := e.values[name]
	return value, ok
}

func (e *environment) Setenv(name, value string) error {
	if name == "" || strings.ContainsAny(name, "=\x00") || strings.Contains(value, "\x00") {
		return syscall.EINVAL
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.values[name] = value
	return nil
}

func (e *environment) Unsetenv(name string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.values, name)
	return nil
}

func (e *environment) Clearenv() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.values)
}

func (e *environment) Environ() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	entries := slices.Sorted(maps.Keys(e.values))
	for i, name := range entries {
		entries[i] = name + "=" + e.values[name]
	}
	return entries
}
