// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"fakeconsul"
)

// The drivers of all languages have a program for each situation in this file.
const situationsFile = "../../../fixtures/situations.json"

func TestSituations(t *testing.T) {
	text, err := os.ReadFile(situationsFile)
	check(t, err)
	var situations []struct {
		Name string
		Go   struct{ Outcome, Says string }
	}
	check(t, json.Unmarshal(text, &situations))
	equal(t, len(situations), len(situationPrograms))

	for _, situation := range situations {
		t.Run(situation.Name, func(t *testing.T) {
			program, want := situationPrograms[situation.Name], situation.Go
			if program == nil {
				t.Fatal("the situation has no program")
			}

			got, _ := simulate(t, Config{Servers: 1, Clients: 2}, program)
			outcome := "reported"
			if got.Verdict == "passed" {
				outcome = "simulated"
			} else if strings.Contains(got.Message, sharedState) {
				outcome = "shared"
			}
			if outcome != want.Outcome || !strings.Contains(got.Message, want.Says) {
				t.Fatalf("the outcome is %q, want %+v:\n%s", outcome, want, got.Message)
			}
		})
	}
}

// A program fails with this message if it finds the state of another process.
const sharedState = "the program has found shared state"

var globalStarts atomic.Int64

var situationPrograms = map[string]func(*T){
	"own-agent": func(t *T) {
		for i, name := range []string{"a", "b"} {
			start(t, name, i, func() { register(t, `{"Name": "`+name+`"}`) })
		}
		time.Sleep(time.Second)
		equal(t, t.Committed().Instances("a")[0].Node, "c1")
		equal(t, t.Committed().Instances("b")[0].Node, "c2")
	},
	"http-check": func(t *T) {
		awaitPassingCheck(t, `"HTTP": "http://localhost:8080"`, func(http.ResponseWriter, *http.Request) {})
	},
	"grpc-check": func(t *T) {
		awaitPassingCheck(t, `"GRPC": "localhost:8080"`, func(w http.ResponseWriter, _ *http.Request) {
			const serving = "\x00\x00\x00\x00\x02\x08\x01"
			w.Header().Set("Content-Type", "application/grpc")
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			w.Write([]byte(serving))
		})
	},
	"graceful-stop": func(t *T) { equal(t, instancesAfter(t, fakeconsul.RestartGracefully("web")), 0) },
	"kill":          func(t *T) { equal(t, instancesAfter(t, fakeconsul.Crash("web")), 1) },
	"crash-loop": func(t *T) {
		start(t, "a", 0, func() { register(t, `{"Name": "web"}`) })
		fail := func(context.Context) error { return errors.New("a setting is missing") }
		t.Process("b", t.Clients()[1], fail, RestartPolicy(RestartOnFailure, time.Second))
		time.Sleep(time.Minute)
	},
	"system-clock": func(t *T) {
		elapsed := make(chan time.Duration)
		start(t, "app", 0, func() {
			before := time.Now()
			_, err := request("GET", agentURL+"/v1/catalog/services?index=1000000&wait=1m", "")
			check(t, err)
			elapsed <- time.Since(before)
		})
		equal(t, (<-elapsed).Truncate(time.Minute), time.Minute)
	},
	"environment": func(t *T) {
		read := make(chan bool)
		for i, name := range []string{"a", "b"} {
			start(t, name, i, func() {
				t.Setenv("NODE_ID", name)
				check(t, put(name, ""))
				read <- os.Getenv("NODE_ID") == name
			})
		}
		for range 2 {
			if !<-read {
				t.Fatal(sharedState)
			}
		}
	},
	"global": func(t *T) {
		startTwice(t, func() {
			if globalStarts.Add(1) > 1 {
				t.Fatal(sharedState)
			}
		})
	},
	"file-lock":     func(t *T) { startTwice(t, func() { check(t, lockDataFile(t.Context())) }) },
	"child-process": func(t *T) { startTwice(t, func() { check(t, exec.Command("/bin/sh", "-c", "").Run()) }) },
}

func register(t *T, service string) {
	_, err := request("PUT", agentURL+"/v1/agent/service/register", service)
	check(t, err)
}

func awaitPassingCheck(t *T, target string, handler http.HandlerFunc) {
	start(t, "web", 0, func() {
		register(t, `{"Name": "web", "Check": {"Interval": "5s", `+target+`}}`)
		server := http.Server{Addr: ":8080", Handler: handler, Protocols: new(http.Protocols)}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		check(t, server.ListenAndServe())
	})
	t.Eventually("a passing check", 20*time.Second, func() bool {
		web := t.Committed().Instances("web")
		return len(web) == 1 && web[0].Passing
	})
}

// instancesAfter stops a process that deregisters in its cleanup, and counts its instances before it starts again.
func instancesAfter(t *T, stop fakeconsul.Fault) int {
	t.Process("web", t.Clients()[0], func(ctx context.Context) error {
		register(t, `{"Name": "web"}`)
		defer request("PUT", agentURL+"/v1/agent/service/deregister/web", "")
		<-ctx.Done()
		return nil
	})
	time.Sleep(time.Second)
	equal(t, len(t.Committed().Instances("web")), 1)

	t.Inject(stop)
	time.Sleep(time.Second / 2)
	return len(t.Committed().Instances("web"))
}

// startTwice kills a process after its startup, and waits for that of its successor.
func startTwice(t *T, startup func()) {
	started := make(chan error)
	start(t, "app", 0, func() {
		startup()
		started <- put("key", "")
	})
	check(t, <-started)
	t.Inject(fakeconsul.Restart("app"))
	check(t, <-started)
}
