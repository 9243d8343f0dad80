import { $, add } from "./dom.js";
import { expectationsOf } from "./lanes.js";
import { button, field, put, putCommand } from "./parts.js";
import { Run } from "./run.js";
import { callAPI } from "./simulation.js";
import { Viewer } from "./viewer.js";

// The duration of a playback, whatever the length of the run.
const playbackSeconds = 30;

// Runs scenarios and recordings in a separate cluster, and plays them back.
export async function showRuns(section) {
  add(
    section,
    "p",
    { class: "muted" },
    "These runs use a separate cluster and don't affect the live one.",
  );

  const tools = add(section, "div", { class: "tools" });
  const select = field(tools, "Scenario", {}, "select");
  const seed = field(tools, "Seed", { type: "number", min: 0, value: 1 });
  const about = add(section, "p");
  const player = add(section, "div");
  button(tools, "Play", async () => {
    const { value: name } = select;
    const run = await callAPI("POST", `scenarios/${name}`, { seed: Number(seed.value) });
    play(player, run, `fake-consul scenario run ${name} -seed ${seed.value}`);
  });

  const file = field(tools, "or open a recording", { type: "file", accept: ".simrec" });
  file.onchange = async () => {
    player.replaceChildren();
    about.textContent = "";
    try {
      const run = new Run({ retention: Infinity });
      run.add(await callAPI("POST", "recordings", file.files[0]));
      play(player, run, `fake-consul replay ${file.files[0].name}`);
    } catch (error) {
      put(player, "p", error.message, { role: "alert" });
    }
  };

  const scenarios = await callAPI("GET", "scenarios");
  for (const { name } of scenarios) {
    put(select, "option", name, { value: name });
  }

  const describe = () => {
    about.textContent = scenarios.find(({ name }) => name === select.value)?.summary ?? "";
  };
  select.onchange = describe;
  describe();
}

function play(player, run, command) {
  player.replaceChildren();

  const line = add(player, "p", { class: "playback" });
  const viewer = new Viewer(player);
  const { diagram } = viewer;
  let started = null;
  const toggle = button(line, "Pause", () => (started === null ? start() : stop()));
  for (const { mark, label } of expectationsOf(run)) {
    put(line, "span", `${mark} ${label}`);
  }

  putCommand(add(line, "code"), command);

  function stop() {
    started = null;
    toggle.textContent = "Play";
  }

  function start() {
    const from = diagram.cursor ?? 0;
    started = performance.now() - (from / run.seconds) * playbackSeconds * 1000;
    toggle.textContent = "Pause";
    requestAnimationFrame(step);
  }

  function step(now) {
    if (started === null || !player.contains(line)) {
      return;
    }

    const at = ((now - started) / 1000 / playbackSeconds) * run.seconds;

    // After a click in the timeline, playback continues from there.
    if (diagram.cursor !== null && Math.abs(diagram.cursor - at) > run.seconds / 20) {
      return start();
    }

    if (at >= run.seconds) {
      diagram.select(null);
      return stop();
    }

    diagram.select(Math.max(0, at));
    requestAnimationFrame(step);
  }

  viewer.show(run);
  start();
  $("runs").querySelector("code").scrollIntoView({ block: "nearest" });
}
