// SPDX-License-Identifier: MIT
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

// With this variable, the file would send its results to our own runner.
const { NODE_TEST_CONTEXT, ...env } = process.env;
const file = fileURLToPath(new URL("./verdicts-file.mjs", import.meta.url));
const { stdout } = spawnSync(process.execPath, ["--test-reporter=tap", file], { env });

// Returns the result of one of the file's tests, with everything that it has printed.
function resultOf(name) {
  const results = String(stdout).split("# Subtest: ");
  return results.find((result) => result.startsWith(`${name}\n`)).slice(name.length + 1);
}

test("a fault without effect fails only its own test", () => {
  assert.match(resultOf("misspells a path"), /^not ok.*INCONCLUSIVE.*kvv.*GET \/v1\/kv\/color/s);
  assert.match(resultOf("reads without a fault"), /^ok[^#]*$/);
});

test("a fault without effect can be allowed", () => {
  assert.match(resultOf("allows a fault without effect"), /^ok[^#]*$/);
});

test("a named failure is inconclusive if no client has seen its symptom", () => {
  assert.match(resultOf("never sees the symptom"), /^not ok.*INCONCLUSIVE.*no-leader/s);
});

test("a failed test shows the seed and Consul's reason", () => {
  assert.match(resultOf("sends a bad request"), /^not ok.*-sim-seed=\d+.*Invalid wait time/s);
  assert.doesNotMatch(resultOf("sends a bad request"), /INCONCLUSIVE/);
});

test("stop checks the faults that heal has not checked", () => {
  assert.match(resultOf("misspells a path in its own cluster"), /^not ok.*INCONCLUSIVE/s);
});
