// Writes absolute values, and only over the values that the merchant has seen. So repeating a write is safe, and nobody's change is lost.
import {
  api,
  caller,
  etagOf,
  hasStatus,
  Problem,
  send,
} from "../../../lib/api.js";
import { loadProduct } from "../product.js";
import { isSameSale } from "../sale.js";

/** @typedef {import("../product.js").Item} Item */
/** @typedef {import("../product.js").Variant} Variant */
/** @typedef {Record<string, any>} Fields */
/** @typedef {{ product: Item, variant: Variant, fields: Fields }} Change New fields for a variant. */
/** @typedef {{ sku: string, location: string, on_hand: number, expected: number }} Count */

const ATTEMPTS = 3;

/** Someone else has changed what a write would replace. */
export class Conflict extends Problem {
  /** @param {Change} change @param {Variant | undefined} current Its variant as it is now, if it still exists. */
  constructor(change, current) {
    super(412, { detail: "Someone else has changed it in the meantime." });
    this.change = change;
    this.current = current;
  }
}

/** Tells whether a variant has these values. @param {Fields} target @param {Fields} fields */
const has = (target, fields) =>
  Object.entries(fields).every(([name, value]) =>
    name === "sale"
      ? isSameSale(target.sale, value)
      : JSON.stringify(target[name]) === JSON.stringify(value),
  );

/** @template {{ product: Item }} T @param {Iterable<T>} changes */
export function byProduct(changes) {
  /** @type {Map<string, T[]>} */
  const lists = new Map();
  for (const change of changes) {
    if (!lists.has(change.product.id)) lists.set(change.product.id, []);
    lists.get(change.product.id)?.push(change);
  }
  return lists;
}

/** After the key was rejected once, the remaining writes fail without a request. */
function requireKey() {
  if (!caller) throw new Problem(401, { detail: "Sign in, and try again." });
}

/** Writes the changes of one product, all or nothing. Someone else's changes to other fields do not matter.
 * @param {Change[]} changes @param {string} actionKey */
export async function writeChanges(changes, actionKey) {
  requireKey();
  const { id } = changes[0].product;
  for (let attempt = 1; ; attempt++) {
    try {
      const current = await loadProduct(id);
      const body = patchFor(current, changes);
      if (Object.keys(body).length > 0)
        await api.patch("/v1/products/{product}", {
          path: { product: id },
          body,
          ifMatch: etagOf(current),
          actionKey,
        });
      return;
    } catch (error) {
      if (hasStatus(error, 404))
        throw new Problem(404, { detail: "It has been deleted." });
      const isRace = hasStatus(error, 412) && !(error instanceof Conflict);
      if (!isRace || attempt === ATTEMPTS) throw error;
    }
  }
}

/** Returns the fields that are left to write, or throws a `Conflict`.
 * @param {import("../product.js").Product} current @param {Change[]} changes */
export function patchFor(current, changes) {
  const stored = new Map(
    current.variants.map((variant) => [variant.id, variant]),
  );
  /** @type {Map<string, Fields>} */
  const variants = new Map();
  for (const change of changes) {
    /** @type {Fields} */
    const seen = change.variant;
    const variant = stored.get(change.variant.id);
    if (!variant) throw new Conflict(change, undefined);
    const entries = Object.entries(change.fields);
    const open = entries.filter(
      ([name, value]) => !has(variant, { [name]: value }),
    );
    if (open.length === 0) continue;
    if (!entries.every(([name]) => has(variant, { [name]: seen[name] })))
      throw new Conflict(change, variant);
    const fields = Object.fromEntries(open);
    const { id, version } = variant;
    variants.set(id, { id, version, ...variants.get(id), ...fields });
  }
  return variants.size > 0 ? { variants: [...variants.values()] } : {};
}

/** Sets the units of a SKU. Returns nothing if that has worked, or else the units that it has instead of the expected ones.
 * Sending the same object again has no second effect. @param {Count} count */
export async function writeCount(count) {
  requireKey();
  const body = new Blob([JSON.stringify(count)], {
    type: "application/x-ndjson",
  });
  const response = await send("post", "/v1/stock-counts", {
    body,
    onceFor: count,
  });
  /** @type {Schemas["CountLine"]} */
  const line = await response
    .text()
    .then((text) => JSON.parse(text.split("\n")[0]))
    .catch(() =>
      Promise.reject(
        new Problem(0, { detail: "The connection was interrupted." }),
      ),
    );
  if ("summary" in line) {
    if (line.error) throw new Problem(line.error.status, line.error);
    return undefined;
  }
  // No quantity is negative, so the warning is `superseded`: an earlier attempt has saved this count, or a more recent one exists.
  if ("warning" in line) return undefined;
  const { reason } = line;
  if (typeof reason === "string" || !("conflict" in reason))
    throw new Problem(409, { detail: describe(reason) });
  // Someone else has set the same units.
  return reason.conflict.on_hand === count.on_hand
    ? undefined
    : reason.conflict.on_hand;
}

/** @param {Schemas["CountReason"]} reason */
function describe(reason) {
  if (reason === "unknown_sku")
    return "It has been deleted, or its SKU has changed.";
  if (reason === "locked")
    return "Someone else is changing its stock. Try again.";
  if (typeof reason === "object" && "invalid" in reason) return reason.invalid;
  return "Its quantity cannot be set here. Change it in Inventory.";
}
