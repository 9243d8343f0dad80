import { add, clean } from "./dom.js";
import { time } from "./format.js";
import { isPlanned, machinesOf } from "./lanes.js";
import { addForm, button, field, put, putCommand, setText, writeList } from "./parts.js";
import { addObject, schemaNamed, useSchemas } from "./schema.js";
import { callAPI } from "./simulation.js";
import { snippetsForFailure, snippetsForFault, snippetsForRule } from "./snippets.js";
import { faultsAt, instancesAt, nameOfFault, stateAt } from "./status.js";
import { roles } from "./swift.js";

// The faults that can be injected into an agent or instance, by button label.
const faultButtons = {
  Crash: { kind: "crash" },
  Freeze: { kind: "pause" },
  Restart: { kind: "restart" },
  "Restart gracefully": { kind: "restart", graceful: true },
  Isolate: { kind: "partition" },
  "Add latency": { kind: "slow", latency: "200ms" },
  "Fail requests": { kind: "gray", error: "broken" },
};

const diskFaultButtons = {
  "Fill disk": { kind: "fill_disk" },
  "Slow disk": { kind: "slow_disk", latency: "500ms" },
};

function faultsFor({ role }, state) {
  if (state === "down") {
    return { Start: { kind: "restart" } };
  }
  if (state === "frozen") {
    return { Resume: { kind: "resume" }, Crash: { kind: "crash" } };
  }

  const faults = { ...faultButtons };
  if (role === "instance") {
    delete faults["Restart gracefully"];
  }
  if (role === "server") {
    Object.assign(faults, diskFaultButtons);
  }
  if (role === "server" && state !== "leader") {
    faults["Make leader"] = { kind: "transfer_leadership" };
  }

  return faults;
}

function withTarget({ kind, ...fault }, name) {
  if (kind === "partition") {
    return { kind, groups: [[name]] };
  }
  return kind === "transfer_leadership" ? { kind, to: name } : { kind, selector: name, ...fault };
}

// The orchestrator operations for a service.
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
  "Add latency": [{ kind: "slow", selector: a, to: b, latency: "200ms" }],
  "Drop messages": [{ kind: "lose", selector: a, to: b, ratio: 0.2 }],
});

// Returns the list items for active faults. The faults of a named failure form one item, because
// they end together.
function itemsFor(active) {
  const groups = Map.groupBy(active, ({ id, failure }) => failure ?? id);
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

// Lists active faults, each with a button that ends it.
function showActive(list, items, run, verb) {
  writeList(list, items, (element, { text, path, until }) => {
    if (!element.firstChild) {
      put(element, "span", text);
      add(element, "span", { class: "muted" });
      button(element, verb, () => callAPI("DELETE", path)).ariaLabel = clean(`${verb} ${text}`);
    }

    if (until) {
      setText(element.children[1], `ends in ${time(Math.max(0, until - run.seconds), 0)}`);
    }
  });
}

// Finds the agent, instance or service with this name. `clients@DC` stands for all client agents
// of a datacenter.
function findTarget(name, agents, instances) {
  const machine = [...agents, ...instances].find((machine) => machine.name === name);
  if (machine) {
    return machine;
  }
  if (name?.startsWith("clients@")) {
    return { name, role: "client", states: [] };
  }
  if (instances.some(({ service }) => service === name)) {
    return { name, service: name, role: "instance", states: [] };
  }

  return null;
}

// Returns a heading and the faults, by button label, for the current selection.
function actionsFor(run, selected) {
  if (selected.length > 1) {
    return { title: `Link between ${selected.join(" and ")}`, actions: linkFaults(selected) };
  }

  const instances = instancesAt(run, run.seconds).map(({ instance }) => instance);
  const target = findTarget(selected[0], run.agents, instances);
  if (!target) {
    return { title: "Select an item to inject a fault", actions: {} };
  }

  const { name, service } = target;
  const { kind } = stateAt(target, run.seconds);
  const title = ["down", "frozen"].includes(kind)
    ? `${name} is ${kind}`
    : `Inject a fault into ${name}`;
  const actions = faultsFor(target, kind);
  if (service) {
    const count = instances.filter((instance) => instance.service === service).length;
    Object.assign(actions, deployments(service, count));
  }

  return { title, target, actions };
}

// The controls next to the map: active faults, actions for the selection, and a form for all other
// faults.
export class Controls {
  #signature = null;

  constructor(parent) {
    const activeSection = add(parent, "section");
    this.title = add(activeSection, "h2");
    this.faults = add(activeSection, "ul");
    this.healButton = button(activeSection, "Heal all faults", () => callAPI("DELETE", "faults"));

    const plannedSection = add(parent, "section", { class: "planned" });
    add(plannedSection, "h2", {}, "In progress");
    this.planned = add(plannedSection, "ul");

    const selected = add(parent, "section");
    this.selected = add(selected, "h2");
    this.address = add(selected, "code");
    this.actions = add(selected, "div", { class: "actions" });
    this.snippets = add(parent, "section", { class: "snippets", hidden: "" });

    const more = add(parent, "details");
    add(more, "summary", {}, "More faults");

    const container = add(more, "div");
    more.ontoggle = () => container.firstChild || this.#showFaultForm(container);
  }

  show(run, selected) {
    this.names = new Set(
      machinesOf(run).flatMap(({ name, service }) => (service ? [service, name] : [name])),
    );

    const active = faultsAt(run, run.seconds);
    const faults = itemsFor(active.filter((fault) => !isPlanned(fault)));
    const planned = itemsFor(active.filter(isPlanned));
    setText(this.title, faults.length ? "Active faults" : "No active faults");
    this.healButton.hidden = faults.length < 2;
    showActive(this.faults, faults, run, "Undo");
    this.planned.parentNode.hidden = !planned.length;
    showActive(this.planned, planned, run, "Stop");

    this.#showActions(run, selected);
  }

  #showActions(run, selected) {
    const { title, target, actions } = actionsFor(run, selected);

    // Unchanged buttons are not rebuilt, so they keep the focus.
    const signature = JSON.stringify([title, target?.http, actions]);
    if (this.#signature === signature) {
      return;
    }

    this.#signature = signature;
    this.selected.textContent = clean(title);
    this.address.textContent = target?.http ? `http://${target.http}` : "";
    this.actions.replaceChildren();
    if (target?.http === "") {
      button(this.actions, "Open ports", async () => {
        const [listeners] = await callAPI("POST", "listeners", { agents: [target.name] });
        target.http = listeners.http[0];
        this.#showActions(run, selected);
      });
    }

    for (const [name, action] of Object.entries(actions)) {
      const faults = Array.isArray(action) ? action : [withTarget(action, target.name)];
      button(this.actions, name, () => this.#inject(faults));
    }
  }

  async #inject(faults) {
    for (const fault of faults) {
      await callAPI("POST", "faults", fault);
    }

    const [first, ...others] = faults.map(snippetsForFault);
    for (const snippets of others) {
      for (const name in first) {
        first[name] += `\n${snippets[name]}`;
      }
    }

    this.#showSnippets(first);
  }

  // Shows the last action as snippets that the user can copy.
  #showSnippets(snippets) {
    this.snippets.replaceChildren();
    this.snippets.hidden = false;

    const form = field(this.snippets, "Copy as", {}, "select");
    const text = add(this.snippets, "code");
    for (const name in snippets) {
      add(form, "option", {}, name);
    }

    const copy = button(this.snippets, "Copy", () => {
      // The clipboard API would need HTTPS.
      getSelection().selectAllChildren(text);
      document.execCommand("copy");
      copy.textContent = "Copied";
    });

    const show = () => {
      text.replaceChildren();
      for (const line of snippets[form.value].split("\n")) {
        putCommand(add(text, "div"), line);
      }
      copy.textContent = "Copy";
    };

    form.onchange = show;
    show();
  }

  // Builds a form for every fault, wire rule and named failure from the OpenAPI document.
  async #showFaultForm(container) {
    const [{ components }, failures] = await Promise.all([
      callAPI("GET", "openapi.json"),
      callAPI("GET", "failures"),
    ]);

    container.replaceChildren();

    const form = addForm(container, () => submit());
    const select = add(add(form, "label", {}, "Type"), "select");
    const fields = add(form, "div", { class: "fields" });
    const selectors = add(form, "datalist", { id: "selectors" });
    for (const name of [...roles, ...this.names].slice(0, 500)) {
      add(selectors, "option", { value: name });
    }

    add(form, "button", {}, "Inject");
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
        const { enum: kinds, description } = schema.properties.kind;

        const options = schema.required
          .filter((name) => name !== "kind" && name !== "selector")
          .join(", ");
        const name = kinds[0].replaceAll("_", " ") + (options && ` (${options})`);
        return {
          name,
          summary: `${description}.`,
          schema,
          path: "faults",
          snippets: snippetsForFault,
        };
      }),
    );

    const { actions, ...properties } = schemaNamed("WireRule").properties;
    addGroup("Agent responses", [
      {
        name: "wire rule",
        summary: "Modifies or breaks the responses to matching requests.",
        schema: { properties, required: ["action"] },
        path: "wire",
        snippets: snippetsForRule,
      },
    ]);

    addGroup(
      "Named failures",
      failures.map(({ name, summary }) => ({
        name,
        summary,
        schema: { properties: { name: { enum: [name] } } },
        path: "failures",
        snippets: () => snippetsForFailure(name),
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
      const { path, snippets } = choices[select.value];
      const value = read();
      await callAPI("POST", path, value);
      this.#showSnippets(snippets(value));
    };

    select.onchange = choose;
    choose();
  }
}
