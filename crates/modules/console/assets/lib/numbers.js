// Reads every number that a person types. `<input type=number>` cannot be used, because browsers drop the keys that they do not expect
// there: "19,50" becomes 1950.
import { number } from "./format.js";
import { input, invalid } from "./forms.js";
import { shop, toDecimal } from "./shop.js";

/** The decimal separator of the browser's locale. */
const SEPARATOR = number(0.5, 1).includes(",") ? "," : ".";

/** Creates a control for `integerIn`. @param {string} name @param {import("./dom.js").Attributes} [attributes] */
export const integerInput = (name, attributes) =>
  input(name, { inputmode: "numeric", ...attributes });

/** Creates a control for `amountIn`. @param {string} name @param {import("./dom.js").Attributes} [attributes] */
export const amountInput = (name, attributes) =>
  input(name, { inputmode: "decimal", ...attributes });

/** Reads a whole number. @param {Values} values @param {string} name @param {{ min?: number, max?: number }} [bounds] */
export const integerIn = (values, name, bounds) =>
  parse(name, values[name], 0, bounds);

/** Reads an amount of money, in minor units. @param {Values} values @param {string} name */
export const amountIn = (values, name, places = shop.decimals) =>
  parse(name, values[name], places);

/** Reads a percentage such as "12.5" or "20 %", in hundredths of a percent. @param {Values} values @param {string} name @param {number} max In percent. */
export function percentageIn(values, name, max) {
  const value = parse(name, values[name].replace(/%\s*$/, ""), 2);
  if (value <= max * 100) return value;
  throw invalid(name, `must be at most ${max}`);
}

/** Reads a measurement such as "-5" or "80,5". @param {Values} values @param {string} name */
export function decimalIn(values, name) {
  const places = /[.,](\d{1,6})/.exec(values[name])?.[1].length ?? 1;
  return parse(name, values[name], places, { min: -Infinity }) / 10 ** places;
}

/** Reads an exchange rate such as "0,94". It stays text, because it can have more digits than a number holds.
 * @param {Values} values @param {string} name */
export function rateIn(values, name) {
  const { sign, whole, fraction } = split(name, values[name], 12);
  return `${sign}${whole || 0}.${fraction || 0}`;
}

/** Converts a number such as "80.5" to the value of an input. @param {string} decimal */
export const toLocalDecimal = (decimal) => decimal.replace(".", SEPARATOR);

/** Converts minor units to the value of an input, such as "12.90". @param {number | null | undefined} amount */
export const toMajor = (amount, places = shop.decimals) =>
  amount == null ? "" : toLocalDecimal(toDecimal(amount, places));

/** Parses digits with an optional decimal point or comma, or throws a `Problem` that points to the control.
 * @param {string} name @param {string} text @param {number} places Decimal places; the result is in units of the last one.
 * @param {{ min?: number, max?: number }} [bounds] */
function parse(name, text, places, { min = 0, max = Infinity } = {}) {
  const { sign, whole, fraction } = split(name, text, places);
  const value = Number(sign + whole + fraction.padEnd(places, "0"));
  if (!Number.isSafeInteger(value)) throw invalid(name, "has too many digits");
  if (value < min) throw invalid(name, `must be at least ${min}`);
  if (value > max) throw invalid(name, `must be at most ${max}`);
  return value;
}

/** Finds the digits before and after the decimal separator. @param {string} name @param {string} text @param {number} places */
function split(name, text, places) {
  const [, sign, whole, separator, fraction = ""] =
    /^([+-]?)(?=[.,]?\d)(\d*)(?:([.,])(\d+))?$/.exec(text.trim()) ?? [];
  if (whole === undefined || (separator && places === 0)) {
    const example =
      places === 0
        ? "a number such as 1250, without decimals or"
        : `a number such as 1250${SEPARATOR}${"500".slice(0, places)}, without`;
    throw invalid(name, `must be ${example} thousands separators`);
  }
  // "1,950" is 1950 in English and 1.95 in German. A currency with three decimal places needs this form, so the locale decides there.
  const mayBeGrouped = /^[1-9]\d{0,2}$/.test(whole) && fraction.length === 3;
  if (mayBeGrouped && (places < 3 || separator !== SEPARATOR)) {
    throw invalid(
      name,
      `is ambiguous: write ${whole}${fraction} or ${whole}${SEPARATOR}${fraction.slice(0, places)}`,
    );
  }
  if (fraction.length > places)
    throw invalid(name, `must have at most ${places} decimal places`);
  return { sign, whole, fraction };
}
