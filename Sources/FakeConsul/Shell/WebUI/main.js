import { showAgents } from "./agents.js";
import { Clock } from "./clock.js";
import { Controls } from "./controls.js";
import { $, add } from "./dom.js";
import { ServiceOverview } from "./overview.js";
import { addForm, button, field, put } from "./parts.js";
import { showRequests } from "./requests.js";
import { Run } from "./run.js";
import { showRuns } from "./runs.js";
import { watch } from "./simulation.js";
import { snippetsForInstance } from "./snippets.js";
import { showSummary } from "./summary.js";
import { Viewer } from "./viewer.js";

const run = new Run();
const clock = new Clock($("clock"));
const viewer = new Viewer($("cluster"), {
  onselect: (at, lane) => {
    drawer.hidden = at === null;
    if (at !== null) {
      showRequests(requests, run, at, lane);
    }
  },
  ondraw: () => controls.show(run, viewer.selected),
});

const controls = new Controls(add(viewer.columns, "div", { class: "controls" }));
const servicesSection = add($("cluster"), "section", {
  class: "catalog service-overview",
  hidden: "",
  "aria-label": "Services",
});
viewer.columns.after(servicesSection);

const services = new ServiceOverview(servicesSection, {
  onupdate: () => {
    viewer.otherLines = services.statusLines;
    open();
  },
  onchange: (change) => controls.showSnippets(snippetsForInstance(change)),
});

const drawer = add($("cluster"), "section", {
  class: "drawer",
  hidden: "",
  tabindex: 0,
  "aria-label": "Requests",
});

button(drawer, "Back to now", () => viewer.diagram.select(null));

const requests = add(drawer, "div");

function show(update) {
  const { start } = update.history;
  const isNewRun = start && start !== run.start;
  $("error").hidden = true;
  run.add(update.history);
  if (isNewRun) {
    viewer.selected = [];
    viewer.diagram.select(null);
  }

  clock.show(update.clock, run.seconds);
  open();
}

function showError(error) {
  const banner = $("error");
  if (!banner.hidden && banner.dataset.text === error.message) {
    return;
  }

  banner.dataset.text = error.message;
  banner.replaceChildren();
  banner.hidden = false;
  put(
    banner,
    "span",
    error.needsToken
      ? "This simulation requires the token that was set with -sim-token."
      : error.message,
  );

  if (!error.needsToken) {
    return;
  }

  const form = addForm(banner, () => sessionStorage.setItem("sim-token", token.value));
  const token = field(form, "Simulation token", { type: "password", autocomplete: "off" });
  add(form, "button", {}, "Use");
}

// These views are built when they are first opened.
const views = {
  runs: showRuns,
  requests: showSummary,
  catalog: (section) => {
    closeCatalog = showAgents(section, run.agents);
  },
};

let closeCatalog = null;

function open() {
  const route = location.hash.slice(1).split("/")[0];
  const name = Object.hasOwn(views, route) ? route : "cluster";
  for (const link of $("tabs").children) {
    if (link.hash === `#${name}`) {
      link.setAttribute("aria-current", "page");
    } else {
      link.removeAttribute("aria-current");
    }
    $(link.hash.slice(1)).hidden = link.hash !== `#${name}`;
  }

  // The catalog queries its agent continuously, which would add noise to the cluster view.
  if (closeCatalog && name !== "catalog") {
    closeCatalog();
    closeCatalog = null;
    $("catalog").replaceChildren();
  }

  // Scenarios and recordings have their own clocks.
  $("clock").hidden = name === "runs";
  if (run.agents && name === "cluster") {
    viewer.show(run);
  }
  if (run.agents && name in views && !$(name).firstChild) {
    views[name]($(name));
  }
}

addEventListener("hashchange", open);
open();
viewer.diagram.follow(120);
watch(show, showError);
services.watch();
