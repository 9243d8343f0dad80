// SPDX-License-Identifier: MIT
// The page offers to copy what it breaks: as a command, an HTTP request, Swift code, or a step of a scenario. The first
// three must be as in docs/faults.md, and all steps must be valid.
//
// usage: node copies.mjs BINARY
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "copies-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

// Older versions of Node load the page's files as modules only if such a package.json lies beside them.
cpSync(join(root, "Sources/FakeConsul/Shell/WebUI"), folder, { recursive: true });
writeFileSync(join(folder, "package.json"), '{"type":"module"}');
globalThis.location = { host: "127.0.0.1:8400" };
globalThis.sessionStorage = { getItem: () => null };

const { copiesOfFailure, copiesOfFault, copiesOfRule } = await import(join(folder, "copies.js"));

// Returns the cells of all table rows in a section of the page about faults. A cell is a list of its code.
const text = readFileSync(join(root, "docs/faults.md"), "utf8");
const rowsOf = (section) =>
  text
    .split(/^## /m)
    .find((part) => part.startsWith(section))
    .split("\n")
    .filter((line) => line.startsWith("| "))
    .map((line) =>
      line.split(" | ").map((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, code]) => code)),
    );

const faults = rowsOf("Faults").filter(([, , [json] = []]) => json?.startsWith('{"kind"'));
const failures = rowsOf("Failures by name").flatMap(([names]) => names);
const actions = rowsOf("Wire rules")
  .flatMap(([codes]) => codes)
  .filter((code) => /^["{]/.test(code));

function complain(text) {
  console.error(`copies: ${text}`);
  process.exitCode = 1;
}

if (!faults.length) {
  complain("there is no table of faults in docs/faults.md");
}

for (const [, [command], [json], [swift]] of faults) {
  const copies = copiesOfFault(JSON.parse(json));
  const expected = {
    Command: `fake-consul sim ${command}`,
    HTTP: `curl -d '${json}' http://127.0.0.1:8400/sim/v1/faults`,
    Swift: `consul.inject(${swift})`,
  };

  for (const form in expected) {
    if (copies[form] === expected[form]) {
      continue;
    }
    complain(`${form} is\n  ${copies[form]}\nbut docs/faults.md says\n  ${expected[form]}`);
  }
}

// Only at another address do commands need it.
location.host = "127.0.0.1:8401";

const { Command } = copiesOfFault({ kind: "crash", selector: "s1" });
if (!Command.endsWith("crash s1 -sim-addr=127.0.0.1:8401")) {
  complain(`the address is missing in\n  ${Command}`);
}

const steps = [
  ...faults.map(([, , [json]]) => copiesOfFault(JSON.parse(json))),
  ...failures.map(copiesOfFailure),
  ...actions.map((json) => copiesOfRule({ action: JSON.parse(json) })),
].map((copies) => copies.Scenario);

const files = steps.map((_, i) => `${i}.hcl`);
files.forEach((file, i) =>
  writeFileSync(
    join(folder, file),
    `servers = 3\nclients = 2\ninstances "web" { count = 3 }\n${steps[i]}\n`,
  ),
);

const validation = spawnSync(resolve(process.argv[2]), ["scenario", "validate", ...files], {
  cwd: folder,
});
if (validation.status !== 0) {
  const reasons =
    validation.error ?? String(validation.stderr).replace(/^(\d+)\.hcl/gm, (_, i) => steps[i]);
  complain(`some steps are invalid\n${reasons}`);
}

if (!process.exitCode) {
  console.log(
    `copies: ${faults.length} faults are as in docs/faults.md, and ${steps.length} steps are valid`,
  );
}
