import { add, clean } from "./dom.js";
import { addressFlag, quote } from "./format.js";
import { put, putCommand } from "./parts.js";
import { addTable } from "./table.js";

const encodePath = (name) => name.split("/").map(encodeURIComponent).join("/");

// Returns the URL fragment of a catalog route, such as #keys/orders/1.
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

// The view for the current catalog route. `signal` aborts all its requests.
export class View {
  failures = new Map();

  constructor(parent, { consul, signal, route, responses, address, hasControl }) {
    Object.assign(this, { consul, signal, route, responses, address, hasControl });
    this.name = route.name;

    const top = add(parent, "div", { class: "top" });
    this.heading = add(top, "h2", { tabindex: -1 });
    this.state = add(top, "p", { role: "status", class: "state" }, "Connecting");
    this.content = add(parent, "div");
    this.footer = add(parent, "footer", { class: "muted" });
  }

  link(parent, text, kind, name, filter) {
    return put(parent, "a", text, { href: hrefOf({ ...this.route, kind, name, filter }) });
  }

  open(kind, name) {
    location.hash = hrefOf({ ...this.route, kind, name, filter: "" });
  }

  addTable(label, keyOf, columns, headingOf) {
    const keepFilter = (filter) => {
      if (!this.signal.aborted) {
        history.replaceState(null, "", hrefOf({ ...this.route, filter }));
      }
    };
    const { filter } = this.route;
    return addTable(this.content, { label, keyOf, columns, headingOf, keepFilter, filter });
  }

  // Shows the equivalent command in the footer.
  command(text, ...args) {
    const { datacenter } = this.route;
    const options = addressFlag("http-addr", this.address, 8500);
    if (datacenter) {
      options.push(`-datacenter=${datacenter}`);
    }
    putCommand(add(this.footer, "code"), [text, ...[...options, ...args].map(quote)].join(" "));
  }

  // Passes the data at `path` to `show`: first the cached response, if any, and then every change.
  watch(path, show, { query, section = this.content } = {}) {
    const url = this.consul.url(path, query);
    const note = document.createElement("p");
    note.className = "note";
    section.prepend(note);
    put(this.footer, "a", `GET ${url.replaceAll("%2F", "/").replace(/=(?=&|$)/g, "")}`, {
      href: url,
    });

    const cached = this.responses.get(url);
    if (cached) {
      show(cached.data, cached);
    }

    this.consul.watch(path, {
      query,
      signal: this.signal,
      show: (response) => {
        const hasChanged = response.text !== this.responses.get(url)?.text;
        this.responses.set(url, response);
        this.failures.delete(url);
        this.showState();
        note.textContent = this.explain(response);
        if (hasChanged) {
          show(response.data, response);
        }
      },
      fail: (error) => {
        if (error.isDenied) {
          note.textContent = `Access denied: ${clean(error.message)}`;
        } else {
          this.failures.set(url, error.message);
        }
        this.showState();
      },
    });
  }

  showState() {
    const [failure] = this.failures;
    const text = failure ? this.describe(...failure) : "Live";
    this.state.classList.toggle("disconnected", Boolean(failure));
    if (this.state.textContent !== text) {
      this.state.textContent = text;
    }
  }

  describe(url, message) {
    const cached = this.responses.get(url)?.time.toLocaleTimeString("en-GB");
    return `Not live. ${cached ? `Last data: ${cached}. ` : ""}${clean(message)}`;
  }

  // Explains why a response may be incomplete.
  explain({ isFiltered, defaultPolicy }) {
    if (isFiltered) {
      return "Incomplete: your ACL token may not read everything here.";
    }
    const isAnonymous = defaultPolicy === "deny" && !this.consul.headers()["X-Consul-Token"];
    return isAnonymous ? "Without an ACL token, you see only what anonymous clients may read." : "";
  }
}
