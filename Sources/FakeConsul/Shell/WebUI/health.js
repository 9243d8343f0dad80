import { add, clean } from "./dom.js";
import { count, number } from "./format.js";
import { askToConfirm, button } from "./parts.js";
import { callAPI } from "./simulation.js";

// The health of registered instances: its order, its summary, and the buttons that change it.

export const marks = { passing: "✓", warning: "!", critical: "✗" };

// From worst to best.
const statuses = ["critical", "warning", "passing"];
export const worstOf = (states) => statuses.find((state) => states.includes(state)) ?? "passing";

// Sorts items that have a status. Those with the same status keep their order.
export const failingFirst = (items) =>
  statuses.flatMap((status) => items.filter((item) => item.status === status));

// Returns the heading for a table's instances that have the same status.
export const headingOf = ({ status }, total) =>
  `${marks[status]} ${count(total, `${status} instance`)}`;

// Returns a summary such as "2 of 3 passing, 1 critical".
export function summaryOf(states) {
  const total = (state) => states.filter((item) => item === state).length;
  const bad = ["critical", "warning"].filter(total);
  return [
    `${number(total("passing"))} of ${number(states.length)} passing`,
    ...bad.map((state) => `${number(total(state))} ${state}`),
  ].join(", ");
}

// Returns the request to the control API that sets the status, or else removes the instance.
export function requestFor({ id, status, ...place }) {
  const given = Object.fromEntries(Object.entries(place).filter(([, value]) => value));
  if (status) {
    return ["PUT", `health/${encodeURIComponent(id)}`, { status, ...given }];
  }

  const query = String(new URLSearchParams(given));
  return ["DELETE", `services/${encodeURIComponent(id)}${query && `?${query}`}`];
}

const choices = {
  Pass: ["passing", "Make it pass, whatever its checks say"],
  Warn: ["warning", "Give it a warning, whatever its checks say"],
  Fail: ["critical", "Make it critical, whatever its checks say"],
  Auto: ["auto", "Let its checks decide again"],
};

// Adds the buttons for an instance {id, node, datacenter}, and passes each change to `onchange`.
// The dialog goes into `page`, because an update may replace the buttons.
export function addHealthButtons(cell, page, instance, onchange = () => {}) {
  const change = async (status) => {
    await callAPI(...requestFor({ ...instance, status }));
    onchange({ ...instance, status });
  };

  const name = `${instance.id} on ${instance.node}`;
  const buttons = add(cell, "div", { class: "health-buttons" });
  for (const [text, [status, title]] of Object.entries(choices)) {
    const element = button(buttons, text, () => change(status));
    Object.assign(element, { title, ariaLabel: clean(`${text} ${name}`) });
  }

  const remove = () => askToConfirm(page, `Deregister ${name}?`, "Deregister", () => change());
  button(buttons, "Remove", remove).ariaLabel = clean(`Remove ${name}`);
}
