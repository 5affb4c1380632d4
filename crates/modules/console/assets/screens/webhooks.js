// Webhooks at `#/webhooks`, and one with its attempts at `#/webhooks/NAME`.
import { api, can } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { number } from "../lib/format.js";
import { href } from "../lib/router.js";
import { button, card, empty, page, region, table, time } from "../lib/ui.js";
import { create } from "./webhooks/editor.js";
import { summaryOf } from "./webhooks/events.js";
import { healthBadge } from "./webhooks/health.js";
import { webhookPage } from "./webhooks/webhook.js";

/** @type {Columns<Schemas["Webhook"]>} */
const COLUMNS = [
  {
    title: "Webhook",
    kind: "wide",
    cell: ({ name, url }) => [
      h("a", { href: href(["webhooks", name]) }, name),
      h("p", { class: "muted" }, url),
    ],
  },
  { title: "Status", cell: healthBadge },
  {
    title: "Events",
    kind: "wide",
    cell: ({ types }) =>
      h("span", { class: "clamp" }, summaryOf(types).join(", ")),
  },
  { title: "Waiting", kind: "number", cell: ({ backlog }) => number(backlog) },
  {
    title: "Last error",
    kind: "wide",
    cell: ({ last_error: error }) =>
      error
        ? [
            h("span", { class: "clamp" }, error.message),
            h("p", { class: "muted" }, time(error.time)),
          ]
        : "–",
  },
];

/** @param {View} view */
export function render(view) {
  if (view.path[0]) return webhookPage(view, view.path[0]);
  const actions =
    can("webhooks:admin") &&
    button("Add webhook", () => create(view), {
      kind: "primary",
      icon: "plus",
    });
  const none = card(
    {},
    empty({
      icon: "webhooks",
      title: "No webhooks",
      text: "A webhook calls your URL when a product changes, a SKU sells out or a job fails.",
    }),
  );
  return page(
    {
      title: "Webhooks",
      subtitle: "Tell other services about changes in the shop",
      actions,
    },
    region(view, {
      load: (signal) => api.get("/v1/webhooks", { signal }),
      // A webhook without a window sends to a broker.
      render: ({ items }) =>
        table(
          COLUMNS,
          items.filter(({ window }) => window),
          none,
        ),
      every: 3000,
    }),
  );
}
