// The first steps in a shop that has no products yet.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { downloaded, href } from "../../lib/router.js";
import { button, card, empty, linkButton } from "../../lib/ui.js";

/** Tells whether the shop has no product that the caller can see. @param {AbortSignal} signal */
export async function isShopEmpty(signal) {
  const route = can("catalog:write") ? "/v1/variants" : "/v1/stock";
  const { items, next_cursor } = await api.get(route, {
    query: { limit: 1 },
    signal,
  });
  return items.length === 0 && !next_cursor;
}

/** @param {View} view */
export function firstSteps(view) {
  if (!can("catalog:write"))
    return card(
      {},
      empty({
        icon: "catalog",
        title: "Nothing is for sale yet",
        text: "Products appear here once they are published. Until then, you can find one under Inventory by its exact SKU.",
      }),
    );
  async function importFile() {
    const { importDialog } = await downloaded(import("../catalog/import.js"));
    if (!view.signal.aborted)
      importDialog(() => view.signal.aborted || view.reload());
  }
  const steps = [
    {
      title: "Add your products",
      text: "Create one with its sizes, prices and images, or import a file from Shopify, WooCommerce or a spreadsheet.",
      actions: [
        button("Import a file", importFile, { icon: "upload" }),
        linkButton("Add a product", href(["catalog", "new"]), {
          kind: "primary",
          icon: "plus",
        }),
      ],
    },
    {
      title: "Arrange your menu",
      text: "Categories group your products, and become your shop’s menu.",
      actions: linkButton("Set up categories", href(["categories"])),
    },
    can("ops") && {
      title: "Invite your team",
      text: "Each person gets their own password and role, so you can see who changed what.",
      actions: linkButton("Invite people", href(["people"])),
    },
    {
      title: "Connect your storefront",
      text: "Your website gets its products and stock from this server. Your developer can start here.",
      actions: linkButton("Read about the API", "docs"),
    },
  ].filter((step) => step !== false);
  return card(
    { title: "First steps", subtitle: "Your shop has no products yet." },
    h(
      "ol",
      { class: "list first-steps" },
      steps.map(({ title, text, actions }, index) =>
        h(
          "li",
          {},
          h("span", { class: "marker", "aria-hidden": "true" }, index + 1),
          h(
            "div",
            { class: "grow" },
            h("strong", {}, title),
            h("p", { class: "muted" }, text),
          ),
          h("div", { class: "row" }, actions),
        ),
      ),
    ),
  );
}
