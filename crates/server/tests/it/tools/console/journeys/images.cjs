// The journey of a merchant whose supplier sends AVIF images.
const assert = require("node:assert/strict");
const fs = require("node:fs");

const sample = (name) => fs.readFileSync(`${__dirname}/../${name}.avif`);

exports.conversion = async (user) => {
  await user.api("POST", "/v1/products", {
    sku: "MUG",
    name: "Mug",
    status: "active",
    regular_price: 900,
    currency: "EUR",
  });
  await user.signIn();
  await user.open("catalog");
  await user.link("Mug").click();
  await user.page.locator("[type=file]").setInputFiles([
    { name: "misnamed.jpg", mimeType: "image/jpeg", buffer: sample("opaque") },
    { name: "damaged.avif", mimeType: "image/avif", buffer: Buffer.from("?") },
    {
      name: "cutout.avif",
      mimeType: "image/avif",
      buffer: sample("transparent"),
    },
  ]);
  await user.sees("cannot read damaged.avif");
  await user.saves();
  const webp = ({ renditions }) =>
    renditions?.find(({ format }) => format === "webp");
  const renditions = await user.until(
    "/v1/products/mug",
    ({ images }) => images.every(webp) && images.map(webp),
  );
  const found = [];
  for (const { url, width, height } of renditions) {
    const file = await (await fetch(new URL(url, user.base))).text();
    found.push({ width, height, isTransparent: file.includes("ALPH") });
  }
  assert.deepEqual(found, [
    { width: 64, height: 48, isTransparent: false },
    { width: 32, height: 48, isTransparent: true },
  ]);
};
