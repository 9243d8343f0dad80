// SPDX-License-Identifier: MIT
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import { after, afterEach, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { startConsul } from "./fake-consul.cjs";

const consul = await startConsul();
afterEach(() => consul.heal());
after(() => consul.stop());

// Reads a key on a new connection, without retrying.
async function read(address, key, token = "") {
  const url = `http://${address}/v1/kv/${key}?raw&consistent&token=${token}`;
  const [response] = await once(get(url, { agent: false }), "response");
  return (await response.setEncoding("utf8").toArray()).join("");
}

// Starts another test file, and returns once its cluster has the color.
async function startTestFile(t, color) {
  const child = fork(new URL("./parallel-file.mjs", import.meta.url), [color]);
  t.after(() => child.kill());
  const [address] = await once(child, "message");
  return { child, address };
}

// Runs a function with an environment variable.
async function withVariable(name, value, body) {
  const old = process.env;
  process.env = { ...old, [name]: value };
  try {
    await body();
  } finally {
    process.env = old;
  }
}

test("parallel test files don't affect each other", async (t) => {
  await consul.put("color", "blue");
  const fault = await consul.inject({ kind: "crash", selector: "follower" });
  const other = await startTestFile(t, "red");
  assert.equal(await read(other.address, "color"), "red");

  other.child.send("break");
  await once(other.child, "message");
  await assert.rejects(read(other.address, "color"), { code: "ECONNREFUSED" });
  assert.equal(await read(consul.address, "color"), "blue");
  const ids = (await consul.sim("GET", "/faults")).map(({ id }) => id);
  assert.deepEqual(ids, [fault.id]);
});

test("a file that never stops its cluster exits", async (t) => {
  const { child } = await startTestFile(t, "red");
  child.disconnect();
  assert.deepEqual(await once(child, "exit"), [0, null]);
});

test("the cluster ends when its test file is killed", { timeout: 120_000 }, async (t) => {
  const { child, address } = await startTestFile(t, "red");
  child.kill("SIGKILL");
  while ((await read(address, "color").catch(({ code }) => code)) !== "ECONNREFUSED") {
    await setTimeout(50, null, { signal: t.signal });
  }
});

test("heal restores the cluster and the clock, and keeps the data", async () => {
  await consul.put("color", "green");
  await consul.sim("PUT", "/clock", { mode: "paused" });
  await consul.inject({ kind: "crash", selector: "all" });

  await consul.heal();
  assert.equal(await read(consul.address, "color"), "green");
  assert.deepEqual(await consul.sim("GET", "/faults"), []);
  const { mode, rate } = await consul.sim("GET", "/clock");
  assert.deepEqual({ mode, rate }, { mode: "running", rate: 1 });
});

test("heal rejects a fault without effect, and still undoes it", async () => {
  await consul.inject({ kind: "wire", rule: { action: "reset" } });
  await assert.rejects(consul.heal(), /INCONCLUSIVE/);
  assert.deepEqual(await consul.sim("GET", "/faults"), []);
});

test("a healed cluster survives the next crash", async () => {
  for (const selector of ["follower", "leader"]) {
    await consul.heal();
    await consul.inject({ kind: "crash", selector });
    await consul.sim("POST", "/clock/advance", { by: "1m" }); // Autopilot removes that server.
    await consul.put("crashed", selector);
    assert.equal(await read(consul.address, "crashed"), selector);
  }
});

test("put needs neither the client's agent nor the first leader", async () => {
  await consul.sim("PUT", "/clock", { rate: 20 });
  await consul.inject({ kind: "crash", selector: "c1,leader" });
  await consul.put("outage", "written");

  await consul.heal();
  assert.equal(await read(consul.address, "outage"), "written");
});

test("a wire rule changes one response", async () => {
  await consul.put("color", "blue");
  const action = { respond: { status: 500, body: "boom" } };
  await consul.inject({ kind: "wire", rule: { action, count: 1 } });
  assert.equal(await read(consul.address, "color"), "boom");
  assert.equal(await read(consul.address, "color"), "blue");
});

test("a wire rule delays and resets requests for a while", async () => {
  await consul.put("color", "blue");
  const actions = [{ delay: { fixed: "100ms" } }, "reset"];
  await consul.inject({ kind: "wire", rule: { actions }, for: "2m" });
  const start = performance.now();
  await assert.rejects(read(consul.address, "color"), { code: "ECONNRESET" });
  assert.ok(performance.now() - start > 50);

  await consul.sim("POST", "/clock/advance", { by: "2m" });
  assert.equal(await read(consul.address, "color"), "blue");
});

test("a held write comes after a rival's write", async (t) => {
  const { id } = await consul.inject({ kind: "wire", rule: { action: "hold", count: 1 } });
  const write = fetch(`http://${consul.address}/v1/kv/contested?cas=0`, { method: "PUT" });
  while ((await consul.sim("GET", `/faults/${id}`)).held === 0) {
    await setTimeout(20, null, { signal: t.signal });
  }

  await consul.put("contested", "rival");
  await consul.sim("DELETE", `/faults/${id}`);
  assert.equal(await (await write).json(), false);
});

test("put keeps special characters", async () => {
  await consul.put("odd/a b+c?d#e%f,ä", '"€"\n');
  assert.equal(await read(consul.address, "odd/a%20b%2Bc%3Fd%23e%25f,%C3%A4"), '"€"\n');
});

test("a rejected key or fault is an error", async () => {
  await assert.rejects(consul.put("", "value"), /Missing key name/);
  await assert.rejects(consul.inject({ kind: "crash", selector: "s9" }), /s9/);
});

test("a cluster with tokens and two datacenters works until it is stopped", async () => {
  const options = ["-sim-acl=deny", "-sim-token=a secret", "-sim-datacenters=dc1=1,dc2=1+1"];
  const other = await startConsul(...options);
  await other.put("color", "blue");
  await other.heal();
  assert.equal(await read(`${other.host}:${other.port}`, "color", other.token), "blue");
  assert.match(await read(other.address, "color"), /Permission denied/);

  await other.stop();
  await assert.rejects(other.heal(), /fake-consul has exited/);
});

test("a cluster has the chosen datacenter", async (t) => {
  const other = await startConsul("-datacenter", "berlin");
  t.after(() => other.stop());
  const response = await fetch(`http://${other.address}/v1/catalog/datacenters`);
  assert.deepEqual(await response.json(), ["berlin"]);
});

test("a cluster starts with seed data", async (t) => {
  const folder = fileURLToPath(new URL("../../Examples/seed-data", import.meta.url));
  const other = await startConsul("-sim-seed-data", folder);
  t.after(() => other.stop());
  assert.match(await read(other.address, "config/router/models.yml", other.token), /small/);
});

test("a cluster with ACLs doesn't start if clients would inherit a token", async () => {
  for (const name of ["CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE"]) {
    await withVariable(name, "a developer's", () =>
      assert.rejects(startConsul("-sim-acl=deny"), new RegExp(`${name} is set`)),
    );
  }
});

test("a failed start says why", async () => {
  await assert.rejects(startConsul("-sim-serves=3"), /not defined: -sim-serves/);
  await withVariable("FAKE_CONSUL_BINARY", "/missing/fake-consul", () =>
    assert.rejects(startConsul(), /Put fake-consul on the PATH/),
  );
  await withVariable("FAKE_CONSUL_ENCLOSING", "127.0.0.1:8400", () =>
    assert.rejects(startConsul(), /unset FAKE_CONSUL_ENCLOSING/),
  );
});
