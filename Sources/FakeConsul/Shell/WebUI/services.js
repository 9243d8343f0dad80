import { describeAction } from "./access.js";
import { add, clean } from "./dom.js";
import { addHealthButtons, failingFirst, headingOf, marks, summaryOf, worstOf } from "./health.js";
import { put, putLines } from "./parts.js";

const statusOf = (instance) => worstOf(instance.Checks.map((check) => check.Status));

function putHealth(parent, states) {
  const worst = worstOf(states);
  if (states.length) {
    add(parent, "span", { class: worst }, `${marks[worst]} ${summaryOf(states)}`);
  }
}

function putChecks(parent, checks) {
  for (const { Name, CheckID, Status, Output } of checks) {
    const line = add(parent, "div", { class: "check" });
    add(line, "span", { class: Status }, `${marks[Status]} ${Status}`);
    line.append(` ${clean(Name || CheckID)}`);
    if (Output) {
      putLines(line, Output);
    }
  }
}

function putTags(parent, tags) {
  for (const tag of tags ?? []) {
    put(parent, "span", tag, { class: "tag" });
  }
}

function putMeta(parent, meta) {
  for (const name in meta) {
    put(parent, "div", `${name}: ${meta[name]}`, { class: "muted" });
  }
}

// Turns a node into instances like those of /v1/health/service/.
const instancesOf = (node) =>
  node.Services.map((service) => ({
    Node: node,
    Service: service,
    Checks: node.Checks.filter((check) => !check.ServiceID || check.ServiceID === service.ID),
  }));

const isLocal = (node) => !node.PeerName;

function summarize(nodes) {
  const services = Map.groupBy(
    nodes.filter(isLocal).flatMap(instancesOf),
    (instance) => instance.Service.Service,
  );

  return [...services]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, all]) => ({
      name,
      kind: all[0].Service.Kind ?? "",
      tags: [...new Set(all.flatMap((instance) => instance.Service.Tags ?? []))],
      states: all.map(statusOf),
    }))
    .map((service) => ({ ...service, status: worstOf(service.states) }));
}

export function showServices(view) {
  const show = view.addTable("services", (service) => service.name, {
    Service({ name, kind }, cell) {
      view.link(cell, name, "services", name);
      put(cell, "span", kind, { class: "muted" });
    },
    Instances: (service, cell) => putHealth(cell, service.states),
    Tags: (service, cell) => putTags(cell, service.tags),
  });

  view.command("consul catalog services", "-tags");
  view.watch("/v1/internal/ui/nodes", (nodes) => show(failingFirst(summarize(nodes))));
}

export function showNodes(view) {
  let nodes = [];
  let leader = "";
  const roleOf = (node) => (leader.startsWith(`${node.Address}:`) ? "leader" : "");
  const update = () => show(nodes.map((node) => ({ ...node, role: roleOf(node) })));
  const show = view.addTable("nodes", (node) => node.Node, {
    Node({ Node, role }, cell) {
      view.link(cell, Node, "nodes", Node);
      cell.append(" ");
      if (role) {
        add(cell, "strong", { class: "tag" }, role);
      }
    },
    Address: (node) => node.Address,
    Checks: (node, cell) =>
      putHealth(
        cell,
        node.Checks.map((check) => check.Status),
      ),
    Services: (node) => node.Services.length,
  });

  view.command("consul catalog nodes");
  view.watch("/v1/internal/ui/nodes", (data) => {
    nodes = data.filter(isLocal);
    update();
  });

  view.watch("/v1/status/leader", (data) => {
    leader = data;
    if (nodes.length) {
      update();
    }
  });
}

// Adds a table of instances, grouped by their health. Its second column links to nodes or services,
// depending on `kind`.
function addInstances(view, kind) {
  const columns = {
    Instance: ({ Service }) => Service.ID,
    [kind === "nodes" ? "Node" : "Service"]: ({ Node, Service }, cell) => {
      const name = kind === "nodes" ? Node.Node : Service.Service;
      view.link(cell, name, kind, name);
    },
    Address: ({ Node, Service }) =>
      (Service.Address || Node.Address) + (Service.Port ? `:${Service.Port}` : ""),
    "Tags and metadata": ({ Service }, cell) => {
      putTags(cell, Service.Tags);
      putMeta(cell, Service.Meta);
    },
    Checks: ({ Node, Service, Checks }, cell) => {
      putChecks(cell, Checks);
      if (view.hasControl && Service.ID !== "consul") {
        const datacenter = Node.Datacenter || view.route.datacenter;
        addHealthButtons(cell, view.content, { id: Service.ID, node: Node.Node, datacenter });
      }
    },
  };

  const keyOf = ({ Node, Service }) => `${Node.Node}/${Service.ID}`;
  const show = view.addTable("instances", keyOf, columns, headingOf);
  return (instances) =>
    show(failingFirst(instances.map((instance) => ({ ...instance, status: statusOf(instance) }))));
}

export function showService(view) {
  const summary = add(view.content, "p");
  const show = addInstances(view, "nodes");
  const section = add(view.content, "section");
  add(section, "h3", {}, "Intentions");

  const rules = add(section, "ul");
  view.command("consul catalog nodes", `-service=${view.name}`);
  view.watch(`/v1/health/service/${encodeURIComponent(view.name)}`, (instances) => {
    summary.replaceChildren();
    putHealth(summary, instances.map(statusOf));
    show(instances);
  });

  view.watch(
    "/v1/connect/intentions/match",
    (matches, { defaultPolicy }) => {
      const intentions = matches[view.name] ?? [];
      rules.replaceChildren();
      for (const intention of intentions) {
        put(rules, "li", `${describeAction(intention)} ${intention.SourceName}`);
      }

      if (intentions.some(({ SourceName }) => SourceName === "*")) {
        return;
      }

      add(rules, "li", {}, `${describeAction({ Action: defaultPolicy })} all others, by default`);
    },
    { section, query: { by: "destination", name: view.name } },
  );
}

export function showNode(view) {
  const details = add(view.content, "div");
  const show = addInstances(view, "services");
  view.command("consul catalog services", `-node=${view.name}`);
  view.watch(`/v1/internal/ui/node/${encodeURIComponent(view.name)}`, (node) => {
    details.replaceChildren();
    if (!node) {
      return add(details, "p", {}, "Node not found.");
    }

    putMeta(details, { Address: node.Address, ID: node.ID, ...node.Meta });

    const isOfNode = (check) => !check.ServiceID;
    putChecks(details, node.Checks.filter(isOfNode));
    show(instancesOf({ ...node, Checks: node.Checks.filter((check) => !isOfNode(check)) }));
  });
}
