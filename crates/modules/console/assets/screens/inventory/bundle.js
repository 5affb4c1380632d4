// The contents of a bundle.
import { api, etagOf, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { formDialog } from "../../lib/forms.js";
import { card, table, toast } from "../../lib/ui.js";
import { lineList } from "./lines.js";
import { availableUnits, item, levelBadge, titleOf } from "./parts.js";
import { variantOrder } from "./sorting.js";

const MAX_COMPONENTS = 16;

/** @typedef {{ stock: Schemas["Stock"], quantity: number }} Component */

/** @param {{ sku: string, quantity: number }[] | undefined} components @param {AbortSignal} signal @returns {Promise<Component[]>} */
export async function readComponents(components = [], signal) {
  const all = await Promise.all(
    components.map(async ({ sku, quantity }) => ({
      sku,
      quantity,
      stock: await api.get("/v1/stock/{sku}", { path: { sku }, signal }),
    })),
  );
  return all.sort(await variantOrder(all, signal));
}

/** @param {Component[]} components */
export function componentCard(components) {
  /** @type {Columns<Component>} */
  const columns = [
    {
      title: "Product",
      kind: "wide",
      cell: ({ stock }) => item(stock, { link: true }),
    },
    {
      title: "In each bundle",
      kind: "number",
      cell: ({ quantity }) => number(quantity),
    },
    {
      title: "Available",
      kind: "number",
      cell: ({ stock }) => availableUnits(stock),
    },
    { title: "Level", kind: "number", cell: ({ stock }) => levelBadge(stock) },
  ];
  return card(
    {
      title: "Contents",
      subtitle:
        "A bundle has no stock of its own. Each sale takes these units.",
    },
    table(columns, components),
  );
}

/** @param {View} view @param {Schemas["Stock"]} bundle @param {string} id The id of its variant. */
export async function editBundle(view, bundle, id) {
  const read = () =>
    api.get("/v1/variants/{id}", { path: { id }, signal: view.signal });
  let seen = (await read()).components ?? [];
  const lines = lineList(view, {
    quantityLabel: "In each bundle",
    min: 1,
    whenEmpty:
      "Without contents, this is an ordinary product with its own stock.",
    describe: ({ stock }) => `${availableUnits(stock)} available`,
    refuse: (stock) =>
      stock.sku === bundle.sku && "A bundle cannot contain itself.",
  });
  for (const { stock, quantity } of (
    await readComponents(seen, view.signal)
  ).reverse())
    lines.add(stock, quantity);

  async function submit() {
    const components = (await lines.checked()).map((line) => ({
      sku: line.stock.sku,
      quantity: line.quantity(),
    }));
    if (components.length > MAX_COMPONENTS)
      throw new Problem(422, {
        detail: `A bundle can contain ${MAX_COMPONENTS} different variants.`,
      });
    // Changes to other fields of the variant are no conflict.
    const variant = await read();
    if (JSON.stringify(variant.components ?? []) !== JSON.stringify(seen)) {
      seen = variant.components ?? [];
      const theirs =
        seen.map(({ sku, quantity }) => `${quantity} × ${sku}`).join(", ") ||
        "nothing";
      throw new Problem(412, {
        detail: `The contents were changed to ${theirs} in the meantime. Save again to replace them with yours.`,
      });
    }
    await api.patch("/v1/variants/{id}", {
      path: { id },
      body: { components },
      ifMatch: etagOf(variant),
    });
    toast("Bundle saved");
  }
  const isSaved = await formDialog(
    {
      title: `Contents of ${titleOf(bundle)}`,
      action: "Save",
      wide: true,
      submit,
    },
    h(
      "p",
      { class: "muted" },
      "Selling this product takes units of the products below.",
    ),
    lines.element,
  );
  if (isSaved) view.reload();
}
