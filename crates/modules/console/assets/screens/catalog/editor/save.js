// Saves the draft with one request, and leads each refusal back to the control that can resolve it.
import { api, etagOf, Problem, unlessMissing } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { formDialog } from "../../../lib/forms.js";
import { shop } from "../../../lib/shop.js";
import {
  loadProduct,
  someOf,
  unitsToWriteOff,
  variantName,
} from "../product.js";
import { mayOverwrite } from "./conflict.js";
import { cellLabel, inMarket, parseCell } from "./draft.js";
import { toRequest } from "./request.js";
import { mayEndSales } from "./sales.js";
import { hasVariants } from "./variants.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./request.js").Entry} Entry */
/** @typedef {import("./request.js").Mistake} Mistake */
/** @typedef {import("./request.js").Request} Request */
/** @typedef {import("../product.js").Product} Product */

/** Returns a function that saves, and resolves to the saved product, or to `undefined` if the user has returned to the form.
 * @param {Draft} draft @param {import("./request.js").Editors} editors @param {(row: import("./draft.js").Row, cell: string) => void} reveal */
export function saver(draft, editors, reveal) {
  /** Whether an earlier request may have been saved although it failed. Other SKUs would then create the product twice. */
  let isUnknown = false;

  /** @param {Mistake[]} mistakes */
  function invalid(mistakes) {
    /** Returns the row of a mistake, unless a control for all variants shows it. @param {Mistake} mistake */
    function rowOf({ row, cell }) {
      const isShared =
        !/^(sku|barcode|quantity)/.test(cell) &&
        draft.common(cell) !== undefined;
      return hasVariants(draft) && !isShared ? row : undefined;
    }
    const first = mistakes.find(
      (mistake) => rowOf(mistake) || parseCell(mistake.cell).market,
    );
    if (first?.row) reveal(first.row, first.cell);
    const errors = mistakes.map((mistake) => {
      const { cell, message } = mistake;
      const row = rowOf(mistake);
      const name = row ? `row/${row.key}/${cell}` : cell;
      const label = cellLabel(cell);
      // A cell on another page of the table, or in another market, is named in the summary.
      const hasControl = document.getElementsByName(name).length > 0;
      return {
        pointer: `/${hasControl ? name : row ? `${label} of ${draft.label(row)}` : label}`,
        message,
      };
    });
    return new Problem(422, {
      errors: [
        ...new Map(errors.map((error) => [error.pointer, error])).values(),
      ].slice(0, 50),
    });
  }

  /** @param {Product | undefined} current The version to change. @param {Request} request @param {string} actionKey
   * @param {true} [force] Confirms the end of a running sale. @returns {Promise<Product | undefined>} */
  async function send(current, request, actionKey, force) {
    const { body, entries } = bodyOf(draft, current, request);
    try {
      if (!current) return await api.post("/v1/products", { body, actionKey });
      return await api.patch("/v1/products/{product}", {
        path: { product: current.id },
        query: { force },
        body,
        ifMatch: etagOf(current),
        actionKey,
      });
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      isUnknown ||=
        error.status === 0 || error.status === 408 || error.status >= 500;
      const lacksPart = error.errors.some(({ pointer }) =>
        /^\/(variants\/\d+\/id|remove_(variants|images)\/\d+)$/.test(pointer),
      );
      if (
        draft.stored &&
        (error.status === 412 || error.status === 404 || lacksPart)
      ) {
        const latest = await reload(draft.stored);
        // Otherwise the same request would fail again.
        if (etagOf(latest) === etagOf(current ?? {})) throw error;
        return (await mayOverwrite(draft.stored, latest, request))
          ? send(latest, request, actionKey)
          : undefined;
      }
      if (error.kind === "sale-running")
        return (await mayEndSales(error))
          ? send(current, request, actionKey, true)
          : undefined;
      const mistakes = mistakesOf(error, draft, entries, isUnknown);
      const isProposalTaken =
        error.kind === "sku-taken" && !mistakes[0].row?.hasOwnSku;
      if (isProposalTaken && !current && !isUnknown && draft.skuNumber < 20) {
        draft.skuNumber++;
        draft.changed("cells");
        return send(current, toRequest(draft, editors), actionKey);
      }
      throw mistakes.length > 0 ? invalid(mistakes) : error;
    }
  }

  /** @param {string} actionKey */
  return async function save(actionKey) {
    const request = toRequest(draft, editors);
    if (request.mistakes.length > 0) throw invalid(request.mistakes);
    if (!(await mayRemove(draft))) return undefined;
    return send(draft.stored, request, actionKey);
  };
}

/** Returns the body with the entries of its variants. It leaves out those that are unchanged, or that someone else has deleted.
 * @param {Draft} draft @param {Product | undefined} current @param {Request} request @returns {{ body: any, entries: Entry[] }} */
export function bodyOf(draft, current, request) {
  const versions = new Map(
    current?.variants.map(({ id, version }) => [id, version]),
  );
  const entries = request.entries.filter(
    ({ row: { stored }, patch }) =>
      !stored || (versions.has(stored.id) && Object.keys(patch).length > 0),
  );
  const variants = entries.map(({ row: { stored }, patch }) =>
    stored
      ? { id: stored.id, version: versions.get(stored.id), ...patch }
      : patch,
  );
  const removed = removedOf(draft)
    .map(({ id }) => id)
    .filter((id) => versions.has(id));
  const images = draft.removedImages
    .map(({ id }) => id)
    .filter((id) => current?.images.some((image) => image.id === id));
  const body = { ...request.patch };
  if (variants.length > 0) body.variants = variants;
  if (removed.length > 0) body.remove_variants = removed;
  if (images.length > 0) body.remove_images = images;
  // The server refuses the amounts if the shop has got another currency since the form was opened.
  if (!current) body.currency = shop.currency;
  return { body, entries };
}

/** @param {Product} product */
async function reload({ id }) {
  const latest = await unlessMissing(loadProduct(id));
  if (latest) return latest;
  throw new Problem(404, {
    detail:
      "Someone else has deleted this product, so your changes cannot be saved.",
  });
}

/** @param {Draft} draft */
const removedOf = (draft) =>
  draft.rows.flatMap(({ isRemoved, stored }) => (isRemoved && stored) || []);

/** @param {Draft} draft */
async function mayRemove(draft) {
  const { stored, removedImages } = draft;
  const removed = removedOf(draft);
  const counts = [
    removed.length > 0 && plural(removed.length, "variant"),
    removedImages.length > 0 && plural(removedImages.length, "image"),
  ].filter(Boolean);
  if (!stored || counts.length === 0) return true;
  const units = await unitsToWriteOff(removed);
  return formDialog(
    {
      title: `Delete ${counts.join(" and ")}?`,
      action: "Delete and save",
      danger: true,
      submit() {},
    },
    h(
      "p",
      {},
      removed.length > 0 && [
        `Saving deletes ${someOf(removed.map((variant) => variantName(stored, variant)))}`,
        units ? `, and writes off ${units}. ` : ", with any stock. ",
        "The history can bring back a variant and its stock. ",
      ],
      removedImages.length > 0 &&
        "The history can bring back an image for 30 days.",
    ),
  );
}

/** Finds the cells that a refusal is about.
 * @param {Problem} error @param {Draft} draft @param {Entry[]} entries @param {boolean} isUnknown @returns {Mistake[]} */
function mistakesOf(error, draft, entries, isUnknown) {
  const { sku, stock, held } = /** @type {Record<string, any>} */ (
    error.details
  );
  const earlier = isUnknown
    ? ". Your earlier attempt may have been saved: look for it in the catalog"
    : "";
  const withSku = (/** @type {string} */ sku) =>
    entries.findLast(({ after }) => after.sku === sku);
  if (error.kind === "slug-taken")
    return [{ cell: "slug", message: `belongs to another product${earlier}` }];
  if (error.kind === "sku-taken")
    return [
      {
        row: withSku(sku)?.row,
        cell: "sku",
        message: `is already in use${earlier}`,
      },
    ];
  if (error.kind === "stock-reserved")
    error.message = `${sku} has ${plural(held, "unit")} in customers’ carts, so it cannot be deleted or get another SKU yet. Nothing was saved.`;
  if (error.kind === "stock-unshipped")
    error.message = `${sku} has orders that are not shipped, so it cannot be deleted yet. Ship or cancel them in Inventory. Nothing was saved.`;
  if (error.kind === "options-taken")
    error.message = `${sku ?? "Another variant"} has these option values already.`;
  if (error.kind === "stock-changed")
    return stock.flatMap(
      (/** @type {{ sku: string, on_hand: number }} */ { sku, on_hand }) => {
        const { row, patch } = withSku(sku) ?? {};
        const location = patch?.stock?.location;
        if (!row || !location) return [];
        const message = `changed from ${number(row.expected[location] ?? 0)} to ${number(on_hand)} while you were editing. Check it and save again.`;
        row.expected[location] = on_hand;
        return [{ row, cell: `quantity/${location}`, message }];
      },
    );
  return error.errors.map(({ pointer, message }) => {
    const [, index, market, path] =
      /^\/variants\/(\d+)\/(?:markets\/([^/]+)\/)?(.*)/.exec(pointer) ?? [];
    if (index) {
      const { row, patch } = entries[Number(index)];
      const cell = path.startsWith("stock")
        ? `quantity/${patch.stock?.location}`
        : inMarket(path.replace(/^sale\//, "sale_"), market);
      return { row, cell, message };
    }
    if (!pointer.startsWith("/categories"))
      return { cell: pointer.slice(1), message };
    return { cell: "category", message };
  });
}
