import { add, clean } from "./dom.js";
import { count, number } from "./format.js";
import { sum } from "./lanes.js";
import { setText, writeList } from "./parts.js";
import { callsAt, faultsAt, instancesAt } from "./story.js";

// The service instances below the map, by agent. If there are many, those that are broken or picked come first, and the
// others share a tile for each service and agent.

// The most instances that have tiles of their own even if nothing is broken.
const few = 24;
const mostAgents = 10;
const mostTiles = 60;
// The words for faults that an instance's state doesn't show.
const words = { partition: "cut off", slow: "slow", lose: "loses data", gray: "fails calls" };

const share = (all) =>
  [...Map.groupBy(all, (one) => one.service)].map(([name, members]) =>
    members.length === 1
      ? members[0]
      : { name, kind: "running", size: members.length, calls: sum(members, (one) => one.calls) },
  );

// Returns lists of tiles, each with a text before it.
function arrange(all) {
  const isCrowd = all.length > few;
  const special = all.filter((one) => isCrowd && one.isSpecial);
  const agents = [
    ...Map.groupBy(
      all.filter((one) => !special.includes(one)),
      (one) => one.agent,
    ),
  ];

  const lists = agents
    .slice(0, mostAgents)
    .map(([text, own]) => ({ text, tiles: isCrowd ? share(own) : own }));
  if (agents.length > mostAgents) {
    lists.push({ text: `and instances of ${agents.length - mostAgents} more agents` });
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

  const rate = calls / 10;
  return (
    fault ??
    (kind !== "running"
      ? kind
      : calls
        ? `${number(+rate.toFixed(rate < 10 ? 1 : 0))}/s`
        : "no calls")
  );
}

function instancesOf(run, at, picked) {
  const faults = new Map();
  for (const { what, agents } of faultsAt(run, at)) {
    for (const name of agents) {
      faults.set(name, words[what]);
    }
  }

  return instancesAt(run, at).map((found) => {
    const {
      instance: { name, service, at: agent, http },
      kind,
    } = found;

    const counted = callsAt(found, at);
    const fault = faults.get(name);
    const failed = kind === "running" ? counted.failed : counted.calls;
    const isSpecial = Boolean(
      failed || fault || kind !== "running" || picked === name || picked === service,
    );
    return { name, service, agent, http, kind, fault, calls: counted.calls, failed, isSpecial };
  });
}

// Calls `onpick` with the name of an instance, or of the service whose instances share a tile.
export function showInstances(parent, run, at, picked, onpick) {
  writeList(parent, arrange(instancesOf(run, at, picked)), (element, { text, tiles }) => {
    if (!tiles) {
      return setText(element, text);
    }

    if (!element.firstChild) {
      add(element, "h3", {}, clean(text));
      add(element, "ul");
    }

    const shown = tiles.slice(0, mostTiles).map((tile) => ({ ...tile, text: tile.name }));
    writeList(element.lastChild, shown, (item, tile) => fill(item, tile, picked, onpick));
  });
}

function fill(item, { text, kind, agent, http, size, ...tile }, picked, onpick) {
  if (!item.firstChild) {
    const button = add(item, "button", { type: "button" });
    add(button, "b");
    add(button, "small");
    button.onclick = () => onpick([text]);
  }

  const [button] = item.children;
  const look = `${kind}${tile.failed ? " called" : tile.fault ? " hit" : ""}`;
  if (button.className !== look) {
    button.className = look;
  }

  button.ariaPressed = picked === text;
  button.title = http ? clean(`http://${http}, registered at ${agent}`) : "";
  setText(button.firstChild, clean(size ? `${text} ×${size}` : text, 60));
  setText(button.lastChild, describe({ kind, ...tile }));
}
