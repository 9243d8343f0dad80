# SPDX-License-Identifier: MIT
"""Runs a Nomad job with workload identities against a simulated Consul with ACLs.

Then Consul's leader crashes. The running job is not affected. A system job that starts during the
election fails to log in, and stays dead until it is evaluated again. This was measured with a real
Consul 1.22.7.

usage: nomad.py BINARY NOMAD
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster, free_ports, get, wait_for

TOKEN = "8d1c2ed6-8a70-4d34-9c2c-1b6c2c1a7f01"
ACL = f'''acl {{ enabled = true  default_policy = "deny"
  tokens {{ initial_management = "{TOKEN}"  agent = "{TOKEN}" }} }}'''
# As root, Nomad would create cgroups and mounts.
USER = "nobody" if os.geteuid() == 0 else None

AGENT = """
data_dir             = "%(folder)s/data"
bind_addr            = "127.0.0.1"
disable_update_check = true
ports {
  http = %(http)d
  rpc  = %(rpc)d
  serf = %(serf)d
}
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled           = true
  network_interface = "lo"
  cpu_total_compute = 2000
  options           = { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
}
plugin "raw_exec" {
  config { enabled = true }
}
consul {
  address = "%(consul)s"
  token   = "%(token)s"
  service_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
  task_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
}
"""

JOB = """
job "%(name)s" {
  type = "%(type)s"
  group "main" {
    network {
      port "http" {}
    }
    service {
      name = "%(name)s"
      port = "http"
      check {
        type     = "http"
        path     = "/color"
        interval = "2s"
        timeout  = "2s"
      }
    }
    task "server" {
      driver = "raw_exec"
      consul {}
      config {
        command = "/usr/bin/python3"
        args    = ["-m", "http.server", "-b", "127.0.0.1", "-d", "${NOMAD_TASK_DIR}", "${NOMAD_PORT_http}"]
      }
      template {
        data        = "{{ key \\"color\\" }}"
        destination = "local/color"
        change_mode = "noop"
      }
    }
  }
}
"""


class Nomad:
    def __init__(self, program, folder, consul):
        self.program = program
        self.consul = consul
        http, rpc, serf = free_ports(3)
        self.url = f"http://127.0.0.1:{http}"
        self.environment = {"PATH": "/usr/bin:/bin", "HOME": str(folder), "NOMAD_ADDR": self.url}
        file = folder / "agent.hcl"
        file.write_text(
            AGENT % dict(folder=folder, http=http, rpc=rpc, serf=serf, consul=consul, token=TOKEN)
        )

        self.log = folder / "nomad.log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [program, "agent", f"-config={file}"],
                user=USER,
                cwd=folder,
                env=self.environment,
                stdout=log,
                stderr=subprocess.STDOUT,
            )

    def run(self, *arguments, text=None):
        environment = self.environment | {
            "CONSUL_HTTP_ADDR": self.consul,
            "CONSUL_HTTP_TOKEN": TOKEN,
        }
        done = subprocess.run(
            [self.program, *arguments],
            input=text,
            env=environment,
            capture_output=True,
            text=True,
            timeout=120,
        )
        assert done.returncode == 0, f"nomad {' '.join(arguments)}: {done.stdout}{done.stderr}"
        return done.stdout

    def parse(self, name, kind):
        """Returns a job in JSON, so that submitting it takes no time."""
        return self.run(
            "job", "run", "-output", "-", text=JOB % dict(name=name, type=kind)
        ).encode()

    def submit(self, job):
        urllib.request.urlopen(f"{self.url}/v1/jobs", job, timeout=30).close()

    def node_attributes(self):
        assert self.process.poll() is None, f"Nomad ended with status {self.process.returncode}"
        nodes = [node for node in get(f"{self.url}/v1/nodes") if node["Status"] == "ready"]
        return nodes and get(f"{self.url}/v1/node/{nodes[0]['ID']}")["Attributes"]

    def allocations(self, job):
        return get(f"{self.url}/v1/job/{job}/allocations")

    def states(self, job):
        return sorted(allocation["ClientStatus"] for allocation in self.allocations(job))

    def stop(self):
        """Stops the jobs first, because their tasks would outlive the agent."""
        try:
            for job in [job["ID"] for job in get(f"{self.url}/v1/jobs")]:
                self.run("job", "stop", "-detach", job)
                wait_for(
                    f"{job} stops", 60, lambda: not {"pending", "running"} & set(self.states(job))
                )
        finally:
            self.process.kill()
            self.process.wait()


def consul_request(consul, method, path, body=None):
    request = urllib.request.Request(
        f"http://{consul}/v1/{path}", body, {"X-Consul-Token": TOKEN}, method=method
    )
    with urllib.request.urlopen(request, timeout=30) as response:
        return json.load(response)


def served_color(consul, service):
    """Returns the rendered template, as a passing instance serves it."""
    for entry in consul_request(consul, "GET", f"health/service/{service}?passing"):
        with urllib.request.urlopen(
            f"http://127.0.0.1:{entry['Service']['Port']}/color", timeout=5
        ) as response:
            return response.read().decode()


def run_job(nomad, consul):
    attributes = wait_for("Nomad's node is ready", 120, nomad.node_attributes)
    dns_port = consul_request(consul, "GET", "agent/self")["DebugConfig"]["DNSPort"]
    assert dns_port > 0 and attributes["consul.dns.port"] == str(dns_port), attributes
    nomad.run("setup", "consul", "-y", "-jwks-url", f"{nomad.url}/.well-known/jwks.json")
    consul_request(consul, "PUT", "kv/color", b"blue")
    nomad.submit(nomad.parse("web", "service"))
    wait_for("the job serves its template", 90, lambda: served_color(consul, "web") == "blue")

    tokens = consul_request(consul, "GET", "acl/tokens?authmethod=nomad-workloads")
    assert len(tokens) == 2, f"the service and the task should each have logged in: {tokens}"
    print("a job with a service and a template runs with workload identities")


def crash_leader(nomad, consul, cluster):
    system_job = nomad.parse("exporter", "system")
    cluster.sim("crash", "leader")
    nomad.submit(system_job)
    wait_for(
        "the system job fails twice", 60, lambda: nomad.states("exporter") == ["failed", "failed"]
    )

    events = json.dumps([allocation["TaskStates"] for allocation in nomad.allocations("exporter")])
    assert "Unexpected response code: 500" in events, events

    wait_for(
        "Consul has a new leader", 60, lambda: consul_request(consul, "PUT", "kv/color", b"green")
    )
    wait_for(
        "the running job has the new value", 90, lambda: served_color(consul, "web") == "green"
    )

    [web] = nomad.allocations("web")
    assert web["TaskStates"]["server"]["Restarts"] == 0, web
    time.sleep(20)
    assert nomad.states("exporter") == ["failed", "failed"], nomad.states("exporter")
    print("after a leader crash, the running job is unaffected, and a new system job stays dead")

    nomad.run("job", "eval", "-detach", "exporter")
    wait_for("the system job runs", 90, lambda: served_color(consul, "exporter") == "green")
    print("nomad job eval starts it")


def main(binary, program):
    flags = [
        "-sim-clients",
        "1",
        "-dns-port",
        "0",
        "-hcl",
        "performance { raft_multiplier = 5 }",
        "-hcl",
        ACL,
    ]
    with tempfile.TemporaryDirectory() as folder, Cluster(binary, *flags) as cluster:
        if USER:
            shutil.chown(folder, USER)

        consul = cluster.agents["c1"]
        nomad = Nomad(program, pathlib.Path(folder), consul)
        try:
            run_job(nomad, consul)
            crash_leader(nomad, consul, cluster)
        except BaseException:
            print(nomad.log.read_text()[-6000:])
            raise
        finally:
            nomad.stop()


main(*sys.argv[1:])
