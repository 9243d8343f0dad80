import { showCatalog } from "./catalog.js";
import { $, add } from "./dom.js";

// Bookmarks of Consul's own UI, such as /ui/dc1/kv/orders/1/edit, open the equivalent route.
const bookmark = /^(.*?)\/([^/]+)\/(services|nodes|kv|intentions|acls)(?:\/(.*))?$/.exec(
  location.pathname,
);
if (bookmark && !location.hash) {
  const [, root, datacenter, kind, rest = ""] = bookmark;
  const [first] = rest.split("/");
  const routes = {
    kv: `keys/${rest.replace(/\/?(edit|create)$/, "")}`,
    acls: first || "tokens",
    intentions: "intentions",
  };

  history.replaceState(null, "", `${root}/#${routes[kind] ?? `${kind}/${first}`}?dc=${datacenter}`);
}

const container = $("catalog");
add(container, "h1", {}, document.title);
showCatalog(add(container, "div"));
