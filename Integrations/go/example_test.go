// SPDX-License-Identifier: MIT

package fakeconsul_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"fakeconsul"
)

// t stands for the argument of a test function.
var t *testing.T

func ExampleStart() {
	cluster := fakeconsul.Start(t, fakeconsul.Config{Servers: 3})
	old := cluster.Leader()

	cluster.Inject(fakeconsul.Crash("leader"))
	cluster.Clock.Advance(time.Minute)

	if cluster.WaitForLeader(t.Context()) == old {
		t.Error("no other server has taken over")
	}
	discover(cluster.Addr, "web") // your code
}

func ExampleControl_Requests() {
	cluster := fakeconsul.Start(t, fakeconsul.Config{})
	cluster.Inject(fakeconsul.Respond("/v1/kv/*", 429, "slow down"))

	response, err := http.Get("http://" + cluster.Addr + "/v1/kv/color")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()

	if rejected := cluster.Requests(fakeconsul.Match{Status: "429"}); len(rejected) != 1 {
		t.Errorf("got %v, want one request", rejected)
	}
}

// discover stands for the code under test.
func discover(addr, service string) {
	for range 3 {
		if response, err := http.Get("http://" + addr + "/v1/health/service/" + service); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return
			}
		}
	}
	t.Error("all attempts have failed")
}

func ExampleControl_Verify() {
	cluster := fakeconsul.Start(t, fakeconsul.Config{})
	cluster.Register(fakeconsul.Service{Name: "web", Port: 8000})
	cluster.Register(fakeconsul.Service{Name: "web", Port: 8001, Status: "critical"})
	cluster.Inject(fakeconsul.Respond("/v1/health/*", 500, "boom").Times(1))

	discover(cluster.Addr, "web") // your code, which must retry
	cluster.Verify(fakeconsul.Match{Path: "/v1/health/service/web"}, fakeconsul.Exactly(2))
}

func ExampleCluster_SetHealth() {
	cluster := fakeconsul.Start(t, fakeconsul.Config{Datacenters: []fakeconsul.Datacenter{{Name: "east"}, {Name: "west"}}})
	near := cluster.Register(fakeconsul.Service{Name: "web", Port: 8000})
	far := cluster.Register(fakeconsul.Service{Name: "web", Port: 9000}, fakeconsul.In("west"))

	cluster.SetHealth(near, "critical")
	cluster.Deregister(far)
	discover(cluster.Addr, "web") // your code
}

// increment stands for code that adds 1 to a counter, with check-and-set.
func increment(addr, key string) error {
	url := "http://" + addr + "/v1/kv/" + key
	for isDone := false; !isDone; {
		var count int
		index, err := call("GET", url+"?raw", "", &count)
		if err != nil {
			return err
		}
		if _, err := call("PUT", url+"?cas="+index, fmt.Sprint(count+1), &isDone); err != nil {
			return err
		}
	}
	return nil
}

func call(method, url, body string, result any) (index string, err error) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	return response.Header.Get("X-Consul-Index"), json.NewDecoder(response.Body).Decode(result)
}

func ExampleCluster_HoldRequest() {
	cluster := fakeconsul.Start(t, fakeconsul.Config{})
	cluster.Put("counter", "1")
	write := cluster.HoldRequest(fakeconsul.Match{Method: "PUT", Path: "/v1/kv/counter"})
	done := make(chan error, 1)
	go func() { done <- increment(cluster.Addr, "counter") }() // your code

	write.Wait(time.Minute)
	cluster.Put("counter", "10")
	write.Release()

	err := <-done
	if counter, _ := cluster.Committed().Pair("counter"); err != nil || string(counter.Value) != "11" {
		t.Errorf("got %s, %v", counter.Value, err)
	}
}

func ExampleStartShared() {
	shared, err := fakeconsul.StartShared(fakeconsul.Config{Servers: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Stop()

	t.Run("retries", func(t *testing.T) {
		cluster := shared.Use(t)
		cluster.Inject(fakeconsul.Reset("/v1/health/*").Times(1))
		discover(shared.Addr, "web")
	})
}

func ExampleFault_With() {
	fault := fakeconsul.Partition("c1").With("only", "rpc").For(30 * time.Second)

	text, _ := json.Marshal(fault)
	fmt.Println(string(text))
	// Output: {"for":"30s","groups":[["c1"]],"kind":"partition","only":"rpc"}
}

// go test only compiles the examples that need a test.
func TestExamples(test *testing.T) {
	t = test
	ExampleStart()
	ExampleControl_Requests()
	ExampleControl_Verify()
	ExampleCluster_SetHealth()
	ExampleCluster_HoldRequest()
	ExampleStartShared()
}
