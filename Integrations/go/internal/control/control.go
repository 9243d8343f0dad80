// SPDX-License-Identifier: MIT

// Package control lets the package consulsim create the types of the package fakeconsul whose constructors are not public.
package control

import (
	"context"
	"testing"
)

// A SendFunc sends one request to the control API, and returns the response's status and body.
type SendFunc func(ctx context.Context, method, target string, body []byte) (int, []byte, error)

// New returns a *fakeconsul.Control that sends its requests with send. The package fakeconsul sets it.
var New func(t testing.TB, send SendFunc) any

// A ReadFunc decodes the committed data that the query selects into result. It calls t.Fatal if that fails.
type ReadFunc func(query map[string]any, result any)

// NewCommitted returns a fakeconsul.CommittedData that reads with read. The package fakeconsul sets it.
var NewCommitted func(read ReadFunc) any
