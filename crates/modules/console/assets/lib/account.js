// Signing in, choosing a password, and keeping a session alive while its person is there.
import {
  api,
  caller,
  hasSession,
  identify,
  person,
  Problem,
  unlessMissing,
  useKey,
  useSession,
} from "./api.js";
import { fill, h } from "./dom.js";
import { field, form, formDialog, input, submitButton } from "./forms.js";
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

const newPasswordFields = () => [
  field(
    "New password",
    passwordInput("new_password", "new-password"),
    "At least 15 characters. A few unrelated words work well.",
  ),
  field("Repeat the new password", passwordInput("repeated", "new-password")),
];

/** @param {Values} values */
function newPasswordIn({ new_password, repeated }) {
  if (new_password === repeated) return new_password;
  throw new Problem(422, {
    errors: [{ pointer: "/repeated", message: "The two passwords differ." }],
  });
}

/** Sends a password, unless it would travel unencrypted. @param {() => Promise<Schemas["Session"]>} request */
async function startSession(request) {
  if (!isSecureContext)
    throw new Problem(0, {
      detail:
        "Passwords need a secure connection. Open the console at its https:// address.",
    });
  useSession(await request());
  await identify();
}

/** Asks for a password or an API key, and resolves to whether the user has signed in.
 * @param {boolean} isConfirmation Whether the session is still valid, but a change needs a recent password. */
export async function signInDialog(isConfirmation) {
  const email = person()?.email;
  const fields = h(
    "div",
    { class: "stack sign-in" },
    email &&
      h(
        "p",
        {},
        isConfirmation
          ? "This changes who has access to the shop, so enter your password again to continue."
          : "Your session has ended. Enter your password to continue where you left off.",
      ),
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
export function changePassword({ email, role }) {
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
    role === "owner" &&
      h(
        "p",
        { class: "muted" },
        "Your API keys keep working, but can no longer manage people or keys.",
      ),
  );
}

/** Creates the page of an invitation or a reset link. @param {string} token @param {() => unknown} done */
export async function passwordPage(token, done) {
  const title = "Choose your password";
  // An address in the link itself could be forged.
  const account = await unlessMissing(
    api.post("/v1/password/lookup", { body: { token }, key: "" }),
  );
  if (!account)
    return page(
      { title },
      empty({
        icon: "key",
        title: "This link has expired or has already been used",
        text: "Sign in if you have a password, or ask an owner for a new link.",
      }),
    );
  /** @param {Values} values */
  async function submit(values) {
    const body = { token, new_password: newPasswordIn(values) };
    await startSession(() => api.post("/v1/password", { body, key: "" }));
    toast(`Password saved. Next time, sign in as ${person()?.email}.`);
    await done();
  }
  return page(
    { title, subtitle: "You will sign in with it and your email address." },
    card(
      {},
      form(
        submit,
        [
          accountField(account.email),
          h("div", { class: "columns" }, newPasswordFields()),
        ],
        submitButton("Save and sign in"),
      ),
    ),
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
