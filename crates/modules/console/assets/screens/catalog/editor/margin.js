// The margin of a product, which follows the prices and costs in the form.
import { Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { percent, plural } from "../../../lib/format.js";
import { amountIn } from "../../../lib/numbers.js";
import { shop } from "../../../lib/shop.js";
import { priceRange } from "../product.js";
import { follow } from "./controls.js";

/** @typedef {{ price: number, cost: number }} Unit */

/** Reads a cell; `undefined` if it is empty or unfinished. @param {Values} cells @param {string} name */
function amountOf(cells, name) {
  try {
    return cells[name] ? amountIn(cells, name) : undefined;
  } catch (error) {
    if (error instanceof Problem) return undefined;
    throw error;
  }
}

/** Lists the variants that have this price and a cost. @param {import("./draft.js").Draft} draft @param {string} cell */
const unitsAt = (draft, cell) =>
  draft.kept.flatMap(({ cells }) => {
    const price = amountOf(cells, cell);
    const cost = amountOf(cells, "cost");
    return price && cost !== undefined ? { price, cost } : [];
  });

/** @param {string} label @param {Unit[]} units */
function figure(label, units) {
  if (units.length === 0) return undefined;
  const margins = units.map(({ price, cost }) => (price - cost) / price);
  const ends = [Math.min(...margins), Math.max(...margins)];
  const profits = units.map(({ price, cost }) => price - cost);
  return h(
    "div",
    {},
    h("small", { class: "muted" }, label),
    h(
      "strong",
      { class: ends[0] < 0 && "toned bad" },
      [...new Set(ends.map(percent))].join(" – "),
    ),
    h("small", { class: "muted" }, `${priceRange(profits)} per unit`),
  );
}

/** @param {import("./draft.js").Draft} draft */
export function margins(draft) {
  const element = h("div", { class: "margins" });
  follow(draft, "cells", () => {
    const regular = unitsAt(draft, "regular_price");
    const unknown = draft.kept.length - regular.length;
    element.hidden = regular.length === 0 || !shop.currency;
    if (element.hidden) return;
    fill(
      element,
      figure("Margin", regular),
      figure("Margin at the sale price", unitsAt(draft, "sale_price")),
      h(
        "small",
        { class: "muted grow" },
        "Any tax in the price counts as margin.",
        unknown > 0 &&
          ` This leaves out ${plural(unknown, "variant")} without a price or a cost.`,
      ),
    );
  });
  return element;
}
