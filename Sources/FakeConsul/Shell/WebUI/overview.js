import { add, clean } from "./dom.js";
import { count, number } from "./format.js";
import { addHealthButtons, failingFirst, headingOf, marks, summaryOf, worstOf } from "./health.js";
import { button, field, put, setText, writeList } from "./parts.js";
import { callAPI } from "./simulation.js";
import { listOfNames } from "./status.js";
import { addTable } from "./table.js";

// The registered services on the start page: a tile for each one, and a table of the selected
// service's instances. Failing ones come first.

const tilesPerPage = 200;
const addressOf = ({ host, port }) =>
  port ? `${host.includes(":") ? `[${host}]` : host}:${port}` : host;

function servicesOf(instances) {
  const hasDatacenters = new Set(instances.map(({ datacenter }) => datacenter)).size > 1;
  const nameOf = ({ service, datacenter }) => service + (hasDatacenters ? `@${datacenter}` : "");
  const services = [...Map.groupBy(instances, nameOf)].map(([text, instances]) => {
    const states = instances.map(({ status }) => status);
    return { text, instances, states, status: worstOf(states) };
  });

  const { compare } = new Intl.Collator("en", { numeric: true });
  return failingFirst(services.sort((a, b) => compare(a.text, b.text)));
}

export class ServiceOverview {
  // The lines for the cluster's status, as in status.js.
  statusLines = [];

  #catalog = { version: "", instances: [], unavailable: [] };
  #services = [];
  #selected = null;
  #limit = tilesPerPage;

  // Calls `onupdate` when the services have changed, and `onchange` when the user has changed one.
  constructor(section, { onupdate, onchange }) {
    Object.assign(this, { section, onupdate, onchange });
    const tools = add(section, "div", { class: "tools" });
    add(tools, "h2", {}, "Services");
    this.search = field(tools, "Filter", { type: "search" });
    this.summary = add(tools, "span", { class: "muted", role: "status" });

    const list = add(section, "div", { class: "tiles" });
    this.tiles = add(list, "ul");
    this.more = button(list, "Show more", () => {
      this.#limit += 5 * tilesPerPage;
      this.#draw();
    });

    this.details = add(section, "div", { class: "details" });
    this.search.oninput = () => this.#draw();
  }

  // Polls while the section is visible. The larger the catalog, the longer the pauses.
  async watch() {
    for (;;) {
      const start = performance.now();
      if (!document.hidden && !this.section.parentNode.hidden) {
        // The page already reports a lost connection.
        await this.#update().catch(() => {});
      }
      await new Promise((done) => setTimeout(done, 1000 + 3 * (performance.now() - start)));
    }
  }

  async #update() {
    const query = new URLSearchParams({ unless: this.#catalog.version });
    const catalog = await callAPI("GET", `catalog?${query}`);
    if (!catalog.instances) {
      return;
    }

    this.#catalog = catalog;
    this.#services = servicesOf(catalog.instances);

    const failing = this.#services.filter(({ status }) => status !== "passing");
    const states = failing.flatMap(({ states }) => states);
    const names = listOfNames(failing.map(({ text }) => clean(text, 60)));
    const text = `${names} ${failing.length > 1 ? "have" : "has"} failing instances`;
    this.statusLines = failing.length ? [{ kind: "bad", text, more: summaryOf(states) }] : [];

    this.section.hidden = false;
    this.#draw();
    this.onupdate();
  }

  #draw() {
    const word = this.search.value.trim().toLowerCase();
    const matches = (text) => text.toLowerCase().includes(word);
    const matching = this.#services.filter(
      ({ text, instances }) => matches(text) || instances.some(({ id }) => matches(id)),
    );

    this.search.parentNode.hidden = !word && this.#services.length < 10;
    this.more.hidden = matching.length <= this.#limit;
    setText(this.summary, this.#describe(word && `${number(matching.length)} of `));
    writeList(this.tiles, matching.slice(0, this.#limit), (item, service) =>
      this.#fillTile(item, service),
    );

    const selected = this.#services.find(({ text }) => text === this.#selected);
    this.details.hidden = !selected;
    if (selected) {
      this.showInstances(failingFirst(selected.instances));
    }
  }

  #describe(prefix) {
    const { instances, unavailable } = this.#catalog;
    const notes = unavailable.map(
      (name) => `Those of ${name} are unknown while its servers are down.`,
    );
    if (instances.length) {
      const health = summaryOf(instances.map(({ status }) => status));
      notes.unshift(`${prefix}${count(this.#services.length, "service")}. Instances: ${health}.`);
    }
    return clean(notes.join(" ") || "No service is registered yet.");
  }

  #fillTile(item, { text, status, states }) {
    if (!item.firstChild) {
      const tile = button(item, "", () => this.#select(this.#selected === text ? null : text));
      add(tile, "span");
      put(tile, "b", text);
      add(tile, "small");
    }

    const tile = item.firstChild;
    const passing = states.filter((state) => state === "passing").length;
    tile.className = status;
    tile.ariaPressed = this.#selected === text;
    tile.title = tile.ariaLabel = clean(`${text}: ${summaryOf(states)}`);
    setText(tile.firstChild, marks[status]);
    setText(tile.lastChild, `${number(passing)}/${number(states.length)}`);
  }

  #select(name) {
    this.#selected = name;
    this.details.replaceChildren();
    put(this.details, "h2", `Instances of ${name}`);
    this.showInstances = addTable(this.details, {
      label: "instances",
      keyOf: ({ node, id }) => `${node}/${id}`,
      headingOf,
      filter: "",
      keepFilter: () => {},
      columns: {
        Instance: ({ id }) => id,
        Node: ({ node }) => node,
        Address: addressOf,
        Problem: ({ reason }) => reason,
        Health: ({ id, node, datacenter }, cell) =>
          addHealthButtons(cell, this.section, { id, node, datacenter }, (change) =>
            this.#changed(change),
          ),
      },
    });
    this.#draw();
  }

  // A snippet only names the place if the ID is ambiguous, so that it also works in a test's cluster.
  #changed({ id, status, ...place }) {
    const isUnique = this.#catalog.instances.filter((instance) => instance.id === id).length < 2;
    this.onchange({ id, status, ...(isUnique ? {} : place) });
    this.#update().catch(() => {});
  }
}
