// SPDX-License-Identifier: MIT
// The web UI offers each fault as a snippet: a command, an HTTP request, Swift code or a scenario
// step. The first three must match docs/reference/faults.md, and all steps must be valid.
//
// usage: node snippets.mjs BINARY
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "snippets-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

// Older versions of Node only load .js files as modules if a package.json says so.
cpSync(join(root, "Sources/FakeConsul/Shell/WebUI"), folder, { recursive: true });
writeFileSync(join(folder, "package.json"), '{"type":"module"}');
globalThis.location = { host: "127.0.0.1:8400" };
globalThis.sessionStorage = { getItem: () => null };

const { snippetsForFault } = await import(join(folder, "snippets.js"));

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
    Swift: JSON.parse(json).rule ? undefined : `consul.inject(${swift})`,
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
  if (Swift !== `consul.inject(.fail(.${member}))`) {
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

if (!process.exitCode) {
  console.log(
    `snippets: ${faults.length} faults match docs/reference/faults.md, and ${steps.length} steps are valid`,
  );
}
