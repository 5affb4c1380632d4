// Journeys with a supplier's AVIF images, and with the photo of a disabled variant.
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

exports.hiddenImage = async (user) => {
  const { page } = user;
  const { id, variants } = await user.api("POST", "/v1/products", {
    name: "Mug",
    status: "active",
    currency: "EUR",
    variants: ["White", "Gold"].map((color) => ({
      sku: `MUG-${color}`,
      options: { Color: color },
      regular_price: 900,
      enabled: color === "White",
    })),
  });
  const route = `/v1/products/${id}`;
  /** Returns the numbers of variants and images, and that of the images that shoppers see. */
  async function counts() {
    const stored = await user.api("GET", route);
    const shown = await (await fetch(new URL(route, user.base))).json();
    return [stored.variants.length, stored.images.length, shown.images.length];
  }
  await user.signIn();
  await user.open(`catalog/${id}`);
  const photo = {
    name: "gold.avif",
    mimeType: "image/avif",
    buffer: sample("opaque"),
  };
  await page.locator("[type=file]").setInputFiles(photo);
  await user.saves();
  const image = await user.until(
    route,
    ({ images }) => images[0]?.state === "ready" && images[0],
  );
  await user.api("PATCH", `/v1/variants/${variants[1].id}`, {
    image_ids: [image.id],
  });
  await page.reload();

  // Without its variant, the image would be public.
  await user.press("Remove variant Gold");
  await user.press("Save changes");
  await user.confirm("Delete and save");
  await user.sees("hides");
  await user.audit();
  assert.deepEqual(await counts(), [2, 1, 0]);

  // A refused save keeps the image.
  const kit = await user.api("POST", "/v1/products", {
    name: "Gift set",
    sku: "SET",
    regular_price: 1900,
    components: [{ sku: "MUG-Gold", quantity: 2 }],
  });
  await user.press("Remove image 1");
  await user.press("Save changes");
  await user.confirm("Delete and save");
  await user.sees("bundle");
  assert.deepEqual(await counts(), [2, 1, 0]);

  await user.api("DELETE", `/v1/products/${kit.id}`);
  await user.press("Save changes");
  await user.sees("Delete 1 variant and 1 image?", user.dialog);
  await user.saves(() => user.confirm("Delete and save"));
  assert.deepEqual(await counts(), [1, 0, 0]);

  await user.press("Undo", page.locator(".history li").first());
  await user.saves(() => user.confirm("Undo now"));
  assert.deepEqual(await counts(), [2, 1, 0]);
};
