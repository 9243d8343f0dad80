import { clean } from "./dom.js";

// The history and current state of a running cluster, in the same format as a scenario report.

const maxFailures = 200;
// Calls to an instance have the same format as the requests of a client.
const newLoad = (client, name) => ({
  client,
  name,
  what: "",
  requests: 0,
  errors: 0,
  slot: 1,
  slots: [],
  failures: [],
});

export class Run {
  // The instances by their numbers in the simulation.
  #numbers = new Map();
  // The datacenter of each agent, by name.
  #datacenters = new Map();

  // `retention` is the number of seconds of history to keep.
  constructor({ retention = 900 } = {}) {
    this.retention = retention;
  }

  // Returns a finished run for a report, which shows each random fault but not their period.
  static forReport(history) {
    const run = new Run({ retention: Infinity });
    run.add(history);
    run.faults = run.faults.filter(({ what }) => what !== "random_faults");
    return run;
  }

  // Applies an update from the simulation. The first one has the full state; later ones are
  // incremental.
  add(update) {
    const { seconds, start, agents, instances, states, faults, locks, servers, links, loads } =
      update;
    if (start) {
      this.#begin(start, agents);
    }

    this.seconds = seconds;
    for (const instance of instances) {
      this.#addInstance(instance);
    }

    for (const [number, ...state] of states) {
      (this.agents[number] ?? this.#instance(number)).states.push(state);
    }

    for (const fault of faults) {
      replace(this.faults, { ...fault, agents: fault.names });
    }

    for (const { id, what, names, from, to } of locks) {
      // A session can hold the same lock several times.
      replace(this.locks, { id: `${id} ${from}`, key: what, holder: names[0], from, to });
    }

    this.agents.forEach((agent, number) =>
      this.#updateLag(
        agent,
        servers.find(([server]) => server === number),
      ),
    );

    this.agents.forEach((agent, number) => {
      agent.isNonVoter = agent.role === "server" && !update.voters.includes(number);
    });

    for (const [number, release] of update.releases) {
      this.agents[number].release = release;
    }

    this.links.push(...links);
    for (const load of loads) {
      this.#addRequests(load);
    }

    this.#prune();
  }

  #begin(start, agents) {
    Object.assign(this, { start, faults: [], locks: [], links: [], loads: [], instances: [] });
    this.agents = agents.map((agent) => ({ ...agent, states: [], behind: 0 }));
    this.#numbers = new Map();
    this.#datacenters = new Map(agents.map(({ name, datacenter }) => [name, datacenter]));
  }

  #instance(number) {
    return this.#numbers.get(number);
  }

  #addInstance({ number, ...properties }) {
    const known = this.#instance(number);
    const { name, at } = properties;
    if (known) {
      return Object.assign(known, properties);
    }

    const instance = {
      ...properties,
      role: "instance",
      datacenter: this.#datacenters.get(at),
      states: [],
      calls: newLoad(name, name),
    };

    this.#numbers.set(number, instance);
    this.instances.push(instance);
  }

  // Followers always lag slightly, so only lag that lasts a second is reported.
  #updateLag(agent, [, , behind] = []) {
    agent.behindSince = behind ? (agent.behindSince ?? this.seconds) : null;
    agent.behind = behind && this.seconds - agent.behindSince >= 1 ? behind : 0;
  }

  #addRequests({ name: client, instance, slots, failures }) {
    let load = instance
      ? this.#instance(instance).calls
      : this.loads.find((load) => load.client === client);

    // For a local client, the user agent is enough as a name.
    if (!load) {
      load = newLoad(client, clean(client.replace(/^127\.0\.0\.1 /, ""), 40));
      this.loads.push(load);
    }

    for (const [at, requests, errors, slowest, outdated] of slots) {
      load.requests += requests;
      load.errors += errors;

      let slot = load.slots.findLast((slot) => slot[0] <= at);
      if (slot?.[0] !== at) {
        slot = [at, 0, 0, 0, 0];
        load.slots.push(slot);
      }

      slot[1] += requests;
      slot[2] += errors;
      slot[3] = Math.max(slot[3], slowest);
      slot[4] += outdated;
    }

    load.slots.sort((a, b) => a[0] - b[0]);
    load.failures.push(...failures.map(([at, ...failure]) => [at, "", ...failure]));
    load.failures.splice(0, load.failures.length - maxFailures);
  }

  #prune() {
    const oldest = this.seconds - this.retention;
    const calls = this.instances.map((instance) => instance.calls);
    for (const load of [...this.loads, ...calls]) {
      while (load.slots[0]?.[0] < oldest) {
        load.slots.shift();
      }
    }

    this.loads = this.loads.filter((load) => load.slots.length);
    this.faults = this.faults.filter(({ to }) => to === null || to >= oldest);
    this.locks = this.locks.filter(({ to }) => to === null || to >= oldest);
    for (const { states } of [...this.agents, ...this.instances]) {
      while (states[1]?.[0] < oldest) {
        states.shift();
      }
    }

    while (this.links[1]?.[0] < oldest) {
      this.links.shift();
    }
  }
}

function replace(list, item) {
  const index = list.findIndex(({ id }) => id === item.id);
  if (index < 0) {
    list.push(item);
  } else {
    list[index] = item;
  }
}
