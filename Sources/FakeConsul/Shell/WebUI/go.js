import { nanosecondsOf } from "./format.js";

// Formats actions as calls of the Go fixture, such as fakeconsul.Crash("leader").For(time.Minute).

const membersOf = (object) =>
  Object.entries(object)
    .map(([name, value]) => `${literal(name)}: ${literal(value)}`)
    .join(", ");

function literal(value) {
  if (Array.isArray(value)) {
    return `[]any{${value.map(literal).join(", ")}}`;
  }
  return typeof value === "object" ? `map[string]any{${membersOf(value)}}` : JSON.stringify(value);
}

const units = { Hour: 3600e9, Minute: 60e9, Second: 1e9, Millisecond: 1e6, Nanosecond: 1 };

function duration(text) {
  const all = nanosecondsOf(text);
  const [unit, size] = Object.entries(units).find(([, size]) => all % size === 0);
  return all === size ? `time.${unit}` : `${all / size}*time.${unit}`;
}

// Each of these returns a function of the package, its arguments, and the fields that it doesn't
// set. It returns nothing if no function fits.
const constructors = {
  crash: ({ selector, ...rest }) => ["Crash", [literal(selector)], rest],
  pause: ({ selector, ...rest }) => ["Pause", [literal(selector)], rest],
  restart: ({ selector, graceful, ...rest }) => [
    graceful ? "RestartGracefully" : "Restart",
    [literal(selector)],
    rest,
  ],
  partition: ({ groups, ...rest }) =>
    groups?.length === 1 && ["Partition", groups[0].map(literal), rest],
  slow: ({ selector, latency, ...rest }) =>
    latency && ["Slow", [literal(selector), duration(latency)], rest],
  lose: ({ selector, ratio, ...rest }) =>
    typeof ratio === "number" && ["Lose", [literal(selector), ratio], rest],
  lag: ({ selector, time, ...rest }) => time && ["Lag", [literal(selector), duration(time)], rest],
  fail: ({ name, ...rest }) => ["Fail", [literal(name)], rest],
  wire({ rule: { match: { path, ...conditions } = {}, action, ...rest } }) {
    if (!action || !path || Object.keys(conditions).length) {
      return;
    }

    const { respond, delay } = action;
    if (respond && !respond.headers) {
      return ["Respond", [path, respond.status, respond.body ?? ""].map(literal), rest];
    }
    if (delay?.fixed) {
      return ["Delay", [literal(path), duration(delay.fixed)], rest];
    }
    return action === "reset" && ["Reset", [literal(path)], rest];
  },
};

function fault({ kind, ...fields }) {
  const constructor = constructors[kind]?.(fields);
  if (!constructor) {
    return `fakeconsul.Fault{${membersOf({ kind, ...fields })}}`;
  }

  const [name, values, rest] = constructor;
  const changes = Object.entries(rest).map(([field, value]) =>
    field === "count" ? `.Times(${value})` : `.With(${literal(field)}, ${literal(value)})`,
  );
  return `fakeconsul.${name}(${values.join(", ")})${changes.join("")}`;
}

export const goForFault = ({ for: lifetime, ...injection }) =>
  `cluster.Inject(${fault(injection)}${lifetime ? `.For(${duration(lifetime)})` : ""})`;

// Without a status, the instance is removed.
export function goForInstance({ id, status, node, datacenter }) {
  const values = [
    literal(id),
    status && literal(status),
    node && `fakeconsul.At(${literal(node)})`,
    datacenter && `fakeconsul.In(${literal(datacenter)})`,
  ];
  return `cluster.${status ? "SetHealth" : "Deregister"}(${values.filter(Boolean).join(", ")})`;
}
