import { count, number, time } from "./format.js";
import { byTime, faultsOf, leadersOf, machinesOf, most, sum } from "./lanes.js";

// Tells in words what is going on in a run, and what has happened.

export function stateAt(agent, at) {
  const states = agent.states;
  const [since, kind, term, server] = states.findLast(([since]) => since <= at) ??
    states[0] ?? [0, "running", 0];
  return { since, kind, term, server };
}

// Returns the service instances that there were at that time, each with its state. That of a dead one begins with its
// death, not when Consul stops to list it.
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

// Returns how often an instance was called in the last ten seconds, and how many of these calls failed. What happened
// before its present state doesn't count.
export function callsAt({ instance, since, kind }, at) {
  // In the second of its death, only the failed calls came afterwards.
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

const list = (names) =>
  new Intl.ListFormat("en").format(
    names.length > 6 ? [...names.slice(0, 5), `${names.length - 5} others`] : names,
  );

export const nameOfFault = ({ what, agents, detail }) =>
  [what.replaceAll("_", " "), agents.length && `on ${list(agents)}`, detail && `(${detail})`]
    .filter(Boolean)
    .join(" ");

// A finding is {kind: "good" | "bad", text, more}. Its text stays the same while only numbers change.
const bad = (names, one, many, more = "") => ({
  kind: "bad",
  text: `${list(names)} ${names.length > 1 ? many : one}`,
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
    { kind: "good", text: `${name} leads ${datacenter}`, more: `term ${term}` },
    ...others.map(({ name, term }) =>
      bad([name], "still believes that it leads", "", `term ${term}`),
    ),
  ];
}

function processes(run, at) {
  const agents = run.agents.map((agent) => ({ name: agent.name, ...stateAt(agent, at), calls: 0 }));
  const instances = instancesAt(run, at).map((found) => ({
    ...found,
    name: found.instance.name,
    ...callsAt(found, at),
  }));

  return ["down", "starting", "frozen"].flatMap((kind) => {
    const all = [...agents, ...instances].filter((one) => one.kind === kind);
    const called = all.filter((one) => one.calls);
    const tell = (some, more, details) =>
      some.length
        ? [
            bad(
              some.map(({ name }) => name),
              `is ${kind}${more}`,
              `are ${kind}${more}`,
              details,
            ),
          ]
        : [];

    const calls = count(
      sum(called, (one) => one.calls),
      "call",
    );

    const listed = called.some((one) => one.isListed) ? "still listed" : "no longer listed";
    return [
      ...tell(
        all.filter((one) => !one.calls && kind !== "starting"),
        "",
      ),
      ...tell(
        called,
        `, but ${kind === "starting" ? "already" : "still"} called`,
        `${calls} in 10s, ${listed} by Consul`,
      ),
    ];
  });
}

function lag(run, at) {
  const late = at < run.seconds ? [] : run.agents.filter((agent) => agent.behind);
  if (!late.length) {
    return [];
  }

  const changes = most(late, (agent) => agent.behind);
  const upTo = late.length > 1 && changes > 1 ? "up to " : "";
  return [
    bad(
      late.map((agent) => agent.name),
      "is behind",
      "are behind",
      upTo + count(changes, "change"),
    ),
  ];
}

// Makes a finding for each client, or a common one for more than three. `tell` returns its details and a time.
function aboutClients(loads, one, many, tell) {
  return (loads.length > 3 ? [loads] : loads.map((load) => [load])).map((loads) => ({
    ...bad(
      loads.map((load) => load.name),
      one,
      many,
    ),
    loads,
    ...tell(loads),
  }));
}

// Finds clients with errors or old data in the last ten seconds.
function results(run, at) {
  const isRecent = ([time]) => time > at - 10 && time <= at;
  const running = instancesAt(run, at)
    .filter(({ kind }) => kind === "running")
    .map(({ instance }) => instance.calls);
  const find = (place, one, many, all = run.loads) => {
    const isHit = (slot) => slot[place] && isRecent(slot);
    return aboutClients(
      all.filter(({ slots }) => slots.some(isHit)),
      one,
      many,
      (loads) => {
        const slots = loads.flatMap((load) => load.slots.filter(isRecent));
        const hits = sum(slots, (slot) => slot[place]);
        const all = count(
          Math.max(
            hits,
            sum(slots, (slot) => slot[1]),
          ),
          "request",
        );

        const [, , , status, reason] =
          (place === 2 && loads.flatMap((load) => load.failures).findLast(isRecent)) || [];

        // The cause stands at the end of an error that agents have passed on.
        const why = [status, reason?.split(": ").at(-1)].filter(Boolean).join(" ");
        return {
          more: `${number(hits)} of ${all} in 10s${why && `: ${why}`}`,
          at: slots.findLast(isHit)[0],
        };
      },
    );
  };

  return [
    ...find(2, "gets errors", "get errors"),
    ...find(4, "reads old data", "read old data"),
    ...find(2, "has failed calls", "have failed calls", running),
  ];
}

// Finds clients that sent requests all the time until a fault began, and none since. They wait for an answer, or their
// agent refuses connections.
function silence(run, at) {
  const faults = faultsAt(run, at);
  const endOf = ({ slot, slots }) => slots.findLast(([from]) => from <= at)?.[0] + slot;
  const causesOf = (load) =>
    faults.filter(({ from }) => from > endOf(load) - 5 && from < endOf(load) + 1);
  const silent = run.loads.filter((load) => {
    const end = endOf(load);
    const before = load.slots.filter(([from]) => from < end && from >= end - 5);
    return at - end >= 2 && before.length * load.slot >= 5 && causesOf(load).length;
  });

  return aboutClients(silent, "is silent", "are silent", ([load]) => {
    const end = endOf(load);
    const causes = causesOf(load).map(nameOfFault).join(", ");
    return { more: `since ${time(end, 0)}: ${causes}`, at: end - load.slot };
  });
}

// Returns the findings about everything that matters at that time.
export function findings(run, at) {
  const centers = [
    ...new Set(
      run.agents.filter((agent) => agent.role === "server").map((agent) => agent.datacenter),
    ),
  ];

  return [
    ...centers.flatMap((center) => leadership(run, center, at)),
    ...processes(run, at),
    ...lag(run, at),
    ...results(run, at),
    ...silence(run, at),
  ];
}

const verbs = {
  leader: "leads",
  candidate: "starts an election",
  follower: "steps down",
  running: "runs again",
};

// Returns {from, text} for the last events before that time, the newest first.
export function eventsBefore(run, at, limit) {
  const all = faultsOf(run).map((fault) => ({ ...fault, names: new Set(fault.agents) }));
  const isByFault = (name, time) =>
    all.some(({ from, to, names }) => (from === time || to === time) && names.has(name));
  const tell = ({ name, role, states }) =>
    states.slice(1).flatMap(([from, kind, term], i) => {
      const [, old] = states[i];
      if (role === "instance" && kind === old && term) {
        return [{ from, text: `Consul no longer lists ${name}` }];
      }

      // A change of the term alone is no news, and neither is what the event of a fault tells.
      if (kind === old || (kind === "follower" && old !== "leader")) {
        return [];
      }
      if (["down", "starting", "frozen", "running"].includes(kind) && isByFault(name, from)) {
        return [];
      }

      return [{ from, text: `${name} ${verbs[kind] ?? `is ${kind}`}` }];
    });

  const faults = all.flatMap(({ from, to, goesOn, more, agents }) => {
    const name = nameOfFault({ what: more, agents });
    return [
      { from, text: `Fault: ${name}` },
      ...(goesOn || to === from ? [] : [{ from: to, text: `Undone: ${name}` }]),
    ];
  });

  const events = [...machinesOf(run).flatMap(tell), ...faults]
    .filter(({ from }) => from <= at)
    .sort(byTime)
    .slice(-50)
    .reverse();

  // During a long outage, the same elections come again and again.
  return events
    .filter(({ text }, i) => !events.slice(0, i).some((later) => later.text === text))
    .slice(0, limit);
}
