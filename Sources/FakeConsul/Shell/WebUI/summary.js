import { callAPI } from "./simulation.js";
import { addTable } from "./table.js";

const pauses = ({ shortest_pause: from, median_pause: median, longest_pause: to }) =>
  from === to ? (from ?? "") : `${from} to ${to}, median ${median}`;

// Lists each client's requests, their rate, and how long the client waits before the next one.
export async function showSummary(section) {
  const show = addTable(section, {
    label: "requests",
    keyOf: ({ client, method, path, status }) => `${client} ${method} ${path} ${status}`,
    filter: "",
    keepFilter: () => {},
    columns: {
      Request: ({ method, path }) => `${method} ${path}`,
      Client: ({ client }) => client,
      Status: ({ status }) => status,
      Count: ({ count }) => count,
      "Per minute": ({ per_minute: rate }) => rate ?? "",
      "Time until next request": pauses,
    },
  });

  for (;;) {
    if (!section.hidden) {
      show(await callAPI("GET", "journal/summary").catch(() => []));
    }
    await new Promise((done) => setTimeout(done, 2000));
  }
}
