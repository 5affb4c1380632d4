// The API gives each price as a `decimal` to show, such as "19.99", and as an integer `amount` in minor units to calculate with.
// Never ask `Intl` how many decimal places an amount has. It disagrees with the API for PKR and others, so 5,000 would become 500,000.
export const decimalPlaces = (decimal) => decimal.split(".")[1]?.length ?? 0;

export const toDecimal = (amount, places) => (amount / 10 ** places).toFixed(places);

// The `pattern` of a text field for an amount. It accepts "19.50" and "19,50", but not "1,950", which has two readings.
// Do not use `type="number"`: browsers drop a comma there, so that "19,50" becomes 1950.
export const amountPattern = (places) => (places ? `\\d+(\\.\\d{1,${places}}|,\\d{1,2})?` : "\\d+");

export const toMinor = (text, places) => Math.round(text.replace(",", ".") * 10 ** places);

export function money(decimal, currency) {
  // `Intl` shows currencies such as PKR without decimals, and would round them away.
  const minimumFractionDigits = Number.isInteger(Number(decimal)) ? undefined : decimalPlaces(decimal);
  return new Intl.NumberFormat(document.documentElement.lang, { style: "currency", currency, minimumFractionDigits }).format(decimal);
}
