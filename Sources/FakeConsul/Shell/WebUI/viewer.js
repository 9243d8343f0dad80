import { add, clean } from "./dom.js";
import { time } from "./format.js";
import { ClusterMap } from "./map.js";
import { button, put, setText, writeList } from "./parts.js";
import { Diagram } from "./diagram.js";
import { eventsBefore, statusLines } from "./status.js";

function fillEvent(element, { from, text }) {
  if (element.firstChild) {
    return;
  }
  add(element, "time", {}, time(from, 1));
  put(element, "span", text);
}

// Shows a run at a given time: status lines, recent events, the map and the timeline.
export class Viewer {
  // The selected agent, or both ends of the selected link.
  selected = [];
  // Status lines about the present, from outside the run.
  otherLines = [];

  // Calls `ondraw` after each change. For a live run, pass `onselect(time, lane)`, which is called
  // when the user selects a time in the timeline, or null for now.
  constructor(parent, { onselect, ondraw = () => {} } = {}) {
    Object.assign(this, { isLive: Boolean(onselect), ondraw });
    this.columns = add(parent, "div", { class: "columns", hidden: "" });

    const overview = add(this.columns, "section", { class: "overview" });
    const moment = add(overview, "div", { class: "moment" });
    this.moment = add(moment, "h2");
    this.backButton = button(moment, "Back to now", () => this.diagram.select(null));

    const aria = { "aria-label": "Status", "aria-live": this.isLive ? "polite" : "off" };
    this.statusLines = add(overview, "ul", { class: "status", ...aria });
    add(overview, "h2", {}, "Recent events");
    this.events = add(overview, "ul", { class: "events" });
    this.map = new ClusterMap(add(this.columns, "div", { class: "map" }), (ends) => {
      this.selected = this.selected.join() === ends.join() ? [] : ends;
      this.draw();
    });

    this.diagram = new Diagram(add(parent, "figure"), {
      onselect: (at, lane) => {
        if (lane?.agent) {
          this.selected = [lane.agent.name];
        }
        onselect?.(at, lane);
        this.draw();
      },
    });
  }

  show(run) {
    this.run = run;
    this.columns.hidden = false;
    this.diagram.show(run);
    this.draw();
  }

  draw() {
    const { run, isLive } = this;
    const { cursor } = this.diagram;

    const at = cursor ?? run.seconds;
    const isPast = isLive && cursor !== null;
    setText(this.moment, isLive && !isPast ? "Now" : `At ${time(at, 1)}`);
    this.moment.parentNode.classList.toggle("past", isPast);
    this.backButton.hidden = !isPast;

    const lines = [...statusLines(run, at), ...(isPast ? [] : this.otherLines)];
    writeList(this.statusLines, lines, (element, line) => this.#fillStatusLine(element, line));
    writeList(this.events, eventsBefore(run, at, 10), fillEvent);
    this.map.show(run, at, this.selected);
    this.ondraw();
  }

  // Clicking a status line about clients shows their requests.
  #fillStatusLine(element, { kind, text, more, loads, at }) {
    if (!element.firstChild) {
      element.className = kind;
      put(element, loads && this.isLive ? "button" : "span", text);
      element.append(" ");
      add(element, "small", { "aria-live": "off" });
    }

    const [what, detail] = element.children;
    if (loads) {
      what.onclick = () => this.diagram.select(at, { loads });
    }

    setText(detail, clean(more, 160));
  }
}
