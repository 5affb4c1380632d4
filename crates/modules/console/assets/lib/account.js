// Signing in, choosing a password, and keeping a session alive while its person is there.
import {
  api,
  caller,
  hasSession,
  hasSignedOut,
  identify,
  person,
  Problem,
  unlessMissing,
  useKey,
  useSession,
} from "./api.js";
import { fill, h } from "./dom.js";
import { field, form, formDialog, input, submitButton } from "./forms.js";
import { providerButton } from "./oidc.js";
import { downloaded } from "./router.js";
import { button, card, empty, page, toast } from "./ui.js";

const INVITE_OWNER = "stanchion people invite EMAIL --name NAME --role owner";
const EXTEND_EVERY_MS = 5 * 60_000;

/** @param {string} name @param {"current-password" | "new-password"} autocomplete @param {boolean} [autofocus] */
const passwordInput = (name, autocomplete, autofocus) =>
  input(name, { type: "password", required: true, autocomplete, autofocus });

/** Names the account, so that a password manager can save its new password. @param {string} email */
const accountField = (email) =>
  field(
    "Email",
    input("email", { readonly: true, autocomplete: "username", value: email }),
  );

export const newPasswordFields = () => [
  field(
    "New password",
    passwordInput("new_password", "new-password"),
    "At least 15 characters. A few unrelated words work well.",
  ),
  field("Repeat the new password", passwordInput("repeated", "new-password")),
];

/** @param {Values} values */
export function newPasswordIn({ new_password, repeated }) {
  if (new_password === repeated) return new_password;
  throw new Problem(422, {
    errors: [{ pointer: "/repeated", message: "The two passwords differ." }],
  });
}

/** Sends credentials, unless they would travel unencrypted. @param {() => Promise<Schemas["Session"]>} request */
export async function startSession(request) {
  if (!isSecureContext)
    throw new Problem(0, {
      detail:
        "Signing in needs a secure connection. Open the console at its https:// address.",
    });
  useSession(await request());
  await identify();
}

/** Resolves to the ways to sign in. If the request fails, we still offer the password form. */
export const signInMethods = () =>
  api
    .get("/v1/session/methods", { key: "" })
    .catch(() => ({ password: true, oidc: false }));

/** @param {string | undefined} email */
const passwordFields = (email) => [
  field(
    "Email",
    input("email", {
      required: true,
      inputmode: "email",
      autocomplete: "username",
      value: email,
    }),
  ),
  field(
    "Password",
    passwordInput("password", "current-password", Boolean(email)),
    "Forgot it? Ask an owner for a new link.",
  ),
];

/** Asks for a password, a company account or an API key, and resolves to whether the user has signed in.
 * @param {boolean} isConfirmation Whether the session is still valid, but a change needs a recent sign-in. */
export async function signInDialog(isConfirmation) {
  const methods = await signInMethods();
  const email = person()?.email;
  const hasPassword = methods.password && person()?.has_password;
  // After a session has ended, a colleague may want to sign in.
  const asksForPassword = isConfirmation ? hasPassword : methods.password;
  const step = hasPassword ? "enter your password again" : "sign in again";
  const fields = h(
    "div",
    { class: "stack sign-in" },
    email &&
      h(
        "p",
        {},
        isConfirmation
          ? `This changes who has access to the shop, so ${step} to continue.`
          : `Your session has ended. To continue where you left off, ${step}.`,
      ),
    methods.oidc &&
      providerButton(
        "Use your company account",
        isConfirmation || hasSignedOut(),
        signInWithProvider,
      ),
    asksForPassword && passwordFields(email),
    !email &&
      h(
        "details",
        {},
        h("summary", {}, "Setting up a new shop?"),
        h(
          "p",
          { class: "muted" },
          "Run this in the server’s directory, and open the link that it prints:",
        ),
        h("pre", { class: "command" }, INVITE_OWNER),
      ),
    h(
      "div",
      { class: "row" },
      button("Use an API key", askForKey, { small: true, icon: "key" }),
    ),
  );
  /** @param {import("./oidc.js").Callback} body */
  async function signInWithProvider(body) {
    await startSession(() => api.post("/v1/oidc/session", { body, key: "" }));
    fields.closest("dialog")?.close("submitted");
  }
  function askForKey() {
    const key = input("key", {
      type: "password",
      required: true,
      placeholder: "stn_…",
    });
    fill(
      fields,
      field("API key", key, "You stay signed in until you close this tab."),
    );
    key.focus();
  }
  /** @param {Values} values */
  async function submit({ email, password, key }) {
    if (!key)
      return startSession(() =>
        api.post("/v1/session", { body: { email, password }, key: "" }),
      );
    await api.get("/v1/keys/current", { key: key.trim() });
    useKey(key.trim());
    await identify();
  }
  // One password is enough for all tabs.
  function followOtherTab() {
    if (hasSession()) fields.closest("dialog")?.close("submitted");
  }
  addEventListener("storage", followOtherTab);
  const isSignedIn = await formDialog(
    { title: "Sign in", action: "Sign in", submit },
    fields,
  );
  removeEventListener("storage", followOtherTab);
  return isSignedIn;
}

/** @param {Schemas["Person"]} person */
export function changePassword({ email, role, oidc_account }) {
  /** @param {Values} values */
  async function submit(values) {
    const body = {
      email,
      password: values.password,
      new_password: newPasswordIn(values),
    };
    await startSession(() => api.post("/v1/session", { body, key: "" }));
    toast("Password changed. Your other devices are signed out.");
  }
  return formDialog(
    { title: "Change your password", action: "Change password", submit },
    accountField(email),
    field(
      "Current password",
      passwordInput("password", "current-password", true),
    ),
    newPasswordFields(),
    oidc_account &&
      h(
        "p",
        { class: "muted" },
        "This unlinks your company account, in case someone else has linked it. You can link it again afterward.",
      ),
    role === "owner" &&
      h(
        "p",
        { class: "muted" },
        "Your API keys keep working, but can no longer manage people or keys.",
      ),
  );
}

/** @typedef {{ kind: string, token: string }} Link Its kind is `token` for an invitation or a reset, `sign-in`, or `owner` for the first owner. */

/** Creates the page of a link. @param {Link} link @param {() => unknown} done */
export async function linkPage({ kind, token }, done) {
  if (kind === "owner") {
    const { firstOwnerPage } = await downloaded(import("./first-owner.js"));
    return firstOwnerPage(token, done);
  }
  // An address in the link itself could be forged.
  const [account, methods] = await Promise.all([
    unlessMissing(
      api.post("/v1/password/lookup", { body: { token }, key: "" }),
    ),
    signInMethods(),
  ]);
  if (!account)
    return page(
      { title: "Welcome" },
      empty({
        icon: "key",
        title: "This link has expired or has already been used",
        text: "Sign in if you have done so before, or ask an owner for a new link.",
      }),
    );
  if (kind === "sign-in") return signInLinkPage(token, account.email, done);
  /** @param {import("./oidc.js").Callback} response */
  async function linkAccount(response) {
    const body = { ...response, token };
    await startSession(() => api.post("/v1/oidc/session", { body, key: "" }));
    toast("Account linked. Next time, sign in with your company account.");
    await done();
  }
  /** @param {Values} values */
  async function savePassword(values) {
    const body = { token, new_password: newPasswordIn(values) };
    await startSession(() => api.post("/v1/password", { body, key: "" }));
    toast(`Password saved. Next time, sign in as ${person()?.email}.`);
    await done();
  }
  return page(
    methods.oidc
      ? { title: "Welcome", subtitle: `This link is for ${account.email}.` }
      : {
          title: "Choose your password",
          subtitle: "You will sign in with it and your email address.",
        },
    methods.oidc &&
      card({}, providerButton("Use your company account", true, linkAccount)),
    methods.password &&
      card(
        { title: methods.oidc ? "Or choose a password" : undefined },
        form(
          savePassword,
          [
            accountField(account.email),
            h("div", { class: "columns" }, newPasswordFields()),
          ],
          submitButton("Save and sign in"),
        ),
      ),
  );
}

/** Waits for a click, or anyone could send their own link and have the recipient work in their name.
 * @param {string} token @param {string} email @param {() => unknown} done */
function signInLinkPage(token, email, done) {
  async function signIn() {
    const body = { token };
    await startSession(() => api.post("/v1/session/link", { body, key: "" }));
    await done();
  }
  return page(
    { title: "Welcome" },
    empty({
      icon: "key",
      title: `This link signs you in as ${email}`,
      action: button("Continue", signIn, { kind: "primary" }),
    }),
  );
}

/** Extends the session while the user clicks or types. Screens that refresh themselves do not count. */
export function extendWhileActive() {
  let extendedAt = 0;
  function extend() {
    if (!caller || !person() || Date.now() - extendedAt < EXTEND_EVERY_MS)
      return;
    extendedAt = Date.now();
    // The frame reports an ended session or a lost connection.
    api.post("/v1/session/extend").catch(() => {});
  }
  addEventListener("pointerdown", extend, true);
  addEventListener("keydown", extend, true);
}
