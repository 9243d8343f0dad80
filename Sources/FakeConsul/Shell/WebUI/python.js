// Formats actions as calls of the Python fixture, such as faults.slow("leader", latency="200ms").

function literal(value) {
  if (Array.isArray(value)) {
    return `[${value.map(literal).join(", ")}]`;
  }
  if (typeof value === "object") {
    const members = Object.entries(value).map(([key, item]) => `${literal(key)}: ${literal(item)}`);
    return `{${members.join(", ")}}`;
  }

  return typeof value === "boolean" ? (value ? "True" : "False") : JSON.stringify(value);
}

// JSON has text for a fraction or a 64-bit seed, but Python takes numbers.
const numericFields = ["ratio", "probability", "seed"];
const argument = (name, value) =>
  numericFields.includes(name) && /^\d+(\/\d+)?$/.test(value)
    ? String(value).replace(/\d+/g, BigInt).replace("/", " / ")
    : literal(value);

// The parameters whose names differ from their fields.
const parameters = { for: "lifetime", as: "reply", bytes: "size" };

// `positional` is a list of formatted arguments.
function call(name, positional, fields = {}) {
  const named = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([field, value]) => `${parameters[field] ?? field}=${argument(field, value)}`);
  return `${name}(${[...positional, ...named].join(", ")})`;
}

function action(value) {
  const [name, settings] = typeof value === "string" ? [value, {}] : Object.entries(value)[0];
  const withValues = (name, ...values) => call(`fake_consul.actions.${name}`, values.map(literal));
  if (name === "drop_headers") {
    return withValues(name, ...settings.names);
  }
  if (name !== "delay") {
    return call(`fake_consul.actions.${name}`, [], settings);
  }

  const { fixed, from, to, mean, deviation } = settings;
  if (fixed) {
    return withValues(name, fixed);
  }
  return from ? withValues("random_delay", from, to) : withValues("normal_delay", mean, deviation);
}

// The fields that are positional arguments, in order. A list stands for several arguments.
const positionalFields = [
  "selector",
  "service",
  "count",
  "name",
  "variation",
  "action",
  "answers",
  "groups",
  "kinds",
];

function faultCall({ kind, rule, from, ...fields }) {
  if (rule) {
    const { match, action: single, actions = [single], ...limits } = rule;
    return call("wire", actions.map(action), { ...match, ...limits, ...fields });
  }
  if (from) {
    const { to, ...options } = fields;
    return call("cut", [], { sender: from, receiver: to, ...options });
  }

  const positional = positionalFields.flatMap((field) => fields[field] ?? []).map(literal);
  const named = Object.entries(fields).filter(([field]) => !positionalFields.includes(field));
  return call(kind, positional, Object.fromEntries(named));
}

export const pythonForFault = (injection) => `consul_cluster.faults.${faultCall(injection)}`;

// Without a status, the instance is removed.
export function pythonForInstance({ id, status, node, datacenter }) {
  const [method, ...values] = status ? ["set_health", id, status] : ["deregister", id];
  return call(`consul_cluster.${method}`, values.map(literal), { agent: node, datacenter });
}
