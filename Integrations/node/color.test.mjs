// SPDX-License-Identifier: MIT
// Run it with: fake-consul run -sim-servers 3 -sim-clients 1 -- node --test
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { setTimeout } from "node:timers/promises";

const color = `http://${process.env.CONSUL_HTTP_ADDR}/v1/kv/config/color`;

// The code under test. It must retry while there is no leader.
async function readColor() {
  const signal = AbortSignal.timeout(60_000);
  for (;;) {
    const response = await fetch(`${color}?raw`, { signal });
    if (response.ok) {
      return response.text();
    }
    if (response.status < 500) {
      throw new Error(`${response.status} ${await response.text()}`);
    }
    await setTimeout(100);
  }
}

async function sim(path, body) {
  const url = `http://${process.env.CONSUL_SIM_ADDR}/sim/v1${path}`;
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) {
    throw new Error(await response.text());
  }
}

beforeEach(() => sim("/reset", {}));

test("the color can be read after the leader is lost", async () => {
  const put = await fetch(color, { method: "PUT", body: "blue" });
  assert.equal(await put.text(), "true");
  await sim("/faults", { kind: "crash", selector: "leader" });
  assert.equal(await readColor(), "blue");
});
