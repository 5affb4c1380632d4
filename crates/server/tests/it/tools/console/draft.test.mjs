// How the product form turns options into variants.
import assert from "node:assert/strict";
import { mock, test } from "node:test";

// The shared components start a timer for the page, which would keep this process alive.
mock.timers.enable({ apis: ["setInterval"] });
const { Draft } =
  await import("../../../../../modules/console/assets/screens/catalog/editor/draft.js");

/** A stored product whose variants are named like "S Red". */
function stored(...names) {
  const variants = names.map((name) => {
    const [Size, Color] = name.split(" ");
    return {
      sku: `TS01-${Size}-${Color}`.toUpperCase(),
      regular_price: 100,
      options: { Size, Color },
      image_ids: Color === "Red" ? ["red"] : [],
      locations: [{ location: "default", on_hand: 5 }],
    };
  });
  const options = ["Size", "Color"].map((name) => ({
    name,
    values: [...new Set(variants.map(({ options }) => options[name]))],
  }));
  const images = [{ id: "all" }, { id: "red" }];
  return new Draft({ name: "Tee", slug: "tee", options, images, variants });
}
const skus = (draft) => draft.kept.map(({ cells }) => cells.sku).join(" ");

test("a new size follows the SKUs of its siblings and starts without stock", () => {
  const draft = stored("S Red", "S Blue");
  draft.addValue(draft.options[0], "XS");
  draft.moveEarlier(draft.options[0], draft.options[0].values[1]);
  assert.equal(skus(draft), "TS01-XS-RED TS01-XS-BLUE TS01-S-RED TS01-S-BLUE");
  assert.deepEqual(
    draft.kept.map(({ cells }) => cells["quantity/default"]),
    [undefined, undefined, "5", "5"],
  );
});

test("a removed value comes back with its stored variants", () => {
  const draft = stored("S Red", "S Blue", "M Red", "M Blue");
  draft.removeValue(draft.options[1], draft.options[1].values[0]);
  assert.equal(skus(draft), "TS01-S-BLUE TS01-M-BLUE");
  draft.addValue(draft.options[1], "red");
  assert.equal(draft.kept.filter((row) => row.stored).length, 4);
  assert.equal(draft.rows.length, 4);
});

test("removing an option keeps one variant for each remaining value", () => {
  const draft = stored("S Red", "S Blue", "M Blue");
  draft.removeOption(draft.options[1]);
  assert.equal(skus(draft), "TS01-S-RED TS01-M-BLUE");
  assert.equal(draft.canRestore(draft.rows[1]), false);
});

test("a missing combination is added only on request", () => {
  const draft = stored("S Red", "S Blue", "M Blue");
  assert.equal(draft.missing, 1);
  draft.addMissing();
  assert.equal(skus(draft), "TS01-S-RED TS01-S-BLUE TS01-M-RED TS01-M-BLUE");
});

test("proposals are readable and unique, and the number of variants is bounded", () => {
  const draft = new Draft(undefined);
  draft.set("name", "Crème & Größe’s");
  const [first, second] = (draft.options = [
    { name: "a", values: [] },
    { name: "b", values: [] },
  ]);
  for (const text of ["A", "A+"]) draft.addValue(first, text);
  assert.equal(draft.slug, "creme-grosses");
  assert.equal(skus(draft), "CREME-GROSSES-A CREME-GROSSES-A-2");
  for (let n = 2; n < 64; n++) draft.addValue(first, `v${n}`);
  const added = Array.from({ length: 33 }, (_, n) =>
    draft.addValue(second, `w${n}`),
  );
  assert.deepEqual([draft.kept.length, added.indexOf(false)], [2048, 32]);
});

test("a quantity that was typed first is not repeated for each variant", () => {
  const draft = new Draft(undefined);
  draft.set("quantity/default", "10");
  draft.options.push({ name: "size", values: [] });
  for (const size of ["S", "M"]) draft.addValue(draft.options[0], size);
  assert.deepEqual(
    draft.kept.map(({ cells }) => cells["quantity/default"]),
    ["10", undefined],
  );
});

test("a new size of a bundle is neither a copy of it nor always available", () => {
  const draft = stored("S Red");
  draft.rows[0].origin.components = [{ sku: "CAP-S", quantity: 1 }];
  draft.set("track_stock", "false");
  draft.addValue(draft.options[0], "M");
  const [small, medium] = draft.kept;
  assert.equal(small.origin.components.length, 1);
  assert.deepEqual(
    [medium.origin.components, medium.cells.track_stock],
    [undefined, "true"],
  );
});

test("a new size gets the images of its color, and a new color gets none", () => {
  const draft = stored("S Red", "S Blue");
  draft.addValue(draft.options[0], "M");
  draft.addValue(draft.options[1], "Green");
  assert.deepEqual(
    draft.kept.map(({ photos }) => photos.map(({ id }) => id).join()),
    ["red", "", "", "red", "", ""],
  );
});
