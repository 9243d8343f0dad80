import { $, add, addSVG, clean } from "./dom.js";
import { time } from "./format.js";
import { columnsOf, hasContent, most, tellResults } from "./lanes.js";

// The part of a run that is on the paper: `length` seconds between the pixels `left` and `width`.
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

const pen = document.createElement("canvas").getContext("2d");
const measure = (text) => pen.measureText(text).width;
export const useFontOf = (element) => {
  pen.font = `12px ${getComputedStyle(element).fontFamily}`;
};

// Shortens the text. Returns "" if there is room for fewer than `least` letters.
function fit(text, room, least = 12) {
  const words = clean(text);
  const needed = measure(words);
  if (needed <= room) {
    return words;
  }

  const letters = [...words];
  const count = Math.floor((letters.length * room) / needed) - 1;
  return count < least ? "" : letters.slice(0, count).join("") + "…";
}

function write(parent, kind, x, y, text, anchor = "start") {
  if (text) {
    add(parent, "text", { class: kind, x, y, "text-anchor": anchor }, text);
  }
}

// Around the lanes

// All pictures share the patterns, which would be invisible in a hidden one.
export function addPatterns() {
  if ($("picture-down")) {
    return;
  }

  const svg = addSVG(document.body, { class: "picture", width: 0, height: 0, "aria-hidden": true });
  svg.style.position = "absolute";

  const lines = {
    down: "M0 6L6 0",
    frozen: "M3 0V6",
    candidate: "M2 2h2v2h-2z",
    outdated: "M0 0L6 6",
  };

  for (const [kind, d] of Object.entries(lines)) {
    const pattern = add(svg, "pattern", {
      id: `picture-${kind}`,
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

export function drawAxis(group, scale, foot) {
  group.replaceChildren();

  const size = tickSizes.find((size) => size > scale.secondsPerPixel * 80) ?? 86400;
  for (let tick = Math.ceil(scale.from / size); tick * size <= scale.to; tick++) {
    const at = scale.x(tick * size);
    const text = time(tick * size, 3);
    const half = measure(text) / 2;
    const middle = Math.min(scale.width - half, Math.max(half, at));
    add(group, "path", { class: "rule", d: `M${at} 18V${foot}` });
    for (const y of [12, foot + 12]) {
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

const answers = {
  requests: "requests",
  errors: "failed",
  outdated: "outdated answers",
  slowest: "slowest answer",
};

// Returns the end of the legend.
export function drawLegend(group, hasRequests, { left, width }, y) {
  group.replaceChildren();

  let x = left;
  for (const [kind, text] of Object.entries(hasRequests ? { ...states, ...answers } : states)) {
    const needed = 32 + measure(text);
    if (x + needed > width) {
      [x, y] = [left, y + 18];
    }

    add(group, "rect", { class: kind, x: x + 1, y, width: 14, height: 10 });
    write(group, "detail", x + 19, y + 9, text);
    x += needed;
  }

  return y + 13;
}

// Draws a line at the time that the user has picked.
export function drawCursor(group, at, scale, foot) {
  if (!scale.shows({ from: at, to: at })) {
    return;
  }

  const x = scale.x(at);
  const text = time(at);
  const size = measure(text) + 12;
  const from = Math.min(scale.width - size, Math.max(0, x - size / 2));
  add(group, "path", { class: "cursor", d: `M${x} 16V${foot}` });
  add(group, "rect", { class: "cursor", x: from, width: size, height: 18, rx: 9 });
  write(group, "mark", from + size / 2, 13, text, "middle");
}

// Lanes

// Without a column for the names, they stand above the lanes.
const headOf = ({ title, spans }, { left }) => (left || (title && !spans.length) ? 0 : 17);

// Titles and agents always are.
export function isInView({ title, agent, loads, spans }, scale) {
  if (loads) {
    return loads.some((load) => load.slots.at(-1)[0] >= scale.from);
  }
  return title || agent || spans.some((span) => scale.shows(span));
}

// Gives each lane its place below `y`, and returns the end of the last one.
export function placeLanes(lanes, y, scale) {
  for (const lane of lanes) {
    if (lane.spans[0]?.mark) {
      placeMarks(lane, scale);
    }
    if (lane.loads) {
      countRequests(lane, scale);
    }

    lane.y = y;
    y += lane.height + headOf(lane, scale);
  }

  return y;
}

// Lines of marks go down to `foot`.
export function drawLane(group, lane, scale, foot) {
  const { name, title, loads, spans, bands = [], facts = [], height, y } = lane;
  const { left, width } = scale;
  const head = headOf(lane, scale);
  const top = y + head;
  add(group, "rect", { class: "row", y, width, height: height + head });
  if (title) {
    add(group, "path", { class: "rule", d: `M0 ${y}H${width}` });
  }

  const text = fit(
    left ? name : [name, ...facts].join(", "),
    ((hasContent(lane) && left) || width) - 16,
    1,
  );

  const middle = left && !loads ? height / 2 + 4 : 16;
  write(group, title ? "title halo" : "halo", title || !left ? 0 : 10, y + middle, text);
  if (left) {
    facts.forEach((fact, i) => write(group, "detail", 10, y + 30 + i * 13, fit(fact, left - 16)));
  }

  for (const band of bands) {
    if (scale.shows(band)) {
      drawBar(group, "fault", band, top, height, scale);
    }
  }

  if (loads) {
    drawRequests(group, lane, top, scale);
  } else if (lane.marks) {
    drawMarks(group, lane.marks, top, foot);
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

// Returns the spans in view, but only one of those that would share a pixel.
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

// Writes the text into its bar or beside it, where it fits best, and returns where the space behind it begins.
function drawLabel(group, text, y, from, to, before, after, isThin) {
  const places = [
    { words: fit(text, to - from - 10), x: from + 5, kind: isThin ? "halo" : "inside" },
    { words: fit(text, after - to - 10), x: to + 5, kind: "halo" },
    { words: fit(text, from - before - 10), x: from - 5, kind: "halo", anchor: "end" },
  ];

  if (isThin) {
    places.push(places.shift());
  }

  const longest = most(places, (place) => place.words.length);
  const { words, x, kind, anchor } = places.find((place) => place.words.length === longest);
  write(group, kind, x, y, words, anchor);
  return anchor ? to : Math.max(to, x + measure(words));
}

// Places marks with their labels in rows. If there are too many, close ones share a mark, such as 3–5.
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
      const room = measure(text) + 12;
      const flip = from + size + room > width;
      const start = flip ? from - room : from;
      let row = 0;
      while (ends[row] > start) {
        row++;
      }

      ends[row] = from + size + (flip ? 6 : room);
      return { at, from, size, kind, mark, text, flip, row, first: mark };
    });

  if (ends.length > 10) {
    for (const one of lane.marks.splice(0)) {
      const last = lane.marks.at(-1);
      if (!last || last.from + last.size < one.from) {
        lane.marks.push({ ...one, text: "", row: 0 });
      } else if (one.kind === "step") {
        last.size = sizeOf((last.mark = `${last.first}–${one.mark}`));
      }
    }
  }

  lane.height = 24 + 20 * most(lane.marks, (one) => one.row);
}

function drawMarks(group, marks, y, foot) {
  for (const { at, kind, row } of marks) {
    add(group, "path", { class: kind, d: `M${at} ${y + 12 + row * 20}V${foot}` });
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
  lane.facts = [lane.what, ...tellResults(lane.columns)].filter(Boolean);
  lane.height = Math.max(64, 25 + 13 * lane.facts.length);
}

// Draws failed requests from the foot up, outdated answers above them, and the slowest answer as a line at the top.
function drawRequests(group, { columns, height }, y, scale) {
  const foot = y + height - 4;
  const peak = most(columns, ({ requests, errors }) => Math.max(1, requests, errors));
  const longest = most(columns, (column) => Math.max(0.1, column.slowest));
  const paths = { requests: "", errors: "", outdated: "", slowest: "" };
  for (const { from, to, requests, errors, outdated, slowest } of columns) {
    const left = scale.xInView(from);
    const right = scale.xInView(to) - 0.5;
    if (right <= left) {
      continue;
    }

    const sizeOf = (value) => value && Math.max(value / peak, 0.1) * (height - 24);
    const failed = sizeOf(errors);
    const column = (foot, size) => `M${left} ${foot}v${-size}H${right}v${size}Z`;
    paths.requests += column(foot, (requests / peak) * (height - 24));
    if (errors) {
      paths.errors += column(foot, failed);
    }
    if (outdated) {
      paths.outdated += column(foot - failed, sizeOf(outdated));
    }

    paths.slowest += `M${left} ${y + 16 - (slowest / longest) * 12}H${right}`;
  }

  for (const kind in paths) {
    add(group, "path", { class: kind, d: paths[kind] });
  }
}
