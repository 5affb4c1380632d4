// Regenerates the screenshots in docs/images from a demo, in about three minutes. CONTRIBUTING.md has the command.
// Arguments: the server's binary, and optionally the names of some of the `SCENES`.
const { spawn } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const readline = require("node:readline");
const { saveImage } = require("./image.cjs");
const { User } = require("./user.cjs");

async function capture(page, name, viewport) {
  await page.setViewportSize(viewport);
  await page.mouse.move(0, 0);
  await page.waitForFunction(() => {
    const visible = [...document.images].filter(
      (image) => image.getBoundingClientRect().top < innerHeight,
    );
    return (
      !document.querySelector(".skeleton, .toast") &&
      visible.every((image) => image.naturalWidth > 0)
    );
  });
  saveImage(name, await page.screenshot());
}

async function tour(user) {
  const { page } = user;
  await user.link("Health").click();
  await user.press("Start the tour");
  await user.reach("You mitigate");
  // A person reads the finding first, which also keeps the marks in the charts apart.
  await page.waitForTimeout(10_000);
  await user.press("Apply the mitigation");
  await user.confirm("Apply");
  await page.waitForTimeout(20_000);
  await capture(page, "console-health.png", { width: 1360, height: 900 });

  await page.getByText("The latency is normal").waitFor({ timeout: 180_000 });
  const report = await user.link("Open the report").getAttribute("href");
  await user.press("Close");
  await user.button("Start the tour").waitFor();
  await user.open(report.slice("#/".length));
  await user.sees("Investigation");
  await capture(page, "console-incident.png", { width: 1360, height: 1000 });
}

async function catalog(user) {
  const { page } = user;
  await user.link("Catalog").click();
  await page.locator(".sheet img").first().waitFor();
  await capture(page, "console-catalog.png", { width: 1360, height: 880 });

  await user.open("catalog?sort=newest");
  await user.settle();
  for (const row of [1, 2, 4])
    await page.getByRole("row").nth(row).getByRole("checkbox").check();
  await user.press("All variants");
  await capture(page, "console-table.png", { width: 1360, height: 800 });
}

async function orders(user) {
  await user.open("orders");
  await user.page.getByLabel("Select order-1001").check();
  await user.page.getByLabel("Select order-1002").check();
  await capture(user.page, "console-orders.png", { width: 1360, height: 880 });
}

async function reorder(user) {
  await user.open("reports/reorder");
  await user.page.locator("tbody tr").first().waitFor();
  await capture(user.page, "console-reorder.png", { width: 1360, height: 800 });
}

async function product(user) {
  const { page } = user;
  await user.open("catalog/new");
  await user.fill({
    Name: "Linen shirt",
    "Regular price": "49.50",
    "Sale price": "39.50",
  });
  await page
    .getByLabel("Category", { exact: true })
    .selectOption({ label: "Fashion › Knitwear" });
  for (const keys of ["Size\tS, M, L\n", "Color\tRed, Blue\n"]) {
    await user.press("Add option");
    await user.types(keys);
  }
  await page.getByLabel("Quantity of S / Red").click();
  await user.types("8\n6\n12\n10\n9\n7");
  await page.evaluate(() => scrollTo(0, 0));
  await capture(page, "console-product.png", { width: 1360, height: 1400 });
  await user.answers("accept", () => user.link("Overview").click());
}

async function market(user) {
  const { page } = user;
  await user.api("PUT", "/v1/markets/ch", {
    currency: "CHF",
    status: "public",
    rate: "0.94",
    rounding: { step: 100, ending: 90 },
    follows_sales: true,
  });
  const sizes = {
    S: { sale: { price: 1900 } },
    M: {},
    L: { markets: { ch: { regular_price: 3200 } } },
    XL: { markets: { ch: { enabled: false } } },
  };
  const { id } = await user.api("POST", "/v1/products", {
    name: "Linen shirt",
    status: "active",
    options: [{ name: "Size", values: Object.keys(sizes) }],
    variants: Object.entries(sizes).map(([Size, fields]) => ({
      sku: `LINEN-${Size}`,
      options: { Size },
      regular_price: 2900,
      ...fields,
    })),
  });
  await page.setViewportSize({ width: 1360, height: 2400 });
  await user.open(`catalog/${id}`);
  await page.getByLabel("Market", { exact: true }).selectOption("ch");
  await page.getByPlaceholder("16.90").waitFor();
  saveImage("console-market.png", await page.locator(".markets").screenshot());
}

async function translations(user) {
  const { id } = await user.api("POST", "/v1/products", {
    sku: "OVERSHIRT",
    name: "Linen shirt",
    description_html:
      "<p>A light shirt in <b>washed linen</b>.</p><ul><li>Relaxed fit</li></ul>",
    regular_price: 4900,
    translations: {
      fr: {
        name: "Chemise en lin",
        description_html:
          "<p>Une chemise légère en <b>lin lavé</b>.</p><ul><li>Coupe ample</li></ul>",
      },
    },
  });
  await user.api("PATCH", `/v1/products/${id}`, {
    name: "Linen summer shirt",
    description_html:
      "<p>A light shirt in <b>washed linen</b>.</p><ul><li>Relaxed fit</li><li>Two chest pockets</li></ul>",
  });
  await user.open("translations?state=outdated");
  await user.page.getByLabel("Name in French").focus();
  await capture(user.page, "console-translations.png", {
    width: 1360,
    height: 660,
  });
}

/** The market and the translations come last, because they add products to the other screens. */
const SCENES = {
  tour,
  catalog,
  orders,
  reorder,
  product,
  market,
  translations,
};

async function takeAll(user) {
  const names = process.argv.slice(3);
  await user.signIn();
  for (const name of names.length > 0 ? names : Object.keys(SCENES))
    await SCENES[name](user);
}

async function main() {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "stanchion-"));
  const server = spawn(
    path.resolve(process.argv[2]),
    ["serve", "--demo", "--listen", "127.0.0.1:0"],
    { cwd },
  );
  server.on("exit", () => fs.rmSync(cwd, { recursive: true }));
  // The rendering of the images would disturb the latencies of the tour.
  const rendered = new Promise((resolve) =>
    server.stderr.on(
      "data",
      (text) => text.includes("added the demo images") && resolve(),
    ),
  );
  try {
    for await (const line of readline.createInterface(server.stdout)) {
      const [, base, key] = /(http:\S+)\/#key=(\S+)/.exec(line) ?? [];
      if (key)
        return await rendered.then(() =>
          User.run({ base, key, deviceScaleFactor: 1.5 }, takeAll),
        );
    }
    throw new Error("the server has printed no sign-in link");
  } finally {
    server.kill();
  }
}

main();
