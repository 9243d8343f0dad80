import { count, number, shortName, time } from "./format.js";
import { byTime, faultsOf, leadersOf, machinesOf, maxOf, sum } from "./lanes.js";
import { isPlanned, operations } from "./lanes.js";

// Describes the state of a run at a given time, and its recent events.

export function stateAt(agent, at) {
  const states = agent.states;
  const [since, kind, term, server] = states.findLast(([since]) => since <= at) ??
    states[0] ?? [0, "running", 0];
  return { since, kind, term, server };
}

// Returns the service instances that existed at that time, with their states. For a dead instance,
// `since` is the time of its crash, not the time when Consul stopped listing it.
export const instancesAt = ({ instances = [] }, at) =>
  instances
    .filter(({ states }) => states[0]?.[0] <= at)
    .map((instance) => {
      const state = stateAt(instance, at);
      const changes = instance.states.filter(([since]) => since <= state.since);
      const start = changes[changes.findLastIndex(([, kind]) => kind !== state.kind) + 1];
      return { instance, ...state, since: start[0], isListed: !state.term };
    })
    .filter(({ kind }) => kind !== "gone");

// Returns the number of calls and failed calls to an instance in the last ten seconds. Calls before
// its last state change are ignored.
export function callsAt({ instance, since, kind }, at) {
  // In the second in which it went down, count only the failed calls: the others came before.
  const isDown = kind === "down" || kind === "starting";
  const start = Math.max(at - 10, isDown ? since - 1 : since);
  const slots = instance.calls.slots.filter(([time]) => time >= start && time <= at);
  return {
    calls: sum(slots, (slot) => slot[isDown ? 2 : 1]),
    failed: sum(slots, (slot) => slot[2]),
  };
}

// Returns the links that were cut or changed at that time, as [from, to, change].
export const linksAt = (run, at) => run.links.findLast(([since]) => since <= at)?.[1] ?? [];

export const faultsAt = (run, at) =>
  run.faults.filter(({ from, to }) => from <= at && (to === null || to > at));

export const listOfNames = (names) =>
  new Intl.ListFormat("en").format(
    (names.length > 4 ? [...names.slice(0, 3), `${number(names.length - 3)} others`] : names).map(
      shortName,
    ),
  );

export function nameOfFault({ what, agents, detail }) {
  const [name, preposition] = isPlanned({ what })
    ? [operations[what], "of"]
    : [what === "wire" ? "wire rule" : what.replaceAll("_", " "), "on"];
  return [name, agents.length && `${preposition} ${listOfNames(agents)}`, detail && `(${detail})`]
    .filter(Boolean)
    .join(" ");
}

// A status line is {kind: "good" | "bad" | "info", text, more}. Changing numbers go into `more`, so that
// `text` is stable.
const bad = (names, singular, plural, more = "") => ({
  kind: "bad",
  text: `${listOfNames(names)} ${names.length > 1 ? plural : singular}`,
  more,
});

function leadership(run, datacenter, at) {
  const servers = run.agents.filter(
    (agent) => agent.role === "server" && agent.datacenter === datacenter,
  );
  const leaders = servers
    .map((server) => ({ name: server.name, ...stateAt(server, at) }))
    .filter(({ kind }) => kind === "leader")
    .sort((a, b) => b.term - a.term);

  if (!leaders.length) {
    const last = leadersOf(servers, run.seconds).findLast(({ to }) => to <= at);
    return [bad([datacenter], "has no leader", "", `for ${time(at - (last?.to ?? 0), 0)}`)];
  }

  const [{ name, term }, ...others] = leaders;
  return [
    {
      kind: "good",
      text: `${shortName(name)} is the leader of ${datacenter}`,
      more: `term ${term}`,
    },
    ...others.map(({ name, term }) => bad([name], "is a stale leader", "", `term ${term}`)),
  ];
}

function processes(run, at) {
  const agents = run.agents.map((agent) => ({ name: agent.name, ...stateAt(agent, at), calls: 0 }));
  const instances = instancesAt(run, at).map((entry) => ({
    ...entry,
    name: entry.instance.name,
    ...callsAt(entry, at),
  }));

  return ["down", "starting", "frozen"].flatMap((kind) => {
    const all = [...agents, ...instances].filter((item) => item.kind === kind);
    const called = all.filter((item) => item.calls);
    const linesFor = (members, suffix, details) => {
      const names = members.map(({ name }) => name);
      return names.length
        ? [bad(names, `is ${kind}${suffix}`, `are ${kind}${suffix}`, details)]
        : [];
    };

    const calls = count(
      sum(called, (item) => item.calls),
      "call",
    );

    const listed = called.some((item) => item.isListed) ? "still listed" : "no longer listed";
    return [
      ...linesFor(
        all.filter((item) => !item.calls && kind !== "starting"),
        "",
      ),
      ...linesFor(
        called,
        `, but ${kind === "starting" ? "already" : "still"} receiving calls`,
        `${calls} in 10s, ${listed} by Consul`,
      ),
    ];
  });
}

function lag(run, at) {
  const lagging = at < run.seconds ? [] : run.agents.filter((agent) => agent.behind);
  if (!lagging.length) {
    return [];
  }

  const changes = maxOf(lagging, (agent) => agent.behind);
  const upTo = lagging.length > 1 && changes > 1 ? "up to " : "";
  return [
    bad(
      lagging.map((agent) => agent.name),
      "is lagging",
      "are lagging",
      `${upTo}${count(changes, "change")} behind`,
    ),
  ];
}

// Returns the servers without a vote, and the agents of each release if there are several. Only the
// present state is known.
function upgrades(run, at) {
  const agents = at < run.seconds ? [] : run.agents;
  const namesOf = (agents) => agents.map((agent) => agent.name);
  const nonVoters = namesOf(agents.filter((agent) => agent.isNonVoter));
  const releases = [...Map.groupBy(agents, (agent) => agent.release)].sort(([a], [b]) =>
    a.localeCompare(b),
  );
  return [
    ...(nonVoters.length ? [bad(nonVoters, "is not a voter", "are not voters")] : []),
    ...(releases.length > 1 ? releases : []).map(([release, agents]) => ({
      kind: "info",
      text: `Consul ${release}`,
      more: `on ${listOfNames(namesOf(agents))}`,
    })),
  ];
}

// Returns a status line per client, or a combined one for more than three. `detailsOf` returns a
// line's details and time.
function linesForClients(loads, singular, plural, detailsOf) {
  return (loads.length > 3 ? [loads] : loads.map((load) => [load])).map((loads) => ({
    ...bad(
      loads.map((load) => load.name),
      singular,
      plural,
    ),
    loads,
    ...detailsOf(loads),
  }));
}

// Finds clients with errors or stale data in the last ten seconds.
function results(run, at) {
  const isRecent = ([time]) => time > at - 10 && time <= at;
  const running = instancesAt(run, at)
    .filter(({ kind }) => kind === "running")
    .map(({ instance }) => instance.calls);
  const find = (field, singular, plural, all = run.loads) => {
    const isHit = (slot) => slot[field] && isRecent(slot);
    return linesForClients(
      all.filter(({ slots }) => slots.some(isHit)),
      singular,
      plural,
      (loads) => {
        const slots = loads.flatMap((load) => load.slots.filter(isRecent));
        const hits = sum(slots, (slot) => slot[field]);
        const all = count(
          Math.max(
            hits,
            sum(slots, (slot) => slot[1]),
          ),
          "request",
        );

        const [, , , status, reason] =
          (field === 2 && loads.flatMap((load) => load.failures).findLast(isRecent)) || [];

        // The root cause is at the end of an error that agents have forwarded.
        const cause = [status, reason?.split(": ").at(-1)].filter(Boolean).join(" ");
        return {
          more: `${number(hits)} of ${all} in 10s${cause && `: ${cause}`}`,
          at: slots.findLast(isHit)[0],
        };
      },
    );
  };

  return [
    ...find(2, "is getting errors", "are getting errors"),
    ...find(4, "is reading stale data", "are reading stale data"),
    ...find(2, "has failed calls", "have failed calls", running),
  ];
}

// Finds clients that sent requests continuously until a fault began, and none since. They are
// waiting for a response, or their agent refuses connections.
function stalledClients(run, at) {
  const faults = faultsAt(run, at);
  const endOf = ({ slot, slots }) => slots.findLast(([from]) => from <= at)?.[0] + slot;
  const causesOf = (load) =>
    faults.filter(({ from }) => from > endOf(load) - 5 && from < endOf(load) + 1);
  const stalled = run.loads.filter((load) => {
    const end = endOf(load);
    const before = load.slots.filter(([from]) => from < end && from >= end - 5);
    return at - end >= 2 && before.length * load.slot >= 5 && causesOf(load).length;
  });

  return linesForClients(
    stalled,
    "has stopped sending requests",
    "have stopped sending requests",
    ([load]) => {
      const end = endOf(load);
      const causes = causesOf(load).map(nameOfFault).join(", ");
      return { more: `since ${time(end, 0)}: ${causes}`, at: end - load.slot };
    },
  );
}

// Returns all status lines for that time.
export function statusLines(run, at) {
  const datacenters = [
    ...new Set(
      run.agents.filter((agent) => agent.role === "server").map((agent) => agent.datacenter),
    ),
  ];

  return [
    ...datacenters.flatMap((datacenter) => leadership(run, datacenter, at)),
    ...results(run, at),
    ...stalledClients(run, at),
    ...processes(run, at),
    ...lag(run, at),
    ...upgrades(run, at),
  ];
}

const verbs = {
  leader: "becomes the leader",
  candidate: "starts an election",
  follower: "steps down",
  running: "is running again",
};

// Returns {from, text} for the last events before that time, the newest first.
export function eventsBefore(run, at, limit) {
  const all = faultsOf(run).map((fault) => ({ ...fault, names: new Set(fault.agents) }));
  const isByFault = (name, time) =>
    all.some(({ from, to, names }) => (from === time || to === time) && names.has(name));
  const stateChangesOf = ({ name, role, states }) =>
    states.slice(1).flatMap(([from, kind, term], i) => {
      const [, old] = states[i];
      if (role === "instance" && kind === old && term) {
        return [{ from, text: `Consul no longer lists ${shortName(name)}` }];
      }

      // Skip changes of the term alone, and changes that a fault's own event already describes.
      if (kind === old || (kind === "follower" && old !== "leader")) {
        return [];
      }
      if (["down", "starting", "frozen", "running"].includes(kind) && isByFault(name, from)) {
        return [];
      }

      return [{ from, text: `${shortName(name)} ${verbs[kind] ?? `is ${kind}`}` }];
    });

  const faults = all.flatMap(({ from, to, isOngoing, more, agents, detail }) => {
    const name = nameOfFault({ what: more, agents, detail });
    if (to === from && !isOngoing) {
      return [{ from, text: `Fault: ${name}` }];
    }

    const started = { from, text: `Started: ${name}` };
    return isOngoing ? [started] : [started, { from: to, text: `Ended: ${name}` }];
  });

  const events = [...machinesOf(run).flatMap(stateChangesOf), ...faults]
    .filter(({ from }) => from <= at)
    .sort(byTime)
    .slice(-50)
    .reverse();

  // During a long outage, the same election events repeat. Keep only the latest of each.
  return events
    .filter(({ text }, i) => !events.slice(0, i).some((later) => later.text === text))
    .slice(0, limit);
}
