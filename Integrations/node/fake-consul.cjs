// SPDX-License-Identifier: MIT
// Starts a simulated Consul cluster for one test file. This file is CommonJS, so that both
// `import` and `require` can load it. It doesn't use `fetch`, which tests often replace.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { request } = require("node:http");
const { createInterface } = require("node:readline");
const { setTimeout: delay } = require("node:timers/promises");

const TIMEOUT = 60_000;
// The cluster lives as long as this script, which ends when its standard input closes: at `stop`,
// or with this process, even after a kill.
const SCRIPT = `printf '%s\\t%s\\t%s\\t%s\\n' "$CONSUL_HTTP_ADDR" "$CONSUL_SIM_MANAGEMENT_TOKEN" \
  "$CONSUL_SIM_ADDR" "$CONSUL_SIM_TOKEN" && exec cat`;
// Consul's clients take their token from these variables.
const TOKEN_VARIABLES = ["CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_TOKEN"];

/**
 * Starts a cluster on free ports, and resolves when it has a leader.
 *
 * @param {...string} options The flags of `fake-consul run`. By default, the cluster has three
 *   servers and a client agent.
 */
async function startConsul(...options) {
  const { env } = process;
  if (env.FAKE_CONSUL_ENCLOSING) {
    throw new Error(
      "The tests run inside `fake-consul run` or a scenario, whose faults would not reach a " +
        "second cluster. Run them directly, or connect to CONSUL_HTTP_ADDR. " +
        "To start one anyway, unset FAKE_CONSUL_ENCLOSING.",
    );
  }

  const size = "-hcl=simulation { default_servers = 3 }";
  const command = ["run", size, ...options, "--", "/bin/sh", "-c", SCRIPT];
  const child = spawn(env.FAKE_CONSUL_BINARY || "fake-consul", command, { env });
  await once(child, "spawn").catch((error) => {
    throw new Error(`${error.message}. Put fake-consul on the PATH, or set FAKE_CONSUL_BINARY.`);
  });

  let log = "";
  child.stderr.on("data", (text) => {
    log += text;
    process.stderr.write(text);
  });
  const line = await Promise.race([
    once(createInterface(child.stdout), "line").then(([line]) => line),
    once(child, "close").then(() => null),
    delay(TIMEOUT, null, { ref: false }),
  ]);
  if (line === null) {
    child.kill("SIGKILL");
    throw new Error(`fake-consul has exited, or has no leader after 60s.\n${log}`);
  }

  // A cluster that is never stopped must not keep this process alive.
  [child, ...child.stdio].forEach((handle) => handle.unref());
  const consul = new FakeConsul(child, ...line.split("\t"));

  const variable = TOKEN_VARIABLES.find((name) => env[name]);
  if (consul.token && variable) {
    await consul.stop();
    throw new Error(
      `${variable} is set, so your code would have a token that the test didn't give it. ` +
        "Unset the variable. A test can set it after the cluster has started.",
    );
  }
  return consul;
}

class FakeConsul {
  #child;
  #controlAddress;
  #controlToken;

  constructor(child, address, token, controlAddress, controlToken) {
    /** The host and port of the agent for your client, such as "127.0.0.1:39791". */
    this.address = address;
    this.host = address.slice(0, address.lastIndexOf(":"));
    this.port = Number(address.slice(this.host.length + 1));
    /** The ACL token with all permissions. It is empty without ACLs. */
    this.token = token;
    this.#child = child;
    this.#controlAddress = controlAddress;
    this.#controlToken = controlToken;
  }

  /** Writes a string or a Buffer at the leader. Waits for an election if necessary. */
  async put(key, value) {
    await retry(`Cannot put ${key}`, async (signal) => {
      const { agents } = await this.sim("GET", "/cluster");
      const { datacenter } = agents.find((agent) => agent.http === this.address);
      const leader = agents.find(
        (agent) => agent.leader && agent.process === "running" && agent.datacenter === datacenter,
      );
      if (!leader) {
        throw temporary(new Error("there is no leader. Is the clock paused?"));
      }

      const path = `/sim/v1/agents/${leader.name}/v1/kv/${encodeURIComponent(key)}`;
      await this.#send("PUT", this.#controlAddress, path, value, signal);
    });
  }

  /** Injects a fault, such as `{ kind: "crash", selector: "leader" }`, and returns its state. */
  inject(fault) {
    return this.sim("POST", "/faults", fault);
  }

  /** Undoes all faults, lets the clock run at its normal rate, and waits for the recovery. */
  async heal() {
    await this.sim("DELETE", "/faults");
    await this.sim("PUT", "/clock", { mode: "running" });
    const recovery = retry("The cluster has not recovered", async (signal) => {
      await this.#send("GET", this.address, "/v1/catalog/nodes?consistent", "", signal);

      // A server that was down returns without its vote, so the next crash would cost the quorum.
      const { agents } = await this.sim("GET", "/cluster");
      const server = agents.find((agent) => agent.raft && !agent.voter);
      if (server) {
        throw temporary(new Error(`${server.name} is not a voter`));
      }
    });

    // In real time, this takes longer than test runners allow for a hook.
    while ((await Promise.race([recovery, delay(100, "waiting")])) === "waiting") {
      await this.sim("POST", "/clock/advance", { by: "5s", heartbeats: "keep" });
    }
  }

  /** Calls the control API, and returns its response: `sim("GET", "/faults")`. */
  async sim(method, path, body) {
    const json = JSON.stringify(body);
    return JSON.parse(await this.#send(method, this.#controlAddress, `/sim/v1${path}`, json));
  }

  /** Stops the cluster. Throws if it has ended before. */
  async stop() {
    this.#requireRunning();
    this.#child.ref();
    this.#child.stdin.end();
    await once(this.#child, "exit");
  }

  #requireRunning() {
    const status = this.#child.exitCode ?? this.#child.signalCode;
    if (status !== null) {
      throw new Error(`fake-consul has exited with status ${status}`);
    }
  }

  async #send(method, address, path, body = "", signal = undefined) {
    this.#requireRunning();
    const headers = {
      "Content-Length": Buffer.byteLength(body),
      "User-Agent": "fake-consul-helper", // The journal's checks ignore these requests.
      "X-Consul-Token": this.token,
      "X-Sim-Token": this.#controlToken,
    };
    const outgoing = request(`http://${address}`, { method, path, headers, signal, agent: false });
    outgoing.on("error", () => {}); // After the headers, the response reports the error too.

    let response;
    let text = "";
    try {
      [response] = await once(outgoing.end(body), "response");
      for await (const chunk of response.setEncoding("utf8")) {
        text += chunk;
      }
    } catch (error) {
      throw temporary(error);
    }

    if (response.statusCode !== 200) {
      const error = new Error(`${method} ${path}: ${response.statusCode} ${text.trim()}`);
      throw response.statusCode >= 500 ? temporary(error) : error;
    }
    return text;
  }
}

function temporary(error) {
  return Object.assign(error, { isTemporary: true });
}

async function retry(problem, attempt) {
  const signal = AbortSignal.timeout(TIMEOUT);
  for (;;) {
    try {
      await attempt(signal);
      return;
    } catch (error) {
      if (!error.isTemporary) {
        throw error;
      }
      await delay(50);
      if (signal.aborted) {
        throw new Error(`${problem} after 60s: ${error.message}`);
      }
    }
  }
}

module.exports = { startConsul };
