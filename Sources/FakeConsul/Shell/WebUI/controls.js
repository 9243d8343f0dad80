import { add, clean } from "./dom.js";
import { time } from "./format.js";
import { isPlanned, machinesOf } from "./lanes.js";
import { addForm, button, field, put, putCommand, setText, writeList } from "./parts.js";
import { addObject, schemaNamed, useSchemas } from "./schema.js";
import { callAPI } from "./simulation.js";
import { snippetsForFault } from "./snippets.js";
import { faultsAt, instancesAt, stateAt } from "./status.js";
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

const agentFaultButtons = {
  "Block RPC": { kind: "partition", only: "rpc" },
  "Block gossip": { kind: "partition", only: "gossip" },
  "Fill disk": { kind: "fill_disk" },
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
  } else {
    Object.assign(faults, agentFaultButtons);
  }
  if (role === "server") {
    faults["Slow disk"] = { kind: "slow_disk", latency: "500ms" };
  }
  if (role === "server" && state !== "leader") {
    faults["Make leader"] = { kind: "transfer_leadership" };
  }

  return faults;
}

function withTarget({ kind, ...fault }, name) {
  if (kind === "partition") {
    return { kind, groups: [[name]], ...fault };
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

// Lists active faults, each with a button that ends it.
function showActive(list, faults, run) {
  const items = faults.map((fault) => ({ ...fault, text: `${fault.id} ${fault.summary}` }));
  writeList(list, items, (element, { id, what, text, until }) => {
    if (!element.firstChild) {
      put(element, "span", text);
      add(element, "span", { class: "muted" });

      const verb = isPlanned({ what }) ? "Stop" : "Undo";
      const undo = button(element, verb, () => callAPI("DELETE", `faults/${id}`));
      undo.ariaLabel = clean(`${verb} ${text}`);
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

// Returns the choices of the fault form by group, each as {name, summary, schema}.
function formChoices(failures) {
  const kindIn = (schema) => schema.properties.kind.enum[0];
  const choiceFor = (schema) => {
    const options = schema.required
      .filter((name) => !["kind", "selector", "for"].includes(name))
      .join(", ");
    const name = kindIn(schema).replaceAll("_", " ") + (options && ` (${options})`);
    return { name, summary: `${schema.properties.kind.description}.`, schema };
  };

  const schemas = schemaNamed("Fault").anyOf;
  const withFields = (kind, fields) => {
    const schema = schemas.find((schema) => kindIn(schema) === kind);
    return { ...schema, properties: { ...schema.properties, ...fields } };
  };

  // The form offers one action per rule.
  const { actions, ...properties } = schemaNamed("WireRule").properties;
  const wire = withFields("wire", { rule: { properties, required: ["action"] } });
  return {
    Faults: schemas.filter((schema) => !["fail", "wire"].includes(kindIn(schema))).map(choiceFor),
    "Agent responses": [{ ...choiceFor(wire), name: "wire rule" }],
    "Named failures": failures.map(({ name, summary }) => ({
      name,
      summary,
      schema: withFields("fail", { name: { enum: [name] } }),
    })),
  };
}

// The controls next to the map: active faults, actions for the selection, and a form for all other
// faults.
export class Controls {
  #signature = null;
  #language = "Command";

  constructor(parent) {
    const activeSection = add(parent, "section");
    this.title = add(activeSection, "h2");
    this.faults = add(activeSection, "ul");
    this.healButton = button(activeSection, "Heal all faults", () => callAPI("DELETE", "faults"));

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

    const faults = faultsAt(run, run.seconds);
    setText(this.title, faults.length ? "Active faults" : "No active faults");
    this.healButton.hidden = faults.length < 2;
    showActive(this.faults, faults, run);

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

    this.showSnippets(first);
  }

  // Shows the last action as snippets that the user can copy.
  showSnippets(snippets) {
    this.snippets.replaceChildren();
    this.snippets.hidden = false;

    const form = field(this.snippets, "Copy as", {}, "select");
    const text = add(this.snippets, "code");
    for (const name in snippets) {
      add(form, "option", {}, name);
    }

    // The user's choice also applies to later actions.
    form.value = this.#language in snippets ? this.#language : "Command";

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

    form.onchange = () => {
      this.#language = form.value;
      show();
    };
    show();
  }

  // Builds a form for every kind of fault from the OpenAPI document.
  async #showFaultForm(container) {
    const [{ components }, failures] = await Promise.all([
      callAPI("GET", "openapi.json"),
      callAPI("GET", "failures"),
    ]);

    container.replaceChildren();

    let read;
    const form = addForm(container, () => this.#inject([read()]));
    const select = add(add(form, "label", {}, "Type"), "select");
    const fields = add(form, "div", { class: "fields" });
    const selectors = add(form, "datalist", { id: "selectors" });
    for (const name of [...roles, ...this.names].slice(0, 500)) {
      add(selectors, "option", { value: name });
    }

    add(form, "button", {}, "Inject");
    useSchemas(components.schemas);

    const choices = [];
    for (const [label, entries] of Object.entries(formChoices(failures))) {
      const group = add(select, "optgroup", { label });
      for (const entry of entries) {
        add(group, "option", { value: choices.push(entry) - 1 }, entry.name);
      }
    }

    const choose = () => {
      const { schema, summary } = choices[select.value];
      fields.replaceChildren();
      if (summary) {
        put(fields, "p", summary);
      }
      read = addObject(fields, schema);
    };

    select.onchange = choose;
    choose();
  }
}
