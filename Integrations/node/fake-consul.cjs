// SPDX-License-Identifier: MIT
// Starts a simulated Consul cluster for one test file. This file is CommonJS, so that both
// `import` and `require` can load it. It doesn't use `fetch`, which tests often replace.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { request } = require("node:http");
const { createInterface } = require("node:readline");
const { text: readText } = require("node:stream/consumers");
const { setTimeout: delay } = require("node:timers/promises");

const TIMEOUT = 60_000;
// The cluster lives as long as this script, which ends when its standard input closes: at `stop`,
// or with this process, even after a kill.
const SCRIPT = `printf '%s\\t%s\\t%s\\t%s\\n' "$CONSUL_HTTP_ADDR" "$CONSUL_SIM_MANAGEMENT_TOKEN" \
  "$CONSUL_SIM_ADDR" "$CONSUL_SIM_TOKEN" && exec cat`;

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

  try {
    // The cluster rejects variables from which the code under test would take an ACL token.
    const variables = Object.keys(env).filter((name) => env[name]);
    await consul.sim("POST", "/environment", { variables });
  } catch (error) {
    child.stdin.end();
    throw error;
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
    await this.#send("PUT", `/leader/v1/kv/${encodeURIComponent(key)}`, value);
  }

  /**
   * Injects a fault, such as `{ kind: "crash", selector: "leader" }`, and returns its state.
   * With `allowInconclusive`, the test passes even if the fault has had no effect.
   */
  inject(fault, { allowInconclusive = false } = {}) {
    return this.sim("POST", `/faults?allow_inconclusive=${allowInconclusive}`, fault);
  }

  /**
   * Ends a test: undoes all faults, lets the clock run at its normal rate, and waits for the
   * recovery. It then throws if one of the faults has had no effect.
   *
   * @param [test] The context from `node:test`. If that test has failed, it gets the report.
   */
  async heal(test) {
    try {
      await this.#check(test);
    } finally {
      await this.sim("POST", "/test/end", {});
    }
  }

  /** Describes what has happened in the cluster since the last `heal`, for a failed test. */
  async report() {
    const { seed } = await this.sim("GET", "/seed");
    const { text } = await this.sim("GET", "/test/report");
    return `To use the same seed again, pass "-sim-seed=${seed}".\n${text}`;
  }

  /** Calls the control API, and returns its response: `sim("GET", "/faults")`. */
  async sim(method, path, body) {
    return JSON.parse(await this.#send(method, path, JSON.stringify(body)));
  }

  /**
   * Stops the cluster. Throws if it has ended before, or if a fault since the last `heal` has had
   * no effect.
   *
   * @param [test] As for `heal`.
   */
  async stop(test) {
    try {
      await this.#check(test);
    } finally {
      this.#requireRunning();
      this.#child.ref();
      this.#child.stdin.end();
      await once(this.#child, "exit");
    }
  }

  async #check(test) {
    const { inconclusive, warnings } = await this.sim("POST", "/test/check", {});
    warnings.forEach((warning) => console.warn(warning));

    if (test?.error) {
      (await this.report()).split("\n").forEach((line) => test.diagnostic(line));
    } else if (inconclusive) {
      throw new Error(
        `INCONCLUSIVE: ${inconclusive}. To accept that, pass { allowInconclusive: true } to ` +
          `inject.\n${await this.report()}`,
      );
    }
  }

  #requireRunning() {
    const status = this.#child.exitCode ?? this.#child.signalCode;
    if (status !== null) {
      throw new Error(`fake-consul has exited with status ${status}`);
    }
  }

  async #send(method, path, body = "") {
    this.#requireRunning();
    const headers = {
      "Content-Length": Buffer.byteLength(body),
      "User-Agent": "fake-consul-helper", // The journal's checks ignore these requests.
      "X-Consul-Token": this.token,
      "X-Sim-Token": this.#controlToken,
    };
    const options = { method, path: `/sim/v1${path}`, headers, agent: false };
    const outgoing = request(`http://${this.#controlAddress}`, options);
    outgoing.on("error", () => {}); // After the headers, the response reports the error too.

    const [response] = await once(outgoing.end(body), "response");
    const text = await readText(response);
    if (response.statusCode !== 200) {
      throw new Error(`${method} ${path}: ${response.statusCode} ${text.trim()}`);
    }
    return text;
  }
}

module.exports = { startConsul };
