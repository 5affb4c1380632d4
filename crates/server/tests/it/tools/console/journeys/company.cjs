// Journeys in which people sign in at a certified OpenID Connect provider.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { pathToFileURL } = require("node:url");

const { ISSUER, CLIENT_SECRET, SIGN_IN_LINK } = process.env;
const PASSWORD = "tulip gravel ferry";

/** Starts the provider. Anyone can sign in there by name, and `claims` has what differs from a verified address without groups. */
async function startProvider(user, claims) {
  const { Provider } = await import(
    pathToFileURL(require.resolve("oidc-provider"))
  );
  const provider = new Provider(ISSUER, {
    clients: [
      {
        client_id: "stanchion",
        client_secret: CLIENT_SECRET,
        redirect_uris: [`${user.base}/`],
      },
    ],
    pkce: { required: () => true },
    claims: {
      email: ["email", "email_verified"],
      profile: ["name"],
      groups: ["groups"],
    },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({
        sub,
        name: sub,
        email: `${sub.toLowerCase()}@shop.example`,
        email_verified: true,
        ...claims[sub],
      }),
    }),
    // Like a company's own provider, it asks for no consent.
    async loadExistingGrant({ oidc }) {
      const grant = new oidc.provider.Grant({
        clientId: oidc.client.clientId,
        accountId: oidc.session.accountId,
      });
      grant.addOIDCScope("openid email profile groups");
      await grant.save();
      return grant;
    },
  });
  // Google and Microsoft cut the tie between the two windows like this.
  provider.use((context, next) => {
    context.set("Cross-Origin-Opener-Policy", "same-origin");
    return next();
  });
  await user.page.context().route(/fonts\.googleapis/, (font) => font.abort());
  const server = provider.listen(new URL(ISSUER).port, "127.0.0.1").unref();
  await once(server, "listening");
  return server;
}

/** Presses a button that opens the provider's window, and returns that. */
async function openWindow(user, label = "Use your company account") {
  const [popup] = await Promise.all([
    user.page.context().waitForEvent("page"),
    user.press(label),
  ]);
  return popup;
}

/** Signs in at the provider, which must ask for credentials, and waits until its window has closed. */
async function authenticate(user, name, label) {
  const popup = await openWindow(user, label);
  await popup.locator("[name=login]").fill(name);
  await popup.locator("[name=password]").fill("any");
  await Promise.all([
    popup.waitForEvent("close"),
    popup.evaluate(() => void setTimeout(() => document.forms[0].submit())),
  ]);
}

const isSignedIn = (user, name) =>
  user.sees(name, user.page.locator(".caller"));

async function signOut(user) {
  await user.press("Sign out");
  await user.press("Sign in", user.page.locator("#sidebar"));
}

/** Signs in at the provider in another browser, and returns the URL to which it sends that browser back. */
async function responseFor(user, name) {
  const context = await user.page.context().browser().newContext();
  const headers = { origin: user.base };
  const started = await context.request.post(`${user.base}/v1/oidc/start`, {
    data: { reauthenticate: false },
    headers,
  });
  const { url } = await started.json();
  const elsewhere = new URL(url);
  elsewhere.searchParams.set("redirect_uri", "https://evil.example/");
  const refused = await context.request.get(elsewhere.href, {
    maxRedirects: 0,
  });
  assert.equal(refused.status(), 400);

  const form = await context.request.get(url);
  const returned = await context.request.post(form.url(), {
    form: { prompt: "login", login: name, password: "any" },
  });
  const { code, state } = Object.fromEntries(
    new URL(returned.url()).searchParams,
  );
  const { cookies } = await context.storageState();
  const { value } = cookies.find(({ name }) => name === "stanchion-oidc");
  await context.close();
  const finish = () =>
    fetch(`${user.base}/v1/oidc/session`, {
      method: "POST",
      headers: {
        "content-type": "application/json",
        cookie: `stanchion-oidc=${value}`,
      },
      body: JSON.stringify({ code, state }),
    });
  return { url: returned.url(), finish };
}

exports.companyAccount = async (user) => {
  const { page } = user;
  await startProvider(user, {
    Mallory: { groups: ["shop-editors"] },
    Impostor: {
      email: "ann@shop.example",
      email_verified: false,
      groups: ["shop-admins"],
    },
  });
  const { token } = await user.api("POST", "/v1/people", {
    name: "Ann",
    email: "ann@shop.example",
    role: "owner",
  });
  await page.goto(`${user.base}/#token=${token}`);
  await authenticate(user, "Impostor");
  await user.sees("has not verified your email address");
  await user.audit();
  await user.fill({
    "New password": PASSWORD,
    "Repeat the new password": PASSWORD,
  });
  await user.press("Save and sign in");
  await user.press("Password and sessions");
  await authenticate(user, "Ann", "Link company account");
  await user.sees("Account linked");

  // The attacker's own response reaches the victim's browser, even while that is waiting for one.
  await signOut(user);
  const waiting = await openWindow(user);
  await waiting.locator("[name=login]").waitFor();
  const stolen = await responseFor(user, "Mallory");
  await Promise.all([
    waiting.waitForEvent("close"),
    waiting.evaluate(
      (url) => void setTimeout(() => location.assign(url)),
      stolen.url,
    ),
  ]);
  await user.audit();
  await authenticate(user, "Stranger");
  await user.sees("has no access to this shop", user.dialog);
  await authenticate(user, "Ann");
  await isSignedIn(user, "Ann");
  await user.press("Password and sessions");
  await user.sees("Your company account ann@shop.example is linked");

  assert.equal((await stolen.finish()).status, 201);
  assert.equal((await stolen.finish()).status, 403);
};

exports.companyGroups = async (user) => {
  const { page } = user;
  await page.goto(user.base);
  await user.press("Sign in", page.locator("#sidebar"));
  assert.equal(await user.dialog.getByLabel("Password").count(), 0);
  await user.press("Use your company account");
  await user.sees("Cannot use the identity provider", user.dialog);
  await user.press("Cancel", user.dialog);
  await page.goto(SIGN_IN_LINK);
  await user.sees("signs you in as olga@shop.example");
  await user.press("Continue");
  await isSignedIn(user, "Olga");

  const claims = { Max: { groups: ["staff", "shop-admins"] } };
  await startProvider(user, claims);
  await signOut(user);
  await user.audit();
  await authenticate(user, "Max");
  await isSignedIn(user, "Max");
  await user.link("People").click();
  await user.sees("Owner, from shop-admins", user.row("max@shop.example"));

  // The session ends in the middle of a form. The provider still knows Max, so one click is enough.
  await user.press("Invite someone");
  await user.fill({ Name: "Ed", Email: "ed@shop.example" });
  await page.context().clearCookies({ name: "stanchion-session" });
  await user.press("Create invitation");
  await user.sees("Your session has ended", user.dialog);
  await user.press("Use your company account");
  await user.sees("Send this link to Ed");
  const invitation = await page.locator(".secret").textContent();
  await user.press("Done");

  claims.Max.groups = ["staff"];
  await signOut(user);
  await authenticate(user, "Max");
  await user.sees("has no access to this shop", user.dialog);
  await user.press("Cancel", user.dialog);

  // The invitation has ended with its sender's role.
  await page.goto(invitation);
  await user.sees("This link has expired");
  const { items } = await user.api("GET", "/v1/people");
  const { id } = items.find(({ name }) => name === "Ed");
  const { token } = await user.api("POST", `/v1/people/${id}/password-link`);
  await page.goto(`${user.base}/#token=${token}`);
  await user.sees("This link is for ed@shop.example");
  assert.equal(await page.getByLabel("New password").count(), 0);
  await authenticate(user, "Ed");
  await isSignedIn(user, "Ed");
};
