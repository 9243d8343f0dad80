import { $, add } from "./dom.js";
import { expectationsOf } from "./lanes.js";
import { button, field, put, putCommand } from "./parts.js";
import { Run } from "./run.js";
import { ask } from "./simulation.js";
import { Viewer } from "./viewer.js";

// The time that a whole run takes as a film.
const filmSeconds = 30;

// Scenarios and recordings, which are played in a cluster of their own and shown as a film.
export async function showRuns(section) {
  add(
    section,
    "p",
    { class: "soft" },
    "These runs have a cluster of their own. The live one notices nothing.",
  );

  const tools = add(section, "div", { class: "tools" });
  const select = field(tools, "Scenario", {}, "select");
  const seed = field(tools, "Seed", { type: "number", min: 0, value: 1 });
  const about = add(section, "p");
  const film = add(section, "div");
  button(tools, "Play", async () => {
    const { value: name } = select;
    const run = await ask("POST", `scenarios/${name}`, { seed: Number(seed.value) });
    play(film, run, `fake-consul scenario run ${name} -seed ${seed.value}`);
  });

  const file = field(tools, "or open a recording", { type: "file", accept: ".simrec" });
  file.onchange = async () => {
    film.replaceChildren();
    about.textContent = "";
    try {
      const run = new Run({ past: Infinity });
      run.add(await ask("POST", "recordings", file.files[0]));
      play(film, run, `fake-consul replay ${file.files[0].name}`);
    } catch (error) {
      put(film, "p", error.message, { role: "alert" });
    }
  };

  const scenarios = await ask("GET", "scenarios");
  for (const { name } of scenarios) {
    put(select, "option", name, { value: name });
  }

  const describe = () => {
    about.textContent = scenarios.find(({ name }) => name === select.value)?.about ?? "";
  };
  select.onchange = describe;
  describe();
}

function play(film, run, command) {
  film.replaceChildren();

  const line = add(film, "p", { class: "film" });
  const viewer = new Viewer(film);
  const { picture } = viewer;
  let started = null;
  const toggle = button(line, "Pause", () => (started === null ? start() : stop()));
  for (const { kind, label } of expectationsOf(run)) {
    put(line, "span", `${kind === "held" ? "✓" : "✗"} ${label}`);
  }

  putCommand(add(line, "code"), command);

  function stop() {
    started = null;
    toggle.textContent = "Play";
  }

  function start() {
    const from = picture.cursor ?? 0;
    started = performance.now() - (from / run.seconds) * filmSeconds * 1000;
    toggle.textContent = "Pause";
    requestAnimationFrame(step);
  }

  function step(now) {
    if (started === null || !film.contains(line)) {
      return;
    }

    const at = ((now - started) / 1000 / filmSeconds) * run.seconds;

    // A click in the timeline goes on from there.
    if (picture.cursor !== null && Math.abs(picture.cursor - at) > run.seconds / 20) {
      return start();
    }

    if (at >= run.seconds) {
      picture.pick(null);
      return stop();
    }

    picture.pick(Math.max(0, at));
    requestAnimationFrame(step);
  }

  viewer.show(run);
  start();
  $("runs").querySelector("code").scrollIntoView({ block: "nearest" });
}
