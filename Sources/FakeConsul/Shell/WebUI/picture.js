import { add, addSVG } from "./dom.js";
import { addPatterns, drawAxis, drawCursor, drawLane, drawLegend } from "./drawing.js";
import { isInView, placeLanes, Scale, useFontOf } from "./drawing.js";
import { time } from "./format.js";
import { describe, detailsAt, hasContent, lanesOf } from "./lanes.js";

const clamp = (value, least, most) => Math.min(most, Math.max(least, value));

// Leaves an attribute alone that has this value, as the browser would do its work again.
function set(element, name, value) {
  if (element.getAttribute(name) !== value) {
    element.setAttribute(name, value);
  }
}

// A picture of a run, with lanes for faults, agents, clients and locks. The run can go on while the page shows it.
export class Picture {
  // The rows of all pictures on a page need different IDs.
  static #count = 0;
  id = `picture-${Picture.#count++}`;
  // The time that the user has picked, or null for now.
  cursor = null;

  #allLanes = [];
  // The lanes on the paper.
  #lanes = [];
  #view = { from: 0, length: 1 };
  // While this is not null, the view shows the last so many seconds.
  #followed = Infinity;
  // The seconds that the button "Live" shows.
  #live = null;
  // The place of the crosshair: {x, y, isName} from the mouse, or {x, key} with the key of a lane from the keyboard.
  #pointer = null;
  // The x at which a drag began.
  #pressed = null;

  // Calls `onpick(time, lane)` when the user picks a time, with null for now. The lane of an agent has it as `agent`,
  // the lane of clients has them as `loads`. Without `onpick`, a click does nothing.
  constructor(figure, { onpick } = {}) {
    this.figure = figure;
    this.onpick = onpick;
    figure.classList.add("picture");
    figure.hidden = true;
    this.#addTools(add(figure, "div", { class: "tools" }));

    const paper = add(figure, "div", { class: "paper" });
    this.svg = addSVG(paper, { tabindex: 0, role: "listbox", "aria-label": "Timeline" });
    addPatterns();
    for (const layer of ["axis", "rows", "legend", "front"]) {
      this[layer] = add(this.svg, "g");
    }

    this.tip = add(paper, "div", { class: "tip", hidden: "" });
    this.#listen();
  }

  // Draws the run. Call it again after the run has changed.
  show(run) {
    this.run = run;
    this.#allLanes = lanesOf(run);
    this.figure.hidden = !this.#allLanes.length;
    this.#draw();
  }

  look(from, to) {
    const end = Math.max(this.run.seconds, 0.01);
    const length = clamp(to - from, 0.01, end);
    this.#view = { from: clamp(from, 0, end - length), length };
    this.#followed = null;
    this.#draw();
  }

  // Shows up to so many of the last seconds, and moves on with the run until the user zooms or moves away.
  follow(seconds) {
    this.#followed = this.#live = seconds;
    this.pick(null);
  }

  pick(time, lane = null) {
    const isNew = time !== this.cursor || lane;
    this.cursor = time;
    if (isNew) {
      this.onpick?.(time, lane);
    }
    this.#draw();
  }

  // Tools

  #addTools(tools) {
    const addButton = (name, action) => {
      const button = add(tools, "button", { type: "button" }, name);
      button.onclick = action;
      return button;
    };

    // Both are parts of what the picture shows now.
    const change = (from, to) => {
      const { from: start, length } = this.#view;
      this.look(start + length * from, start + length * to);
    };

    this.liveButton = addButton("Live", () =>
      this.#isLive ? change(0, 1) : this.follow(this.#live),
    );
    addButton("Zoom in", () => change(0.25, 0.75));
    addButton("Zoom out", () => change(-0.5, 1.5));
    addButton("Earlier", () => change(-0.25, 0.75));
    addButton("Later", () => change(0.25, 1.25));
    addButton("Whole run", () => this.#showAll());

    const hint = this.onpick
      ? "Drag to zoom. Click to see the cluster at that time."
      : "Drag to zoom.";
    add(tools, "span", { class: "soft" }, hint);

    // The tools are as wide as the picture, but don't grow with it.
    new ResizeObserver(() => this.#draw()).observe(tools);
  }

  get #isLive() {
    return this.#followed === this.#live && this.cursor === null;
  }

  #showAll() {
    this.look(0, this.run.seconds);
    this.#followed = Infinity;
  }

  // Drawing

  #draw(paper) {
    if (!this.run) {
      return;
    }

    const width = paper ?? Math.max(300, this.figure.clientWidth);
    const left = width < 640 ? 0 : width < 900 ? 150 : 192;

    // The view stands still during a drag, and while a time is picked.
    if (this.#followed && this.cursor === null && this.#pressed === null) {
      this.#view = this.#lastSeconds(width - left);
    }

    const scale = (this.scale = new Scale(this.#view, left, width));
    useFontOf(this.svg);

    // A run that goes on for long has many faults, locks and clients of the past.
    const isLive = this.#live && this.#followed === this.#live;
    this.#lanes = isLive ? this.#allLanes.filter((lane) => isInView(lane, scale)) : this.#allLanes;

    const foot = (this.foot = placeLanes(this.#lanes, 22, scale) + 4);
    drawAxis(this.axis, scale, foot);
    this.#drawLanes();

    const height = drawLegend(this.legend, this.run.loads.length, scale, foot + 25);
    set(this.svg, "viewBox", `0 0 ${width} ${height}`);
    this.liveButton.hidden = !this.#live;
    this.liveButton.ariaPressed = this.#isLive;
    this.#point();
  }

  #lastSeconds(pixels) {
    const now = Math.max(this.run.seconds, 0.01);
    if (this.#followed === Infinity) {
      return { from: 0, length: now };
    }

    // A young run fills at least half of the picture.
    let length = this.#followed;
    while (length > 10 && length / 2 > now) {
      length /= 2;
    }

    // Lines and texts look steady if they move by whole pixels.
    const pixel = length / pixels;
    return { from: Math.max(0, Math.ceil((now - length) / pixel) * pixel), length };
  }

  #drawLanes() {
    const rows = this.rows.children;
    const pointed = this.#pointer?.key;
    this.#lanes.forEach((lane, i) => {
      // Rows stay the same elements, for screen readers.
      const row = rows[i] ?? add(this.rows, "g", { id: `${this.id}-${i}` });
      row.replaceChildren();
      row.setAttribute("role", hasContent(lane) ? "option" : "presentation");

      // A screen reader would read each change of the current row.
      if (lane.key !== pointed) {
        row.setAttribute("aria-label", describe(lane));
      }

      drawLane(row, lane, this.scale, this.foot);
    });

    while (rows.length > this.#lanes.length) {
      this.rows.lastChild.remove();
    }
  }

  // Crosshair

  get #pointedLane() {
    const { y, key } = this.#pointer;
    return this.#lanes.findLast((lane) => (key ? lane.key === key : lane.y <= y));
  }

  // Draws the crosshair and the tooltip again, for example because the picture has moved below the mouse.
  #point() {
    const { scale, foot, tip } = this;
    const lane = this.#pointer && this.#pointedLane;
    this.front.replaceChildren();
    if (this.cursor !== null) {
      drawCursor(this.front, this.cursor, scale, foot);
    }

    tip.hidden = !lane;
    if (!lane) {
      return;
    }

    const { x, y = lane.y + lane.height, key } = this.#pointer;
    const at = scale.time(x);
    const row = key ? `M0 ${lane.y}H${scale.width}V${y}H0Z` : "";
    if (key) {
      set(this.svg, "aria-activedescendant", `${this.id}-${this.#lanes.indexOf(lane)}`);
    }

    add(this.front, "path", {
      class: "crosshair",
      d: `M${x} 16V${foot}H${this.#pressed ?? x}V16Z${row}`,
    });

    tip.textContent = `${time(at)}\n${detailsAt(lane, at, scale.secondsPerPixel)}`;
    tip.style.left = `${Math.min(x + 14, scale.width - tip.offsetWidth)}px`;
    tip.style.top = `${y + 14}px`;
  }

  #listen() {
    const { svg } = this;
    const point = (event) => {
      const box = svg.getBoundingClientRect();
      const x = event.clientX - box.x;
      const { left } = this.scale;
      this.#pointer = { x: clamp(x, left, box.width), y: event.clientY - box.y, isName: x < left };
      this.tip.ariaLive = "off";
      this.#point();
    };

    svg.onpointermove = point;
    svg.onpointerdown = (event) => {
      point(event);
      if (event.button) {
        return;
      }
      this.#pressed = this.#pointer.x;
      svg.setPointerCapture(event.pointerId);
    };

    svg.onpointerup = (event) => {
      if (this.#pressed === null) {
        return;
      }

      point(event);

      const { x } = this.#pointer;
      const [from, to] = [this.#pressed, x].sort((a, b) => a - b).map((x) => this.scale.time(x));
      const isDrag = Math.abs(x - this.#pressed) > 5;
      this.#pressed = null;
      if (isDrag) {
        this.look(from, to);
      } else if (this.onpick) {
        this.#pickPointed();
      } else {
        this.#draw();
      }
    };

    svg.onpointercancel = () => {
      this.#pressed = null;
    };
    svg.onpointerleave = (event) => {
      if (event.pointerType === "mouse") {
        this.#leave();
      }
    };

    svg.onfocus = () => {
      if (svg.matches(":focus-visible")) {
        this.#move(0, 0);
      }
    };

    svg.onblur = () => this.#leave();
    svg.onkeydown = (event) => this.#press(event);
    if (!this.onpick) {
      svg.ondblclick = () => this.#showAll();
    }

    addEventListener("beforeprint", () => this.#draw(704));
    addEventListener("afterprint", () => this.#draw());
  }

  #rowOf(lane) {
    return this.rows.children[this.#lanes.indexOf(lane)];
  }

  #leave() {
    this.#pointer = null;
    this.#point();
  }

  #pickPointed() {
    const { x, isName } = this.#pointer;
    const at = isName ? this.cursor : this.scale.time(x);
    const lane = this.#pointedLane;
    this.pick(at < this.run.seconds ? at : null, lane);
    this.#rowOf(lane)?.scrollIntoView({ block: "nearest" });
  }

  #press(event) {
    const moves = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
    if (event.key in moves) {
      this.#move(...moves[event.key]);
    } else if (event.key === "Enter" && this.#pointer && this.onpick) {
      this.#pickPointed();
    } else if (event.key === "Escape") {
      this.#pointer = null;
      this.pick(null);
    } else {
      return;
    }

    event.preventDefault();
  }

  // Moves the crosshair by hundredths of the picture and by lanes.
  #move(steps, rows) {
    const { left, width } = this.scale;
    const lanes = this.#lanes.filter(hasContent);
    const start = this.#pointer?.x ?? this.scale.xInView(this.cursor ?? this.run.seconds);
    const index = this.#pointer ? lanes.indexOf(this.#pointedLane) : 0;
    const lane = lanes[clamp(index + rows, 0, lanes.length - 1)];
    this.#pointer = {
      x: clamp(start + (steps * (width - left)) / 100, left, width),
      key: lane.key,
    };

    this.tip.ariaLive = "polite";
    this.#point();
    this.#rowOf(lane).scrollIntoView({ block: "nearest" });
  }
}
