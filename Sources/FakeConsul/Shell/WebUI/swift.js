import { nanosecondsOf } from "./format.js";

// Formats faults as Swift code, such as .slow(.leader, latency: .milliseconds(200)).

export const roles = [
  "leader",
  "followers",
  "follower",
  "servers",
  "clients",
  "client",
  "all",
  "minority",
  "majority",
];

const dnsFailureModes = { servfail: "serverFailure", nxdomain: "nameError" };

const stringLiteral = (value) => JSON.stringify(value);
const list = (values) => `[${values.join(", ")}]`;

function selector(names) {
  const parts = names.split(",").map((part) => {
    const [name, datacenter] = part.split("@");
    const known = roles.includes(name);
    const [, machine] = name.split("machine:");
    const [, key, value] = name.match(/^meta:(.+?)=(.*)/) ?? [];
    if (!known && !machine && !key) {
      return stringLiteral(part);
    }

    const machines = key
      ? `.meta(${stringLiteral(key)}, ${stringLiteral(value)})`
      : `.machine(${stringLiteral(machine)})`;
    const agents = known ? `.${name}` : machines;
    return datacenter
      ? `${known ? "AgentSelector" : ""}${agents}.in(${stringLiteral(datacenter)})`
      : agents;
  });

  return parts.length > 1 ? list(parts) : parts[0];
}

export function duration(input) {
  const all = nanosecondsOf(input);
  const units = [
    ["seconds", 1e9],
    ["milliseconds", 1e6],
    ["nanoseconds", 1],
  ];

  const [unit, size] = units.find(([, size]) => all % size === 0);
  return `.${unit}(${all / size})`;
}

function ratio(input) {
  const [part, all] = String(input).split("/");
  const digits = part.split(".")[1]?.length ?? 0;
  return all
    ? `Ratio(${part}, in: ${all})`
    : `Ratio(${Math.round(part * 10 ** digits)}, in: ${10 ** digits})`;
}

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
const dataVariation = (name) => `.${camelCase(name).replace(/Id$/, "ID")}`;
const literal = (input) =>
  /^-?([\d.]+(h|ms|m|s|us|µs|ns))+$/.test(input) ? duration(input) : stringLiteral(input);

const defaultArguments = (fields) =>
  Object.fromEntries(
    Object.entries(fields).map(([name, input]) => [camelCase(name), literal(input)]),
  );

const argumentList = (values) =>
  Object.entries(values)
    .filter(([, value]) => value !== undefined)
    .map(([label, value]) => (label ? `${label}: ${value}` : value))
    .join(", ");

// The arguments of the Fault cases whose labels or values differ from their JSON form. Undefined
// arguments are omitted.
const customArguments = {
  restart: ({ wipe_data, new_address, graceful, down, replay }) => ({
    wipingData: wipe_data,
    atNewAddress: new_address,
    graceful,
    down: down && duration(down),
    replay: replay && duration(replay),
  }),
  slow: ({ to, latency = "0s", jitter }) => ({
    to: to && selector(to),
    latency: duration(latency),
    jitter: jitter && duration(jitter),
  }),
  lose: (fault) => ({ to: fault.to && selector(fault.to), "": ratio(fault.ratio) }),
  lag: ({ time, entries }) => ({ by: time ? `.time(${duration(time)})` : `.entries(${entries})` }),
  deploy: ({ kind, selector, deregister, ...plan }) => {
    const changes = argumentList({ deregisters: deregister, ...defaultArguments(plan) });
    return { "": changes ? `.init(${changes})` : undefined };
  },
  upgrade: ({ to, waits, down }) => ({
    to: `.v${to.split(".").slice(0, 2).join("_")}`,
    waits,
    down: down && duration(down),
  }),
  scale: ({ service, count, create }) => ({
    "": stringLiteral(service),
    to: count,
    creates: create,
  }),
  transfer_leadership: (fault) => ({ to: fault.to && selector(fault.to) }),
  gray: ({ error, stall }) => ({
    "":
      error === undefined
        ? `.stall(${stall === "forever" ? "nil" : duration(stall)})`
        : `.error(${stringLiteral(error)})`,
  }),
  dns: ({ answers }) => ({ "": `.${dnsFailureModes[answers] ?? answers}` }),
  untidy: ({ variation, of }) => ({ "": dataVariation(variation), of: of && selector(of) }),
  trigger: ({ action, on, skip, lasting, matching, agent }) => ({
    "": `.${camelCase(action)}`,
    on: `.${on}`,
    skip,
    lasting: lasting && duration(lasting),
    matching: matching && stringLiteral(matching),
    agent: agent && stringLiteral(agent),
  }),
  random_faults: ({ kinds, seed, without }) => ({
    "": (kinds || without) && list(selectedFaults(kinds, without)),
    seed,
  }),
};

const acronyms = { json: "JSON", nxdomain: "NXDomain" };
const capitalized = (word) => acronyms[word] ?? word[0].toUpperCase() + word.slice(1);

// Returns the member of FailureMode for a failure's name: .cutJSON for cut-json.
const failureMode = (name) => `.${name.replace(/-(\w+)/g, (_, word) => capitalized(word))}`;

const defaultKinds = [
  "crash",
  "restart",
  "pause",
  "machine",
  "election",
  "partition",
  "firewall",
  "slow",
  "gray",
  "dns",
  "isolation",
  "overload",
  "error",
  "instance",
  "packet_loss",
  "fill_disk",
  "slow_disk",
  "log_replay",
  "process_pause",
  "process_crash",
  "session_loss",
  "lost_response",
  "slow_response",
  "late_write",
  "stale_read",
  "early_response",
  "half_open",
  "replacement",
  "reload",
  "quiet",
];
const variations = [
  "large_indexes",
  "no_address",
  "host_name",
  "ipv6",
  "dynamic_port",
  "tagged_addresses",
  "odd_tags",
  "odd_meta",
  "empty_meta",
  "weights",
  "several_checks",
  "long_output",
  "node_check",
  "no_checks",
  "warning",
  "node_warning",
  "service_maintenance",
  "failed_node",
  "shared_id",
  "odd_id",
  "external_node",
  "shared_node",
  "other_services",
  "folder_keys",
  "empty_keys",
  "sibling_keys",
  "key_flags",
];
const dataLoss = ["starts-empty", "unknown-service", "index-goes-back"];

// Returns the values of RandomFault that a name stands for.
function randomFaults(name) {
  if (name === "defaults") {
    return [...defaultKinds, ...variations].flatMap(randomFaults);
  }
  if (name === "variations") {
    return variations.flatMap(randomFaults);
  }
  if (variations.includes(name) || name === "no_port") {
    return [`.variation(${dataVariation(name)})`];
  }
  if (name === "data_loss") {
    return dataLoss.flatMap(randomFaults);
  }
  if (defaultKinds.includes(name)) {
    return [`.${camelCase(name)}`];
  }
  return [`.fault(.fail(${failureMode(name)}))`];
}

function selectedFaults(kinds = ["defaults"], without = []) {
  const excluded = without.flatMap(randomFaults);
  return kinds.flatMap(randomFaults).filter((kind) => !excluded.includes(kind));
}

const agents = (names) => list(names.map(selector));

export function swift(fault) {
  const { kind, selector: names, groups, from, to, ...fields } = fault;
  if (kind === "fail") {
    const mode = failureMode(fault.name);
    return fault.agent ? `.fail(${mode}, agent: ${stringLiteral(fault.agent)})` : `.fail(${mode})`;
  }

  const options = { only: fault.only && `.${fault.only}`, reject: fault.reject };
  if (groups) {
    return `.partition(${argumentList({ "": list(groups.map(agents)), ...options })})`;
  }
  if (from) {
    return `.oneWay(${argumentList({ from: agents(from), to: agents(to), ...options })})`;
  }

  const values = argumentList(customArguments[kind]?.(fault) ?? defaultArguments(fields));
  return `.${camelCase(kind)}(${[names && selector(names), values].filter(Boolean).join(", ")})`;
}

// Without a status, the instance is removed.
export function swiftForInstance({ id, status, node, datacenter }) {
  const place = {
    node: node && stringLiteral(node),
    datacenter: datacenter && stringLiteral(datacenter),
  };
  if (!status) {
    return `try await consul.deregister(${argumentList({ instance: stringLiteral(id), ...place })})`;
  }

  const values = `${stringLiteral(id)}, ${status === "auto" ? "nil" : `.${status}`}`;
  return `try await consul.setHealth(${argumentList({ "": values, ...place })})`;
}
