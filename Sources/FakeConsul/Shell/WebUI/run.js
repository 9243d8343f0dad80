import { clean } from "./dom.js";

// The past and the present of a running cluster, in the form in which scenario reports have theirs.

const mostFailures = 200;
// The calls of an instance look like the requests of a client.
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

  // Forgets what is older than so many seconds.
  constructor({ past = 900 } = {}) {
    this.past = past;
  }

  // Adds what the simulation tells. Its first message has everything, and later ones what is new.
  add({ seconds, start, agents, instances, states, faults, locks, servers, links, loads }) {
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

    for (const {
      id,
      what,
      names: [holder],
      from,
      to,
    } of locks) {
      replace(this.locks, { id, key: what, holder, from, to });
    }

    this.agents.forEach((agent, number) =>
      this.#place(
        agent,
        servers.find(([server]) => server === number),
      ),
    );

    this.links.push(...links);
    for (const load of loads) {
      this.#addRequests(load);
    }

    this.#forget();
  }

  #begin(start, agents) {
    Object.assign(this, { start, faults: [], locks: [], links: [], loads: [], instances: [] });
    this.agents = agents.map((agent) => ({ ...agent, states: [], behind: 0 }));
    this.#numbers = new Map();
  }

  #instance(number) {
    return this.#numbers.get(number);
  }

  #addInstance({ number, ...facts }) {
    const known = this.#instance(number);
    const { name, at } = facts;
    if (known) {
      return Object.assign(known, facts);
    }

    const { datacenter } = this.agents.find((agent) => agent.name === at);
    const instance = {
      ...facts,
      role: "instance",
      datacenter,
      states: [],
      calls: newLoad(name, name),
    };

    this.#numbers.set(number, instance);
    this.instances.push(instance);
  }

  // Followers are always a little behind, so only those that stay behind count.
  #place(agent, [, , behind] = []) {
    agent.behindSince = behind ? (agent.behindSince ?? this.seconds) : null;
    agent.behind = behind && this.seconds - agent.behindSince >= 1 ? behind : 0;
  }

  #addRequests({ name: client, instance, slots, failures }) {
    let load = instance
      ? this.#instance(instance).calls
      : this.loads.find((load) => load.client === client);

    // The program is enough to know a client on this machine.
    if (!load) {
      this.loads.push((load = newLoad(client, clean(client.replace(/^127\.0\.0\.1 /, ""), 40))));
    }

    for (const [at, requests, errors, slowest, outdated] of slots) {
      load.requests += requests;
      load.errors += errors;

      let slot = load.slots.findLast((slot) => slot[0] <= at);
      if (slot?.[0] !== at) {
        load.slots.push((slot = [at, 0, 0, 0, 0]));
      }

      slot[1] += requests;
      slot[2] += errors;
      slot[3] = Math.max(slot[3], slowest);
      slot[4] += outdated;
    }

    load.slots.sort((a, b) => a[0] - b[0]);
    load.failures.push(...failures.map(([at, ...failure]) => [at, "", ...failure]));
    load.failures.splice(0, load.failures.length - mostFailures);
  }

  #forget() {
    const oldest = this.seconds - this.past;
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
  const place = list.findIndex(({ id }) => id === item.id);
  if (place < 0) {
    list.push(item);
  } else {
    list[place] = item;
  }
}
