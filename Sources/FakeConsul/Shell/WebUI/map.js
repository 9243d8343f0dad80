import { add, addSVG, clean } from "./dom.js";
import { number } from "./format.js";
import { showInstances } from "./instances.js";
import { field, setText } from "./parts.js";
import { faultsAt, linksAt, stateAt } from "./story.js";

// The picture of the cluster: for each datacenter its servers in a ring, with their links, and its client agents below.
// The service instances of all agents come last.

const width = 320;
// The words for an agent's faults, if not their names. Some are visible anyway.
const words = {
  crash: "",
  leave: "",
  pause: "",
  partition: "",
  slow: "",
  lose: "",
  "wire rule": "",
  fill_disk: "disk full",
  gray: "fails requests",
  lag: "lags",
  skew_clock: "wrong clock",
  dns: "no DNS",
};

// Changes only what differs, so that the focus and the pointer stay where they are.
function set(element, attributes, text) {
  for (const name in attributes) {
    if (element.getAttribute(name) !== attributes[name]) {
      element.setAttribute(name, attributes[name]);
    }
  }

  if (text !== undefined) {
    setText(element, text);
  }
}

// Describes the link between two agents in both directions; empty if it is healthy.
function describePair(links, a, b) {
  const find = (from, to) => links.find((link) => link[0] === from && link[1] === to)?.[2] ?? "";
  const there = find(a, b);
  const back = find(b, a);
  if (there === back) {
    return there;
  }

  return [there && `to ${b}: ${there}`, back && `to ${a}: ${back}`].filter(Boolean).join("; ");
}

// In a large cluster, client agents in the same state share a box, unless they are few and in trouble or searched for.
function choose({ agents }, at, faults, picked, search) {
  if (agents.length <= 60) {
    return agents;
  }

  const hit = new Set(faults.flatMap((fault) => fault.agents));
  const groups = Map.groupBy(agents, (agent) => {
    const { name, role, datacenter } = agent;
    const { kind } = stateAt(agent, at);
    if (role === "server" || picked.includes(name)) {
      return `${name},true`;
    }

    return [
      datacenter,
      kind,
      kind !== "running" || hit.has(name) || (search && name.startsWith(search)),
    ].join();
  });

  return [...groups].flatMap(([key, alike]) => {
    const [datacenter, kind] = key.split(",");
    const what = kind === "running" ? "clients" : kind;
    return key.endsWith("true") && alike.length <= 20
      ? alike
      : { ...alike[0], name: `clients@${datacenter}`, label: `${number(alike.length)} ${what}` };
  });
}

const steps = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 };

export class ClusterMap {
  #agents = null;
  #drawn = "";

  // Calls `onpick` with the name of an agent, an instance or a service, or with both ends of a link.
  constructor(parent, onpick) {
    Object.assign(this, { parent, onpick });
    this.search = field(parent, "Find agent", { type: "search" });
    this.search.oninput = () => this.show(...this.shown);
  }

  show(run, at, picked = []) {
    this.shown = [run, at, picked];

    const links = linksAt(run, at);
    const faults = faultsAt(run, at);
    const isNow = at >= run.seconds;
    const agents = choose(run, at, faults, picked, this.search.value);
    const drawn = agents.map((agent) => agent.label ?? agent.name).join();
    if (this.#agents !== run.agents || this.#drawn !== drawn) {
      this.#build(agents);
    }

    [this.#agents, this.#drawn] = [run.agents, drawn];
    this.search.parentNode.hidden = agents === run.agents;
    for (const { agent, group, name, role, detail } of this.nodes) {
      const { kind, term } = stateAt(agent, at);
      const own = [
        ...new Set(
          faults.filter(({ agents }) => agents.includes(agent.name)).map(({ what }) => what),
        ),
      ];

      const behind = isNow && agent.behind ? [`${agent.behind} behind`] : [];
      const facts = [...(kind === "leader" ? [`term ${term}`] : []), ...behind];
      const isPicked = picked.length === 1 && picked[0] === agent.name;
      set(group, {
        class: `node ${kind}${isPicked ? " picked" : ""}${own.length ? " hit" : ""}`,
        "aria-label": clean([agent.name, kind, ...facts, ...own].join(", ")),
        "aria-pressed": String(isPicked),
      });

      set(group.firstChild, {}, group.getAttribute("aria-label"));
      set(name, {}, clean(agent.label ?? agent.name.replace(`.${agent.datacenter}`, ""), 16));
      if (role) {
        set(role, {}, kind);
      }

      const seen = own.map((what) => words[what] ?? what.replaceAll("_", " ")).filter(Boolean);
      if (detail) {
        set(detail, {}, [...facts, ...seen].slice(0, 2).join(", "));
      }
    }

    for (const {
      agents: [agent, server],
      group,
      label,
    } of this.links) {
      const ends = [agent.name, server.name];
      const text = describePair(links, ...ends);
      const isPicked = picked.join() === ends.join();

      // A client agent may ask any server, but asks one at a time.
      const isUsed = agent.role === "server" || run.agents[stateAt(agent, at).server] === server;
      const kind =
        !isUsed && !isPicked ? "unused" : text.includes("cut") ? "cut" : text && "changed";
      set(group, {
        class: `link ${kind}${isPicked ? " picked" : ""}`,
        "aria-pressed": String(isPicked),
        "aria-label": `Link from ${ends[0]} to ${ends[1]}: ${text || "healthy"}`,
      });

      set(group.firstChild, {}, group.getAttribute("aria-label"));
      set(label, {}, text === "cut" ? "✕" : text.split(/[,;]/)[0]);
    }

    showInstances(this.instances, run, at, picked.join(), this.onpick);
  }

  #build(agents) {
    this.nodes = [];
    this.links = [];
    while (this.search.parentNode.nextSibling) {
      this.parent.lastChild.remove();
    }

    for (const name of new Set(agents.map((agent) => agent.datacenter))) {
      const figure = add(this.parent, "figure");
      const here = agents.filter((agent) => agent.datacenter === name);
      const [servers, clients] = ["server", "client"].map((role) =>
        here.filter((agent) => agent.role === role),
      );
      if (servers.length < agents.length - clients.length) {
        add(figure, "figcaption", {}, clean(name, 60));
      }

      this.#drawDatacenter(figure, servers, clients);
    }

    this.nodes[0].group.setAttribute("tabindex", 0);
    this.instances = add(this.parent, "ul", {
      class: "instances",
      "aria-label": "Service instances",
    });
  }

  #drawDatacenter(figure, servers, clients) {
    const radius = servers.length > 3 ? 30 : 36;
    const ring = servers.length > 1 ? { x: 104, y: 80 } : { x: 0, y: 0 };
    const places = servers.map((_, i) => {
      const angle = (i / servers.length - 0.25) * 2 * Math.PI;
      return {
        x: width / 2 + ring.x * Math.cos(angle),
        y: radius + 2 + ring.y * (1 + Math.sin(angle)),
      };
    });

    const columns = clients.some((client) => client.label) ? 3 : clients.length > 24 ? 10 : 6;
    const size = width / columns;
    const height = columns > 6 ? 20 : 28;
    const top = Math.max(...places.map((place) => place.y)) + radius + 26;
    const box = `0 0 ${width} ${top + Math.ceil(clients.length / columns) * height}`;
    const svg = addSVG(figure, { viewBox: box, role: "toolbar", "aria-label": "Agents and links" });
    const left = (Math.max(0, columns - clients.length) * size) / 2;
    const boxes = clients.map((_, i) => {
      const x = left + (i % columns) * size + 2;
      const y = top + Math.floor(i / columns) * height;
      return { x, y, width: size - 4, height: height - 4, rx: 4 };
    });

    servers.forEach((server, i) => {
      for (let j = i + 1; j < servers.length; j++) {
        this.#drawLink(svg, [server, servers[j]], places[i], places[j]);
      }

      // In more than one row, their links would only be a grey area.
      if (clients.length > columns) {
        return;
      }

      boxes.forEach(({ x, y, width }, j) => {
        if (!clients[j].label) {
          this.#drawLink(svg, [clients[j], server], { x: x + width / 2, y }, places[i]);
        }
      });
    });

    servers.forEach((server, i) => this.#drawServer(svg, server, places[i], radius));
    clients.forEach((client, i) => this.#drawClient(svg, client, boxes[i]));
  }

  #button(svg, ends) {
    const group = add(svg, "g", { tabindex: -1, role: "button" });
    add(group, "title");

    const pick = () => this.onpick(ends.map((agent) => agent.name));
    group.onclick = pick;
    group.onkeydown = (event) => {
      if (event.key === "Enter" || event.key === " ") {
        pick();
      } else if (event.key in steps) {
        this.#focus(group, steps[event.key]);
      } else {
        return;
      }

      event.preventDefault();
    };

    return group;
  }

  // Moves the focus by one button. The Tab key stops only at the one that had it last.
  #focus(group, step) {
    const groups = [...this.parent.querySelectorAll("g:not(.unused)")];
    const next = groups.at((groups.indexOf(group) + step) % groups.length);
    group.setAttribute("tabindex", -1);
    next.setAttribute("tabindex", 0);
    next.focus();
  }

  #drawLink(svg, agents, a, b) {
    const group = this.#button(svg, agents);
    const d = `M${a.x} ${a.y}L${b.x} ${b.y}`;
    add(group, "path", { class: "reach", d });
    add(group, "path", { class: "line", d });
    const label = add(group, "text", { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 + 4 });
    this.links.push({ agents, group, label });
  }

  #drawServer(svg, agent, { x, y }, r) {
    const group = this.#button(svg, [agent]);
    add(group, "circle", { cx: x, cy: y, r });
    const name = add(group, "text", { class: "name", x, y: y - 1 });
    const role = add(group, "text", { x, y: y + 14 });
    const detail = add(group, "text", { class: "detail", x, y: y + r + 15 });
    this.nodes.push({ agent, group, name, role, detail });
  }

  #drawClient(svg, agent, box) {
    const group = this.#button(svg, [agent]);
    add(group, "rect", box);
    const name = add(group, "text", { x: box.x + box.width / 2, y: box.y + box.height / 2 + 4 });
    this.nodes.push({ agent, group, name });
  }
}
