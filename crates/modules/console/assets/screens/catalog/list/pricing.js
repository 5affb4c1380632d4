// The arithmetic of price changes. Amounts are in minor units, and percentages in hundredths: 2000 is 20 %.

/** Adds a percentage, which can be negative, and rounds half up. Floating point would round some halves down.
 * @param {number} amount @param {number} percentage */
export const addPercentage = (amount, percentage) =>
  Number((BigInt(amount) * BigInt(10_000 + percentage) + 5000n) / 10_000n);

/** Discounts the regular price, so a second sale replaces the first. A price that this does not reduce gets no sale.
 * @param {number} regularPrice @param {number} percentage @param {{ starts_at: string | null, ends_at: string | null }} dates */
export function discounted(regularPrice, percentage, dates) {
  const price = addPercentage(regularPrice, -percentage);
  return price < regularPrice ? { price, ...dates } : null;
}
