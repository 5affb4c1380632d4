// The products that match a rule while it is edited.
import { api } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { money, plural } from "../../../lib/format.js";
import { href } from "../../../lib/router.js";
import { thumbnail } from "../../../lib/thumbnail.js";
import { card, notice, region } from "../../../lib/ui.js";
import { describeCondition } from "../conditions.js";

const SHOWN_PRODUCTS = 12;
const TYPING_PAUSE_MS = 200;
/** Why a filter may match nothing. @type {Record<string, string>} */
const HINTS = {
  attribute: "It may be misspelled, or have been renamed.",
  category: "Products that its own rule adds do not count here.",
};
const NUMBER_HINT =
  "The attribute must have plain numbers, such as 80 rather than 80 cm.";

/** @param {View} view @param {import("../model.js").Tree} tree @param {() => import("../rule.js").Reading} read */
export function rulePreview(view, tree, read) {
  const status = h("span", { role: "status" });
  const results = region(view, {
    async load(signal) {
      // The old count says nothing about the new rule, least of all if this request fails.
      fill(status, "…");
      await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
      signal.throwIfAborted();
      const { rule, errors } = read();
      const query = {
        rule: JSON.stringify(rule),
        sort: "name",
        limit: SHOWN_PRODUCTS,
      };
      const page = rule && (await api.get("/v1/search", { query, signal }));
      return { page, errors };
    },
    render({ page, errors }) {
      fill(
        status,
        page
          ? plural(page.total, "active product")
          : "Add a condition to see its products.",
      );
      return [
        errors.map(({ message }) =>
          notice("info", `A condition is left out, because it ${message}.`),
        ),
        page?.unmatched_filters.map(({ name, value }) =>
          notice(
            "warn",
            `No active product matches: ${describeCondition(`${name}=${value}`, tree)}. ${HINTS[name] ?? NUMBER_HINT}`,
          ),
        ),
        page?.items.map(productRow),
        page &&
          page.total > page.items.length &&
          h(
            "p",
            { class: "muted" },
            `These are the first ${page.items.length} by name.`,
          ),
      ];
    },
  });
  const element = card(
    { title: "Matching products", subtitle: status },
    results,
  );
  element.classList.add("rule-preview");
  return Object.assign(element, { refresh: results.refresh });
}

/** @param {Schemas["SearchItem"]} item */
const productRow = ({ id, name, images, variant: { price } }) =>
  h(
    "div",
    { class: "pictured" },
    thumbnail(images[0], 80),
    h(
      "div",
      { class: "variant-name grow" },
      h("a", { class: "truncate", href: href(["catalog", id]) }, name),
      h("small", { class: "muted" }, money(price.decimal, price.currency)),
    ),
  );
