// SPDX-License-Identifier: MIT

// Package control lets the package consulsim create a fakeconsul.Control, whose constructor is not public.
package control

import (
	"context"
	"testing"
)

// A SendFunc sends one request to the control API, and returns the response's status and body.
type SendFunc func(ctx context.Context, method, target string, body []byte) (int, []byte, error)

// New returns a *fakeconsul.Control that sends its requests with send. The package fakeconsul sets it.
var New func(t testing.TB, send SendFunc) any
