import { addressFlag, quote } from "./format.js";
import { goForFault, goForInstance } from "./go.js";
import { requestFor } from "./health.js";
import { pythonForFault, pythonForInstance } from "./python.js";
import { headers } from "./simulation.js";
import { duration, swift, swiftForInstance } from "./swift.js";

// Formats an action of the web UI as a command, an HTTP request, code or a scenario step.

// Returns the arguments of `fake-consul sim` for a fault.
export function command({ kind, selector, name, action, rule, kinds = [], groups = [], ...fault }) {
  if (kind === "scale") {
    const flags = fault.create ? ["-create"] : [];
    return ["scale", fault.service, fault.count, ...flags].map(quote).join(" ");
  }

  const isTransfer = kind === "transfer_leadership";
  const { to, variation, ...rest } = fault;
  const args = [...kinds, ...groups.map((group) => group.join(","))];
  const subject = selector ?? name ?? action ?? variation ?? JSON.stringify(rule);
  if (subject) {
    args.push(subject);
  }
  if (isTransfer && to) {
    args.push(to);
  }

  const flags = Object.entries(isTransfer || variation ? rest : fault).flatMap(([name, value]) => [
    `-${name.replaceAll("_", "-")}${value === false ? "=false" : ""}`,
    ...(typeof value === "boolean" ? [] : [String(value)]),
  ]);

  return [kind.replaceAll("_", "-"), ...args, ...flags].map(quote).join(" ");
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

// Returns a scenario step. Its first attribute is the fault's kind, with the target as its value.
export function step({ variation, ...injection }) {
  const { kind, selector, service, name, action, rule, kinds, groups, from, ...fault } = injection;
  const { to = "", ...rest } = fault;
  const isTransfer = kind === "transfer_leadership";
  const fallback = kind === "random_faults" ? true : (variation ?? to);
  const members = {
    [kind]: selector ?? service ?? name ?? action ?? rule ?? kinds ?? groups ?? from ?? fallback,
    ...(isTransfer ? rest : fault),
  };

  return `step { at = "5s"  ${Object.entries(members)
    .map(([name, value]) => `${name} = ${hcl(value)}`)
    .join("  ")} }`;
}

const sim = (args) =>
  ["fake-consul sim", args, ...addressFlag("sim-addr", location.host, 8400).map(quote)].join(" ");

// The token itself stays out of the user's shell history.
const tokenHeader = () => (headers()["X-Sim-Token"] ? '-H "X-Sim-Token: $CONSUL_SIM_TOKEN" ' : "");

function request(method, path, body) {
  const words = [
    ...(method === "POST" ? [] : ["-X", method]),
    ...(body ? ["-d", JSON.stringify(body)] : []),
    `http://${location.host}/sim/v1/${path}`,
  ];
  return `curl ${tokenHeader()}${words.map(quote).join(" ")}`;
}

export function snippetsForFault(injection) {
  const { for: lifetime, ...fault } = injection;
  const lifetimeArgument = lifetime ? `, for: ${duration(lifetime)}` : "";
  return {
    Command: sim(command(injection)),
    HTTP: request("POST", "faults", injection),
    // swift.js doesn't know the actions of wire rules.
    ...(fault.rule ? {} : { Swift: `try await consul.inject(${swift(fault)}${lifetimeArgument})` }),
    Python: pythonForFault(injection),
    Go: goForFault(injection),
    Scenario: step(injection),
  };
}

// `change` has an instance's ID, its new status unless it is removed, and optionally its place.
export function snippetsForInstance(change) {
  const { id, status, ...place } = change;
  const flags = Object.entries(place).map(([name, value]) => `-${name}=${value}`);
  const words = status ? ["health", id, status] : ["deregister", id];
  return {
    Command: sim([...words, ...flags].map(quote).join(" ")),
    HTTP: request(...requestFor(change)),
    Swift: swiftForInstance(change),
    Python: pythonForInstance(change),
    Go: goForInstance(change),
  };
}
