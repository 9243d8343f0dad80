// SPDX-License-Identifier: MIT
// The web UI offers each action as snippets. The command, the HTTP request and the Swift code of a
// fault must match docs/reference/faults.md, and all scenario steps must be valid. The other
// snippets run, and must have the same effect as the web UI's own request.
//
// usage: node snippets.mjs BINARY
// Needs python3, and go on the PATH.
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { startGo, startPython } from "./snippet_fixtures.mjs";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "snippets-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

// Older versions of Node only load .js files as modules if a package.json says so.
cpSync(join(root, "Sources/FakeConsul/Shell/WebUI"), folder, { recursive: true });
writeFileSync(join(folder, "package.json"), '{"type":"module"}');
globalThis.location = { host: "127.0.0.1:8400" };
globalThis.sessionStorage = { getItem: () => null };

const { snippetsForFault, snippetsForInstance } = await import(join(folder, "snippets.js"));
const { requestFor } = await import(join(folder, "health.js"));

// Returns the table rows in a section of docs/reference/faults.md. Each cell is a list of its code spans.
const text = readFileSync(join(root, "docs/reference/faults.md"), "utf8");
const rowsOf = (section) =>
  text
    .split(/^## /m)
    .find((part) => part.startsWith(section))
    .split("\n")
    .filter((line) => line.startsWith("| "))
    .map((line) =>
      line.split(" | ").map((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, code]) => code)),
    );

const faults = rowsOf("Faults").filter(([, [json] = []]) => json?.startsWith('{"kind"'));
const failures = rowsOf("Failures by name").flatMap(([names]) => names);
const actions = rowsOf("Wire rules")
  .flatMap(([codes]) => codes)
  .filter((code) => /^["{]/.test(code));

function fail(text) {
  console.error(`snippets: ${text}`);
  process.exitCode = 1;
}

if (!faults.length) {
  fail("there is no table of faults in docs/reference/faults.md");
}

for (const [[command], [json], [swift]] of faults) {
  const snippets = snippetsForFault(JSON.parse(json));
  const expected = {
    Command: `fake-consul sim ${command}`,
    HTTP: `curl -d '${json}' http://127.0.0.1:8400/sim/v1/faults`,
    // Wire rules have no Swift snippet.
    Swift: JSON.parse(json).rule ? undefined : `try await consul.inject(${swift})`,
  };

  for (const form in expected) {
    if (snippets[form] === expected[form]) {
      continue;
    }
    fail(`${form} is\n  ${snippets[form]}\nbut docs/reference/faults.md says\n  ${expected[form]}`);
  }
}

const failureModes = readFileSync(
  join(root, "Sources/FakeConsul/Base/Faults/FailureMode.swift"),
  "utf8",
);
for (const name of failures) {
  const [, member] = failureModes.match(`let (\\w+) = known\\("${name}"\\)`);
  const { Swift } = snippetsForFault({ kind: "fail", name });
  if (Swift !== `try await consul.inject(.fail(.${member}))`) {
    fail(`Swift is\n  ${Swift}\nbut the failure mode is .${member}`);
  }
}

// Commands only need the address if it isn't the default.
location.host = "127.0.0.1:8401";

const { Command } = snippetsForFault({ kind: "crash", selector: "s1" });
if (!Command.endsWith("crash s1 -sim-addr=127.0.0.1:8401")) {
  fail(`the address is missing in\n  ${Command}`);
}

const steps = [
  ...faults.map(([, [json]]) => snippetsForFault(JSON.parse(json))),
  ...failures.map((name) => snippetsForFault({ kind: "fail", name, for: "30s" })),
  ...actions.map((json) =>
    snippetsForFault({ kind: "wire", rule: { action: JSON.parse(json) }, for: "30s" }),
  ),
].map((snippets) => snippets.Scenario);

const cluster = `
servers = 3
clients = 2
config { node_meta { rack = "r2" } }
instances "web" { count = 3 }`;

const files = steps.map((_, i) => `${i}.hcl`);
files.forEach((file, i) => writeFileSync(join(folder, file), `${cluster}\n${steps[i]}\n`));

const validation = spawnSync(resolve(process.argv[2]), ["scenario", "validate", ...files], {
  cwd: folder,
});
if (validation.status !== 0) {
  const reasons =
    validation.error ?? String(validation.stderr).replace(/^(\d+)\.hcl/gm, (_, i) => steps[i]);
  fail(`some steps are invalid\n${reasons}`);
}

const wire = (rule) => ({ kind: "wire", rule });
const oddID = `a/b "c" $d's\\é`;
const injections = [
  ...faults.map(([, [json]]) => JSON.parse(json)),
  ...actions.map((json) => wire({ action: JSON.parse(json) })),
  wire({ action: { delay: { from: "1s", to: "3s" } }, probability: "1/10" }),
  wire({ action: { delay: { mean: "1s", deviation: "200ms" } } }),
  wire({ action: { invalidate_token: { as: "empty_list" } }, includes_in_flight: true }),
  wire({ match: { path: "/v1/kv/*" }, action: "reset", count: 2, after: 1 }),
  wire({ match: { path: "/v1/kv/*" }, action: { respond: { status: 500, body: oddID } } }),
  wire({ match: { path: "/v1/kv/*" }, action: { delay: { fixed: "1m" } } }),
  wire({ match: { method: "PUT", query: { cas: true } }, action: "hang" }),
  { kind: "fail", name: "session-gone", agent: "c1", for: "1m30s" },
  { kind: "lose", selector: "s1", to: "s2", ratio: "1/10", for: "1h" },
  { kind: "slow", selector: "s1", latency: "1.1s", jitter: "5ms" },
  { kind: "slow", selector: "s1", jitter: "5ms" },
  { kind: "lag", selector: "followers", entries: 3 },
  { kind: "random_faults", without: ["crash"], seed: String(2n ** 64n - 1n), for: "1m" },
];
const changes = [
  { id: "web-2", status: "critical" },
  { id: "web-2" },
  { id: oddID, status: "warning", node: "c2", datacenter: "dc1" },
  { id: oddID, node: "c2", datacenter: "dc1" },
];

const runs = [
  ...injections.map((fault) => ({
    request: ["POST", "faults", fault],
    snippets: () => snippetsForFault(fault),
    setup: fault.kind === "resume" ? [["POST", "faults", { ...fault, kind: "pause" }]] : [],
  })),
  ...changes.map((change) => ({
    request: requestFor(change),
    snippets: () => snippetsForInstance(change),
    setup: ["c1", "c2"].map((agent) => ["POST", "services", { name: "db", id: oddID, agent }]),
    checksShell: true,
  })),
];

async function send(method, path, body) {
  const url = `http://${location.host}/sim/v1/${path}`;
  const response = await fetch(url, { method, body: JSON.stringify(body) });
  if (!response.ok) {
    throw new Error(`${method} ${path} ${JSON.stringify(body)}: ${await response.text()}`);
  }
  return response.json();
}

// Performs an action in a fresh simulation. Returns its faults and instances, without times and addresses.
async function effectOf(setup, action) {
  await send("POST", "reset");
  for (const request of setup) {
    await send(...request);
  }
  await action();

  const past = (await send("GET", "history")).faults.map(({ summary }) => summary);
  const state = [past, await send("GET", "faults"), (await send("GET", "catalog")).instances];
  const varying = ["since", "until", "host", "reason"];
  return JSON.stringify(state, (name, value) => (varying.includes(name) ? undefined : value));
}

const binary = resolve(process.argv[2]);
const runInShell = (line) =>
  spawnSync("sh", ["-c", line.replace(/^fake-consul/, '"$0"'), binary], { stdio: "ignore" });

for (const [language, start] of Object.entries({ Python: startPython, Go: startGo })) {
  const code = runs.map(({ snippets }) => snippets()[language]);
  const fixture = await start({ root, folder, binary }, code);
  location.host = fixture.address;
  try {
    for (const [index, run] of runs.entries()) {
      const ways = { [language]: () => fixture.run(index) };
      for (const form of run.checksShell && language === "Python" ? ["Command", "HTTP"] : []) {
        ways[form] = () => runInShell(run.snippets()[form]);
      }

      run.expected ??= await effectOf(run.setup, () => send(...run.request));
      for (const [form, action] of Object.entries(ways)) {
        const effect = await effectOf(run.setup, action);
        if (effect !== run.expected) {
          fail(`${run.snippets()[form]} has the effect\n  ${effect}\nand not\n  ${run.expected}`);
        }
      }
    }
  } finally {
    await fixture.stop();
  }
}

if (!process.exitCode) {
  console.log(
    `snippets: ${faults.length} faults match docs/reference/faults.md, ${steps.length} steps are valid, ` +
      `and ${runs.length} actions run in Python and Go`,
  );
}
