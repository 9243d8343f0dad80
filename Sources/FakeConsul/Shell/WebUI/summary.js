import { ask } from "./simulation.js";
import { addTable } from "./table.js";

const pauses = ({ shortest_pause: from, median_pause: mostly, longest_pause: to }) =>
  from === to ? (from ?? "") : `${from} to ${to}, mostly ${mostly}`;

// Lists what each program asks, how often, and how long it waits afterwards.
export async function showSummary(section) {
  const show = addTable(section, {
    label: "kinds of requests",
    keyOf: ({ client, method, path, status }) => `${client} ${method} ${path} ${status}`,
    filter: "",
    keepFilter: () => {},
    columns: {
      Request: ({ method, path }) => `${method} ${path}`,
      Client: ({ client }) => client,
      Answer: ({ status }) => status,
      Count: ({ count }) => count,
      "A minute": ({ per_minute: rate }) => rate ?? "",
      "Pause afterwards": pauses,
    },
  });

  for (;;) {
    if (!section.hidden) {
      show(await ask("GET", "journal/summary").catch(() => []));
    }
    await new Promise((done) => setTimeout(done, 2000));
  }
}
