// Journeys about staff accounts.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

const PASSWORD = "tulip gravel ferry";

async function accept(user, link, email) {
  await user.page.goto(link);
  const account = user.page.locator("form [autocomplete=username]");
  assert.equal(await account.inputValue(), email);
  await user.fill({
    "New password": PASSWORD,
    "Repeat the new password": PASSWORD,
  });
  assert.doesNotMatch(user.page.url(), /token/);
  await user.press("Save and sign in");
}

async function join(user, name, email, role = "owner") {
  const { token } = await user.api("POST", "/v1/people", { name, email, role });
  await accept(user, `${user.base}/#token=${token}`, email);
  await user.sees(name, user.page.locator(".caller"));
}

async function signOut(user) {
  await user.press("Sign out");
  await user.sees("This is the public catalog");
}

/** Sends a request with the page's own session, as someone would from the developer tools, and returns its status. */
const post = (page, url, body) =>
  page.evaluate(
    async ([url, body]) => {
      const { id } = JSON.parse(localStorage["stanchion.session"]);
      const headers = {
        authorization: `Session ${id}`,
        "content-type": "application/json",
      };
      return (await fetch(url, { method: "POST", headers, body })).status;
    },
    [url, JSON.stringify(body)],
  );

exports.firstOwner = async (user) => {
  const { page } = user;
  await page.goto(process.env.OWNER_LINK);
  await user.sees("Create your account");
  assert.doesNotMatch(page.url(), /owner=/);
  await user.audit();
  await user.fill({
    Name: "Olga",
    Email: "olga@shop.example",
    "New password": PASSWORD,
    "Repeat the new password": PASSWORD,
  });
  await user.press("Create and sign in");
  await user.sees("Olga", page.locator(".caller"));
  await user.link("Audit log").click();
  await user.sees("Became the first owner");
  await signOut(user);

  await page.goto(process.env.OWNER_LINK);
  await user.sees("This link is no longer valid");
  await user.audit();
};

exports.editor = async (user) => {
  const { page } = user;
  const mug = await user.api("POST", "/v1/products", {
    sku: "MUG-1",
    name: "Enamel mug",
    status: "active",
    regular_price: 1290,
    currency: "EUR",
  });
  await join(user, "Olga", "olga@shop.example");
  await user.link("People").click();
  await user.press("Invite someone");
  await user.confirm("Create invitation", {
    Name: "Ed",
    Email: "ed@shop.example",
  });
  const link = await page.locator(".secret").textContent();
  await user.press("Done");
  await user.sees("Invited", user.row("ed@shop.example"));
  await user.audit();
  await signOut(user);

  await accept(user, link, "ed@shop.example");
  await user.button("Sign out").waitFor();
  assert.equal(await page.evaluate(() => document.cookie), "");
  await user.open("people");
  await user.sees("Your role cannot open this");
  await user.open("inventory/delivery");
  await user.sees("You do not have permission to change stock");
  assert.equal(
    await post(page, "v1/stock/MUG-1/adjustments", { delta: 5 }),
    403,
  );

  const [tab] = await Promise.all([
    page.context().waitForEvent("page"),
    page.evaluate(() => open("#/activity", "_blank", "noopener")),
  ]);
  await user.button("Sign out", tab).waitFor();

  await user.open(`catalog/${mug.id}`);
  await user.sees("Only someone who may change stock can turn this off");
  const untracked = page.getByRole("option", { name: "No, always available" });
  assert.equal(await untracked.evaluate((option) => option.disabled), true);
  await user.fill({ Name: "Kept mug" });
  await page.context().clearCookies();
  await user.press("Save changes");
  await user.sees("Your session has ended", user.dialog);
  await user.fill({ Password: "wrong" });
  await user.press("Sign in", user.dialog);
  await user.sees("password is wrong", user.dialog);
  await user.audit();
  await user.saves(() => user.confirm("Sign in", { Password: PASSWORD }));
  assert.equal(
    (await user.api("GET", `/v1/products/${mug.id}`)).name,
    "Kept mug",
  );

  // A bulk change keeps its selection and its preview, and runs once.
  await user.open("catalog");
  await page.getByLabel("Select this page").check();
  await user.press("Change prices");
  await user.fill({ "Percentage or amount": 10 });
  await user.row(/€12.90 → €14.19/).waitFor();
  await page.context().clearCookies();
  await user.press("Change 1 variant");
  await user.sees("Your session has ended", user.dialog);
  await user.confirm("Sign in", { Password: PASSWORD });
  await user.sees("You can undo this");
  assert.equal((await user.variant("MUG-1")).regular_price, 1419);
  await user.link("Activity").click();
  await user.row(/Raised prices by 10%.*Kept mug\s*Ed/).waitFor();

  await user.press("Password and sessions");
  await user.press("Change password", user.dialog);
  await user.confirm("Change password", {
    "Current password": PASSWORD,
    "New password": "walnut comet harbor",
    "Repeat the new password": "walnut comet harbor",
  });
  await signOut(user);
  await user.sees("Sign in to continue", tab);
  await page.goto(link);
  await user.sees("has already been used");
  await user.audit();
};

exports.warehouse = async (user) => {
  await user.api("POST", "/v1/products", {
    sku: "VASE-1",
    name: "Secret vase",
    status: "draft",
    regular_price: 1290,
    currency: "EUR",
  });
  await join(user, "Wim", "wim@shop.example", "warehouse");
  await user.sees("Nothing is for sale yet");
  await user.open("activity");
  await user.sees("Your role cannot open this");
  await user.open("inventory/delivery");
  await user.fill({ "Add a product": "VASE-1\n" });
  await user.sees("1 variant, 1 unit");
  await user.press("Receive");
  await user.sees("Received 1 unit");
  await user.open("inventory?q=VASE-1");
  await user.link("VASE-1").click();
  await user.row(/Wim.*\+1/).waitFor();
  assert.doesNotMatch(await user.page.content(), /Secret vase/);
};

exports.removal = async (user) => {
  await join(user, HOSTILE, "max@shop.example");
  assert.equal(
    await post(user.page, "v1/keys", { name: "spare", scopes: ["ops"] }),
    201,
  );
  await signOut(user);
  await join(user, "Olga", "olga@shop.example");
  await user.link("People").click();
  await user.link(HOSTILE).click();
  await user.press("Remove");
  await user.confirm("Remove");
  await user.sees(/^Removed$/);
  await user.sees("Orphaned API key", user.row("spare"));
  await user.audit();
  await user.page.goto(`${user.base}/#/settings/keys`);
  await user.sees(/^Orphaned$/, user.row("spare"));
  await user.page.goBack();
  await user.sees(/^Removed$/);
  await user.press("Revoke", user.row("spare"));
  await user.confirm("Revoke");
  await user.sees("Nothing to review");
};

exports.sessions = async (user) => {
  await join(user, "Vic", "vic@shop.example", "viewer");
  await fetch(`${user.base}/v1/session`, {
    method: "POST",
    headers: {
      "content-type": "application/json",
      "user-agent": `Mozilla/5.0 (Android 16; Mobile) Firefox/140.0 <img src=x>`,
    },
    body: JSON.stringify({ email: "vic@shop.example", password: PASSWORD }),
  });
  await user.press("Password and sessions");
  await user.sees("Firefox on Android", user.dialog);
  await user.audit();
  await user.press("End session", user.dialog);
  await user.button("End session").waitFor({ state: "detached" });
  await user.sees("This browser", user.dialog);
  assert.equal(await user.dialog.getByRole("listitem").count(), 1);
};

exports.confirmation = async (user) => {
  await join(user, "Olga", "olga@shop.example");
  await user.link("People").click();
  await user.press("Invite someone");
  await user.fill({ Name: "Ed", Email: "ed@shop.example" });
  await user.press("Create invitation");
  await user.sees("enter your password again", user.dialog);
  await user.press("Cancel", user.dialog);
  await user.sees("require a recent sign-in", user.dialog);
  assert.equal((await user.api("GET", "/v1/people")).items.length, 1);

  await user.press("Create invitation");
  await user.sees("enter your password again", user.dialog);
  await user.audit();
  await user.fill({ Password: PASSWORD });
  await user.press("Sign in", user.dialog);
  await user.sees("Send this link to Ed");
  await user.press("Done");
  await user.sees("Invited", user.row("ed@shop.example"));

  await user.open("settings/keys");
  await user.press("Create key");
  await user.page.getByLabel("limits:check").check();
  await user.fill({ Name: "search", "Rate limits": "searches, api" });
  await user.press("Create key", user.dialog);
  await user.press("Done");
  await user.sees("Limits: api, searches");
};
