import { add, clean } from "./dom.js";
import { addressFlag, quote } from "./format.js";
import { put, putCommand } from "./parts.js";
import { addTable } from "./table.js";

const encodePath = (name) => name.split("/").map(encodeURIComponent).join("/");

// The address of a place in the catalog, such as #keys/orders/1.
export function hrefOf({ prefix, kind, name = "", filter = "", datacenter }) {
  const query = new URLSearchParams();
  if (filter) {
    query.set("filter", filter);
  }
  if (datacenter) {
    query.set("dc", datacenter);
  }

  return prefix + kind + (name && `/${encodePath(name)}`) + (query.size ? `?${query}` : "");
}

// The open place of the catalog. All its requests end when `signal` aborts.
export class View {
  failures = new Map();

  constructor(parent, { consul, signal, place, answers, address }) {
    Object.assign(this, { consul, signal, place, answers, address, name: place.name });
    const top = add(parent, "div", { class: "top" });
    this.heading = add(top, "h2", { tabindex: -1 });
    this.state = add(top, "p", { role: "status", class: "state" }, "Connecting");
    this.content = add(parent, "div");
    this.footer = add(parent, "footer", { class: "soft" });
  }

  link(parent, text, kind, name, filter) {
    return put(parent, "a", text, { href: hrefOf({ ...this.place, kind, name, filter }) });
  }

  open(kind, name) {
    location.hash = hrefOf({ ...this.place, kind, name, filter: "" });
  }

  addTable(label, keyOf, columns) {
    const keepFilter = (filter) => {
      if (!this.signal.aborted) {
        history.replaceState(null, "", hrefOf({ ...this.place, filter }));
      }
    };
    return addTable(this.content, { label, keyOf, columns, keepFilter, filter: this.place.filter });
  }

  // Tells which command shows the same.
  command(text, ...words) {
    const { datacenter } = this.place;
    const options = addressFlag("http-addr", this.address, 8500);
    if (datacenter) {
      options.push(`-datacenter=${datacenter}`);
    }
    putCommand(add(this.footer, "code"), [text, ...[...options, ...words].map(quote)].join(" "));
  }

  // Passes the data at `path` to `show`, first as it was last seen, then whenever it changes.
  watch(path, show, { query, section = this.content } = {}) {
    const url = this.consul.url(path, query);
    const note = document.createElement("p");
    note.className = "note";
    section.prepend(note);
    put(this.footer, "a", `GET ${url.replaceAll("%2F", "/").replace(/=(?=&|$)/g, "")}`, {
      href: url,
    });

    const known = this.answers.get(url);
    if (known) {
      show(known.data, known);
    }

    this.consul.watch(path, {
      query,
      signal: this.signal,
      show: (answer) => {
        const isNews = answer.text !== this.answers.get(url)?.text;
        this.answers.set(url, answer);
        this.failures.delete(url);
        this.report();
        note.textContent = this.explain(answer);
        if (isNews) {
          show(answer.data, answer);
        }
      },
      fail: (error) => {
        if (error.isRefusal) {
          note.textContent = `Consul refuses this: ${clean(error.message)}`;
        } else {
          this.failures.set(url, error.message);
        }
        this.report();
      },
    });
  }

  report() {
    const [failure] = this.failures;
    const text = failure ? this.describe(...failure) : "Live";
    this.state.classList.toggle("trouble", Boolean(failure));
    if (this.state.textContent !== text) {
      this.state.textContent = text;
    }
  }

  describe(url, message) {
    const known = this.answers.get(url)?.time.toLocaleTimeString("en-GB");
    return `Not live. ${known ? `Last data: ${known}. ` : ""}${clean(message)}`;
  }

  // Tells why an answer may be incomplete.
  explain({ isFiltered, defaultPolicy }) {
    if (isFiltered) {
      return "Incomplete: your ACL token may not read everything here.";
    }
    const isAnonymous = defaultPolicy === "deny" && !this.consul.headers()["X-Consul-Token"];
    return isAnonymous ? "Without an ACL token, you see only what anonymous clients may read." : "";
  }
}
