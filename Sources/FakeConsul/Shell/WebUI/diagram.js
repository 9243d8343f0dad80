import { add, addSVG } from "./dom.js";
import { addPatterns, drawAxis, drawCursor, drawLane, drawLegend } from "./drawing.js";
import { isInView, placeLanes, Scale, useFontOf } from "./drawing.js";
import { time } from "./format.js";
import { describe, detailsAt, hasContent, lanesOf } from "./lanes.js";

const clamp = (value, min, max) => Math.min(max, Math.max(min, value));

// Sets an attribute only if it differs, to avoid a new layout.
function set(element, name, value) {
  if (element.getAttribute(name) !== value) {
    element.setAttribute(name, value);
  }
}

// A timeline diagram of a run, with lanes for faults, agents, clients and locks. The run may still
// be in progress.
export class Diagram {
  // Row IDs must be unique across all diagrams in a document.
  static #count = 0;
  id = `diagram-${Diagram.#count++}`;
  // The time that the user has selected, or null for now.
  cursor = null;

  #allLanes = [];
  // The lanes that are drawn.
  #lanes = [];
  #view = { from: 0, length: 1 };
  // If not null, the view follows the run and shows this many seconds up to its end.
  #followed = Infinity;
  // The number of seconds that the "Live" button shows.
  #live = null;
  // The crosshair's position: {x, y, isName} from the mouse, or {x, key} with a lane's key from the
  // keyboard.
  #pointer = null;
  // The x coordinate at which a drag started.
  #dragStart = null;

  // Calls `onselect(time, lane)` when the user selects a time, or null for now. An agent's lane has
  // an `agent` property, and a client lane has `loads`. Without `onselect`, clicks are ignored.
  constructor(figure, { onselect } = {}) {
    this.figure = figure;
    this.onselect = onselect;
    figure.classList.add("diagram");
    figure.hidden = true;
    this.#addTools(add(figure, "div", { class: "tools" }));

    const plot = add(figure, "div", { class: "plot" });
    this.svg = addSVG(plot, { tabindex: 0, role: "listbox", "aria-label": "Timeline" });
    addPatterns();
    for (const layer of ["axis", "rows", "legend", "front"]) {
      this[layer] = add(this.svg, "g");
    }

    this.tooltip = add(plot, "div", { class: "tooltip", hidden: "" });
    this.#listen();
  }

  // Draws the run. Call it again after the run has changed.
  show(run) {
    this.run = run;
    this.#allLanes = lanesOf(run);
    this.figure.hidden = !this.#allLanes.length;
    this.#draw();
  }

  zoomTo(from, to) {
    const end = Math.max(this.run.seconds, 0.01);
    const length = clamp(to - from, 0.01, end);
    this.#view = { from: clamp(from, 0, end - length), length };
    this.#followed = null;
    this.#draw();
  }

  // Shows at max the last `seconds`, and follows the run until the user zooms or pans.
  follow(seconds) {
    this.#followed = this.#live = seconds;
    this.select(null);
  }

  select(time, lane = null) {
    const isNew = time !== this.cursor || lane;
    this.cursor = time;
    if (isNew) {
      this.onselect?.(time, lane);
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

    // `from` and `to` are fractions of the current view.
    const change = (from, to) => {
      const { from: start, length } = this.#view;
      this.zoomTo(start + length * from, start + length * to);
    };

    this.liveButton = addButton("Live", () =>
      this.#isLive ? change(0, 1) : this.follow(this.#live),
    );
    addButton("Zoom in", () => change(0.25, 0.75));
    addButton("Zoom out", () => change(-0.5, 1.5));
    addButton("Earlier", () => change(-0.25, 0.75));
    addButton("Later", () => change(0.25, 1.25));
    addButton("Whole run", () => this.#showAll());

    const hint = this.onselect
      ? "Drag to zoom. Click to see the cluster at that time."
      : "Drag to zoom.";
    add(tools, "span", { class: "muted" }, hint);

    // Observe the toolbar: it is as wide as the diagram, but its height doesn't depend on it.
    new ResizeObserver(() => this.#draw()).observe(tools);
  }

  get #isLive() {
    return this.#followed === this.#live && this.cursor === null;
  }

  #showAll() {
    this.zoomTo(0, this.run.seconds);
    this.#followed = Infinity;
  }

  // Drawing

  #draw(printWidth) {
    if (!this.run) {
      return;
    }

    const width = printWidth ?? Math.max(300, this.figure.clientWidth);
    const left = width < 640 ? 0 : width < 900 ? 150 : 192;

    // The view doesn't move during a drag or while a time is selected.
    if (this.#followed && this.cursor === null && this.#dragStart === null) {
      this.#view = this.#lastSeconds(width - left);
    }

    const scale = new Scale(this.#view, left, width);
    this.scale = scale;
    useFontOf(this.svg);

    // A long run accumulates past faults, locks and clients, so the live view hides them.
    const isLive = this.#live && this.#followed === this.#live;
    this.#lanes = isLive ? this.#allLanes.filter((lane) => isInView(lane, scale)) : this.#allLanes;

    const bottom = placeLanes(this.#lanes, 22, scale) + 4;
    this.bottom = bottom;
    drawAxis(this.axis, scale, bottom);
    this.#drawLanes();

    const height = drawLegend(this.legend, this.run.loads.length, scale, bottom + 25);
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

    // A short run fills at min half of the diagram.
    let length = this.#followed;
    while (length > 10 && length / 2 > now) {
      length /= 2;
    }

    // Moving by whole pixels keeps lines and text from jittering.
    const pixel = length / pixels;
    return { from: Math.max(0, Math.ceil((now - length) / pixel) * pixel), length };
  }

  #drawLanes() {
    const rows = this.rows.children;
    const pointed = this.#pointer?.key;
    this.#lanes.forEach((lane, i) => {
      // Reuse the row elements, for screen readers.
      const row = rows[i] ?? add(this.rows, "g", { id: `${this.id}-${i}` });
      row.replaceChildren();
      row.setAttribute("role", hasContent(lane) ? "option" : "presentation");

      // A screen reader would read each change of the current row.
      if (lane.key !== pointed) {
        row.setAttribute("aria-label", describe(lane));
      }

      drawLane(row, lane, this.scale, this.bottom);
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

  // Redraws the crosshair and the tooltip, for example after the diagram has moved under the mouse.
  #point() {
    const { scale, bottom, tooltip } = this;
    const lane = this.#pointer && this.#pointedLane;
    this.front.replaceChildren();
    if (this.cursor !== null) {
      drawCursor(this.front, this.cursor, scale, bottom);
    }

    tooltip.hidden = !lane;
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
      d: `M${x} 16V${bottom}H${this.#dragStart ?? x}V16Z${row}`,
    });

    tooltip.textContent = `${time(at)}\n${detailsAt(lane, at, scale.secondsPerPixel)}`;
    tooltip.style.left = `${Math.min(x + 14, scale.width - tooltip.offsetWidth)}px`;
    tooltip.style.top = `${y + 14}px`;
  }

  #listen() {
    const { svg } = this;
    const point = (event) => {
      const box = svg.getBoundingClientRect();
      const x = event.clientX - box.x;
      const { left } = this.scale;
      this.#pointer = { x: clamp(x, left, box.width), y: event.clientY - box.y, isName: x < left };
      this.tooltip.ariaLive = "off";
      this.#point();
    };

    svg.onpointermove = point;
    svg.onpointerdown = (event) => {
      point(event);
      if (event.button) {
        return;
      }
      this.#dragStart = this.#pointer.x;
      svg.setPointerCapture(event.pointerId);
    };

    svg.onpointerup = (event) => {
      if (this.#dragStart === null) {
        return;
      }

      point(event);

      const { x } = this.#pointer;
      const [from, to] = [this.#dragStart, x].sort((a, b) => a - b).map((x) => this.scale.time(x));
      const isDrag = Math.abs(x - this.#dragStart) > 5;
      this.#dragStart = null;
      if (isDrag) {
        this.zoomTo(from, to);
      } else if (this.onselect) {
        this.#selectPointed();
      } else {
        this.#draw();
      }
    };

    svg.onpointercancel = () => {
      this.#dragStart = null;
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
    svg.onkeydown = (event) => this.#handleKey(event);
    if (!this.onselect) {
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

  #selectPointed() {
    const { x, isName } = this.#pointer;
    const at = isName ? this.cursor : this.scale.time(x);
    const lane = this.#pointedLane;
    this.select(at < this.run.seconds ? at : null, lane);
    this.#rowOf(lane)?.scrollIntoView({ block: "nearest" });
  }

  #handleKey(event) {
    const moves = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
    if (event.key in moves) {
      this.#move(...moves[event.key]);
    } else if (event.key === "Enter" && this.#pointer && this.onselect) {
      this.#selectPointed();
    } else if (event.key === "Escape") {
      this.#pointer = null;
      this.select(null);
    } else {
      return;
    }

    event.preventDefault();
  }

  // Moves the crosshair by `steps` percent of the width and by `rows` lanes.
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

    this.tooltip.ariaLive = "polite";
    this.#point();
    this.#rowOf(lane).scrollIntoView({ block: "nearest" });
  }
}
