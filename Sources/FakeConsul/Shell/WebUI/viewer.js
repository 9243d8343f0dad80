import { add, clean } from "./dom.js";
import { time } from "./format.js";
import { ClusterMap } from "./map.js";
import { button, put, setText, writeList } from "./parts.js";
import { Picture } from "./picture.js";
import { eventsBefore, findings } from "./story.js";

function fillEvent(element, { from, text }) {
  if (element.firstChild) {
    return;
  }
  add(element, "time", {}, time(from, 1));
  put(element, "span", text);
}

// Shows a run at any time: what matters, the last events, the map and the timeline.
export class Viewer {
  // The picked agent, or both ends of the picked link.
  picked = [];

  // Calls `ondraw` after each change. For a run that goes on, calls `onpick(time, lane)` when the user picks a time in
  // the timeline, with null for now.
  constructor(parent, { onpick, ondraw = () => {} } = {}) {
    Object.assign(this, { isLive: Boolean(onpick), ondraw });
    this.columns = add(parent, "div", { class: "columns", hidden: "" });

    const story = add(this.columns, "section", { class: "story" });
    const moment = add(story, "div", { class: "moment" });
    this.moment = add(moment, "h2");
    this.backButton = button(moment, "Back to now", () => this.picture.pick(null));

    const news = { "aria-label": "Findings", "aria-live": this.isLive ? "polite" : "off" };
    this.findings = add(story, "ul", { class: "findings", ...news });
    add(story, "h2", {}, "Just happened");
    this.events = add(story, "ul", { class: "events" });
    this.map = new ClusterMap(add(this.columns, "div", { class: "map" }), (ends) => {
      this.picked = this.picked.join() === ends.join() ? [] : ends;
      this.draw();
    });

    this.picture = new Picture(add(parent, "figure"), {
      onpick: (at, lane) => {
        if (lane?.agent) {
          this.picked = [lane.agent.name];
        }
        onpick?.(at, lane);
        this.draw();
      },
    });
  }

  show(run) {
    this.run = run;
    this.columns.hidden = false;
    this.picture.show(run);
    this.draw();
  }

  draw() {
    const {
      run,
      isLive,
      picture: { cursor },
    } = this;

    const at = cursor ?? run.seconds;
    const isPast = isLive && cursor !== null;
    setText(this.moment, isLive && !isPast ? "Now" : `At ${time(at, 1)}`);
    this.moment.parentNode.classList.toggle("past", isPast);
    this.backButton.hidden = !isPast;
    writeList(this.findings, findings(run, at), (element, finding) =>
      this.#fillFinding(element, finding),
    );
    writeList(this.events, eventsBefore(run, at, 10), fillEvent);
    this.map.show(run, at, this.picked);
    this.ondraw();
  }

  // A click on a finding about clients shows their requests.
  #fillFinding(element, { kind, text, more, loads, at }) {
    if (!element.firstChild) {
      element.className = kind;
      put(element, loads && this.isLive ? "button" : "span", text);
      element.append(" ");
      add(element, "small", { "aria-live": "off" });
    }

    const [what, detail] = element.children;
    if (loads) {
      what.onclick = () => this.picture.pick(at, { loads });
    }

    setText(detail, clean(more, 160));
  }
}
