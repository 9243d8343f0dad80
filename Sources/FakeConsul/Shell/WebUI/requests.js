import { add, clean } from "./dom.js";
import { count, number, time } from "./format.js";
import { ask } from "./simulation.js";

const mostRows = 200;
let turns = 0;

// A blocking query that ends as it should has a reason for its duration, too.
const wentWrong = ({ why, wake }) => Boolean(why) && !["index", "key", "timeout"].includes(wake);

// Lists the requests around a time that the user has picked in the picture, first those that went wrong.
export async function showRequests(section, run, at, lane) {
  const turn = ++turns;
  const start = Date.parse(run.start);
  const moment = (seconds) => new Date(start + seconds * 1000).toISOString();
  const query = new URLSearchParams({ since: moment(at - 1), until: moment(at + 1), limit: 2000 });
  if (lane?.agent) {
    query.set("agent", lane.agent.name);
  }

  const entries = await ask("GET", `journal?${query}`);
  if (turn !== turns) {
    return;
  }

  // The loads of instances have their names.
  const names = lane?.loads?.map((load) => load.client);
  const found = entries.filter((entry) => {
    const client = [entry.client.replace(/:\d+$/, ""), entry.user_agent].filter(Boolean).join(" ");
    return !names || names.includes(entry.agent) || names.includes(client);
  });

  const wrong = found.filter(wentWrong);
  const others = found.filter((entry) => !wentWrong(entry));
  const all = `${count(found.length, "request")} around ${time(at, 1)}`;
  section.replaceChildren();
  add(section, "h2", {}, wrong.length ? `${number(wrong.length)} of ${all} went wrong` : all);
  if (!found.length) {
    return;
  }

  const table = add(section, "table");
  const head = add(add(table, "thead"), "tr");
  const body = add(table, "tbody");
  for (const name of ["Time", "Client", "Agent", "Request", "Answer", "Took", "Why"]) {
    add(head, "th", { scope: "col" }, name);
  }

  for (const entry of [...wrong, ...others].slice(0, mostRows)) {
    const {
      at,
      client,
      user_agent: program,
      agent,
      method,
      path,
      query,
      took = "waiting",
      why,
    } = entry;

    const cells = [
      time((Date.parse(at) - start) / 1000, 3),
      `${client} ${program}`,
      agent,
      `${method} ${path}${query && `?${query}`}`,
      entry.status ?? entry.dns_status ?? "none",
      took.replace(/(\.\d)\d+/, "$1"),
      why,
    ];

    const row = add(body, "tr", { class: wentWrong(entry) ? "bad" : "" });
    for (const text of cells) {
      add(row, "td", {}, clean(text, 200));
    }
  }
}
