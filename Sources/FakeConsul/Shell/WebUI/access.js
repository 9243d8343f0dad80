import { add } from "./dom.js";
import { count } from "./format.js";
import { addForm, askToConfirm, button, field, put, putLines } from "./parts.js";

const links = (view, kind, namesOf) => (item, cell) => {
  for (const name of namesOf(item)) {
    view.link(add(cell, "div"), name, kind, name);
  }
};

const namesIn = (field) => (item) => (item[field] ?? []).map((one) => one.Name);

function putNameAndID(cell, name, id) {
  if (name) {
    put(cell, "div", name);
  }
  put(cell, "span", id, { class: "muted" });
}

export function showSessions(view) {
  let sessions = [];
  let locks = new Map();
  const update = () =>
    show(sessions.map((session) => ({ ...session, keys: locks.get(session.ID) ?? [] })));
  const show = view.addTable("sessions", (session) => session.ID, {
    Session: ({ Name, ID }, cell) => putNameAndID(cell, Name, ID),
    Node: links(view, "nodes", (session) => [session.Node]),
    Locks: links(view, "keys", (session) => session.keys.map((entry) => entry.Key)),
    TTL: (session) => session.TTL || "none",
    "On invalidation": ({ Behavior, LockDelay }) =>
      `${Behavior} the keys, lock delay ${LockDelay / 1e9}s`,
    Checks: ({ NodeChecks, ServiceChecks }) =>
      [...(NodeChecks ?? []), ...(ServiceChecks ?? []).map((check) => check.ID)].join(", "),
    Actions: ({ Name, ID }, cell) =>
      button(cell, "Invalidate", () =>
        askToConfirm(view.content, `Invalidate session ${Name || ID}?`, "Invalidate", () =>
          view.consul.request("PUT", `/v1/session/destroy/${ID}`),
        ),
      ),
  });

  view.watch("/v1/session/list", (list) => {
    sessions = list;
    update();
  });

  view.watch(
    "/v1/kv/",
    (entries) => {
      locks = Map.groupBy(entries ?? [], (entry) => entry.Session);
      if (sessions.length) {
        update();
      }
    },
    { query: { recurse: "" } },
  );
}

export const describeAction = ({ Action, Permissions }) =>
  ({ allow: "✓ allow", deny: "✗ deny" })[Action] ??
  `${count(Permissions.length, "HTTP permission")} for`;

export function showIntentions(view) {
  const path = "/v1/connect/intentions/exact";
  const form = addForm(view.content, async () => {
    const query = { source: source.value, destination: destination.value };
    await view.consul.request("PUT", path, {
      query,
      body: JSON.stringify({ Action: action.value }),
    });
    form.reset();
  });

  const source = field(form, "Source", { required: "" });
  const action = field(form, "may", {}, "select");
  add(action, "option", { value: "allow" }, "connect");
  add(action, "option", { value: "deny" }, "not connect");

  const destination = field(form, "to destination", { required: "" });
  add(form, "button", {}, "Create");

  const show = view.addTable(
    "intentions",
    (intention) => `${intention.SourceName}/${intention.DestinationName}`,
    {
      Source: (intention) => intention.SourceName,
      Destination: links(view, "services", (intention) => [intention.DestinationName]),
      Rule: (intention, cell) =>
        put(cell, "span", describeAction(intention), {
          class: intention.Action === "deny" ? "critical" : "passing",
        }),
      Description: (intention) => intention.Description,
      Actions: ({ SourceName, DestinationName }, cell) =>
        button(cell, "Delete", () =>
          askToConfirm(
            view.content,
            `Delete the intention ${SourceName} → ${DestinationName}?`,
            "Delete",
            () =>
              view.consul.request("DELETE", path, {
                query: { source: SourceName, destination: DestinationName },
              }),
          ),
        ),
    },
  );

  view.command("consul intention list");
  view.watch("/v1/connect/intentions", show);
}

export function showTokens(view) {
  const revealed = new Set();
  const show = view.addTable("tokens", (token) => token.AccessorID, {
    Token: (token) => token.Description || "(no description)",
    "Accessor ID": ({ AccessorID }, cell) => put(cell, "span", AccessorID, { class: "muted" }),
    "Secret ID": ({ AccessorID, SecretID }, cell) => {
      if (!SecretID || SecretID === "<hidden>") {
        put(cell, "span", "needs acl:write", { class: "muted" });
      } else if (revealed.has(AccessorID)) {
        put(cell, "code", SecretID);
      } else {
        button(cell, "Show", () => {
          revealed.add(AccessorID);
          cell.replaceChildren();
          put(cell, "code", SecretID);
        });
      }
    },
    Policies: links(view, "policies", namesIn("Policies")),
    Roles: (token) => namesIn("Roles")(token).join(", "),
    Identities: ({ ServiceIdentities, NodeIdentities }, cell) => {
      for (const { ServiceName } of ServiceIdentities ?? []) {
        put(cell, "div", `service ${ServiceName}`);
      }
      for (const { NodeName } of NodeIdentities ?? []) {
        put(cell, "div", `node ${NodeName}`);
      }
    },
  });

  view.command("consul acl token list");
  view.watch("/v1/acl/tokens", show);
}

export function showPolicies(view) {
  const show = view.addTable("policies", (policy) => policy.ID, {
    Policy: links(view, "policies", (policy) => [policy.Name]),
    Description: (policy) => policy.Description,
  });
  view.command("consul acl policy list");
  view.watch("/v1/acl/policies", show);
}

export function showPolicy(view) {
  const details = add(view.content, "div");
  view.command("consul acl policy read", `-name=${view.name}`);
  view.watch(`/v1/acl/policy/name/${encodeURIComponent(view.name)}`, (policy) => {
    details.replaceChildren();
    put(details, "p", policy.Description);
    putLines(details, policy.Rules);
  });
}

export function showRoles(view) {
  const show = view.addTable("roles", (role) => role.ID, {
    Role: (role) => role.Name,
    Description: (role) => role.Description,
    Policies: links(view, "policies", namesIn("Policies")),
  });

  view.command("consul acl role list");
  view.watch("/v1/acl/roles", show);
}
