import { add, addSVG, clean } from "./dom.js";
import { count, number, shortName, tail } from "./format.js";
import { showInstances } from "./instances.js";
import { isPlanned, kindOf, maxOf } from "./lanes.js";
import { field, setText } from "./parts.js";
import { faultsAt, linksAt, stateAt } from "./status.js";

// The cluster map. For each datacenter, it shows the servers in a ring with their links, and the
// client agents below. Service instances come last.

const width = 320;
// Labels for an agent's faults; the default is the fault's name. Faults that the map already shows
// have an empty label.
const faultLabels = {
  crash: "",
  leave: "",
  pause: "",
  partition: "",
  slow: "",
  lose: "",
  wire: "",
  fill_disk: "disk full",
  gray: "failing requests",
  lag: "lagging",
  skew_clock: "clock skew",
  dns: "DNS failing",
};

// The approximate width of a character in a label.
const characterWidth = 7;

// Agents are drawn by datacenter, so their labels omit it.
const labelOf = ({ label, name, datacenter }) =>
  label ??
  shortName(name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name);

// Updates only what differs, to preserve focus and hover state.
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
  const forward = find(a, b);
  const backward = find(b, a);
  if (forward === backward) {
    return forward;
  }

  return [
    forward && `to ${shortName(b)}: ${forward}`,
    backward && `to ${shortName(a)}: ${backward}`,
  ]
    .filter(Boolean)
    .join("; ");
}

// In a large cluster, client agents in the same state share a box. Small groups of unhealthy agents
// and search matches keep their own boxes.
function groupAgents({ agents }, at, faults, selected, search) {
  if (agents.length <= 60) {
    return agents;
  }

  const affected = new Set(faults.flatMap((fault) => fault.agents));
  const groups = Map.groupBy(agents, (agent) => {
    const { name, role, datacenter } = agent;
    const { kind } = stateAt(agent, at);
    if (role === "server" || selected.includes(name)) {
      return `${name},true`;
    }

    return [
      datacenter,
      kind,
      kind !== "running" || affected.has(name) || (search && name.startsWith(search)),
    ].join();
  });

  return [...groups].flatMap(([key, members]) => {
    const [datacenter, kind] = key.split(",");
    const label =
      kind === "running" ? count(members.length, "client") : `${number(members.length)} ${kind}`;
    return key.endsWith("true") && members.length <= 20
      ? members
      : { ...members[0], name: `clients@${datacenter}`, label };
  });
}

const arrowKeySteps = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 };

export class ClusterMap {
  #agents = null;
  #drawn = "";

  // Calls `onselect` with the name of an agent, instance or service, or with both ends of a link.
  constructor(parent, onselect) {
    Object.assign(this, { parent, onselect });
    this.search = field(parent, "Find agent", { type: "search" });
    this.search.oninput = () => this.show(...this.shown);
  }

  show(run, at, selected = []) {
    this.shown = [run, at, selected];

    const links = linksAt(run, at);
    const faults = faultsAt(run, at).filter((fault) => !isPlanned(fault));
    const isNow = at >= run.seconds;
    const agents = groupAgents(run, at, faults, selected, this.search.value);
    const drawn = agents.map((agent) => agent.label ?? agent.name).join();
    if (this.#agents !== run.agents || this.#drawn !== drawn) {
      this.#build(agents);
    }

    this.#agents = run.agents;
    this.#drawn = drawn;
    this.search.parentNode.hidden = agents === run.agents;
    for (const { agent, group, role, version, detail } of this.nodes) {
      const { kind, term } = stateAt(agent, at);
      const ownFaults = [
        ...new Set(faults.filter(({ agents }) => agents.includes(agent.name)).map(kindOf)),
      ];

      const behind = isNow && agent.behind ? [`${agent.behind} behind`] : [];
      const vote = isNow && agent.isNonVoter ? ["non-voter"] : [];
      const details = [...(kind === "leader" ? [`term ${term}`] : []), ...vote, ...behind];
      const release = (isNow && !agent.label && agent.release) || "";
      const isSelected = selected.length === 1 && selected[0] === agent.name;
      set(group, {
        class: `node ${kind}${isSelected ? " selected" : ""}${ownFaults.length ? " hit" : ""}`,
        "aria-label": clean(
          [agent.name, kind, release && `Consul ${release}`, ...details, ...ownFaults]
            .filter(Boolean)
            .join(", "),
        ),
        "aria-pressed": String(isSelected),
      });

      set(group.firstChild, {}, group.getAttribute("aria-label"));
      if (role) {
        set(role, {}, kind);
        set(version, {}, release);
      }

      const labels = ownFaults
        .map((what) => faultLabels[what] ?? what.replaceAll("_", " "))
        .filter(Boolean);
      if (detail) {
        set(detail, {}, [...details, ...labels].slice(0, 2).join(", "));
      }
    }

    for (const { agents, group, label } of this.links) {
      const [agent, server] = agents;
      const ends = [agent.name, server.name];
      const text = describePair(links, ...ends);
      const isSelected = selected.join() === ends.join();

      // A client agent can reach every server, but uses one at a time.
      const isUsed = agent.role === "server" || run.agents[stateAt(agent, at).server] === server;
      const kind =
        !isUsed && !isSelected ? "unused" : text.includes("cut") ? "cut" : text && "changed";
      set(group, {
        class: `link ${kind}${isSelected ? " selected" : ""}`,
        "aria-pressed": String(isSelected),
        "aria-label": `Link from ${ends[0]} to ${ends[1]}: ${text || "healthy"}`,
      });

      set(group.firstChild, {}, group.getAttribute("aria-label"));
      set(label, {}, text.startsWith("cut") ? "✕" : text.split(/[,;]/)[0]);
    }

    showInstances(this.instances, run, at, selected.join(), this.onselect);
  }

  #build(agents) {
    this.nodes = [];
    this.links = [];
    while (this.search.parentNode.nextSibling) {
      this.parent.lastChild.remove();
    }

    for (const name of new Set(agents.map((agent) => agent.datacenter))) {
      const figure = add(this.parent, "figure");
      const local = agents.filter((agent) => agent.datacenter === name);
      const [servers, clients] = ["server", "client"].map((role) =>
        local.filter((agent) => agent.role === role),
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
    const radius = servers.length > 5 ? 30 : 36;
    const ring = servers.length > 1 ? { x: 104, y: 80 } : { x: 0, y: 0 };
    const positions = servers.map((_, i) => {
      const angle = (i / servers.length - 0.25) * 2 * Math.PI;
      return {
        x: width / 2 + ring.x * Math.cos(angle),
        y: radius + 2 + ring.y * (1 + Math.sin(angle)),
      };
    });

    const longest = maxOf(clients, (client) => labelOf(client).length);
    const fitting = Math.max(4, Math.floor(width / (longest * characterWidth + 8)));
    const columns = clients.some((client) => client.label)
      ? 3
      : Math.min(fitting, clients.length > 24 ? 10 : 6);
    const size = width / columns;
    const height = clients.length > 24 ? 20 : 28;
    const top = Math.max(...positions.map((position) => position.y)) + radius + 26;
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
        this.#drawLink(svg, [server, servers[j]], positions[i], positions[j]);
      }

      // With more than one row of clients, their links would be unreadable.
      if (clients.length > columns) {
        return;
      }

      boxes.forEach(({ x, y, width }, j) => {
        if (!clients[j].label) {
          this.#drawLink(svg, [clients[j], server], { x: x + width / 2, y }, positions[i]);
        }
      });
    });

    servers.forEach((server, i) => this.#drawServer(svg, server, positions[i], radius));
    clients.forEach((client, i) => this.#drawClient(svg, client, boxes[i]));
  }

  #button(svg, ends) {
    const group = add(svg, "g", { tabindex: -1, role: "button" });
    add(group, "title");

    const select = () => this.onselect(ends.map((agent) => agent.name));
    group.onclick = select;
    group.onkeydown = (event) => {
      if (event.key === "Enter" || event.key === " ") {
        select();
      } else if (event.key in arrowKeySteps) {
        this.#focus(group, arrowKeySteps[event.key]);
      } else {
        return;
      }

      event.preventDefault();
    };

    return group;
  }

  // Moves the focus by one button. Only the last focused button is a tab stop.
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
    const label = tail(clean(labelOf(agent)), Math.floor((2 * r - 10) / characterWidth));
    add(group, "text", { class: label.length > 5 ? "" : "name", x, y: y - 7 }, label);
    const role = add(group, "text", { x, y: y + 7 });
    const version = add(group, "text", { class: "version", x, y: y + 20 });
    const detail = add(group, "text", { class: "detail", x, y: y + r + 15 });
    this.nodes.push({ agent, group, role, version, detail });
  }

  #drawClient(svg, agent, box) {
    const group = this.#button(svg, [agent]);
    add(group, "rect", box);
    const label = tail(clean(labelOf(agent)), Math.floor(box.width / characterWidth));
    add(group, "text", { x: box.x + box.width / 2, y: box.y + box.height / 2 + 4 }, label);
    this.nodes.push({ agent, group });
  }
}
