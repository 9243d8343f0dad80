import { add, clean } from "./dom.js";
import { count, number, shortName } from "./format.js";
import { sum } from "./lanes.js";
import { setText, writeList } from "./parts.js";
import { callsAt, faultsAt, instancesAt } from "./status.js";

// The service instances below the map, grouped by agent. If there are many, unhealthy or selected
// ones come first, and the rest share one tile per service and agent.

// Up to this many instances, each has its own tile even if it is healthy.
const maxUngrouped = 24;
const maxAgents = 10;
const maxTiles = 60;
// Labels for faults that an instance's state doesn't show.
const faultLabels = { partition: "isolated", slow: "slow", lose: "packet loss", gray: "failing" };

const groupByService = (all) =>
  [...Map.groupBy(all, (item) => item.service)].map(([name, members]) =>
    members.length === 1
      ? members[0]
      : { name, kind: "running", size: members.length, calls: sum(members, (item) => item.calls) },
  );

// Returns lists of tiles, each with a heading.
function arrange(all) {
  const isGrouped = all.length > maxUngrouped;
  const special = all.filter((item) => isGrouped && item.isSpecial);
  const agents = [
    ...Map.groupBy(
      all.filter((item) => !(isGrouped && item.isSpecial)),
      (item) => item.agent,
    ),
  ];

  const lists = agents
    .slice(0, maxAgents)
    .map(([text, own]) => ({ text, tiles: isGrouped ? groupByService(own) : own }));
  if (agents.length > maxAgents) {
    lists.push({ text: `and instances on ${count(agents.length - maxAgents, "more agent")}` });
  }

  const rank = ({ kind, failed }) => failed + (kind !== "running");
  return special.length
    ? [{ text: "", tiles: special.sort((a, b) => rank(b) - rank(a)) }, ...lists]
    : lists;
}

function describe({ kind, fault, calls, failed }) {
  if (failed) {
    return `✗ ${count(failed, "call")}`;
  }

  if (fault !== undefined) {
    return fault;
  }
  if (kind !== "running") {
    return kind;
  }

  const rate = calls / 10;
  return calls ? `${number(+rate.toFixed(rate < 10 ? 1 : 0))}/s` : "no calls";
}

function instancesOf(run, at, selected) {
  const faults = new Map();
  for (const { what, agents } of faultsAt(run, at)) {
    for (const name of agents) {
      faults.set(name, faultLabels[what] ?? faults.get(name));
    }
  }

  return instancesAt(run, at).map((entry) => {
    const { instance, kind } = entry;
    const { name, service, at: agent, http } = instance;

    const counted = callsAt(entry, at);
    const fault = faults.get(name);
    const failed = kind === "running" ? counted.failed : counted.calls;
    const isSpecial = Boolean(
      failed || fault || kind !== "running" || selected === name || selected === service,
    );
    return { name, service, agent, http, kind, fault, calls: counted.calls, failed, isSpecial };
  });
}

// Calls `onselect` with the name of an instance, or of the service whose instances share a tile.
export function showInstances(parent, run, at, selected, onselect) {
  writeList(parent, arrange(instancesOf(run, at, selected)), (element, { text, tiles }) => {
    if (!tiles) {
      return setText(element, text);
    }

    if (!element.firstChild) {
      add(element, "h3", { class: text.length > 3 ? "long" : "" }, clean(shortName(text)));
      add(element, "ul");
    }

    const shown = tiles.slice(0, maxTiles).map((tile) => ({ ...tile, text: tile.name }));
    writeList(element.lastChild, shown, (item, tile) => fill(item, tile, selected, onselect));
  });
}

function fill(item, { text, kind, agent, http, size, ...tile }, selected, onselect) {
  if (!item.firstChild) {
    const button = add(item, "button", { type: "button" });
    add(button, "b");
    add(button, "small");
    button.onclick = () => onselect([text]);
  }

  const [button] = item.children;
  const className = `${kind}${tile.failed ? " called" : tile.fault ? " hit" : ""}`;
  if (button.className !== className) {
    button.className = className;
  }

  button.ariaPressed = selected === text;
  button.title = http ? clean(`${text}: http://${http}, registered at ${agent}`) : "";
  // In a copy, the name of an instance contains that of its node: web/app-1.
  const label = text.replace(`/${agent}`, "");
  setText(button.firstChild, clean(size ? `${text} ×${size}` : label, 60));
  setText(button.lastChild, describe({ kind, ...tile }));
}
