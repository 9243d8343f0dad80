import { copiesOfFailure, copiesOfFault, copiesOfRule } from "./copies.js";
import { add, clean } from "./dom.js";
import { time } from "./format.js";
import { machinesOf } from "./lanes.js";
import { addForm, button, field, put, putCommand, setText, writeList } from "./parts.js";
import { addObject, schemaNamed, useSchemas } from "./schema.js";
import { ask } from "./simulation.js";
import { faultsAt, instancesAt, nameOfFault, stateAt } from "./story.js";
import { roles } from "./swift.js";

// What a click on an agent or a link offers.
const serverFaults = {
  Crash: { kind: "crash" },
  Freeze: { kind: "pause" },
  Restart: { kind: "restart" },
  "Restart gracefully": { kind: "restart", graceful: true },
  "Cut off": { kind: "partition" },
  "Slow down": { kind: "slow", latency: "200ms" },
  "Fill its disk": { kind: "fill_disk" },
  "Slow its disk": { kind: "slow_disk", latency: "500ms" },
  "Fail its answers": { kind: "gray", error: "broken" },
};

const programFaults = ["Crash", "Freeze", "Restart", "Cut off", "Slow down", "Fail its answers"];
const revive = { Start: { kind: "restart" } };
const thaw = { Continue: { kind: "resume" }, Crash: { kind: "crash" } };

function faultsFor(agent, kind) {
  if (kind === "down") {
    return revive;
  }
  if (kind === "frozen") {
    return thaw;
  }

  const { "Fill its disk": full, "Slow its disk": slow, ...others } = serverFaults;
  if (agent.role === "instance") {
    return Object.fromEntries(programFaults.map((name) => [name, serverFaults[name]]));
  }
  if (agent.role === "client") {
    return others;
  }

  const next = kind === "leader" ? {} : { "Make it the leader": { kind: "transfer_leadership" } };
  return { ...others, "Fill its disk": full, "Slow its disk": slow, ...next };
}

function aim({ kind, ...fault }, name) {
  if (kind === "partition") {
    return { kind, groups: [[name]] };
  }
  return kind === "transfer_leadership" ? { kind, to: name } : { kind, selector: name, ...fault };
}

// What an orchestrator does with a service.
const deployments = (service, count) => ({
  [`Deploy ${service}`]: [{ kind: "deploy", selector: service }],
  [`Scale ${service} to ${count + 1}`]: [{ kind: "scale", service, count: count + 1 }],
  [`Scale ${service} to ${count - 1}`]: [{ kind: "scale", service, count: count - 1 }],
});

const linkFaults = ([a, b]) => ({
  Cut: [
    { kind: "partition", from: [a], to: [b] },
    { kind: "partition", from: [b], to: [a] },
  ],
  [`Cut to ${b} only`]: [{ kind: "partition", from: [a], to: [b] }],
  [`Cut to ${a} only`]: [{ kind: "partition", from: [b], to: [a] }],
  "Slow down": [{ kind: "slow", selector: a, to: b, latency: "200ms" }],
  "Lose messages": [{ kind: "lose", selector: a, to: b, ratio: 0.2 }],
});

// Returns the active faults, but one item for each known failure, because all of its faults end together.
function activeFaults(run) {
  const groups = Map.groupBy(faultsAt(run, run.seconds), ({ id, failure }) => failure ?? id);
  return [...groups.values()].map((faults) => {
    const [{ id, failure, from, until }] = faults;
    const names = [...new Set(faults.map(nameOfFault))].join(", ");
    return failure
      ? {
          from,
          until,
          text: `${failure}: ${names}`,
          path: `failures/${encodeURIComponent(failure)}`,
        }
      : { from, until, text: names, path: id };
  });
}

// The controls beside the map: what is broken, what can be done to the picked agent, and everything else.
export class Controls {
  #offered = null;

  constructor(parent) {
    const broken = add(parent, "section", { class: "broken" });
    this.title = add(broken, "h2");
    this.faults = add(broken, "ul");
    this.healButton = button(broken, "Repair everything", () => ask("DELETE", "faults"));

    const picked = add(parent, "section");
    this.picked = add(picked, "h2");
    this.address = add(picked, "code");
    this.actions = add(picked, "div", { class: "actions" });
    this.copies = add(parent, "section", { class: "copies", hidden: "" });

    const more = add(parent, "details");
    add(more, "summary", {}, "Break something else");

    const place = add(more, "div");
    more.ontoggle = () => place.firstChild || this.#offerEverything(place);
  }

  show(run, picked) {
    this.names = new Set(
      machinesOf(run).flatMap(({ name, service }) => (service ? [service, name] : [name])),
    );

    const faults = activeFaults(run);
    setText(this.title, faults.length ? "Broken now" : "Nothing is broken");
    this.healButton.hidden = faults.length < 2;
    writeList(this.faults, faults, (element, { text, path, until }) => {
      if (!element.firstChild) {
        put(element, "span", text);
        add(element, "span", { class: "soft" });
        button(element, "Undo", () => ask("DELETE", path)).ariaLabel = clean(`Undo ${text}`);
      }

      if (until) {
        setText(element.children[1], `ends in ${time(Math.max(0, until - run.seconds), 0)}`);
      }
    });

    this.#offer(run, picked);
  }

  #offer(run, picked) {
    const instances = instancesAt(run, run.seconds).map(({ instance }) => instance);
    const ofService = (name) => instances.filter(({ service }) => service === name);
    const [name] = picked;
    const isLink = picked.length > 1;
    const agent =
      !isLink &&
      ([...run.agents, ...instances].find((agent) => agent.name === name) ??
        (name?.startsWith("clients@")
          ? { name, role: "client", states: [] }
          : ofService(name).length && { name, service: name, role: "instance", states: [] }));

    const kind = agent && stateAt(agent, run.seconds).kind;
    const isRunning = !["down", "frozen"].includes(kind);
    const service = agent?.service;
    const scaling = service ? deployments(service, ofService(service).length) : {};
    const offers = agent
      ? { ...faultsFor(agent, kind), ...scaling }
      : isLink
        ? linkFaults(picked)
        : {};

    const title = agent
      ? isRunning
        ? `Break ${agent.name}`
        : `${agent.name} is ${kind}`
      : isLink
        ? `Break the link between ${picked.join(" and ")}`
        : "Click an item to break it";

    // Buttons that stay the same keep the focus.
    const offered = JSON.stringify([title, agent?.http, offers]);
    if (this.#offered === offered) {
      return;
    }

    this.#offered = offered;
    this.picked.textContent = clean(title);
    this.address.textContent = agent?.http ? `http://${agent.http}` : "";
    this.actions.replaceChildren();
    if (agent?.http === "") {
      button(this.actions, "Open its ports", async () => {
        [
          {
            http: [agent.http],
          },
        ] = await ask("POST", "listeners", { agents: [agent.name] });
        this.#offer(run, picked);
      });
    }

    for (const [name, given] of Object.entries(offers)) {
      const faults = Array.isArray(given) ? given : [aim(given, agent.name)];
      button(this.actions, name, () => this.#inject(faults));
    }
  }

  async #inject(faults) {
    for (const fault of faults) {
      await ask("POST", "faults", fault);
    }

    const [first, ...others] = faults.map(copiesOfFault);
    for (const copies of others) {
      for (const name in first) {
        first[name] += `\n${copies[name]}`;
      }
    }

    this.#offerCopies(first);
  }

  // Offers to copy what was just done in other forms.
  #offerCopies(copies) {
    this.copies.replaceChildren();
    this.copies.hidden = false;

    const form = field(this.copies, "Copy as", {}, "select");
    const text = add(this.copies, "code");
    for (const name in copies) {
      add(form, "option", {}, name);
    }

    const copy = button(this.copies, "Copy", () => {
      // The clipboard API would need HTTPS.
      getSelection().selectAllChildren(text);
      document.execCommand("copy");
      copy.textContent = "Copied";
    });

    const show = () => {
      text.replaceChildren();
      for (const line of copies[form.value].split("\n")) {
        putCommand(add(text, "div"), line);
      }
      copy.textContent = "Copy";
    };

    form.onchange = show;
    show();
  }

  // A form for every fault, wire rule and known failure, made from the descriptions that the simulation publishes.
  async #offerEverything(place) {
    const [{ components }, failures] = await Promise.all([
      ask("GET", "openapi.json"),
      ask("GET", "failures"),
    ]);

    place.replaceChildren();

    const form = addForm(place, () => submit());
    const select = add(add(form, "label", {}, "What"), "select");
    const fields = add(form, "div", { class: "fields" });
    const selectors = add(form, "datalist", { id: "selectors" });
    for (const name of [...roles, ...this.names].slice(0, 500)) {
      add(selectors, "option", { value: name });
    }

    add(form, "button", {}, "Break it");
    useSchemas(components.schemas);

    const choices = [];
    const addGroup = (label, entries) => {
      const group = add(select, "optgroup", { label });
      for (const entry of entries) {
        add(group, "option", { value: choices.push(entry) - 1 }, entry.name);
      }
    };

    addGroup(
      "Faults",
      schemaNamed("Fault").anyOf.map((schema) => {
        const {
          kind: {
            enum: [kind],
            description,
          },
        } = schema.properties;

        const options = schema.required
          .filter((name) => name !== "kind" && name !== "selector")
          .join(", ");
        const name = kind.replaceAll("_", " ") + (options && ` (${options})`);
        return { name, summary: `${description}.`, schema, path: "faults", copies: copiesOfFault };
      }),
    );

    const { actions, ...properties } = schemaNamed("WireRule").properties;
    addGroup("Answers of agents", [
      {
        name: "wire rule",
        summary: "Changes or breaks the answers to some requests.",
        schema: { properties, required: ["action"] },
        path: "wire",
        copies: copiesOfRule,
      },
    ]);

    addGroup(
      "Known failures",
      failures.map(({ name, summary }) => ({
        name,
        summary,
        schema: { properties: { name: { enum: [name] } } },
        path: "failures",
        copies: () => copiesOfFailure(name),
      })),
    );

    let read;
    const choose = () => {
      const { schema, summary } = choices[select.value];
      fields.replaceChildren();
      if (summary) {
        put(fields, "p", summary);
      }
      read = addObject(fields, schema);
    };

    const submit = async () => {
      const { path, copies } = choices[select.value];
      const value = read();
      await ask("POST", path, value);
      this.#offerCopies(copies(value));
    };

    select.onchange = choose;
    choose();
  }
}
