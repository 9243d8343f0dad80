// SPDX-License-Identifier: MIT

// Election competes for a lock. Each connection to PORT receives leader=true or leader=false.
//
// usage: election [no-lease]
//
//	no-lease   Bug: the leader doesn't step down while it can't reach Consul.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// The lease is shorter than the lock-delay of 15 seconds, so it ends before a rival can get the lock.
const lease = 10 * time.Second

var (
	client      = http.Client{Timeout: 5 * time.Second}
	errNotFound = errors.New("not found")
)

type candidate struct {
	session  struct{ ID string }
	leaseEnd atomic.Pointer[time.Time] // nil without the lock
}

func (c *candidate) isLeader() bool {
	end := c.leaseEnd.Load()
	return end != nil && (time.Now().Before(*end) || slices.Contains(os.Args, "no-lease"))
}

// campaign acquires the lock, or confirms that the candidate still holds it.
func (c *candidate) campaign() error {
	end := time.Now().Add(lease)
	if err := c.keepSession(); err != nil {
		return err
	}

	var acquired bool
	if err := put("/v1/kv/jobs/leader?acquire="+c.session.ID, "", &acquired); err != nil {
		return err
	}
	if acquired {
		c.leaseEnd.Store(&end)
	} else {
		c.leaseEnd.Store(nil)
	}
	return nil
}

// keepSession renews the session, or creates one if there is none.
func (c *candidate) keepSession() error {
	if c.session.ID != "" {
		if err := put("/v1/session/renew/"+c.session.ID, "", new(any)); !errors.Is(err, errNotFound) {
			return err
		}
		c.session.ID = ""
		c.leaseEnd.Store(nil)
	}
	return put("/v1/session/create", `{"TTL": "10s"}`, &c.session)
}

func put(path, body string, result any) error {
	url := "http://" + os.Getenv("CONSUL_HTTP_ADDR") + path
	response, err := client.Do(must(http.NewRequest(http.MethodPut, url, strings.NewReader(body))))
	if os.IsTimeout(err) {
		logRequest(path, "timeout")
		return err
	}
	if err != nil {
		logRequest(path, "error")
		return err
	}
	defer response.Body.Close()

	logRequest(path, response.StatusCode)
	switch response.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(response.Body).Decode(result)
	case http.StatusNotFound:
		return errNotFound
	default:
		return errors.New(response.Status)
	}
}

func logRequest(path string, outcome any) {
	if folder := os.Getenv("REQUEST_LOGS"); folder != "" {
		name := fmt.Sprintf("%s/%d", folder, os.Getpid())
		file := must(os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
		defer file.Close()
		fmt.Fprintln(file, time.Now().UnixMilli(), "PUT", path, outcome)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var c candidate
	listener := must(net.Listen("tcp", "127.0.0.1:"+os.Getenv("PORT")))
	go func() {
		for {
			connection := must(listener.Accept())
			fmt.Fprintf(connection, "leader=%t\n", c.isLeader())
			connection.Close()
		}
	}()

	for {
		if err := c.campaign(); err != nil {
			log.Print(err)
		}
		time.Sleep(3 * time.Second)
	}
}
