// Journeys of an English shop that is translated.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

const control = (user, label) => user.page.getByLabel(label, { exact: true });
const choose = (user, label, value) => control(user, label).selectOption(value);
const stored = (user, { id }) =>
  user.api("GET", `/v1/products/${id}?details=true`);
const french = async (user, product) =>
  (await stored(user, product)).translations?.fr;
const patch = (user, { id }, body) =>
  user.api("PATCH", `/v1/products/${id}`, body);
/** Waits until the focus is in the translation of this original. */
const arrivesAt = (user, original) =>
  user.page
    .locator(".translation:focus-within .original")
    .getByText(original, { exact: true })
    .waitFor();

const create = (user, name, fields) =>
  user.api("POST", "/v1/products", {
    sku: name.toUpperCase(),
    name,
    status: "active",
    regular_price: 900,
    currency: "EUR",
    ...fields,
  });

/** Runs an action, and returns the body of the PATCH that it sends. */
async function patchSentBy(user, action) {
  const [request] = await Promise.all([
    user.page.waitForRequest((request) => request.method() === "PATCH"),
    action(),
  ]);
  return request.postDataJSON();
}

exports.languages = async (user) => {
  const { page } = user;
  const sofa = await create(user, "Sofa", { categories: ["Seats"] });
  await user.signIn();
  for (const [view, text] of [
    [`catalog/${sofa.id}`, "Save changes"],
    ["categories/Seats", "Prices and stock"],
    ["search", "No missed searches"],
  ]) {
    await user.open(view);
    await user.sees(text);
    assert.doesNotMatch(
      await page.locator("body").innerText(),
      /translat|language/i,
    );
  }

  await user.open("settings/languages");
  await user.press("Add language");
  await user.fill({ Code: "French!" });
  await user.press("Add as a draft");
  await user.sees("must be a language tag", user.dialog);
  await user.confirm("Add as a draft", { Code: "FR" });
  await user.link("Translations").waitFor();
  await user.press("Publish", user.row(/French.*Draft/));
  await user.confirm("Publish");
  await user.row(/French.*Public/).waitFor();
  await page.reload();
  await user.link("Translations").waitFor();
  await user.audit();

  await patch(user, sofa, { translations: { fr: { name: "Canapé" } } });
  await user.until("/v1/search?q=canapé&locale=fr", ({ total }) => total === 1);
  await fetch(`${user.base}/v1/search?q=divan&locale=fr`);
  await user.until(
    "/v1/search/misses?locale=fr",
    ({ items }) => items.length === 1,
  );
  await user.link("Search").click();
  await user.sees("No missed searches");
  await choose(user, "Language", "fr");
  await user.press("Add synonyms", user.row("divan"));
  await user.types("canapé");
  await user.confirm("Save");
  await user.sees("No missed searches");
  await user.link("Synonyms").click();
  await user.sees("divan = canapé");
  await choose(user, "Language", "");
  await user.sees("No synonyms yet");

  await user.open("settings/languages");
  await user.press("Unpublish");
  await user.confirm("Unpublish");
  await user.row(/French.*Draft/).waitFor();
};

exports.translatedProduct = async (user) => {
  for (const tag of ["ar", "fr"])
    await user.api("PUT", `/v1/locales/${tag}`, {});
  const tent = await create(user, "Tent", {
    description: "For two.",
    categories: ["Camping"],
    translations: {
      ar: { description: "لشخصين" },
      fr: { name: "Tente", description: "Pour deux." },
    },
  });
  const save = () => patchSentBy(user, () => user.saves());
  await user.signIn();
  await user.open(`catalog/${tent.id}`);
  await user.press("Show Translations");
  assert.deepEqual(
    await control(user, "Name in Arabic").evaluate(({ lang, dir }) => [
      lang,
      dir,
    ]),
    ["ar", "rtl"],
  );

  // A translation that was only looked at is neither sent nor confirmed.
  await choose(user, "Language", "fr");
  await user.fill({ Name: "Dome tent" });
  await user.sees("Dome tent", user.page.locator(".translation"));
  assert.deepEqual(await save(), { name: "Dome tent" });
  await control(user, "Still correct").check();
  await user.audit();
  assert.deepEqual(await save(), {
    translations: { fr: { confirm: ["name"] } },
  });
  assert.equal(await control(user, "Still correct").count(), 0);

  // An error opens its language, and the other language keeps its edit.
  await control(user, "Name in French").fill("x".repeat(201));
  await choose(user, "Language", "ar");
  await control(user, "Description in Arabic").clear();
  await user.press("Save changes");
  await user.page.locator("[lang=fr][aria-invalid]:focus").waitFor();
  await user.fill({
    "Name in French": "Tente dôme",
    "Description in French": "Deux places.",
  });
  await patch(user, tent, { translations: { ar: { name: "خيمة" } } });
  await user.saves(async () => {
    await user.press("Save changes");
    await user.row(/Name in Arabic.*خيمة.*Theirs/).waitFor();
    await user.press("Save my changes");
  });
  const { name, description, translations } = await stored(user, tent);
  assert.deepEqual([name, description], ["Dome tent", "For two."]);
  assert.equal(translations.fr.description, "Deux places.");
  assert.equal(translations.ar.name, "خيمة");
  assert.equal(translations.ar.description, undefined);

  const change = user.page.locator(".history li").first();
  await user.sees("Name in French", change);
  await user.sees("Tente → Tente dôme", change);
  await user.press("Undo", change);
  await user.saves(() => user.confirm("Undo now"));
  assert.equal(await control(user, "Name in French").inputValue(), "Tente");

  // A colleague changes the original while it is being translated.
  await user.fill({ "Name in French": "Dôme" });
  await patch(user, tent, { name: "Tunnel tent" });
  await user.press("Save changes");
  await user.row(/Name.*Dome tent.*Tunnel tent/).waitFor();
  await user.sees("changed the original of “Name in French”", user.dialog);
  await user.press("Cancel", user.dialog);
  assert.deepEqual((await french(user, tent)).outdated, ["name"]);
  await user.fill({ "Name in French": "Tunnel" });
  await user.press("Save changes");
  await user.saves(() => user.press("Save my changes"));

  await user.link("Duplicate").click();
  await user.press("Create product");
  await user.button("Save changes").waitFor();
  assert.equal(
    (await stored(user, { id: "tunnel-tent-copy" })).translations,
    undefined,
  );

  await user.open("categories/Camping?tab=translations");
  await user.button("Save translations").waitFor();
  await user.fill({ "Name in French": "Bivouac" });
  assert.deepEqual(
    await patchSentBy(user, () => user.press("Save translations")),
    { translations: { fr: { name: "Bivouac" } } },
  );
  await user.sees("Translations saved");
  await user.page.reload();
  await choose(user, "Language", "fr");
  assert.equal(await control(user, "Name in French").inputValue(), "Bivouac");

  const url = "/v1/categories/Camping";
  const category = () => user.api("GET", `${url}?details=true`);
  await user.fill({ "Name in French": "Le mien" });
  await user.api("PATCH", url, {
    name: "Outdoors",
    translations: { fr: { name: "Le sien" } },
  });
  await user.press("Save translations");
  await user.row(/Name in French.*Le mien.*Le sien.*Yours/).waitFor();
  await user.row(/Name.*Camping.*Outdoors/).waitFor();
  await user.sees("changed the original of “Name in French”", user.dialog);
  await user.audit();
  await user.press("Cancel", user.dialog);
  assert.equal((await category()).translations.fr.name, "Le sien");
  await user.press("Save translations");
  await user.press("Save my changes");
  await user.sees("Translations saved");
  assert.equal((await category()).translations.fr.name, "Le mien");
};

exports.translator = async (user) => {
  const { keyboard } = user.page;
  await user.api("PUT", "/v1/locales/fr", {});
  const tent = await create(user, "Tnet", {
    description_html: "<p>For <b>two</b></p>",
    seo_title: HOSTILE,
    attributes: { color: "Red" },
    translations: { fr: { name: "Tente" } },
  });
  await patch(user, tent, { name: "Tent" });
  const lamp = await create(user, "Lamp");
  await user.signIn();
  await user.link("Translations").click();
  await user.sees("Outdated", user.page.locator(".worksheet"));
  await user.sees("0 of 6 texts translated");
  const search = control(user, "Search the texts");
  await search.fill("LAMP");
  await search.press("Enter");
  await user.link("Tent").waitFor({ state: "detached" });
  await user.link("Lamp").waitFor();
  await search.clear();
  await user.link("Tent").waitFor();
  await user.audit();

  await control(user, "Name in French").first().focus();
  // Confirm the name, and start the description from its original.
  await user.types("\t \n\t\n");
  await keyboard.press("Control+End");
  await keyboard.press("Control+Shift+ArrowLeft");
  await user.types("deux");
  await keyboard.press("Control+Enter");
  await arrivesAt(user, HOSTILE);
  await user.types("\nLampe");
  await user.answers("dismiss", () => choose(user, "State", "all"));
  assert.equal(await control(user, "State").inputValue(), "");
  await keyboard.press("Control+s");
  await user.sees("3 translations saved");
  await user.sees("3 of 6 texts translated");
  const texts = await french(user, tent);
  assert.equal(texts.description_html, "<p>For <b>deux</b></p>");
  assert.deepEqual(texts.outdated ?? [], []);
  assert.equal((await french(user, lamp)).name, "Lampe");

  // Work continues after the skipped page title. By the time that it is typed, a colleague has translated it.
  await arrivesAt(user, "color");
  await patch(user, tent, { translations: { fr: { seo_title: "Le sien" } } });
  await keyboard.press("Shift+Enter");
  await user.types("Le mien\nCouleur\nRouge\n\n");
  await user.sees("Le sien");
  assert.equal(await user.page.locator(":focus").inputValue(), "Le mien");
  assert.equal((await french(user, tent)).seo_title, "Le sien");
  const { labels } = await user.api("GET", "/v1/locales/fr");
  assert.equal(labels.color.label, "Couleur");
  assert.deepEqual(Object.values(labels.color.values), ["Rouge"]);
  await user.answers("accept", () => user.press("Discard changes"));
  await user.sees("Nothing to translate");

  // Turning the page asks before it drops a text, and then starts at the top.
  const letters = [..."abcdefghijklmnopqrstuvwxyz"];
  await patch(user, lamp, { attributes: { color: letters } });
  await choose(user, "Part of the shop", "label");
  await user.fill({ "color: a in French": "A" });
  await user.answers("dismiss", () => user.press("Next"));
  await user.answers("accept", () => user.press("Next"));
  await arrivesAt(user, "z");

  // Each kind of row can replace a colleague's text, but only on request, and only the one that it has shown.
  await user.api("PUT", "/v1/categories/Camping", {});
  const locale = () => user.api("GET", "/v1/locales/fr");
  async function colleagueWrites(text) {
    const translations = { fr: { name: text } };
    await user.api("PATCH", "/v1/categories/Camping", { translations });
    await patch(user, tent, {
      translations: { fr: { name: null, description: text } },
    });
    await user.api(
      "PUT",
      "/v1/locales/fr",
      { labels: { color: { values: { A: text } } } },
      { "if-match": "*" },
    );
  }
  async function replaceAll() {
    for (const box of await control(user, "Replace with my text").all())
      await box.check();
    await keyboard.press("Control+s");
  }
  const allShow = (text) =>
    user.page.getByText(text, { exact: true }).nth(2).waitFor();
  await user.open("translations?state=all");
  await user.fill({
    "Description in French": "Mien",
    "color: a in French": "Mien",
  });
  // The products come first, and the category after them.
  for (const index of [0, 2])
    await control(user, "Name in French").nth(index).fill("Mien");
  await colleagueWrites(HOSTILE);
  await keyboard.press("Control+s");
  await allShow(HOSTILE);
  await user.sees("Someone else has removed this translation");
  await user.audit();
  await keyboard.press("Control+s");
  await user.page.locator("[aria-invalid]:focus").waitFor();
  assert.equal((await french(user, tent)).description, HOSTILE);
  await colleagueWrites("Sien");
  await patch(user, tent, { name: "Dome tent" });
  await replaceAll();
  await allShow("Sien");
  await user.sees("Dome tent");
  await replaceAll();
  await user.sees("4 translations saved");
  const { name, description } = await french(user, tent);
  const category = await user.api("GET", "/v1/categories/Camping?details=true");
  assert.deepEqual(
    [name, description, category.translations.fr.name],
    ["Mien", "Mien", "Mien"],
  );
  assert.deepEqual(Object.values((await locale()).labels.color.values), [
    "Mien",
    "Rouge",
  ]);
};

exports.translatorsFile = async (user) => {
  const { page } = user;
  await user.api("PUT", "/v1/locales/fr", {});
  const tent = await create(user, "Tent");
  const lamp = await create(user, "Lamp");
  await create(user, "Mug", { translations: { fr: { name: "Tasse" } } });
  await user.signIn();
  await user.open("translations");
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    user.press("Download CSV"),
  ]);
  assert.match(download.suggestedFilename(), /^translations-fr-.*\.csv$/);
  const file = fs.readFileSync(await download.path(), "utf8");
  assert.doesNotMatch(file, /Mug/);

  const upload = (text) =>
    page.locator("[type=file]").setInputFiles({
      name: "french.csv",
      mimeType: "application/vnd.ms-excel",
      buffer: Buffer.from(text),
    });
  await user.press("Upload CSV");
  await upload(file.replace("version", "remarks"));
  await user.sees("version", user.dialog);
  await upload(file);
  await user.sees("Nothing was saved, because");
  await patch(user, lamp, { translations: { fr: { name: "Lampe" } } });
  await upload(
    file.replace("Tent,,", "Tent,,Tente").replace("Lamp,,", "Lamp,,Lanterne"),
  );
  await user.sees("1 saved, 0 unchanged, 1 rejected");
  await user.row(/^3/).waitFor();
  await user.sees("Nothing to translate");
  await user.audit();
  assert.equal((await french(user, tent)).name, "Tente");

  await page.getByRole("link", { name: "See or undo" }).click();
  await user.sees("none → Tente");
  await user.press("Undo");
  await user.confirm("Undo now");
  assert.equal(await french(user, tent), undefined);
  assert.equal((await french(user, lamp)).name, "Lampe");
};
