// Amounts are integers in the minor unit of ISO 4217: 1999 is €19.99, but ¥1,999. The table lists the currencies without two decimals.
// `Intl` cannot replace it, because it knows the decimals that people write, which differ for currencies such as IQD.
const DECIMALS = [
  [0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF"],
  [3, "BHD IQD JOD KWD LYD OMR TND"],
  [4, "CLF UYW"],
];

const decimals = (currency) => DECIMALS.find(([, codes]) => codes.includes(currency))?.[0] ?? 2;

export const toMajor = (amount, currency) => amount / 10 ** decimals(currency);

// The `pattern` of a text field for an amount. It accepts "19.50" and "19,50", but not "1,950", which has two readings.
// Do not use `type="number"`: browsers drop a comma there, so that "19,50" becomes 1950.
export const amountPattern = (currency) => (decimals(currency) ? `\\d+(\\.\\d{1,${decimals(currency)}}|,\\d{1,2})?` : "\\d+");

export const toMinor = (text, currency) => Math.round(text.replace(",", ".") * 10 ** decimals(currency));

export function money(amount, currency) {
  const format = { style: "currency", currency, minimumFractionDigits: decimals(currency) };
  return toMajor(amount, currency).toLocaleString(document.documentElement.lang, format);
}
