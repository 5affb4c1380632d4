// Line charts. Positions are percentages, so a chart fits any width without being measured, and its labels keep their size.
import { fill, h, svg } from "./dom.js";
import { duration, number } from "./format.js";

/** @typedef {{ x: number, y: number | null | undefined }} Point `x` is in seconds after the origin. A missing `y` is a gap. */
/** @typedef {{ x: number, label: string, tone: Tone }} Mark A vertical line, which `legend` explains. */
/** @typedef {{ from: number, to: number, origin: string, marks?: Mark[], steps?: number[], label?: (x: number) => string }} Axis
 *   Seconds before and after the origin, such as "now". An axis in another unit has its own `steps` between labels, and its own `label`. */
/** @typedef {{ title: string, unit: string, points: Point[], tone?: Tone, top?: number, total?: number }} Series
 *   `top` is the least end of the scale. */

const TIME_STEPS = [10, 30, 60, 120, 300, 900, 1800, 3600];

/** Formats a value with its unit. @param {Point["y"]} value @param {string} unit */
export function quantity(value, unit) {
  if (value == null) return "–";
  if (unit === "ms" && value >= 1) return duration(value);
  if (value === 1 && /^\w{3,}s$/.test(unit)) return `1 ${unit.slice(0, -1)}`;
  return `${number(value, value < 1 ? 2 : value < 100 ? 1 : 0)}${/^\w/.test(unit) ? " " : ""}${unit}`.trim();
}

/** Returns a round number of at least `value`, whose half is also round. @param {number} value */
function roundUp(value) {
  const magnitude = 10 ** Math.floor(Math.log10(value));
  return (
    magnitude *
    ([1, 1.2, 1.6, 2, 3, 4, 6, 8].find(
      (factor) => factor * magnitude >= value,
    ) ?? 10)
  );
}

/** Splits points at their gaps. @param {Point[]} points */
function segments(points) {
  /** @type {{ x: number, y: number }[][]} */
  const all = [[]];
  for (const { x, y } of points) {
    if (y == null) all.push([]);
    else all[all.length - 1].push({ x, y });
  }
  return all.filter((segment) => segment.length > 0);
}

/** @param {number} seconds */
const offset = (seconds) =>
  `${seconds < 0 ? "−" : "+"}${duration(Math.abs(Math.round(seconds)) * 1000)}`;

/** @param {number} x @param {Axis} axis */
const timeLabel = (x, { origin, label = offset }) =>
  Math.round(x) === 0 ? origin : label(x);

/** Returns up to five round times. @param {Axis} axis */
function ticks({ from, to, steps = TIME_STEPS }) {
  const step = steps.find((step) => (to - from) / step < 4) ?? to - from;
  const first = Math.ceil(from / step);
  return Array.from(
    { length: Math.floor(to / step) - first + 1 },
    (_, index) => (first + index) * step,
  );
}

/** Draws a series below its `total`, or else its last value. Pointing at the chart shows the value at that time instead.
 * @param {Series} series @param {Axis} axis */
export function chart(
  { title, unit, points: all, tone = "info", top: least = 0, total },
  axis,
) {
  const points = all.filter(({ x }) => x >= axis.from);
  const highest = Math.max(0, ...points.map(({ y }) => y ?? 0));
  const top = roundUp(Math.max(highest, least) || 1);
  const left = (/** @type {number} */ x) =>
    (100 * (x - axis.from)) / (axis.to - axis.from);
  const down = (/** @type {number} */ y) => 100 - (100 * Math.max(y, 0)) / top;
  const vertical = (/** @type {number} */ x) => ({
    x1: `${left(x)}%`,
    x2: `${left(x)}%`,
    y2: "100%",
  });

  // The scale has room for "ms", "%" and "/s". The value above the chart has the whole unit.
  const shortUnit = /(^ms|%|\/s)$/.exec(unit)?.[0] ?? "";
  const grid = [0, top / 2, top].map((y) => [
    svg("line", {
      class: "rule",
      x2: "100%",
      y1: `${down(y)}%`,
      y2: `${down(y)}%`,
    }),
    svg(
      "text",
      { x: -8, y: `${down(y)}%`, dy: 4, "text-anchor": "end" },
      y === 0 ? "0" : quantity(y, shortUnit),
    ),
  ]);
  const times = ticks(axis).map((x) =>
    svg(
      "text",
      { x: `${left(x)}%`, y: "100%", dy: 18, "text-anchor": "middle" },
      timeLabel(x, axis),
    ),
  );
  const curves = segments(points).map((segment) => {
    const line = `M${segment.map(({ x, y }) => `${left(x)} ${down(y)}`).join("L")}h0`;
    return [
      svg("path", { class: "area", d: `${line}V100H${left(segment[0].x)}z` }),
      svg("path", { class: "curve", d: line }),
    ];
  });
  const visible = axis.marks?.filter(({ x }) => x >= axis.from && x <= axis.to);
  const marks = visible?.map(({ x, tone }) =>
    svg("line", { class: `mark ${tone}`, ...vertical(x) }),
  );

  const [reading, cursor] = [h("p"), svg("g")];
  /** @param {Point} [pointedAt] */
  function select(pointedAt) {
    const point =
      pointedAt ?? (total === undefined ? points.at(-1) : undefined);
    fill(
      reading,
      h("strong", {}, quantity(point ? point.y : total, unit)),
      pointedAt && h("small", {}, timeLabel(pointedAt.x, axis)),
    );
    fill(
      cursor,
      point?.y != null &&
        svg("circle", {
          cx: `${left(point.x)}%`,
          cy: `${down(point.y)}%`,
          r: 3.5,
        }),
    );
  }
  /** @param {PointerEvent} event */
  function onpointermove({ clientX }) {
    const box = figure.getBoundingClientRect();
    const distance = (/** @type {Point} */ { x }) =>
      Math.abs(box.left + (box.width * left(x)) / 100 - clientX);
    select(points.toSorted((one, other) => distance(one) - distance(other))[0]);
  }
  const stretched = svg(
    "svg",
    { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
    curves,
  );
  const description = {
    role: "img",
    "aria-label": `${title}: at most ${quantity(highest, unit)}`,
  };
  const figure = svg("svg", description, grid, times, marks, stretched, cursor);
  const plot = h(
    "div",
    {
      class: "plot",
      onpointermove,
      onpointerleave: () => select(),
    },
    figure,
  );
  select();
  return h(
    "figure",
    { class: `chart ${tone}` },
    h("figcaption", {}, h("span", { class: "clamp", title }, title), reading),
    plot,
  );
}

/** Explains the marks that are visible on an axis. @param {Axis} axis */
export function legend({ from, marks = [] }) {
  const tones = new Map(
    marks.filter(({ x }) => x >= from).map(({ label, tone }) => [label, tone]),
  );
  const items = [...tones].map(([label, tone]) =>
    h("li", { class: tone }, label),
  );
  return (
    items.length > 0 &&
    h("ul", { class: "legend", "aria-label": "Legend" }, items)
  );
}
