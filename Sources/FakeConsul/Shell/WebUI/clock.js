import { add } from "./dom.js";
import { time } from "./format.js";
import { button, setText } from "./parts.js";
import { callAPI } from "./simulation.js";

const rates = [0.1, 0.5, 1, 2, 5, 10, 60, 600];

// The controls of the virtual clock.
export class Clock {
  constructor(parent) {
    this.time = add(parent, "time", { title: "Virtual time, and time since the start" });
    this.pause = button(parent, "Pause", () =>
      callAPI(
        "PUT",
        "clock",
        this.isPaused ? { mode: "running", rate: Number(this.rate.value) } : { mode: "paused" },
      ),
    );

    button(parent, "Next event", async () => {
      if (!this.isPaused) {
        await callAPI("PUT", "clock", { mode: "paused" });
      }
      await callAPI("POST", "clock/advance", { to_next_event: true, heartbeats: "keep" });
    });

    for (const by of ["1s", "10s", "1m"]) {
      button(parent, `+${by}`, () => callAPI("POST", "clock/advance", { by, heartbeats: "keep" }));
    }

    this.rate = add(parent, "select", { "aria-label": "Clock speed" });
    for (const rate of rates) {
      add(this.rate, "option", { value: rate }, `${rate}× speed`);
    }

    this.rate.value = 1;
    this.rate.onchange = () =>
      callAPI("PUT", "clock", { mode: "running", rate: Number(this.rate.value) });
  }

  show({ mode, rate, now }, seconds) {
    this.isPaused = mode === "paused";
    setText(this.pause, this.isPaused ? "Resume" : "Pause");

    const age = this.isPaused ? `paused at ${time(seconds, 3)}` : time(seconds, 0);
    setText(this.time, `${now.slice(11, 19)}, ${age}`);
    if (rates.includes(rate)) {
      this.rate.value = rate;
    }
  }
}
