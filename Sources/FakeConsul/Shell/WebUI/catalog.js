import * as access from "./access.js";

import { Consul } from "./consul.js";
import { add } from "./dom.js";
import { showFolder, showKey } from "./keys.js";
import { addForm, field, put } from "./parts.js";
import { showNode, showNodes, showService, showServices } from "./services.js";
import { View, hrefOf } from "./view.js";

const lists = {
  services: showServices,
  nodes: showNodes,
  keys: showFolder,
  sessions: access.showSessions,
  intentions: access.showIntentions,
  tokens: access.showTokens,
  policies: access.showPolicies,
  roles: access.showRoles,
};

const items = {
  services: showService,
  nodes: showNode,
  keys: showKey,
  policies: access.showPolicy,
};

const titleOf = (kind) => kind[0].toUpperCase() + kind.slice(1);

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function readRoute(prefix) {
  const hash = location.hash.startsWith(prefix) ? location.hash.slice(prefix.length) : "";
  const [path, query] = hash.split("?");
  const [kind, ...names] = path.split("/");
  const parameters = new URLSearchParams(query);
  const isKnown = Object.hasOwn(lists, kind);
  return {
    prefix,
    kind: isKnown ? kind : "services",
    name: isKnown ? decode(names.join("/")) : "",
    filter: parameters.get("filter") ?? "",
    datacenter: parameters.get("dc") ?? "",
  };
}

// Writes the breadcrumbs, such as Keys / orders/ 1.
function writeHeading(view) {
  const { kind, name } = view.route;
  const parts = kind === "keys" ? name.split(/(?<=\/)/) : [name];
  if (!name) {
    return put(view.heading, "span", titleOf(kind));
  }

  view.link(view.heading, titleOf(kind), kind);
  view.heading.append(" / ");
  parts.forEach((part, i) => {
    if (i + 1 === parts.length) {
      put(view.heading, "span", part);
    } else {
      view.link(view.heading, part, kind, parts.slice(0, i + 1).join(""));
    }
  });
}

let running = new AbortController();

// Shows the catalog of the agent at `base`. `address` is the agent's address in displayed commands.
// The route is the part of location.hash after `prefix`. Returns a function that aborts all
// requests; calling showCatalog again also aborts them.
export function showCatalog(
  element,
  { base = "", address = location.host, headers = () => ({}), prefix = "#" } = {},
) {
  running.abort();

  const controller = (running = new AbortController());
  const { signal } = controller;
  const title = document.title;
  let viewController = new AbortController();
  let responses = new Map();

  element.replaceChildren();

  const root = add(element, "div", { class: "catalog" });
  const header = add(root, "header");
  const navigation = add(header, "nav", { "aria-label": "Catalog" });
  const datacenterSelect = field(header, "Datacenter", {}, "select");
  const login = addForm(header, useToken);
  const token = field(login, "ACL token", {
    type: "password",
    autocomplete: "off",
    pattern: "[!-~]*",
  });

  add(login, "button", {}, "Use");

  const main = add(root, "div");

  const secret = () => sessionStorage.getItem("consul-token");
  const allHeaders = () => (secret() ? { ...headers(), "X-Consul-Token": secret() } : headers());
  token.defaultValue = secret() ?? "";

  function useToken() {
    sessionStorage.setItem("consul-token", token.value);
    token.defaultValue = token.value;
    responses = new Map();
    open();
  }

  function open() {
    const route = readRoute(prefix);
    const { kind, name, datacenter } = route;
    viewController.abort();
    viewController = new AbortController();
    main.replaceChildren();

    const consul = new Consul({ base, headers: allHeaders, datacenter });
    const view = new View(main, {
      consul,
      signal: viewController.signal,
      route,
      responses,
      address,
      // Only the simulation's own address has the control API.
      hasControl: base !== "",
    });

    writeHeading(view);
    navigation.replaceChildren();
    for (const other in lists) {
      const link = view.link(navigation, titleOf(other), other);
      if (other === kind) {
        link.setAttribute("aria-current", "page");
      }
    }

    listDatacenters(consul);
    document.title = `${view.heading.textContent} - ${title}`;

    const isList = !name || (kind === "keys" && name.endsWith("/"));
    const show = (!isList && items[kind]) || lists[kind];
    show(view);
    return view;
  }

  async function listDatacenters(consul) {
    const { data } = await consul
      .request("GET", "/v1/catalog/datacenters")
      .catch(() => ({ data: [] }));
    datacenterSelect.replaceChildren();
    for (const name of data) {
      put(datacenterSelect, "option", name, { value: name });
    }

    datacenterSelect.value = consul.datacenter || data[0];
    datacenterSelect.parentNode.hidden = data.length < 2;
  }

  datacenterSelect.onchange = () => {
    location.hash = hrefOf({
      prefix,
      kind: readRoute(prefix).kind,
      datacenter: datacenterSelect.value,
    });
  };

  addEventListener(
    "hashchange",
    () => {
      if ((location.hash || "#").startsWith(prefix)) {
        open().heading.focus();
      }
    },
    { signal },
  );

  signal.addEventListener("abort", () => {
    viewController.abort();
    document.title = title;
  });

  open();
  return () => controller.abort();
}
