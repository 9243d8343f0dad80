import { clean } from "./dom.js";
import { number, plain, shortName, time } from "./format.js";

// A lane shows either spans or the requests of loads. A span is {from, to, kind, label, more}; a
// span with a mark is a point in time. A lane's key is stable while the run continues.

export const sum = (list, value) => list.reduce((total, item) => total + value(item), 0);
export const maxOf = (list, value) => list.reduce((top, item) => Math.max(top, value(item)), 0);
export const byTime = (a, b) => a.from - b.from;
export const length = (span) => span.to - span.from;

export const hasContent = (lane) => lane.loads || lane.spans.length;

// Older runs have no instances.
export const machinesOf = ({ agents, instances = [] }) => [...agents, ...instances];

// The user's own calls and requests come before the agents, whose lanes can fill the window.
export function lanesOf(run) {
  return [
    ...scenarioLanes(run),
    ...probeLanes(run),
    ...replicaLanes(run),
    ...callLanes(run),
    ...requestLanes(run),
    ...agentLanes(run),
    ...lockLanes(run),
  ];
}

const title = (name, spans = []) => ({ key: name, name, title: true, height: 24, spans });
const withTitle = (name, lanes) => (lanes.length ? [title(name), ...lanes] : []);

// A fault, lock or state without an end time is ongoing.
const during = (from, to, now) => ({ from, to: to ?? now, isOngoing: to == null });

// Returns the most important lanes in their original order.
function mostImportant(lanes, limit, importance) {
  const rated = lanes
    .map((lane) => ({ lane, value: importance(lane) }))
    .sort((a, b) => b.value - a.value);
  const chosen = new Set(rated.slice(0, limit).map((item) => item.lane));
  return lanes.filter((lane) => chosen.has(lane));
}

// Steps, expectations, faults and locks

const instant = (at, kind, mark, label, more) => ({ from: at, to: at, kind, mark, label, more });

export const stepsOf = ({ steps = [] }) =>
  steps.map(({ at, what, line }, i) =>
    instant(at, "step", i + 1, plain(what), line && `line ${line}`),
  );

export const verdictMarks = { passed: "✓", failed: "✗", inconclusive: "?" };

// A job can fail after the scenario's end, which is also that of the diagram.
export const expectationsOf = ({ expectations = [], seconds }) =>
  expectations.map(({ verdict, what, reason, at }) =>
    instant(
      Math.min(at ?? seconds, seconds),
      verdict,
      verdictMarks[verdict],
      what + (reason && `: ${reason}`) + (at > seconds ? ` (after the end, at ${time(at)})` : ""),
    ),
  );

export const failedExpectationsOf = (run) =>
  expectationsOf(run)
    .filter((item) => item.kind === "failed")
    .sort(byTime);

export const healingOf = ({ healed_at: at, seconds }) =>
  at == null ? [] : [instant(seconds, "healed", "✓", "all faults healed after the end")];

// Returns the parts of a scenario's run that go on after its end, without what came after it. The
// cluster then heals and converges, but no expectation is about that time.
export function untilEnd(run) {
  const { seconds } = run;
  const clipStates = (machine) => ({
    ...machine,
    states: machine.states.filter(([since]) => since < seconds || !since),
  });
  const clipSpans = (spans) =>
    spans
      .filter(({ from }) => from < seconds || !from)
      .map((span) => ({ ...span, to: span.to < seconds ? span.to : null }));

  return {
    agents: run.agents.map(clipStates),
    instances: run.instances.map(clipStates),
    replicas: run.replicas.map(clipStates),
    faults: clipSpans(run.faults),
    locks: clipSpans(run.locks),
    watches: run.watches.filter(([at]) => at < seconds),
  };
}

// Returns a fault's kind, or for a named failure its name.
export const kindOf = ({ what, detail }) => (what === "fail" ? detail : what);

// Returns the faults that have ended.
export const endingsOf = ({ faults }) =>
  faults
    .filter(({ from, to }) => to > from)
    .map(({ what, detail, agents, to }) =>
      instant(
        to,
        "healed",
        "✓",
        `${what} ${agents.length && what !== "fail" ? `on ${agents.join(", ")}` : detail} ended`,
      ),
    );

// The kinds of faults that are planned operations, with their names.
export const operations = { deploy: "deployment", upgrade: "upgrade" };
export const isPlanned = ({ what }) => Object.hasOwn(operations, what);

export const faultsOf = ({ faults, seconds }) =>
  faults.map(({ what, detail, agents, from, to }) => ({
    ...during(from, to, seconds),
    kind: "fault",
    label: agents.slice(0, 50).map(shortName).join(", ") || detail || what,
    more: kindOf({ what, detail }),
    detail: what === "fail" ? "" : detail,
    agents,
  }));

function scenarioLanes(run) {
  const steps = stepsOf(run);
  const failed = failedExpectationsOf(run);
  const faults = faultsOf(run);
  const name = run.faults.some(isPlanned) ? "Faults and operations" : "Faults";
  return [
    ...(steps.length ? [title("Steps", steps)] : []),
    ...(failed.length ? [title("Failed", failed)] : []),
    ...(faults.length ? [title(name, healingOf(run))] : []),
    ...rowsOf("fault", faults),
  ];
}

const lockLanes = ({ locks, seconds }) =>
  withTitle(
    "Locks",
    rowsOf(
      "lock",
      locks.map(({ key, holder, from, to }) => ({
        ...during(from, to, seconds),
        kind: "lock",
        label: holder,
        more: key,
      })),
    ),
  );

// Creates a lane for each kind of fault or key, and extra lanes where spans overlap. After 15
// groups, the rest are combined.
function rowsOf(section, spans) {
  const groups = new Map();
  for (const span of spans.sort(byTime)) {
    const name = groups.size < 15 || groups.has(span.more) ? span.more : "others";
    if (!groups.has(name)) {
      groups.set(name, []);
    }

    const rows = groups.get(name);
    const free = rows.find((row) => row.at(-1).to <= span.from) || rows[3];
    if (free) {
      free.push(span);
    } else {
      rows.push([span]);
    }
  }

  return [...groups].flatMap(([name, rows]) =>
    rows.map((spans, i) => ({
      key: `${section} ${i} ${name}`,
      name: i ? "" : name,
      height: 22,
      spans,
    })),
  );
}

// Agents

// The term of an instance's state is 1 when Consul no longer lists it as healthy.
function statesOf({ name, states, role }, now) {
  const spans = [];
  states.forEach(([from, kind, term], i) => {
    const last = spans.at(-1);
    const span = during(from, states[i + 1]?.[0], now);
    if (kind === "gone" || states[i + 1]?.[0] === from) {
      return;
    }

    const isUnlisted = role === "instance" && term > 0;
    const label = isUnlisted ? `${kind}, unlisted` : kind;
    if (last?.label === label && last.to === span.from) {
      Object.assign(last, span, { from: last.from });
    } else {
      spans.push({ ...span, kind, label, more: term && !isUnlisted && `term ${term}`, name });
    }
  });

  return spans;
}

export const leadersOf = (agents, now) =>
  agents
    .flatMap((agent) => statesOf(agent, now))
    .filter((span) => span.kind === "leader")
    .sort(byTime);

// Finds the periods with no leader or with two leaders.
function leadership(servers, now) {
  const spans = [];

  function addSpan(kind, from, to) {
    spans.push({ from, to, kind, label: `${kind.replace("-", " ")} for ${time(to - from)}` });
  }

  let covered = 0;
  for (const { from, to } of [...leadersOf(servers, now), { from: now, to: now }]) {
    if (from > covered) {
      addSpan("no-leader", covered, from);
    }
    if (from < covered && from < now) {
      addSpan("two-leaders", from, Math.min(covered, to));
    }

    covered = Math.max(covered, to);
  }

  return spans;
}

function agentLanes(run) {
  const datacenters = [...new Set(run.agents.map((agent) => agent.datacenter))];
  const machines = machinesOf(run);
  const bands = new Map(machines.map(({ name }) => [name, []]));
  for (const fault of faultsOf(run)) {
    for (const name of fault.agents) {
      bands.get(name)?.push(fault);
    }
  }

  const roles = [
    ["Servers", "server"],
    ["Client agents", "client"],
    ["Service instances", "instance"],
  ];

  const sections = roles.flatMap(([name, role]) =>
    datacenters.map((datacenter) => ({
      name: datacenters.length > 1 ? `${name} in ${datacenter}` : name,
      role,
      datacenter,
    })),
  );

  return sections.flatMap(({ name, role, datacenter }) => {
    const agents = machines.filter(
      (agent) => agent.role === role && agent.datacenter === datacenter,
    );
    if (!agents.length) {
      return [];
    }

    const isClient = role !== "server";
    const lanes = agents.map((agent) => ({
      key: `agent ${datacenter} ${agent.name}`,
      name: shortName(agent.name),
      agent,
      height: isClient ? 20 : 32,
      spans: statesOf(agent, run.seconds),
      bands: bands.get(agent.name),
    }));

    // Beyond the first 5 clients or instances, only those with a state change or fault get a lane,
    // up to 20 in total.
    const importance = ({ spans, bands }) => (spans.length > 1 ? 2 : bands.length ? 1 : 0);
    const shown = isClient
      ? mostImportant(
          lanes.filter((lane, i) => i < 5 || importance(lane)),
          20,
          importance,
        )
      : lanes;

    const hidden = lanes.length - shown.length;
    return [
      title(name, isClient ? [] : leadership(agents, run.seconds)),
      ...shown,
      ...(hidden ? [title(`and ${hidden} more`)] : []),
    ];
  });
}

// Programs

function replicaLanes(run) {
  const faults = faultsOf(run);
  const lanes = (run.replicas ?? []).map((replica) => ({
    key: `replica ${replica.name}`,
    name: replica.name,
    height: 20,
    spans: statesOf(replica, run.seconds),
    bands: faults.filter(
      ({ agents }) => agents.includes(replica.name) || agents.includes(replica.at),
    ),
  }));
  return withTitle("Programs", lanes);
}

// Shows what the expectations read from a probe: its values, or else when each replica passes it. Its
// samples are drawn like requests only if an expectation counts them, because a standby that doesn't
// pass is no error.
function probeLanes({ probes = [] }) {
  const lanes = probes.flatMap((probe) => {
    const key = `probe ${probe.name}`;
    const values = probe.values.map(({ value, from, to, has_failed: hasFailed }) => ({
      from,
      to,
      kind: hasFailed ? "wrong-value" : "lock",
      label: value,
      more: probe.name,
    }));
    if (probe.is_counted || values.length) {
      const samples = probe.is_counted ? [laneOf(key, probe.name, [probe], probe.what)] : [];
      return [...samples, ...rowsOf(key, values)];
    }

    const passes = probe.passes.map(({ replica, from, to }) => ({
      from,
      to,
      kind: "lock",
      label: `${replica} passes`,
      more: probe.name,
    }));
    return passes.length ? rowsOf(key, passes) : [{ key, name: probe.name, height: 22, spans: [] }];
  });
  return withTitle("Probes", lanes);
}

// Requests

const laneOf = (key, name, loads, what = "") => ({
  key,
  name,
  what: plain(what).replace(/^(\w+) (\d+)/, "$2 $1"),
  height: 64,
  spans: [],
  loads,
});

// Lanes with errors or stale data come first. If there are more than 12, the last ones share a lane.
function loadLanes(name, all) {
  const hasProblems = ({ loads }) =>
    loads.some((load) => load.errors || load.slots.some((slot) => slot[4]));
  const lanes = [...all.filter(hasProblems), ...all.filter((lane) => !hasProblems(lane))];
  if (lanes.length <= 12) {
    return withTitle(name, lanes);
  }

  const others = lanes.slice(11);
  const rest = laneOf(
    `other ${name}`,
    `${others.length} others`,
    others.flatMap((lane) => lane.loads),
  );

  return [title(name), ...lanes.slice(0, 11), rest];
}

const requestLanes = ({ loads }) =>
  loadLanes(
    "Requests",
    loads.map((load) => laneOf(`load ${load.name}`, load.name, [load], load.what)),
  );

// Returns a lane with the calls to each service.
function callLanes({ instances = [] }) {
  const called = Map.groupBy(
    instances.filter(({ calls }) => calls.slots.length),
    ({ service }) => service,
  );

  const lanes = [...called].map(([service, all]) =>
    laneOf(
      `calls ${service}`,
      service,
      all.map(({ calls }) => calls),
    ),
  );

  return loadLanes("Calls", lanes);
}

// Sums the requests in view. A column stands for one or more slots, and is at least 3 pixels wide.
export function columnsOf(loads, { from, to, secondsPerPixel }) {
  const { slot } = loads[0];
  const size = slot * Math.max(1, Math.ceil((3 * secondsPerPixel) / slot));
  const columns = [];
  const indexOf = (at) => Math.floor(at / size + 1e-6);
  const first = indexOf(from);
  const last = indexOf(to);
  for (const { slots } of loads) {
    // Iterate backwards, because the view is usually at the end of a long run.
    for (let i = slots.length - 1; i >= 0; i--) {
      const [at, requests, errors, slowest, outdated = 0] = slots[i];
      const index = indexOf(at);
      if (index < first) {
        break;
      }
      if (index > last) {
        continue;
      }

      const column = (columns[index - first] ??= {
        from: index * size,
        to: (index + 1) * size,
        requests: 0,
        errors: 0,
        outdated: 0,
        slowest: 0,
      });

      column.requests += requests;
      column.errors += errors;
      column.outdated += outdated;
      column.slowest = Math.max(column.slowest, slowest);
    }
  }

  return columns.filter(Boolean);
}

export function describeResults(columns) {
  const total = (name) => sum(columns, (column) => column[name]);
  const outdated = total("outdated");
  return [
    `${number(total("errors"))} of ${number(total("requests"))} failed`,
    outdated && `${number(outdated)} stale`,
    `slowest: ${time(maxOf(columns, (column) => column.slowest))}`,
  ].filter(Boolean);
}

// Details

const period = ({ from, to }) => `${time(from)} to ${time(to)}`;

function describeSpan(span) {
  const duration = `(${time(length(span))})`;
  const { from, mark, label, more, isOngoing } = span;
  let when = time(from);
  if (isOngoing) {
    when = `since ${time(from)} ${duration}`;
  } else if (length(span)) {
    when = `${period(span)} ${duration}`;
  }

  return [mark ? `${mark} ${label}` : label, more, when].filter(Boolean).join(", ");
}

const lines = (texts) => texts.map((text) => clean(text)).join("\n");

export const describe = ({ name, details = [], spans }) =>
  lines([name, ...details, ...spans.slice(0, 20).map(describeSpan)]);

export function detailsAt({ name, loads, columns = [], spans, bands = [] }, at, secondsPerPixel) {
  const distance = ({ from, to }) => Math.max(from - at, at - to, 0);
  const areInstants = spans[0]?.mark;
  const near = [...spans, ...bands]
    .filter((span) => areInstants || distance(span) <= 4 * secondsPerPixel)
    .sort((a, b) => distance(a) - distance(b))
    .slice(0, areInstants ? 3 : 8);

  const texts = [name, ...near.map(describeSpan)];
  const column = columns.find(({ from, to }) => from <= at && at < to);
  if (column) {
    const isInColumn = ([at]) => column.from <= at && at < column.to;
    const failures = loads.flatMap((load) => load.failures.filter(isInColumn)).slice(0, 3);
    texts.push(`${period(column)}: ${describeResults([column]).join(", ")}`);
    texts.push(
      ...failures.map(([, , request, status, text]) => `${request}: ${status || ""} ${text}`),
    );
  }

  return lines(texts);
}
