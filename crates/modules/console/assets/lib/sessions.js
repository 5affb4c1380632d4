// The dialog in which a person sees where they are signed in, and ends those sessions.
import { changePassword, signInMethods } from "./account.js";
import { api, unlessMissing, updatePerson } from "./api.js";
import { fill, h } from "./dom.js";
import { dialog } from "./forms.js";
import { providerButton } from "./oidc.js";
import { badge, button, failure, loading, time, toast } from "./ui.js";

/** The first match counts, because Edge also claims to be Chrome, and Chrome to be Safari. */
const BROWSERS = {
  Edge: /Edg/,
  Firefox: /Firefox|FxiOS/,
  Chrome: /Chrome|CriOS/,
  Safari: /Safari/,
};
const SYSTEMS = {
  Android: /Android/,
  iOS: /iPhone|iPad/,
  Windows: /Windows/,
  macOS: /Macintosh/,
  Linux: /Linux/,
};

/** Returns a name such as "Firefox on Windows". @param {string} userAgent */
function browserName(userAgent) {
  const [browser = "Unknown browser", system] = [BROWSERS, SYSTEMS].map(
    (names) =>
      Object.entries(names).find(([, pattern]) => pattern.test(userAgent))?.[0],
  );
  return system ? `${browser} on ${system}` : browser;
}

/** @param {Schemas["SessionSummary"]} session @param {() => unknown} reload */
function sessionRow({ id, current, address, user_agent, created_at }, reload) {
  async function end() {
    await unlessMissing(api.delete("/v1/sessions/{id}", { path: { id } }));
    toast("That session has ended.");
    await reload();
  }
  return h(
    "div",
    { class: "row", role: "listitem" },
    h(
      "div",
      { class: "grow" },
      h("div", { title: user_agent }, browserName(user_agent ?? "")),
      h(
        "small",
        { class: "muted" },
        "Signed in ",
        time(created_at),
        address && ` from ${address}`,
      ),
    ),
    current
      ? badge("This browser", "good")
      : button("End session", end, { small: true }),
  );
}

/** @param {Schemas["Person"]} person @param {() => void} done */
function companyAccount({ group, oidc_account }, done) {
  /** @param {import("./oidc.js").Callback} body */
  async function link(body) {
    updatePerson(await api.post("/v1/oidc/link", { body }));
    toast("Account linked. Next time, you can sign in with it.");
    done();
  }
  if (group) return h("p", {}, `Your role comes from the group “${group}”.`);
  if (oidc_account?.email)
    return h("p", {}, `Your company account ${oidc_account.email} is linked.`);
  if (oidc_account) return h("p", {}, "Your company account is linked.");
  return providerButton("Link company account", true, link);
}

/** @param {Schemas["Person"]} person */
export async function sessionsDialog(person) {
  const methods = await signInMethods();
  const outlet = h("div", {}, loading());
  async function reload() {
    try {
      const { items } = await api.get("/v1/sessions");
      const rows = items.map((session) => sessionRow(session, reload));
      fill(outlet, h("div", { class: "stack", role: "list" }, rows));
    } catch (error) {
      fill(outlet, failure(error, reload));
    }
  }
  function switchToPassword() {
    element.close();
    changePassword(person);
  }
  const element = dialog(
    { title: "Password and sessions" },
    methods.oidc && companyAccount(person, () => element.close()),
    methods.password &&
      person.has_password && [
        h(
          "p",
          { class: "muted" },
          "If you do not recognize a session, change your password. That ends all the others.",
        ),
        h("div", { class: "row" }, button("Change password", switchToPassword)),
      ],
    outlet,
  );
  reload();
}
