// Says how well the listed products match, and keeps the weak matches apart. A search that is generous enough for finding a product would
// select too many.
import { h } from "../../../lib/dom.js";
import { number } from "../../../lib/format.js";
import { button, notice } from "../../../lib/ui.js";

/** @typedef {import("./find.js").Found} Found */

/** @param {Found} found @param {URLSearchParams} filters */
const isWeak = ({ totals }, filters) =>
  Boolean(totals) && filters.get("match") === "weak";

/** Tells whether products may be selected without having been seen. @param {Found} found @param {URLSearchParams} filters */
export const isReliable = (found, filters) =>
  !found.guess && !isWeak(found, filters);

/** @param {Found} found @param {URLSearchParams} filters @param {(match: string) => unknown} show @returns {Child} */
export function describeMatches(found, filters, show) {
  const { totals, guess, hasRule } = found;
  const showsWeak = isWeak(found, filters);

  /** @param {string} label @param {number} count @param {boolean} weak */
  function choice(label, count, weak) {
    const control = button(label, () => show(weak ? "weak" : ""), {
      kind: "quiet",
      small: true,
    });
    control.append(" ", h("span", { class: "muted" }, number(count)));
    control.ariaPressed = String(weak === showsWeak);
    return control;
  }

  const reasons = [
    filters.has("q") &&
      "only mention your words, for example in their description",
    hasRule &&
      "meet the category’s rule only with a draft or a variant that is not for sale",
  ];
  return [
    totals &&
      (totals.weak > 0 || showsWeak) &&
      h(
        "div",
        { class: "row" },
        h(
          "div",
          { class: "segments", role: "group", "aria-label": "Kind of match" },
          choice("Matches", totals.strong, false),
          choice("Weak matches", totals.weak, true),
        ),
        h(
          "small",
          { class: "muted" },
          `Weak matches ${reasons.filter(Boolean).join(", or ")}.`,
        ),
      ),
    guess && notice("warn", guess),
    hasRule &&
      !totals &&
      notice(
        "warn",
        "Search is turned off, so this list has only the assigned products, and none that the category’s rule adds.",
      ),
  ];
}
