import { showAgents } from "./agents.js";
import { Clock } from "./clock.js";
import { Controls } from "./controls.js";
import { $, add } from "./dom.js";
import { addForm, button, field, put } from "./parts.js";
import { showRequests } from "./requests.js";
import { Run } from "./run.js";
import { showRuns } from "./runs.js";
import { watch } from "./simulation.js";
import { showSummary } from "./summary.js";
import { Viewer } from "./viewer.js";

const run = new Run();
const clock = new Clock($("clock"));
const viewer = new Viewer($("cluster"), {
  onpick: (at, lane) => {
    drawer.hidden = at === null;
    if (at !== null) {
      showRequests(requests, run, at, lane);
    }
  },
  ondraw: () => controls.show(run, viewer.picked),
});

const controls = new Controls(add(viewer.columns, "div", { class: "controls" }));
const drawer = add($("cluster"), "section", {
  class: "drawer",
  hidden: "",
  tabindex: 0,
  "aria-label": "Requests",
});

button(drawer, "Back to now", () => viewer.picture.pick(null));

const requests = add(drawer, "div");

function show(news) {
  const { start } = news.history;
  const isOther = start && start !== run.start;
  $("trouble").hidden = true;
  run.add(news.history);
  if (isOther) {
    viewer.picked = [];
    viewer.picture.pick(null);
  }

  clock.show(news.clock, run.seconds);
  open();
}

function fail(error) {
  const trouble = $("trouble");
  if (!trouble.hidden && trouble.dataset.text === error.message) {
    return;
  }

  trouble.dataset.text = error.message;
  trouble.replaceChildren();
  trouble.hidden = false;
  put(
    trouble,
    "span",
    error.needsToken ? "This simulation needs the token from its flag -sim-token." : error.message,
  );

  if (!error.needsToken) {
    return;
  }

  const form = addForm(trouble, () => sessionStorage.setItem("sim-token", token.value));
  const token = field(form, "Token of the simulation", { type: "password", autocomplete: "off" });
  add(form, "button", {}, "Use");
}

// The pages beside the cluster are made when somebody opens them.
const pages = {
  runs: showRuns,
  requests: showSummary,
  catalog: (section) => {
    endCatalog = showAgents(section, run.agents);
  },
};

let endCatalog = null;

function open() {
  const place = location.hash.slice(1).split("/")[0];
  const name = Object.hasOwn(pages, place) ? place : "cluster";
  for (const link of $("places").children) {
    if (link.hash === `#${name}`) {
      link.setAttribute("aria-current", "page");
    } else {
      link.removeAttribute("aria-current");
    }
    $(link.hash.slice(1)).hidden = link.hash !== `#${name}`;
  }

  // The catalog asks its agent all the time, which would disturb those who watch the cluster.
  if (endCatalog && name !== "catalog") {
    endCatalog();
    endCatalog = null;
    $("catalog").replaceChildren();
  }

  // Scenarios and recordings have clocks of their own.
  $("clock").hidden = name === "runs";
  if (run.agents && name === "cluster") {
    viewer.show(run);
  }
  if (run.agents && name in pages && !$(name).firstChild) {
    pages[name]($(name));
  }
}

addEventListener("hashchange", open);
open();
viewer.picture.follow(120);
watch(show, fail);
