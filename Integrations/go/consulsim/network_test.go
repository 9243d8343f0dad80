// SPDX-License-Identifier: MIT

package consulsim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"fakeconsul"
)

func is(t testing.TB, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got the error %v, want %v", err, target)
	}
}

// inProcess calls f in a process on the first client agent. Unlike the test's, its packets cross that machine's links.
func inProcess(t *T, f func()) {
	done := make(chan struct{})
	start(t, "app", 0, func() {
		f()
		close(done)
	})
	<-done
}

// connectedPair returns both ends of a TCP connection.
func connectedPair(t *T) (client, server *net.TCPConn) {
	listener, err := net.Listen("tcp", ":0")
	check(t, err)
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	check(t, err)
	server, err = listener.(*net.TCPListener).AcceptTCP()
	check(t, err)
	return dialed.(*net.TCPConn), server
}

func TestSockets(t *testing.T) {
	for name, body := range map[string]func(*T){
		"half-close": func(t *T) {
			client, server := connectedPair(t)
			check(t, client.SetNoDelay(false))
			equal(t, client.LocalAddr().String(), server.RemoteAddr().String())
			_, err := (&net.Buffers{[]byte("pi"), []byte("ng")}).WriteTo(client)
			check(t, err)
			check(t, client.CloseWrite())
			text, err := io.ReadAll(server)
			check(t, err)
			equal(t, string(text), "ping")
			_, err = client.Write(text)
			is(t, err, syscall.EPIPE)
		},
		"deadline": func(t *T) {
			client, _ := connectedPair(t)
			start := time.Now()
			check(t, client.SetDeadline(start.Add(time.Minute)))
			_, err := client.Read(make([]byte, 1))
			is(t, err, os.ErrDeadlineExceeded)
			equal(t, time.Since(start), time.Minute)
		},
		"close during a read": func(t *T) {
			client, _ := connectedPair(t)
			time.AfterFunc(time.Second, func() { client.Close() })
			_, err := client.Read(make([]byte, 1))
			is(t, err, net.ErrClosed)
		},
		"refused": func(t *T) {
			t.Inject(fakeconsul.Crash("c1"))
			_, err := net.Dial("tcp", "localhost:8500")
			equal(t, fmt.Sprint(err), "dial tcp 127.0.0.1:8500: connect: connection refused")
		},
		"dial timeout": func(t *T) {
			t.Inject(fakeconsul.Crash("machine:c2"))
			inProcess(t, func() {
				_, err := net.DialTimeout("tcp", t.Clients()[1].Addr, 3*time.Second)
				equal(t, fmt.Sprint(err), "dial tcp "+t.Clients()[1].Addr+": i/o timeout")
			})
		},
		"reset": func(t *T) {
			t.Inject(fakeconsul.Reset("/v1/kv/*"))
			is(t, put("key", ""), syscall.ECONNRESET)
		},
		"port in use": func(t *T) {
			_, err := net.Listen("tcp", ":8080")
			check(t, err)
			for _, address := range []string{"localhost:8080", ":8500"} {
				_, err = net.Listen("tcp", address)
				is(t, err, syscall.EADDRINUSE)
			}
			_, err = net.Listen("tcp", "192.0.2.1:80")
			is(t, err, syscall.EADDRNOTAVAIL)
		},
		"server that starts late": func(t *T) {
			_, err := net.Dial("tcp", "localhost:8080")
			is(t, err, syscall.ECONNREFUSED)
			_, err = net.Listen("tcp", ":8080")
			check(t, err)
		},
		"UDP": func(t *T) {
			server, err := net.ListenPacket("udp", ":8125")
			check(t, err)
			client, err := net.Dial("udp", "localhost:8125")
			check(t, err)
			_, err = client.Write([]byte("ping"))
			check(t, err)

			buffer := make([]byte, 10)
			n, sender, err := server.ReadFrom(buffer)
			check(t, err)
			_, err = server.WriteTo(bytes.ToUpper(buffer[:n]), sender)
			check(t, err)
			n, err = client.Read(buffer)
			check(t, err)
			equal(t, string(buffer[:n]), "PING")
		},
		"httptest": func(t *T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
			defer server.Close()
			text, err := request("POST", server.URL, "ping")
			check(t, err)
			equal(t, text, "ping")
		},
	} {
		t.Run(name, func(t *testing.T) { Test(t, lenient, body) })
	}
}

func TestCopy(t *testing.T) {
	Test(t, lenient, func(t *T) {
		source, target := filepath.Join(t.TempDir(), "source"), filepath.Join(t.TempDir(), "target")
		check(t, os.WriteFile(source, []byte("ping"), 0o666))
		input, err := os.Open(source)
		check(t, err)
		output, err := os.Create(target)
		check(t, err)

		a, b := connectedPair(t)
		c, d := connectedPair(t)
		for _, pair := range []struct {
			to   io.WriteCloser
			from io.Reader
		}{{a, input}, {c, b}, {output, d}} {
			_, err := io.Copy(pair.to, pair.from)
			check(t, errors.Join(err, pair.to.Close()))
		}
		text, err := os.ReadFile(target)
		check(t, err)
		equal(t, string(text), "ping")
	})
}

// On Linux, Go's defaults give up after 15 seconds and nine probes of 15 seconds.
func TestKeepAlive(t *testing.T) {
	Test(t, lenient, func(t *T) {
		inProcess(t, func() {
			conn, err := net.Dial("tcp", t.Clients()[1].Addr)
			check(t, err)
			start := time.Now()
			time.Sleep(time.Second)
			t.Inject(fakeconsul.Crash("machine:c2"))

			_, err = conn.Read(make([]byte, 1))
			is(t, err, syscall.ETIMEDOUT)
			equal(t, time.Since(start).Round(time.Second), 150*time.Second)
		})
	})
}

func TestCheckReachesListener(t *testing.T) {
	Test(t, Config{}, func(t *T) {
		t.Process("web", t.Clients()[0], func(context.Context) error {
			service := `{"Name": "web", "Port": 8080, "Check": {"HTTP": "http://localhost:8080", "Interval": "5s", "Timeout": "1s"}}`
			if _, err := request("PUT", agentURL+"/v1/agent/service/register", service); err != nil {
				return err
			}
			return http.ListenAndServe(":8080", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		})
		isPassing := func() bool {
			return slices.ContainsFunc(t.Committed().Instances("web"), func(i fakeconsul.Instance) bool { return i.Passing })
		}

		for _, fault := range []fakeconsul.Fault{fakeconsul.Pause("web"), fakeconsul.Crash("web")} {
			t.Eventually("it is healthy", 10*time.Second, isPassing)
			injected := t.Inject(fault)
			t.Eventually("it is unhealthy", 10*time.Second, func() bool { return !isPassing() })
			injected.Undo()
		}
		t.Eventually("it is healthy", 10*time.Second, isPassing)
		t.Eventually("it has a name", 10*time.Second, func() bool {
			_, err := request("GET", "http://web.service.consul:8080", "")
			return err == nil
		})
	})
}

// Frameworks register the first private address that they find, with a check on it.
func TestInterfaces(t *testing.T) {
	for name, c := range map[string]struct {
		listensOnAll bool
		hcl          string
	}{
		"all addresses":                     {listensOnAll: true},
		"its own address":                   {},
		"a machine with a loopback address": {hcl: `simulation { instances "db" { address = "" } }`},
	} {
		t.Run(name, func(t *testing.T) {
			Test(t, Config{Clients: 2, HCL: c.hcl}, func(t *T) {
				var listener atomic.Value
				for i, agent := range t.Clients() {
					start(t, "web-"+agent.Name, i, func() {
						host := privateAddress(t)
						l, err := net.Listen("tcp", map[bool]string{false: host}[c.listensOnAll]+":8080")
						check(t, err)
						listener.Store(l)
						_, err = request("PUT", "http://"+host+":8500/v1/agent/service/register", fmt.Sprintf(
							`{"Name": "web", "Address": %q, "Check": {"HTTP": "http://%[1]s:8080", "Interval": "5s"}}`, host))
						check(t, err)
						http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, agent.Name) }))
					})
				}
				passing := func() []fakeconsul.Instance {
					return slices.DeleteFunc(t.Committed().Instances("web"), func(i fakeconsul.Instance) bool { return !i.Passing })
				}

				t.Eventually("both are healthy", 10*time.Second, func() bool { return len(passing()) == 2 })
				for _, instance := range passing() {
					name, err := request("GET", "http://"+instance.Host+":8080", "")
					check(t, err)
					equal(t, name, instance.Node)
				}
				check(t, listener.Load().(net.Listener).Close())
				t.Eventually("one is unhealthy", 10*time.Second, func() bool { return len(passing()) == 1 })
				t.Inject(fakeconsul.Crash("web-" + passing()[0].Node))
				t.Eventually("both are unhealthy", 10*time.Second, func() bool { return len(passing()) == 0 })
			})
		})
	}
}

func privateAddress(t *T) string {
	eth0, err := net.InterfaceByName("eth0")
	check(t, err)
	own, err := eth0.Addrs()
	check(t, err)
	all, err := net.InterfaceAddrs()
	check(t, err)
	equal(t, fmt.Sprint(all), fmt.Sprintf("[127.0.0.1/8 %v]", own[0]))

	address := own[0].(*net.IPNet).IP
	equal(t, address.IsPrivate(), true)
	return address.String()
}

func TestReverseLookupIgnoresTheRealMachine(t *testing.T) {
	Test(t, lenient, func(t *T) {
		names, err := net.LookupAddr("127.0.0.1")
		check(t, err)
		equal(t, fmt.Sprint(names), "[localhost]")
	})
}

func TestDNS(t *testing.T) {
	config := Config{Clients: 2, Instances: map[string]int{"web": 2}, Hosts: map[string]string{"consul": "localhost", "Other": "c2"}}
	Test(t, config, func(t *T) {
		t.Eventually("two SRV records", time.Minute, func() bool {
			_, records, _ := net.LookupSRV("", "", "web.service.consul")
			return len(records) == 2
		})
		for _, name := range []string{"c2.node.consul", "other", "c2"} {
			addresses, err := net.LookupHost(name)
			check(t, err)
			equal(t, addresses[0]+":8500", t.Clients()[1].Addr)
		}
		_, err := request("GET", "http://consul:8500/v1/status/leader", "")
		check(t, err)

		var dnsErr *net.DNSError
		if _, err := net.LookupHost("db.service.consul"); !errors.As(err, &dnsErr) || !dnsErr.IsNotFound {
			t.Fatal("got the error", err)
		}

		t.Inject(fakeconsul.Fault{"kind": "dns", "selector": "c1", "answers": "silence"})
		start := time.Now()
		if _, err := net.LookupHost("web.service.consul"); !errors.As(err, &dnsErr) || !dnsErr.IsTimeout {
			t.Fatal("got the error", err)
		}
		equal(t, time.Since(start), 10*time.Second)
	})
}

func TestProcessesShareNoLookup(t *testing.T) {
	Test(t, lenient, func(t *T) {
		start(t, "app", 1, func() { net.LookupIP("s1.node.consul") })
		time.Sleep(time.Microsecond)
		t.Inject(fakeconsul.Pause("app"))

		_, err := net.LookupIP("s1.node.consul")
		check(t, err)
	})
}

func TestProcessesShareNoConnection(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var successes atomic.Int64
		for i, agent := range t.Clients() {
			start(t, "app-"+agent.Name, i, func() {
				self, err := request("GET", agentURL+"/v1/agent/self", "")
				check(t, err)
				if strings.Contains(self, `"NodeName": "`+agent.Name) {
					successes.Add(1)
				}
			})
			time.Sleep(time.Second)
		}
		equal(t, successes.Load(), 2)
	})
}

func TestProcessesShareNoHTTP2Connection(t *testing.T) {
	Test(t, lenient, func(t *T) {
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		shared := http.Client{Transport: &http.Transport{Protocols: &protocols}}

		var answers PerProcess[string]
		for i, agent := range t.Clients() {
			start(t, "app-"+agent.Name, i, func() {
				listener, err := net.Listen("tcp", "localhost:8080")
				check(t, err)
				handler := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Host", agent.Name) }
				go (&http.Server{Handler: http.HandlerFunc(handler), Protocols: &protocols}).Serve(listener)

				response, err := shared.Head("http://localhost:8080")
				check(t, err)
				answers.Set(response.Proto + " " + response.Header.Get("Host"))
			})
			time.Sleep(time.Second)
		}
		equal(t, fmt.Sprint(answers.Running()), "[HTTP/2.0 c1 HTTP/2.0 c2]")
	})
}

// Other clients than net/http have global pools too. Their requests would go to the agent of another machine.
func TestConnectionOfAnotherProcess(t *testing.T) {
	expect(t, lenient, func(t *T) {
		pool := make(chan net.Conn)
		start(t, "first", 0, func() {
			conn, err := net.Dial("tcp", "localhost:8500")
			check(t, err)
			pool <- conn
		})
		start(t, "second", 1, func() { (<-pool).Read(make([]byte, 1)) })
		time.Sleep(time.Second)
	}, "failed", `network_test.go:\d+ used a connection of the process "first" in the process "second"`)
}

func TestAgentGetsNewAddress(t *testing.T) {
	Test(t, lenient, func(t *T) {
		old := t.Clients()[1].Addr
		t.Inject(fakeconsul.Restart("c2").With("wipe_data", true).With("new_address", true))
		t.Eventually("a new address", time.Minute, func() bool { return t.Clients()[1].Addr != old })
		_, err := request("GET", "http://"+t.Clients()[1].Addr+"/v1/agent/self", "")
		check(t, err)

		var host atomic.Value
		start(t, "app", 1, func() { host.Store(privateAddress(t)) })
		time.Sleep(time.Second)
		_, err = request("GET", fmt.Sprintf("http://%s:8500/v1/agent/self", host.Load()), "")
		check(t, err)
	})
}

func TestDatagramWithoutReceiverIsDropped(t *testing.T) {
	Test(t, lenient, func(t *T) {
		for _, statsd := range []string{"127.0.0.1:8125", "192.0.2.1:8125"} {
			conn, err := net.Dial("udp", statsd)
			check(t, err)
			_, err = conn.Write([]byte("requests:1|c"))
			check(t, err)
		}
		time.Sleep(time.Second)
	})
}

func TestMachineHasOneAddress(t *testing.T) {
	Test(t, Config{}, func(t *T) {
		own := privateAddress(t)
		self, err := request("GET", agentURL+"/v1/agent/self", "")
		check(t, err)
		equal(t, strings.Contains(self, `"`+own+`"`), true)

		addresses, err := net.LookupHost("c1")
		check(t, err)
		equal(t, addresses[0], own)

		conn, err := net.Dial("udp", "192.0.2.1:53")
		check(t, err)
		equal(t, conn.LocalAddr().(*net.UDPAddr).IP.String(), own)
	})
}
