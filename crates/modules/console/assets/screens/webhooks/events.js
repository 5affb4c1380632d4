// The types of events, in groups, and the field that chooses among them.
import { caller, can, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox } from "../../lib/forms.js";

/** Every webhook gets this type. */
const GAP = "feed.gap";

/** A group with a `warning` is not part of the API's `*`.
 * @type {{ title: string, scope: Schemas["Scope"], types: Record<string, string>, warning?: string }[]} */
const GROUPS = [
  {
    title: "Products",
    scope: "catalog:read",
    types: {
      "product.created": "Product created",
      "product.updated": "Product changed",
      "product.deleted": "Product deleted",
    },
  },
  {
    title: "Categories",
    scope: "catalog:write",
    types: {
      "category.created": "Category created",
      "category.updated": "Category changed",
      "category.deleted": "Category deleted",
    },
  },
  {
    title: "Markets and languages",
    scope: "catalog:write",
    types: {
      "market.updated": "Market changed",
      "locale.updated": "Language changed",
    },
  },
  {
    title: "Images",
    scope: "catalog:read",
    types: {
      "image.ready": "Image ready",
      "image.failed": "Image failed",
      "image.deleted": "Image deleted",
    },
  },
  {
    title: "Inventory",
    scope: "stock:read",
    types: {
      "stock.available": "In stock",
      "stock.low": "Low stock",
      "stock.backorder": "On backorder",
      "stock.out": "Sold out",
      "stock.short": "More promised than in stock",
      "reservation.expired": "Reservation expired",
    },
  },
  {
    title: "Incidents",
    scope: "ops",
    types: {
      "incident.opened": "Incident opened",
      "incident.mitigation_started": "Mitigation started",
      "incident.mitigation_ended": "Mitigation ended",
      "incident.resolved": "Incident resolved",
    },
  },
  {
    title: "Jobs",
    scope: "jobs:read",
    types: { "job.dead": "Job failed for good" },
  },
  {
    title: "Orders",
    scope: "stock:read",
    types: {
      "order.confirmed": "Order paid",
      "order.fulfilled": "Order shipped",
      "order.canceled": "Order canceled",
      "order.returned": "Order returned",
      "order.updated": "Order changed otherwise",
    },
    warning: "For emails and refunds. Every sale sends at least two.",
  },
  {
    title: "Quantities",
    scope: "stock:read",
    types: { "quantity.changed": "Quantity changed" },
    warning: "For marketplaces. Even carts send it, so expect many.",
  },
  {
    title: "Job notifications",
    scope: "jobs:enqueue",
    types: {
      "job.completed": "Job completed",
      "job.cancelled": "Job canceled",
    },
    warning: "Only for jobs that ask to notify, and that you can read.",
  },
];

/** @type {Record<string, string>} */
const LABELS = Object.assign(
  { [GAP]: "Events were missed", "webhook.test": "Test event" },
  ...GROUPS.map(({ types }) => types),
);

/** @param {string} type */
export const labelOf = (type) => LABELS[type] ?? type;

/** Dead letters need a key for all queues. Notifications are for producers and administrators.
 * @param {(typeof GROUPS)[number]} group */
function isAllowed({ scope }) {
  if (scope === "jobs:read") return can(scope) && !caller?.queues;
  if (scope === "jobs:enqueue") return can(scope) || can("jobs:admin");
  return can(scope);
}

/** Tells whether the key may manage a webhook with these types. @param {string[]} types */
export const mayManage = (types) =>
  can("webhooks:admin") &&
  GROUPS.every(
    (group) => isAllowed(group) || !types.some((type) => type in group.types),
  );

/** Names each complete group, and the other types singly. @param {string[]} types */
export function summaryOf(types) {
  const complete = GROUPS.filter((group) =>
    Object.keys(group.types).every((type) => types.includes(type)),
  );
  const rest = types.filter(
    (type) => type !== GAP && !complete.some((group) => type in group.types),
  );
  const omitted = GROUPS.filter((group) => !complete.includes(group));
  if (omitted.length === 0) return ["All events"];
  if (rest.length === 0 && omitted.every(({ warning }) => warning)) {
    const names = omitted.map(({ title }) => title.toLowerCase());
    return [`All events except ${new Intl.ListFormat("en").format(names)}`];
  }
  return [...complete.map(({ title }) => title), ...rest.map(labelOf)];
}

/** @param {(typeof GROUPS)[number]} group @param {string[]} chosen */
function groupBoxes({ title, types, warning }, chosen) {
  const rows = Object.entries(types).map(([value, label]) =>
    checkbox(label, { value, title: value, checked: chosen.includes(value) }),
  );
  const element = h(
    "div",
    { role: "group", "aria-label": title },
    checkbox(h("strong", {}, title), {}),
    rows,
    warning && h("small", { class: "muted" }, warning),
  );
  const [all, ...boxes] = element.querySelectorAll("input");
  function update() {
    all.checked = boxes.every((box) => box.checked);
    all.indeterminate = !all.checked && boxes.some((box) => box.checked);
  }
  element.onchange = ({ target }) => {
    if (target === all) for (const box of boxes) box.checked = all.checked;
    update();
  };
  update();
  return { element, boxes };
}

/** Creates the checkboxes for the types that the key may choose. @param {string[]} chosen */
export function eventPicker(chosen) {
  const groups = GROUPS.filter(isAllowed).map((group) =>
    groupBoxes(group, chosen),
  );
  const element = h(
    "fieldset",
    { name: "types", class: "field" },
    h("legend", {}, "Events to send"),
    h(
      "div",
      { class: "event-groups" },
      groups.map((group) => group.element),
    ),
    groups.length < GROUPS.length &&
      h(
        "small",
        { class: "muted" },
        "To send other events, sign in with an API key that can read their data.",
      ),
  );
  function read() {
    const checked = groups
      .flatMap(({ boxes }) => boxes)
      .filter((box) => box.checked);
    const types = checked.map((box) => box.value);
    if (types.length > 0) return types;
    throw new Problem(422, {
      errors: [{ pointer: "/types", message: "Select at least one event." }],
    });
  }
  return { element, read };
}
