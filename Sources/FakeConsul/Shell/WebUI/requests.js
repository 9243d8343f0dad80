import { add, clean } from "./dom.js";
import { count, number, time } from "./format.js";
import { callAPI } from "./simulation.js";

const maxRows = 200;
let latestQueryID = 0;

// `explanation` is also set for a blocking query that returned normally, which is not a problem.
const hasProblem = ({ explanation, wake_reason }) =>
  Boolean(explanation) && !["index", "key", "timeout"].includes(wake_reason);

// Lists the requests around the time selected in the diagram, those with problems first.
export async function showRequests(section, run, at, lane) {
  const queryID = ++latestQueryID;
  const start = Date.parse(run.start);
  const timestamp = (seconds) => new Date(start + seconds * 1000).toISOString();
  const query = new URLSearchParams({
    since: timestamp(at - 1),
    until: timestamp(at + 1),
    limit: 2000,
  });

  if (lane?.agent) {
    query.set("agent", lane.agent.name);
  }

  const entries = await callAPI("GET", `journal?${query}`);
  if (queryID !== latestQueryID) {
    return;
  }

  // The load of an instance has the instance's name.
  const names = lane?.loads?.map((load) => load.client);
  const matching = entries.filter((entry) => {
    const client = [entry.client.replace(/:\d+$/, ""), entry.user_agent].filter(Boolean).join(" ");
    return !names || names.includes(entry.agent) || names.includes(client);
  });

  const problems = matching.filter(hasProblem);
  const others = matching.filter((entry) => !hasProblem(entry));
  const all = `${count(matching.length, "request")} around ${time(at, 1)}`;
  section.replaceChildren();
  add(
    section,
    "h2",
    {},
    problems.length ? `${number(problems.length)} of ${all} had problems` : all,
  );

  if (!matching.length) {
    return;
  }

  const table = add(section, "table");
  const head = add(add(table, "thead"), "tr");
  const body = add(table, "tbody");
  for (const name of ["Time", "Client", "Agent", "Request", "Status", "Duration", "Reason"]) {
    add(head, "th", { scope: "col" }, name);
  }

  for (const entry of [...problems, ...others].slice(0, maxRows)) {
    const {
      at,
      client,
      user_agent: userAgent,
      agent,
      method,
      path,
      query,
      duration = "waiting",
      explanation,
    } = entry;

    const cells = [
      time((Date.parse(at) - start) / 1000, 3),
      `${client} ${userAgent}`,
      agent,
      `${method} ${path}${query && `?${query}`}`,
      entry.status ?? entry.dns_status ?? "none",
      duration.replace(/(\.\d)\d+/, "$1"),
      explanation,
    ];

    const row = add(body, "tr", { class: hasProblem(entry) ? "bad" : "" });
    for (const text of cells) {
      add(row, "td", {}, clean(text, 200));
    }
  }
}
