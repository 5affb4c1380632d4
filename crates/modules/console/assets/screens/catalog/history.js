// A product's history, below its form or in place of a deleted product.
import { api, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { card, page, paged } from "../../lib/ui.js";
import { describeChange, kindName } from "../activity/changes.js";
import { undoButton, undoneBadge } from "../activity/undo.js";
import { lastVisit } from "./frame.js";

/** @typedef {import("../categories/model.js").Tree} Tree */

/** @param {string} product @param {Query} query @param {AbortSignal} signal */
const loadHistory = (product, query, signal) =>
  api.get("/v1/products/{product}/history", {
    path: { product },
    query,
    signal,
  });

/** @param {View} view @param {string} id @param {Tree} tree */
export function historyCard(view, id, tree, { isDeleted = false } = {}) {
  /** Undoing a creation would delete the product, which has its own button. @param {Schemas["HistoryEntry"]} entry */
  const canUndo = ({ kind, fields }) =>
    isDeleted
      ? kind === "deleted"
      : kind === "updated" &&
        fields.some(
          ({ field, before, after }) =>
            field !== "images" || Object(before).length > Object(after).length,
        );
  /** @param {Schemas["HistoryEntry"]} entry */
  const item = (entry) =>
    h(
      "li",
      {},
      h(
        "div",
        {},
        h("strong", {}, entry.author_name),
        h("small", { class: "muted" }, dateTime(entry.changed_at)),
        entry.action_kind !== "edit" &&
          h(
            "a",
            { href: href(["activity", entry.action_id]) },
            `See the ${kindName(entry.action_kind).toLowerCase()}`,
          ),
      ),
      h("div", { class: "grow" }, describeChange(entry, tree)),
      undoneBadge(entry.undone),
      canUndo(entry) &&
        !entry.undone?.completely &&
        undoButton(view, tree, {
          actionId: entry.action_id,
          productIds: [id],
          isDeletion: isDeleted,
          small: true,
        }),
    );
  return card(
    { title: "History" },
    paged(view, {
      load: (cursor, signal) => loadHistory(id, { cursor, limit: 10 }, signal),
      render: ({ items }) =>
        items.length > 0
          ? h("ol", { class: "list history" }, items.map(item))
          : h("p", { class: "muted" }, "No recorded changes."),
    }),
  );
}

/** Fails with 404 if the history does not know the product either. @param {View} view @param {string} id @param {Tree} tree */
export async function deletedProduct(view, id, tree) {
  const { items } = await loadHistory(id, { limit: 1 }, view.signal);
  if (items.length === 0) throw new Problem(404, {});
  return page(
    {
      title: items[0].name,
      subtitle:
        "This product was deleted. A product can be restored for 30 days after its deletion.",
      back: ["Catalog", lastVisit.url],
    },
    historyCard(view, id, tree, { isDeleted: true }),
  );
}
