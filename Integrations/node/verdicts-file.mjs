// SPDX-License-Identifier: MIT
// Stands for a user's test file, in which some tests fail. verdicts.test.mjs checks its results.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { startConsul } from "./fake-consul.cjs";

const consul = await startConsul();
afterEach((t) => consul.heal(t));
after(() => consul.stop());

const misspelledRule = { kind: "wire", rule: { match: { path: "/v1/kvv/*" }, action: "reset" } };

async function readColor({ address }, query = "") {
  const response = await fetch(`http://${address}/v1/kv/color?raw&${query}`);
  await response.text();
  assert.equal(response.status, 404);
}

test("misspells a path", async () => {
  await consul.inject(misspelledRule);
  await readColor(consul);
});

test("reads without a fault", () => readColor(consul));

test("allows a fault without effect", async () => {
  await consul.inject(misspelledRule, { allowInconclusive: true });
  await readColor(consul);
});

test("never sees the symptom", async () => {
  await consul.inject({ kind: "fail", name: "no-leader" });
  assert.deepEqual(await (await fetch(`http://${consul.address}/v1/agent/services`)).json(), {});
});

test("sends a bad request", async () => {
  await consul.inject(misspelledRule);
  await readColor(consul, "wait=soon");
});

test("misspells a path in its own cluster", async (t) => {
  const own = await startConsul("-sim-servers=1");
  t.after(() => own.stop(t));
  await own.inject(misspelledRule);
  await readColor(own);
});
