// Formats values in the locale of the browser. A missing value is a dash.

/** @typedef {number | null | undefined} Value */

/** @type {Record<string, Intl.NumberFormat>} Creating a format is slow, and a keystroke in the catalog formats hundreds of numbers. */
const formats = {};

/** @param {Value | `${number}`} value @param {Intl.NumberFormatOptions} options */
const format = (value, options) =>
  value == null
    ? "–"
    : (formats[JSON.stringify(options)] ??= new Intl.NumberFormat(
        undefined,
        options,
      )).format(value);

/** @param {Value} value @param {number} [digits] Largest number of decimal places. */
export const number = (value, digits = 0) =>
  format(value, { maximumFractionDigits: digits });

/** @param {Value} ratio From 0 to 1. */
export const percent = (ratio) =>
  format(ratio, { style: "percent", maximumFractionDigits: 1 });

/** Returns "1 product" or "2 products". @param {number} count @param {string} noun */
export const plural = (count, noun) =>
  `${number(count)} ${noun}${count === 1 ? "" : "s"}`;

/** Turns an identifier such as `sold_out` into "Sold out". @param {string} name */
export const words = (name) =>
  name.charAt(0).toUpperCase() + name.slice(1).replaceAll(/[_-]/g, " ");

/** Shows an attribute's value, such as "No" or "wash, dry". @param {unknown} value @returns {string} */
export function inWords(value) {
  if (typeof value === "boolean") return value ? "Yes" : "No";
  return Array.isArray(value) ? value.map(inWords).join(", ") : String(value);
}

/** @param {string} decimal An amount in major units, such as "19.00". @param {string} currency */
export function money(decimal, currency) {
  const [, fraction = ""] = decimal.split(".");
  return format(/** @type {`${number}`} */ (decimal), {
    style: "currency",
    currency,
    // `Intl` shows currencies such as PKR without decimals, and would round them away.
    minimumFractionDigits: Number(fraction) > 0 ? fraction.length : undefined,
  });
}

/** Returns "4.2 ms", "1.5 s", "3 min 20 s", "5 h" or "2 d". @param {Value} ms */
export function duration(ms) {
  if (ms == null) return "–";
  if (ms < 1000) return `${number(ms, ms < 10 ? 1 : 0)} ms`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${number(ms / 1000, seconds < 10 ? 1 : 0)} s`;
  if (seconds < 3600)
    return `${Math.floor(seconds / 60)} min${seconds % 60 ? ` ${seconds % 60} s` : ""}`;
  return seconds < 48 * 3600
    ? `${number(seconds / 3600, 1)} h`
    : `${number(seconds / 86400)} d`;
}

/** @param {string | number} at */
export const dateTime = (at) =>
  new Date(at).toLocaleString(undefined, {
    dateStyle: "medium",
    timeStyle: "medium",
  });

/** Returns the date without the time. @param {string | number} at */
export const day = (at) =>
  new Date(at).toLocaleDateString(undefined, { dateStyle: "medium" });

/** Formats a date such as "2027-01-31", which is the same in every time zone.
 * @param {string} date @param {Intl.DateTimeFormatOptions} [options] */
export const calendarDay = (date, options = { dateStyle: "medium" }) =>
  new Date(date).toLocaleDateString(undefined, { ...options, timeZone: "UTC" });

/** Returns the time of day. @param {string | number} at */
export const clock = (at) =>
  new Date(at).toLocaleTimeString(undefined, { hourCycle: "h23" });

// These words are part of English sentences, such as "Paid 3 minutes ago".
const relativeFormat = new Intl.RelativeTimeFormat("en");

/** Returns "5 minutes ago" or "in 40 seconds". It never says "yesterday", because 47 hours can span two midnights. @param {string} at */
export function relative(at) {
  const seconds = Math.round((Date.parse(at) - Date.now()) / 1000);
  const minutes = Math.round(seconds / 60);
  const hours = Math.round(minutes / 60);
  if (seconds === 0) return "now";
  if (Math.abs(seconds) < 60) return relativeFormat.format(seconds, "second");
  if (Math.abs(minutes) < 90) return relativeFormat.format(minutes, "minute");
  if (Math.abs(hours) < 48) return relativeFormat.format(hours, "hour");
  return relativeFormat.format(Math.round(hours / 24), "day");
}

/** @type {Record<number, string>} */
const PERIODS = { 1: "second", 60: "minute", 3600: "hour", 86400: "day" };

/** Formats the rate of a limit, such as "5 per minute". @param {Schemas["Rate"]} rate */
export const rateOf = ({ tokens, period_seconds }) =>
  `${number(tokens)} per ${PERIODS[period_seconds] ?? duration(period_seconds * 1000)}`;
