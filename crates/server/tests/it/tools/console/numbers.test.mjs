// The parsers for money and quantities.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL(
  "../../../../../modules/console/assets/lib/numbers.js",
  import.meta.url,
);

/** Calls a function of the module with each list of arguments. A process has only one locale, so this starts one. */
function call(locale, name, calls) {
  const script = `
    const { ${name}: run } = await import(${JSON.stringify(MODULE)});
    const attempt = (args) => { try { return run(...args); } catch ({ errors: [error] }) { return error; } };
    process.stdout.write(JSON.stringify(${JSON.stringify(calls)}.map(attempt)), () => process.exit());`;
  const options = { env: { ...process.env, LC_ALL: locale }, stdio: "pipe" };
  return JSON.parse(
    execFileSync(
      process.execPath,
      ["--input-type=module", "--eval", script],
      options,
    ),
  );
}

/** Each case is a text, decimal places or bounds, and a number or a pattern for the error. */
function check(locale, name, cases) {
  const results = call(
    locale,
    name,
    cases.map(([text, option]) => [{ field: text }, "field", option]),
  );
  for (const [index, [text, , expected]] of cases.entries()) {
    const [result, label] = [results[index], `“${text}” in ${locale}`];
    if (typeof expected === "number") assert.equal(result, expected, label);
    else
      assert.match(
        `${result.pointer} ${result.message}`,
        new RegExp(`^/field .*${expected.source}`),
        label,
      );
  }
}

for (const [locale, own, foreign] of [
  ["en_US", ".", ","],
  ["de_DE", ",", "."],
]) {
  test(`an amount is read as meant or rejected in ${locale}`, () =>
    check(locale, "amountIn", [
      ["19.50", 2, 1950],
      ["19,50", 2, 1950],
      [" 19,5 ", 2, 1950],
      ["19", 2, 1900],
      [",5", 2, 50],
      ["0", 2, 0],
      // In floating point, 0.29 × 100 is less than 29.
      ["0.29", 2, 29],
      ["1950", 0, 1950],
      [`1${own}950`, 3, 1950],
      [`0${foreign}950`, 3, 950],
      [`1${foreign}950`, 3, /ambiguous/],
      ["1,950", 2, /ambiguous/],
      ["1.950", 2, /ambiguous/],
      ["0.299", 2, /at most 2 decimal places/],
      ["19.5", 0, /without decimals/],
      ["-5", 2, /at least 0/],
      ["9".repeat(15), 2, /too many digits/],
      ...[
        "",
        " ",
        ".",
        "5.",
        "1.950,00",
        "1,950.00",
        "19 50",
        "1e3",
        "0x10",
        "€5",
        "NaN",
        "١٢",
      ].map((text) => [text, 2, /must be a number/]),
    ]));

  test(`a quantity is an integer within its bounds in ${locale}`, () =>
    check(locale, "integerIn", [
      ["0", {}, 0],
      [" 007 ", {}, 7],
      ["+12", {}, 12],
      ["-5", { min: -5 }, -5],
      ["10", { max: 10 }, 10],
      ["-1", {}, /at least 0/],
      ["11", { max: 10 }, /at most 10/],
      ["9007199254740993", {}, /too many digits/],
      ...["", "1,5", "1.000", "1,000", "1 000", "2.0", "1e3", "--1"].map(
        (text) => [text, {}, /without decimals/],
      ),
    ]));

  test(`a stored amount is shown so that it reads back unchanged in ${locale}`, () => {
    const amounts = [0, 1, 29, 1950, 123456, 10 ** 15 - 1, 10 ** 15];
    const stored = [2, 0, 3, 4].flatMap((places) =>
      amounts.map((amount) => [amount, places]),
    );
    const texts = call(locale, "toMajor", stored);
    assert.equal(texts[3], `19${own}50`);
    check(
      locale,
      "amountIn",
      stored.map(([amount, places], index) => [texts[index], places, amount]),
    );
  });
}

test("a measurement can be negative, and keeps its decimals", () => {
  check("en_US", "decimalIn", [
    ["80", null, 80],
    ["-0,0625", null, -0.0625],
    ["1.125", null, 1.125],
    ["1,125", null, /ambiguous/],
    ["80 cm", null, /must be a number/],
  ]);
});
