// The actions on the product page. Each one applies to all variants.
import { api, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { formDialog } from "../../lib/forms.js";
import { go, href } from "../../lib/router.js";
import { button, linkButton, toast } from "../../lib/ui.js";
import { loadGroup, someOf, unitsToWriteOff, variantName } from "./group.js";

/** @param {View} view @param {import("./group.js").Group} group @param {Schemas["Product"]} product The variant that the page shows. */
export function productActions(view, { slug, variants }, { id, name, sku }) {
  const statuses = new Set(variants.map(({ product }) => product.status));
  const all =
    variants.length > 1
      ? `All ${plural(variants.length, "variant")} (${someOf(variants.map(({ product }) => variantName(product)))})`
      : sku;

  /** @param {Schemas["Status"]} status @param {string} message */
  async function setStatus(status, message) {
    const change = { body: { status }, ifMatch: "*" };
    if (slug)
      await api.patch("/v1/groups/{slug}", { path: { slug }, ...change });
    else await api.patch("/v1/products/{id}", { path: { id }, ...change });
    toast(message);
    view.reload();
  }

  /** New images change the revision all the time, so this compares the variants with those that the dialog has named.
   * @returns {Promise<void>} */
  async function deleteAll(attempts = 5) {
    const current = await loadGroup(id);
    const idsOf = (/** @type {typeof variants} */ all) =>
      all
        .map(({ product }) => product.id)
        .sort()
        .join();
    const changed = new Problem(412, {
      detail:
        "Someone else has changed this product. Reload the page and try again.",
    });
    if (idsOf(current.variants) !== idsOf(variants)) throw changed;
    try {
      if (current.slug)
        await api.delete("/v1/groups/{slug}", {
          path: { slug: current.slug },
          ifMatch: `"${current.revision}"`,
        });
      else
        await api.delete("/v1/products/{id}", { path: { id }, ifMatch: "*" });
    } catch (error) {
      if (error instanceof Problem && error.kind === "stock-reserved")
        error.message = `${Object(error.details).sku} is in a customer’s cart, so nothing was deleted. Archive the product now, and delete it later.`;
      if (error instanceof Problem && error.kind === "stock-unshipped")
        error.message = `${Object(error.details).sku} has orders that are not shipped, so nothing was deleted. Ship or cancel them in Inventory, or archive the product.`;
      if (hasStatus(error, 412) && attempts > 1) return deleteAll(attempts - 1);
      throw hasStatus(error, 412) ? changed : error;
    }
    toast("Product deleted");
    go(["catalog"]);
  }

  /** @param {string} action @param {() => unknown} submit @param {() => string | Promise<string>} explain */
  const confirmed = (action, submit, explain) =>
    button(
      action,
      async () =>
        formDialog(
          {
            title: `${action} ${name}?`,
            action,
            danger: action !== "Publish",
            submit,
          },
          h("p", {}, await explain()),
        ),
      { kind: action === "Delete" ? "danger" : undefined },
    );
  return [
    confirmed(
      "Delete",
      () => deleteAll(),
      async () =>
        `${all} will be deleted, including the images, and ${(await unitsToWriteOff(variants)) ?? "any stock"} will be written off. This cannot be undone. If you only want to stop selling it, archive the product instead.`,
    ),
    (statuses.has("active") || statuses.has("draft")) &&
      confirmed(
        "Archive",
        () => setStatus("archived", "Product archived"),
        () =>
          `${all} will be hidden from customers and can no longer be sold. You can publish the product again at any time.`,
      ),
    (statuses.has("archived") || statuses.has("draft")) &&
      confirmed(
        "Publish",
        () => setStatus("active", "Product published"),
        () => `${all} will be visible to customers.`,
      ),
    linkButton("Duplicate", href(["catalog", "new"], { from: id })),
    linkButton("Edit", href(["catalog", id, "edit"]), { kind: "primary" }),
  ];
}
