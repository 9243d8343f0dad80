import { addressFlag, quote } from "./format.js";
import { headers } from "./simulation.js";
import { duration, swift } from "./swift.js";

// The ways to do the same without the page: on the command line, over HTTP, in Swift, or as a step of a scenario.

const shortNames = { transfer_leadership: "transfer", skew_clock: "skew" };

// Returns the arguments of `fake-consul sim` for a fault.
export function command({ kind, selector, groups = [], ...fault }) {
  if (kind === "scale") {
    return ["scale", fault.service, fault.count].map(quote).join(" ");
  }

  const isTransfer = kind === "transfer_leadership";
  const { to, ...rest } = fault;
  const words = groups.map((group) => group.join(","));
  if (selector) {
    words.push(selector);
  }
  if (isTransfer && to) {
    words.push(to);
  }

  const flags = Object.entries(isTransfer ? rest : fault).flatMap(([name, value]) => [
    `-${name.replaceAll("_", "-")}${value === false ? "=false" : ""}`,
    ...(value === !!value ? [] : [String(value)]),
  ]);

  return [shortNames[kind] ?? kind.replaceAll("_", "-"), ...words, ...flags].map(quote).join(" ");
}

function hcl(value) {
  if (Array.isArray(value)) {
    return `[${value.map(hcl).join(", ")}]`;
  }
  if (typeof value !== "object") {
    return JSON.stringify(value);
  }

  return `{ ${Object.entries(value)
    .map(([name, member]) => `${name} = ${hcl(member)}`)
    .join(", ")} }`;
}

// Returns a step of a scenario. Its first member is the name of the fault, with the agents.
export function step({ kind, selector, service, groups, from, ...fault }) {
  const { to = "", ...rest } = fault;
  const isTransfer = kind === "transfer_leadership";
  const members = {
    [kind]: selector ?? service ?? groups ?? from ?? to,
    ...(isTransfer ? rest : fault),
  };

  return `step { at = "5s"  ${Object.entries(members)
    .map(([name, value]) => `${name} = ${hcl(value)}`)
    .join("  ")} }`;
}

const sim = (words) =>
  ["fake-consul sim", words, ...addressFlag("sim-addr", location.host, 8400).map(quote)].join(" ");

// The token itself stays out of the user's shell history.
const tokenHeader = () => (headers()["X-Sim-Token"] ? '-H "X-Sim-Token: $CONSUL_SIM_TOKEN" ' : "");
const request = (path, body) =>
  `curl ${tokenHeader()}-d ${quote(JSON.stringify(body))} http://${location.host}/sim/v1/${path}`;

export const copiesOfFault = ({ for: lifetime, ...fault }) => ({
  Command: sim(command(lifetime ? { ...fault, for: lifetime } : fault)),
  HTTP: request("faults", lifetime ? { ...fault, for: lifetime } : fault),
  Swift: `consul.inject(${swift(fault)}${lifetime ? `, for: ${duration(lifetime)}` : ""})`,
  Scenario: step(lifetime ? { ...fault, for: lifetime } : fault),
});

export const copiesOfFailure = (name) => ({
  Command: sim(`fail ${name}`),
  HTTP: request("failures", { name }),
  Swift: `consul.fail(.${name.replace(/-(.)/g, (_, letter) => letter.toUpperCase())})`,
  Scenario: step({ kind: "fail", selector: name }),
});

export const copiesOfRule = (rule) => ({
  Command: sim(`wire add ${quote(JSON.stringify(rule))}`),
  HTTP: request("wire", rule),
  Scenario: step({ kind: "wire", selector: rule }),
});
