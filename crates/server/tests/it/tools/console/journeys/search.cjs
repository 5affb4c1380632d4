// The journey of a merchant who fixes the searches that fail.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

const SYNONYMS = "/v1/search/synonyms";

exports.synonyms = async (user) => {
  const total = async (q) => (await user.api("GET", `/v1/search?q=${q}`)).total;
  await user.api("POST", "/v1/products", {
    sku: "SOFA",
    name: "Sofa",
    status: "active",
    regular_price: 900,
    currency: "EUR",
  });
  assert.equal(await total("sofa"), 1);
  await user.signIn();
  await user.link("Search").click();
  await user.sees("No missed searches");
  for (const q of ["couch", "velvet sofa", HOSTILE])
    await fetch(`${user.base}/v1/search?${new URLSearchParams({ q })}`);
  await user.until("/v1/search/misses", ({ items }) => items.length === 3);
  await user.page.reload();
  await user.sees("Ignored: velvet");
  await user.audit();
  await user.press("Dismiss", user.row(HOSTILE));
  await user.row(HOSTILE).waitFor({ state: "detached" });

  await user.press("Add synonyms", user.row("couch"));
  await user.types("sofa");
  // Neither a colleague's edit nor a lost response does any harm.
  await user.api("PUT", SYNONYMS, { groups: [["mug", "cup"]] });
  await user.page.route(
    `**${SYNONYMS}`,
    (route) =>
      route.request().method() === "PUT"
        ? route.fetch().then(() => route.abort())
        : route.continue(),
    { times: 2 },
  );
  await user.press("Save", user.dialog);
  await user.sees("cannot be reached", user.dialog);
  await user.confirm("Save");
  await user.row("couch").waitFor({ state: "detached" });
  assert.equal(await total("couch"), 1);
  assert.deepEqual((await user.api("GET", SYNONYMS)).groups, [
    ["mug", "cup"],
    ["couch", "sofa"],
  ]);

  await user.link("Synonyms").click();
  await user.press("Edit", user.row("couch = sofa"));
  await user.fill({ "Words or phrases": "settee" });
  await user.press("Save", user.dialog);
  await user.sees("must have 2 to 20", user.dialog);
  await user.confirm("Save", { "Words or phrases": "settee\nsofa" });
  await user.sees("settee = sofa");
  await user.audit();
  await user.press("Delete", user.row("mug = cup"));
  await user.confirm("Delete");
  assert.deepEqual((await user.api("GET", SYNONYMS)).groups, [
    ["settee", "sofa"],
  ]);
};
