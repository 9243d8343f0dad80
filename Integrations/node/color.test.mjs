// SPDX-License-Identifier: MIT
// Run it with: node --test color.test.mjs
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { startConsul } from "./fake-consul.cjs";

const consul = await startConsul();
afterEach((t) => consul.heal(t));
after(() => consul.stop());

test("the color can be read after the leader is lost", async () => {
  await consul.put("config/color", "blue");
  await consul.sim("PUT", "/clock", { rate: 20 }); // An election takes 10s at the normal rate.
  await consul.inject({ kind: "crash", selector: "leader" });
  assert.equal(await readColor(consul.address), "blue");
});

// The code under test. It must retry while there is no leader.
async function readColor(address) {
  const signal = AbortSignal.timeout(60_000);
  for (;;) {
    const response = await fetch(`http://${address}/v1/kv/config/color?raw`, { signal });
    if (response.ok) {
      return response.text();
    }
    if (response.status < 500) {
      throw new Error(`${response.status} ${await response.text()}`);
    }
    await setTimeout(100);
  }
}
