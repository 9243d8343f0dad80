import { $, add, addSVG, clean } from "./dom.js";
import { time } from "./format.js";
import { columnsOf, describeResults, hasContent, maxOf } from "./lanes.js";

// Maps the visible part of a run, `length` seconds, to the pixels from `left` to `width`.
export class Scale {
  constructor({ from, length }, left, width) {
    Object.assign(this, {
      from,
      length,
      left,
      width,
      to: from + length,
      secondsPerPixel: length / (width - left),
    });
  }

  x(time) {
    return this.left + (time - this.from) / this.secondsPerPixel;
  }

  xInView(time) {
    return Math.min(this.width, Math.max(this.left, this.x(time)));
  }

  time(x) {
    return this.from + (x - this.left) * this.secondsPerPixel;
  }

  shows(span) {
    return span.to >= this.from && span.from <= this.to;
  }
}

// Text

const canvasContext = document.createElement("canvas").getContext("2d");
const measure = (text) => canvasContext.measureText(text).width;
export const useFontOf = (element) => {
  canvasContext.font = `12px ${getComputedStyle(element).fontFamily}`;
};

// Truncates the text to fit. Returns "" if fewer than `minLength` characters would remain.
function fit(text, space, minLength = 12) {
  const cleaned = clean(text);
  const needed = measure(cleaned);
  if (needed <= space) {
    return cleaned;
  }

  const characters = [...cleaned];
  const count = Math.floor((characters.length * space) / needed) - 1;
  return count < minLength ? "" : characters.slice(0, count).join("") + "…";
}

function write(parent, kind, x, y, text, anchor = "start") {
  if (text) {
    add(parent, "text", { class: kind, x, y, "text-anchor": anchor }, text);
  }
}

// Patterns, axis, legend and cursor

// All diagrams share the patterns. They need their own SVG element, because patterns in a hidden
// diagram don't render.
export function addPatterns() {
  if ($("diagram-down")) {
    return;
  }

  const svg = addSVG(document.body, { class: "diagram", width: 0, height: 0, "aria-hidden": true });
  svg.style.position = "absolute";

  const lines = {
    down: "M0 6L6 0",
    frozen: "M3 0V6",
    candidate: "M2 2h2v2h-2z",
    outdated: "M0 0L6 6",
  };

  for (const [kind, d] of Object.entries(lines)) {
    const pattern = add(svg, "pattern", {
      id: `diagram-${kind}`,
      width: 6,
      height: 6,
      patternUnits: "userSpaceOnUse",
    });

    add(pattern, "path", { d });
  }
}

const tickSizes = [
  0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200,
];

export function drawAxis(group, scale, bottom) {
  group.replaceChildren();

  const size = tickSizes.find((size) => size > scale.secondsPerPixel * 80) ?? 86400;
  for (let tick = Math.ceil(scale.from / size); tick * size <= scale.to; tick++) {
    const at = scale.x(tick * size);
    const text = time(tick * size, 3);
    const half = measure(text) / 2;
    const middle = Math.min(scale.width - half, Math.max(half, at));
    add(group, "path", { class: "rule", d: `M${at} 18V${bottom}` });
    for (const y of [12, bottom + 12]) {
      write(group, "detail", middle, y, text, "middle");
    }
  }
}

const states = {
  leader: "leader",
  candidate: "candidate",
  down: "down",
  frozen: "frozen",
  fault: "fault",
};

const requestLegend = {
  requests: "requests",
  errors: "failed",
  outdated: "stale responses",
  slowest: "slowest response",
};

// Returns the y coordinate below the legend.
export function drawLegend(group, hasRequests, { left, width }, y) {
  group.replaceChildren();

  let x = left;
  const legend = hasRequests ? { ...states, ...requestLegend } : states;
  for (const [kind, text] of Object.entries(legend)) {
    const needed = 32 + measure(text);
    if (x + needed > width) {
      x = left;
      y += 18;
    }

    add(group, "rect", { class: kind, x: x + 1, y, width: 14, height: 10 });
    write(group, "detail", x + 19, y + 9, text);
    x += needed;
  }

  return y + 13;
}

// Draws a line at the time that the user has selected.
export function drawCursor(group, at, scale, bottom) {
  if (!scale.shows({ from: at, to: at })) {
    return;
  }

  const x = scale.x(at);
  const text = time(at);
  const size = measure(text) + 12;
  const from = Math.min(scale.width - size, Math.max(0, x - size / 2));
  add(group, "path", { class: "cursor", d: `M${x} 16V${bottom}` });
  add(group, "rect", { class: "cursor", x: from, width: size, height: 18, rx: 9 });
  write(group, "mark", from + size / 2, 13, text, "middle");
}

// Lanes

// Returns the height of a lane's header. Without a name column, names appear above the lanes.
const headerHeight = ({ title, spans }, { left }) => (left || (title && !spans.length) ? 0 : 17);

// Titles and agents are always in view.
export function isInView({ title, agent, loads, spans }, scale) {
  if (loads) {
    return loads.some((load) => load.slots.at(-1)[0] >= scale.from);
  }
  return title || agent || spans.some((span) => scale.shows(span));
}

// Stacks the lanes, starting at `y`, and returns the y coordinate below the last lane.
export function placeLanes(lanes, y, scale) {
  for (const lane of lanes) {
    if (lane.spans[0]?.mark) {
      placeMarks(lane, scale);
    }
    if (lane.loads) {
      countRequests(lane, scale);
    }

    lane.y = y;
    y += lane.height + headerHeight(lane, scale);
  }

  return y;
}

// The vertical lines of marks extend to `bottom`.
export function drawLane(group, lane, scale, bottom) {
  const { name, title, loads, spans, bands = [], details = [], height, y } = lane;
  const { left, width } = scale;
  const header = headerHeight(lane, scale);
  const top = y + header;
  add(group, "rect", { class: "row", y, width, height: height + header });
  if (title) {
    add(group, "path", { class: "rule", d: `M0 ${y}H${width}` });
  }

  const text = fit(
    left ? name : [name, ...details].join(", "),
    ((hasContent(lane) && left) || width) - 16,
    1,
  );

  const middle = left && !loads ? height / 2 + 4 : 16;
  write(group, title ? "title halo" : "halo", title || !left ? 0 : 10, y + middle, text);
  if (left) {
    details.forEach((detail, i) =>
      write(group, "detail", 10, y + 30 + i * 13, fit(detail, left - 16)),
    );
  }

  for (const band of bands) {
    if (scale.shows(band)) {
      drawBar(group, "fault", band, top, height, scale);
    }
  }

  if (loads) {
    drawRequests(group, lane, top, scale);
  } else if (lane.marks) {
    drawMarks(group, lane.marks, top, bottom);
  } else {
    drawSpans(group, lane, top, scale);
  }
}

function drawBar(group, kind, span, y, height, scale) {
  const from = scale.xInView(span.from);
  const to = scale.xInView(span.to);
  add(group, "rect", {
    class: kind,
    x: Math.min(from, scale.width - 2),
    y,
    width: Math.max(2, to - from),
    height,
  });
}

// Returns the visible spans. Of spans that would share a pixel, only the first is kept.
function visible(spans, scale) {
  const shown = [];
  for (const span of spans) {
    const last = shown.at(-1);
    const isHidden = last?.kind === span.kind && span.to < last.from + scale.secondsPerPixel;
    if (scale.shows(span) && !isHidden) {
      shown.push(span);
    }
  }

  return shown;
}

function drawSpans(group, { spans, title, height }, y, scale) {
  const shown = visible(spans, scale);
  const inset = title ? 9 : height > 30 ? 6 : 3;
  const short = [];
  let before = scale.left;
  shown.forEach((span, i) => {
    const from = scale.xInView(span.from);
    const to = scale.xInView(span.to);
    const draw = () => drawBar(group, span.kind, span, y + inset, height - 2 * inset, scale);
    if (to - from < 2) {
      short.push(draw);
    } else {
      draw();
    }

    const after = i + 1 < shown.length ? scale.x(shown[i + 1].from) : scale.width;
    before = drawLabel(group, span.label, y + height / 2 + 4, from, to, before, after, title);
  });

  // Short spans stay visible above their neighbours.
  short.forEach((draw) => draw());
}

// Draws the label inside or next to its bar, wherever it fits best. Returns the x coordinate at
// which the free space begins.
function drawLabel(group, text, y, from, to, before, after, isThin) {
  const positions = [
    { label: fit(text, to - from - 10), x: from + 5, kind: isThin ? "halo" : "inside" },
    { label: fit(text, after - to - 10), x: to + 5, kind: "halo" },
    { label: fit(text, from - before - 10), x: from - 5, kind: "halo", anchor: "end" },
  ];

  if (isThin) {
    positions.push(positions.shift());
  }

  const longest = maxOf(positions, (position) => position.label.length);
  const { label, x, kind, anchor } = positions.find(
    (position) => position.label.length === longest,
  );
  write(group, kind, x, y, label, anchor);
  return anchor ? to : Math.max(to, x + measure(label));
}

// Arranges marks and their labels in rows. If there are too many, adjacent ones are merged, such as
// 3–5.
function placeMarks(lane, scale) {
  const { width } = scale;
  const ends = [];
  const sizeOf = (mark) => Math.max(18, measure(mark) + 12);
  lane.marks = lane.spans
    .filter((span) => scale.shows(span))
    .map(({ from: time, kind, mark, label }) => {
      const at = scale.x(time);
      const size = sizeOf(mark);
      const from = Math.min(at - 9, width - size);
      const text = fit(label, width * 0.4);
      const space = measure(text) + 12;
      const flip = from + size + space > width;
      const start = flip ? from - space : from;
      let row = 0;
      while (ends[row] > start) {
        row++;
      }

      ends[row] = from + size + (flip ? 6 : space);
      return { at, from, size, kind, mark, text, flip, row, first: mark };
    });

  if (ends.length > 10) {
    for (const item of lane.marks.splice(0)) {
      const last = lane.marks.at(-1);
      if (!last || last.from + last.size < item.from) {
        lane.marks.push({ ...item, text: "", row: 0 });
      } else if (item.kind === "step") {
        last.mark = `${last.first}–${item.mark}`;
        last.size = sizeOf(last.mark);
      }
    }
  }

  lane.height = 24 + 20 * maxOf(lane.marks, (item) => item.row);
}

function drawMarks(group, marks, y, bottom) {
  for (const { at, kind, row } of marks) {
    add(group, "path", { class: kind, d: `M${at} ${y + 12 + row * 20}V${bottom}` });
  }

  for (const { from, size, kind, mark, text, flip, row } of marks) {
    const top = y + 3 + row * 20;
    add(group, "rect", { class: kind, x: from, y: top, width: size, height: 18, rx: 9 });
    write(group, "mark", from + size / 2, top + 13, mark, "middle");
    write(group, "halo", flip ? from - 5 : from + size + 5, top + 13, text, flip ? "end" : "start");
  }
}

function countRequests(lane, scale) {
  lane.columns = columnsOf(lane.loads, scale);
  lane.details = [lane.what, ...describeResults(lane.columns)].filter(Boolean);
  lane.height = Math.max(64, 25 + 13 * lane.details.length);
}

// Draws failed requests from the bottom up, stale responses above them, and the slowest response as
// a line at the top.
function drawRequests(group, { columns, height }, y, scale) {
  const bottom = y + height - 4;
  const peak = maxOf(columns, ({ requests, errors }) => Math.max(1, requests, errors));
  const longest = maxOf(columns, (column) => Math.max(0.1, column.slowest));
  const paths = { requests: "", errors: "", outdated: "", slowest: "" };
  for (const { from, to, requests, errors, outdated, slowest } of columns) {
    const left = scale.xInView(from);
    const right = scale.xInView(to) - 0.5;
    if (right <= left) {
      continue;
    }

    const sizeOf = (value) => value && Math.max(value / peak, 0.1) * (height - 24);
    const failed = sizeOf(errors);
    const column = (bottom, size) => `M${left} ${bottom}v${-size}H${right}v${size}Z`;
    paths.requests += column(bottom, (requests / peak) * (height - 24));
    if (errors) {
      paths.errors += column(bottom, failed);
    }
    if (outdated) {
      paths.outdated += column(bottom - failed, sizeOf(outdated));
    }

    paths.slowest += `M${left} ${y + 16 - (slowest / longest) * 12}H${right}`;
  }

  for (const kind in paths) {
    add(group, "path", { class: kind, d: paths[kind] });
  }
}
