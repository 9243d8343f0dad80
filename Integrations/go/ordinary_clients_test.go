// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// An app is the code under test of the ordinary tests. If it is broken, each of its tasks has one common bug.
type app struct {
	url, token string
	isBroken   bool
	client     http.Client

	color    atomic.Value
	isLeader atomic.Bool
	backends atomic.Pointer[[]int]
}

func newApp(addr string, isBroken bool) *app {
	transport := &http.Transport{DisableKeepAlives: true}
	return &app{url: "http://" + addr, isBroken: isBroken, client: http.Client{Transport: transport}}
}

// choose returns the bug if the app is broken.
func choose[T any](a *app, correct, bug T) T {
	if a.isBroken {
		return bug
	}
	return correct
}

// call returns the response's body and index. It returns them for the status 404 too, with an error.
func (a *app) call(ctx context.Context, method, path, body string) (text, index string, err error) {
	request, err := http.NewRequestWithContext(ctx, method, a.url+"/v1/"+path, strings.NewReader(body))
	if err != nil {
		return "", "", err
	}
	request.Header.Set("X-Consul-Token", a.token)
	response, err := a.client.Do(request)
	if err != nil {
		return "", "", err
	}
	defer response.Body.Close()

	data, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", response.StatusCode)
	}
	return string(data), response.Header.Get("X-Consul-Index"), err
}

func (a *app) read(key string) (string, error) {
	value, _, err := a.call(context.Background(), "GET", "kv/"+key+"?raw", "")
	return value, err
}

func (a *app) healthyPorts(service string) (ports []int, err error) {
	text, _, err := a.call(context.Background(), "GET", "health/service/"+service+choose(a, "?passing", ""), "")
	if err != nil {
		return nil, err
	}
	var entries []struct{ Service struct{ Port int } }
	err = json.Unmarshal([]byte(text), &entries)
	for _, entry := range entries {
		ports = append(ports, entry.Service.Port)
	}
	return ports, err
}

func (a *app) readWithRetries(key string) (value string, err error) {
	for range choose(a, 3, 1) {
		if value, err = a.read(key); err == nil {
			break
		}
	}
	return value, err
}

func (a *app) loadColorOrDefault(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, choose(a, 500*time.Millisecond, time.Hour))
	defer cancel()
	color, _, _ := a.call(ctx, "GET", "kv/config/color?raw", "")
	a.color.Store(cmp.Or(color, "gray"))
}

// readSecret falls back to the token in its environment, as Consul's own client does. The bug is to forget its own.
func (a *app) readSecret(env []string, token string) (string, error) {
	a.token = choose(a, token, "")
	for _, entry := range env {
		if inherited, ok := strings.CutPrefix(entry, "CONSUL_HTTP_TOKEN="); ok {
			a.token = cmp.Or(a.token, inherited)
		}
	}
	return a.read("secret/db")
}

func (a *app) readSetting(name string) (string, error) {
	return a.read(choose(a, "config/", "configs/") + name)
}

func (a *app) readSecurely(addr, caFile, key string) (string, error) {
	certificate, err := os.ReadFile(caFile)
	if err != nil {
		return "", err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(choose(a, certificate, nil))
	a.url = "https://" + addr
	a.client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots}
	return a.read(key)
}

func (a *app) announce(ctx context.Context) error {
	check := choose(a, `, "Check": {"TTL": "30s"}`, "")
	_, _, err := a.call(ctx, "PUT", "agent/service/register", `{"Name": "api"`+check+"}")
	return err
}

// start runs a task until the test ends.
func start(t testing.TB, task func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		task(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

// pause returns false if the context has ended.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

// watch follows a key. The bug is to keep the value of a deleted key.
func (a *app) watch(ctx context.Context) {
	for index := "0"; pause(ctx, 50*time.Millisecond); {
		color, next, err := a.call(ctx, "GET", "kv/config/color?raw&index="+index, "")
		if err == nil || next != "" && !a.isBroken {
			a.color.Store(color)
		}
		index = cmp.Or(next, "0")
	}
}

// poll reads a key twice a second. The bug is not to pause after an error.
func (a *app) poll(ctx context.Context) {
	for delay := time.Duration(0); pause(ctx, delay); {
		delay = 500 * time.Millisecond
		if _, _, err := a.call(ctx, "GET", "kv/?keys", ""); err != nil && a.isBroken {
			delay = 0
		}
	}
}

// lead leads while it holds a lock. The bug is never to check that again.
func (a *app) lead(ctx context.Context) {
	var session struct{ ID string }
	text, _, _ := a.call(ctx, "PUT", "session/create", "")
	if json.Unmarshal([]byte(text), &session) != nil {
		return
	}
	text, _, _ = a.call(ctx, "PUT", "kv/leader?acquire="+session.ID, "")
	a.isLeader.Store(strings.TrimSpace(text) == "true")

	for !a.isBroken && pause(ctx, 50*time.Millisecond) {
		text, _, _ = a.call(ctx, "GET", "kv/leader", "")
		a.isLeader.Store(strings.Contains(text, session.ID))
	}
}

// heartbeat keeps a service registered. The bug is to ignore that its check is unknown.
func (a *app) heartbeat(ctx context.Context) {
	for isRegistered := false; pause(ctx, 50*time.Millisecond); {
		if !isRegistered {
			a.call(ctx, "PUT", "agent/service/register", `{"Name": "api", "Check": {"TTL": "30s"}}`)
		}
		_, _, err := a.call(ctx, "PUT", "agent/check/pass/service:api", "")
		isRegistered = err == nil || a.isBroken
	}
}
