// Writes absolute values, and only over the values that the merchant has seen. So repeating a write is safe, and nobody's change is lost.
import {
  api,
  caller,
  etagOf,
  hasStatus,
  Problem,
  send,
} from "../../../lib/api.js";
import { isSameSale } from "../sale.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {Partial<Pick<Product, "regular_price" | "sale" | "status" | "category">>} Fields */
/** @typedef {{ sku: string, location: string, on_hand: number, expected: number }} Count */

const ATTEMPTS = 3;

/** Someone else has changed what a write would replace. */
export class Conflict extends Problem {
  /** @param {Product} current */
  constructor(current) {
    super(412, { detail: "Someone else has changed it in the meantime." });
    this.current = current;
  }
}

/** @param {Product} product @returns {Required<Fields>} */
export const fieldsOf = (product) => ({
  regular_price: product.regular_price,
  sale: product.sale ?? null,
  status: product.status,
  category: product.category,
});

/** Tells whether a product has these values. @param {Product} product @param {Fields} fields */
export const has = (product, fields) =>
  Object.entries(fields).every(([name, value]) =>
    name === "sale"
      ? isSameSale(product.sale, fields.sale)
      : Object(product)[name] === value,
  );

/** After the key was rejected once, the remaining writes fail without a request. */
function requireKey() {
  if (!caller) throw new Problem(401, { detail: "Sign in, and try again." });
}

/** Sets fields of a product, unless they differ from those of `seen`. Changes of other fields do not matter.
 * @param {Product} seen @param {Fields} fields */
export async function writeFields(seen, fields) {
  requireKey();
  const path = { id: seen.id };
  const expected = Object.entries(fieldsOf(seen)).filter(
    ([name]) => name in fields,
  );
  for (let attempt = 1; ; attempt++) {
    try {
      const current = await api.get("/v1/products/{id}", { path });
      if (has(current, fields)) return current;
      if (!has(current, Object.fromEntries(expected)))
        throw new Conflict(current);
      return await api.patch("/v1/products/{id}", {
        path,
        body: fields,
        ifMatch: etagOf(current),
      });
    } catch (error) {
      if (hasStatus(error, 404))
        throw new Problem(404, { detail: "It has been deleted." });
      const isRace = hasStatus(error, 412) && !(error instanceof Conflict);
      if (!isRace || attempt === ATTEMPTS) throw error;
    }
  }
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
