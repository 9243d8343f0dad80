import { add, addSVG } from "./dom.js";
import { time } from "./format.js";

// Draws the value that an alert compares, with the steps, the alert's states and its pages.
export function addChart(parent, chart, steps) {
  const [width, height, left, right, above, below] = [1150, 130, 56, 12, 16, 20];
  const when = (seconds) => (seconds < 0 ? "-" : "") + time(Math.abs(seconds), 0);
  const values = chart.curves
    .flatMap((curve) => curve.points.map(([, value]) => value))
    .concat(chart.threshold ?? []);
  const low = Math.min(0, ...values);
  const high = Math.max(low + 1, ...values);
  const length = Math.max(1, chart.to - chart.from);
  const x = (seconds) => left + ((seconds - chart.from) / length) * (width - left - right);
  const y = (value) => height - below - ((value - low) / (high - low)) * (height - above - below);

  const figure = add(parent, "figure");
  const caption = add(figure, "figcaption");
  add(caption, "strong", {}, chart.alert + " ");
  add(caption, "code", {}, chart.expression);

  const attributes = { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": chart.alert };
  const svg = addSVG(figure, attributes);
  const addShape = (tag, shape, title) => add(add(svg, tag, shape), "title", {}, title);
  const addMark = (kind, at, title) =>
    addShape("line", { class: kind, x1: x(at), x2: x(at), y1: above, y2: height - below }, title);

  for (const state of ["pending", "firing"]) {
    for (const [from, to] of chart[state]) {
      const size = { width: x(to) - x(from), height: height - above - below };
      const title = `${state} from ${when(from)} to ${when(to)}`;
      addShape("rect", { class: state, x: x(from), y: above, ...size }, title);
    }
  }

  for (const value of [low, high]) {
    add(svg, "line", { class: "grid", x1: left, x2: width - right, y1: y(value), y2: y(value) });
    add(svg, "text", { x: left - 6, y: y(value) + 4, "text-anchor": "end" }, +value.toPrecision(3));
  }

  const gap = [30, 60, 120, 300, 600, 1800, 3600, 7200].find((gap) => length / gap < 14) ?? 21600;
  for (let at = Math.ceil(chart.from / gap) * gap; at <= chart.to; at += gap) {
    add(svg, "text", { x: x(at), y: height - 6, "text-anchor": "middle" }, when(at));
  }

  for (const curve of chart.curves) {
    const points = curve.points.map(([at, value]) => `${x(at).toFixed(1)},${y(value).toFixed(1)}`);
    addShape("polyline", { class: "curve", points: points.join(" ") }, curve.labels);
  }

  if (chart.threshold !== null) {
    const level = y(chart.threshold);
    const line = { class: "threshold", x1: left, x2: width - right, y1: level, y2: level };
    addShape("line", line, `threshold: ${chart.threshold}`);
  }

  for (const step of steps) {
    addMark("step", step.at, step.what);
  }
  for (const at of chart.pages) {
    addMark("page", at, `page at ${when(at)}`);
    add(svg, "text", { x: x(at), y: above - 4, "text-anchor": "middle" }, "page");
  }
}
