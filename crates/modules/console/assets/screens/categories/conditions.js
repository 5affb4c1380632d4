// The conditions of a rule in a merchant's words. The API writes each one like a search filter, such as `attribute=tags:men`.
import { shop, shopMoney } from "../../lib/shop.js";

/** @typedef {import("./model.js").Tree} Tree */
/** @typedef {Partial<Record<(typeof GROUPS)[number], string[]>>} Rule */

export const GROUPS = /** @type {const} */ (["all", "any", "none"]);
export const GROUP_LABELS = {
  all: "All of these",
  any: "At least one of these",
  none: "None of these",
};

/** A kind is the name of a filter, or a whole condition if there is nothing to fill in. @type {Record<string, string>} */
export const KINDS = {
  attribute: "Attribute is",
  attribute_min: "Attribute is at least",
  attribute_max: "Attribute is at most",
  price_min: "Price is at least",
  price_max: "Price is at most",
  category: "Assigned to",
  "on_sale=true": "On sale",
  "on_sale=false": "Not on sale",
  "in_stock=true": "In stock",
  "in_stock=false": "Sold out",
  "has_image=true": "Has an image",
  "has_image=false": "Has no image",
};

/** A condition that the console does not know becomes a kind of its own, so it can be shown and saved. @param {string} condition */
export function parseCondition(condition) {
  const [kind, argument = ""] = condition.split(/=(.*)/s);
  if (!KINDS[kind]) return { kind: condition, name: "", value: "" };
  if (!kind.startsWith("attribute")) return { kind, name: "", value: argument };
  const [name, value = ""] = argument.split(/:(.*)/s);
  return { kind, name, value };
}

/** Returns "width is at least 80" or "Price is at most €20.00". @param {string} condition @param {Tree} tree */
export function describeCondition(condition, tree) {
  const { kind, name, value } = parseCondition(condition);
  switch (kind) {
    case "attribute":
      return `${name} is “${value}”`;
    case "attribute_min":
      return `${name} is at least ${value}`;
    case "attribute_max":
      return `${name} is at most ${value}`;
    case "price_min":
    case "price_max":
      return `${KINDS[kind]} ${shop.currency ? shopMoney(Number(value)) : value}`;
    case "category":
      return `${KINDS[kind]} ${tree.title(value)}`;
    default:
      return KINDS[kind] ?? condition;
  }
}

/** @param {Rule} rule @param {Tree} tree */
export const describeRule = (rule, tree) =>
  GROUPS.flatMap((group) => {
    const texts = rule[group]?.map((condition) =>
      describeCondition(condition, tree),
    );
    return texts?.length ? `${GROUP_LABELS[group]}: ${texts.join(", ")}.` : [];
  }).join(" ");
