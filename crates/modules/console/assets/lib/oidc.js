// Signing in at the identity provider. Its pages open in a window of their own, so that this one keeps its unsaved input.
import { api, Problem } from "./api.js";
import { fill, h } from "./dom.js";
import { button, empty, explain, notice, page } from "./ui.js";

/** Carries the provider's response back. `window.opener` cannot, because providers cut that tie. */
const channel = new BroadcastChannel("stanchion.oidc");

/** @typedef {{ code: string, state: string }} Callback */

/** Creates a button that opens the provider's page, and passes its response to `finish`.
 * @param {string} label @param {boolean} reauthenticate @param {(response: Callback) => Promise<unknown>} finish */
export function providerButton(label, reauthenticate, finish) {
  const status = h("div", { role: "status" });
  /** @param {unknown} error */
  const report = (error) => fill(status, notice("bad", explain(error)));
  async function begin() {
    const state = await openProvider(reauthenticate);
    fill(
      status,
      h(
        "p",
        { class: "muted" },
        "Continue in the window that has opened. If the provider is down, ask your administrator for a sign-in link.",
      ),
    );
    channel.onmessage = async ({ data }) => {
      // Any page can open the console with a response of its own.
      if (data.state !== state || !status.isConnected) return;
      channel.onmessage = null;
      if (!data.code)
        return report(
          refusal(
            `The identity provider has not signed you in (${data.error}).`,
          ),
        );
      await finish({ code: data.code, state: data.state }).catch(report);
    };
  }
  return h(
    "div",
    { class: "stack" },
    h(
      "div",
      { class: "row" },
      button(label, () => begin().catch(report), { icon: "people" }),
    ),
    status,
  );
}

/** @param {string} detail */
const refusal = (detail) => new Problem(0, { detail });

/** Opens the provider's page, and returns the `state` with which it will respond. @param {boolean} reauthenticate */
async function openProvider(reauthenticate) {
  // A browser allows a new window only during the click.
  const popup = open("", "", "popup,width=520,height=700");
  if (!popup) throw refusal("Allow pop-up windows for this page to sign in.");
  try {
    const { url } = await api.post("/v1/oidc/start", {
      body: { reauthenticate },
      key: "",
    });
    const query = new URL(url).searchParams;
    const home = new URL(query.get("redirect_uri") ?? "");
    if (home.origin !== location.origin)
      throw refusal(`Open the console at ${home} to sign in.`);
    popup.opener = null;
    popup.location.href = url;
    return query.get("state");
  } catch (error) {
    popup.close();
    throw error;
  }
}

/** Passes the provider's response on to the window that is waiting for it, and returns a page in case this one cannot be closed. */
export function handBack() {
  channel.postMessage(Object.fromEntries(new URLSearchParams(location.search)));
  history.replaceState(null, "", location.pathname);
  close();
  return page(
    { title: "Sign in" },
    empty({
      icon: "key",
      title: "Continue in the window in which you began",
      text: "You can close this one.",
    }),
  );
}
