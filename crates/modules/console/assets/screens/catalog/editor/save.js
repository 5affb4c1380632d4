// Saves the draft with one request, and leads each refusal back to the control that can resolve it.
import { api, hasStatus, Problem } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { formDialog } from "../../../lib/forms.js";
import {
  loadGroup,
  loadSlug,
  someOf,
  unitsToWriteOff,
  unlessMissing,
  variantName,
} from "../group.js";
import { mayOverwrite } from "./conflict.js";
import { LABELS } from "./draft.js";
import { toRequest, unshare } from "./request.js";
import { hasVariants } from "./variants.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./request.js").Entry} Entry */
/** @typedef {import("./request.js").Mistake} Mistake */
/** @typedef {import("../group.js").Group} Group */

/** Numbers the proposed slug until no other product has it or had it. @param {Draft} draft */
export async function proposeUnusedSlug(draft) {
  const { name } = draft.kept[0].cells;
  const stem = draft.slug.slice(0, draft.slug.length - draft.slugSuffix.length);
  for (let n = 1; n <= 20 && stem && !draft.hasOwnSlug; n++) {
    const suffix = n === 1 ? "" : `-${n}`;
    if (
      await unlessMissing(
        api.get("/v1/groups/{slug}", { path: { slug: stem + suffix } }),
      )
    )
      continue;
    if (name !== draft.kept[0].cells.name) return;
    draft.slugSuffix = suffix;
    return draft.changed("cells");
  }
}

/** Returns a function that saves, and resolves to the saved group, or to `undefined` if the user has returned to the form.
 * @param {Draft} draft @param {Group | undefined} base What the form was filled from, unless the product is new.
 * @param {import("./request.js").Editors} editors @param {(row: import("./draft.js").Row, cell: string) => void} reveal */
export function saver(draft, base, editors, reveal) {
  /** Whether an earlier request may have been saved although it failed. Another slug would then create the product twice. */
  let isUnknown = false;

  /** @param {Mistake[]} mistakes */
  function invalid(mistakes) {
    const isShared = (/** @type {Mistake} */ { cell }) =>
      !hasVariants(draft) ||
      !/^(sku|barcode|quantity|regular_price|sale_|cost|weight_grams)/.test(
        cell,
      ) ||
      (!/^(sku|barcode|quantity)/.test(cell) &&
        draft.common(cell) !== undefined);
    const first = mistakes.find((mistake) => !isShared(mistake));
    if (first) reveal(first.row, first.cell);
    const errors = mistakes.map((mistake) => {
      const { row, cell, message } = mistake;
      const name = isShared(mistake) ? cell : `row/${row.key}/${cell}`;
      const label = LABELS[cell.split("/")[0]] ?? cell;
      // A cell on another page of the table is named in the summary.
      const hasControl = document.getElementsByName(name).length > 0;
      return {
        pointer: `/${hasControl ? name : isShared(mistake) ? label : `${label} of ${draft.label(row)}`}`,
        message,
      };
    });
    return new Problem(422, {
      errors: [
        ...new Map(errors.map((error) => [error.pointer, error])).values(),
      ].slice(0, 50),
    });
  }

  /** @param {Group | undefined} current @param {ReturnType<typeof toRequest>} request @returns {Promise<Schemas["Group"] | undefined>} */
  async function put(current, request) {
    const ids = new Set(current?.variants.map(({ product }) => product.id));
    const entries = request.entries.filter(
      ({ variant }) => !variant.id || ids.has(variant.id),
    );
    const slug = current?.slug ?? draft.slug;
    const version =
      current && !current.slug
        ? current.variants[0].product.version
        : undefined;
    const isRenamed = current?.slug && base?.slug && draft.slug !== base.slug;
    const body = {
      shared: { ...request.shared, ...(isRenamed && { slug: draft.slug }) },
      variants: entries.map(({ variant }) => ({
        ...variant,
        version: variant.id ? version : undefined,
      })),
      remove: removedOf(draft)
        .map(({ product }) => product.id)
        .filter((id) => ids.has(id)),
    };
    try {
      return await api.put("/v1/groups/{slug}", {
        path: { slug },
        body,
        ifMatch: current?.revision && `"${current.revision}"`,
      });
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      isUnknown ||=
        error.status === 0 || error.status === 408 || error.status >= 500;
      if (base && (error.status === 412 || error.status === 404)) {
        const latest = await reload(base);
        const known = new Set(base.variants.map(({ product }) => product.id));
        if (latest.variants.some(({ product }) => !known.has(product.id)))
          unshare(request);
        return (await mayOverwrite(base, latest, request.entries))
          ? put(latest, request)
          : undefined;
      }
      const mistakes = mistakesOf(error, entries, isUnknown);
      const isProposalTaken =
        error.kind === "sku-taken" && !mistakes[0].row.hasOwnSku;
      if (isProposalTaken && !base && !isUnknown && draft.skuNumber < 20) {
        draft.skuNumber++;
        draft.changed("cells");
        return put(current, toRequest(draft, editors));
      }
      throw mistakes.length > 0 ? invalid(mistakes) : error;
    }
  }

  return async function save() {
    if (!isUnknown) await proposeUnusedSlug(draft);
    const request = toRequest(draft, editors);
    if (!/^(?=.*[\p{L}\p{N}])[\p{L}\p{N}\p{M}\u200c_.~-]+$/u.test(draft.slug))
      request.mistakes.push({
        row: draft.kept[0],
        cell: "slug",
        message: "must consist of letters, digits and hyphens",
      });
    if (request.mistakes.length > 0) throw invalid(request.mistakes);
    return (await mayRemove(draft)) ? put(base, request) : undefined;
  };
}

/** Finds the product again, also if it was renamed or has lost its first variant. @param {Group} base */
async function reload({ slug, variants }) {
  const latest =
    (slug && (await unlessMissing(loadSlug(slug)))) ||
    (await unlessMissing(loadGroup(variants[0].product.id)));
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
  const removed = removedOf(draft);
  if (removed.length === 0) return true;
  const units = await unitsToWriteOff(removed);
  return formDialog(
    {
      title: `Delete ${plural(removed.length, "variant")}?`,
      action: "Delete and save",
      danger: true,
      submit() {},
    },
    h(
      "p",
      {},
      `Saving deletes ${someOf(removed.map(({ product }) => variantName(product)))}`,
      units ? `, and writes off ${units}.` : ", with any stock.",
      " This cannot be undone.",
    ),
  );
}

/** Finds the cells that a refusal is about. @param {Problem} error @param {Entry[]} entries @param {boolean} isUnknown @returns {Mistake[]} */
function mistakesOf(error, entries, isUnknown) {
  const { sku, stock, held } = /** @type {Record<string, any>} */ (
    error.details
  );
  const earlier = isUnknown
    ? ". Your earlier attempt may have been saved: look for it in the catalog"
    : "";
  const withSku = (/** @type {string} */ sku) =>
    entries.findLast(({ after }) => after.sku.normalize() === sku);
  const [{ row: first }] = entries;
  if (hasStatus(error, 428))
    return [
      {
        row: first,
        cell: "slug",
        message: `belongs to another product${earlier}`,
      },
    ];
  if (error.kind === "sku-taken")
    return [
      {
        row: withSku(sku)?.row ?? first,
        cell: "sku",
        message: `is already in use${earlier}`,
      },
    ];
  if (error.kind === "stock-reserved")
    error.message = `${sku} has ${plural(held, "unit")} in customers’ carts, so it cannot be deleted or get another SKU yet. Nothing was saved.`;
  if (error.kind === "stock-unshipped")
    error.message = `${sku} has orders that are not shipped, so it cannot be deleted yet. Ship or cancel them in Inventory. Nothing was saved.`;
  if (error.kind === "options-taken")
    error.message = `${sku ?? "Another variant"} has these option values already. To swap two values, save one under a temporary name first.`;
  if (error.kind === "stock-changed")
    return stock.flatMap(
      (/** @type {{ sku: string, on_hand: number }} */ { sku, on_hand }) => {
        const { row, variant } = withSku(sku) ?? {};
        const location = variant?.stock?.location;
        if (!row || !location) return [];
        const message = `changed from ${number(row.expected[location] ?? 0)} to ${number(on_hand)} while you were editing. Check it and save again.`;
        row.expected[location] = on_hand;
        return [{ row, cell: `quantity/${location}`, message }];
      },
    );
  return error.errors.map(({ pointer, message }) => {
    const [, index, path = pointer.slice(1)] =
      /^\/(?:shared|variants\/(\d+)(?:\/product)?)\/(.*)/.exec(pointer) ?? [];
    const { row, variant } = entries[Number(index ?? 0)];
    if (path.startsWith("stock"))
      return { row, cell: `quantity/${variant.stock?.location}`, message };
    return { row, cell: path.replace(/^sale\//, "sale_"), message };
  });
}
