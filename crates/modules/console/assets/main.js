// The frame of the console: the sidebar, signing in, and the choice of the screen for a URL.
import { extendWhileActive, linkPage, signInDialog } from "./lib/account.js";
import {
  caller,
  can,
  connection,
  hasStatus,
  identify,
  onPasswordNeeded,
  person,
  signOut,
  useKey,
} from "./lib/api.js";
import { fill, h, icon } from "./lib/dom.js";
import { hasInput, mayDiscard } from "./lib/forms.js";
import { languages, loadLanguages } from "./lib/languages.js";
import { handBack } from "./lib/oidc.js";
import { downloaded, href, needsReload, View } from "./lib/router.js";
import {
  button,
  empty,
  failure,
  loading,
  notice,
  page,
  toast,
} from "./lib/ui.js";
import { recountWaiting, waitingBadge } from "./lib/waiting.js";

/**
 * @typedef {object} Screen
 * @property {import("./lib/dom.js").Icon} name The first segment of its URLs.
 * @property {string} title
 * @property {Schemas["Scope"][]} scopes
 * @property {() => boolean} [isUnused] Keeps it out of the sidebar.
 * @property {() => Promise<{ render(view: View): Child | Promise<Child> }>} load
 */

/** A screen is open to a caller with any of its scopes; one without scopes is public.
 * @type {Screen[]} */
const SHOP = [
  {
    name: "overview",
    title: "Overview",
    scopes: ["catalog:write", "stock:read"],
    load: () => import("./screens/overview.js"),
  },
  {
    name: "orders",
    title: "Orders",
    scopes: ["stock:read"],
    load: () => import("./screens/orders.js"),
  },
  {
    name: "catalog",
    title: "Catalog",
    scopes: [],
    load: () => import("./screens/catalog.js"),
  },
  {
    name: "inventory",
    title: "Inventory",
    scopes: ["stock:read"],
    load: () => import("./screens/inventory.js"),
  },
  {
    name: "reports",
    title: "Reports",
    scopes: ["stock:read"],
    load: () => import("./screens/reports.js"),
  },
  {
    name: "categories",
    title: "Categories",
    scopes: ["catalog:write"],
    load: () => import("./screens/categories.js"),
  },
  {
    name: "translations",
    title: "Translations",
    scopes: ["catalog:write"],
    isUnused: () => languages.length === 0,
    load: () => import("./screens/translations.js"),
  },
  {
    name: "search",
    title: "Search",
    scopes: ["catalog:write"],
    load: () => import("./screens/search.js"),
  },
  {
    name: "activity",
    title: "Activity",
    scopes: ["catalog:write"],
    load: () => import("./screens/activity.js"),
  },
  {
    name: "people",
    title: "People",
    scopes: ["ops"],
    load: () => import("./screens/people.js"),
  },
  {
    name: "audit",
    title: "Audit log",
    scopes: ["ops"],
    load: () => import("./screens/audit.js"),
  },
  {
    name: "settings",
    title: "Settings",
    scopes: ["ops", "catalog:write"],
    load: () => import("./screens/settings.js"),
  },
];

/** The screens for those who run the server. @type {Screen[]} */
const SYSTEM = [
  {
    name: "health",
    title: "Health",
    scopes: ["ops"],
    load: () => import("./screens/health.js"),
  },
  {
    name: "incidents",
    title: "Incidents",
    scopes: ["ops"],
    load: () => import("./screens/incidents.js"),
  },
  {
    name: "jobs",
    title: "Jobs",
    scopes: ["jobs:read"],
    load: () => import("./screens/jobs.js"),
  },
  {
    name: "webhooks",
    title: "Webhooks",
    scopes: ["webhooks:admin", "ops"],
    load: () => import("./screens/webhooks.js"),
  },
  {
    name: "limits",
    title: "Rate limits",
    scopes: ["limits:admin"],
    load: () => import("./screens/limits.js"),
  },
];

const SCREENS = [...SHOP, ...SYSTEM];

const [sidebar, outlet, offline] = ["sidebar", "view", "offline"].map(
  (id) => /** @type {HTMLElement} */ (document.getElementById(id)),
);
const openScreens = () =>
  SCREENS.filter(({ scopes }) => scopes.length === 0 || scopes.some(can));
let visit = new AbortController();
/** @type {View} */
let current;
/** @type {import("./lib/account.js").Link | null} The link that this tab was opened with. */
let link = null;
/** @type {string | undefined} The caller that the sidebar shows, as JSON. */
let shownCaller;

/** Ends the current view and shows the one in the address bar. */
async function show() {
  takeSecretFromUrl();
  followMovedView();
  if (needsReload && (await isReachable())) return location.reload();
  visit.abort();
  visit = new AbortController();
  const view = (current = new View(visit.signal, show));
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  // The previous screen stays for a moment, so that a quick one does not flicker.
  outlet.ariaBusy = "true";
  const slow = setTimeout(
    () =>
      view.signal.aborted ||
      fill(outlet, h("div", { class: "page" }, loading())),
    150,
  );
  const content = await render(view).catch(
    (error) => view.signal.aborted || errorPage(error),
  );
  clearTimeout(slow);
  if (view.signal.aborted || content === true) return;
  renderSidebar(view);
  if (can("stock:read")) recountWaiting();
  fill(outlet, content);
  outlet.ariaBusy = null;
  document.title = `${outlet.querySelector("h1")?.textContent} · Stanchion`;
}

const isSecretLink = () => /^#(key|token|sign-in|owner)=/.test(location.hash);

/** Moves the secret of a link out of the address bar and the history. */
function takeSecretFromUrl() {
  if (!isSecretLink()) return;
  const [[kind, secret]] = new URLSearchParams(location.hash.slice(1));
  if (secret && kind === "key") useKey(secret);
  link = secret && kind !== "key" ? { kind, token: secret } : null;
  history.replaceState(null, "", "#/");
}

/** The tabs of the orders for the states by which the inventory's reservations were filtered. @type {Record<string, string[]>} */
const ORDER_TABS = {
  confirmed: [],
  held: ["carts"],
  fulfilled: ["shipped"],
  released: ["canceled"],
};

/** Keeps the bookmarks working that were made while the orders were part of the inventory. */
function followMovedView() {
  const { screen, path, query } = new View(visit.signal, show);
  if (screen !== "inventory" || !["orders", "reservations"].includes(path[0]))
    return;
  const state = path[0] === "orders" ? "confirmed" : (query.get("state") ?? "");
  const tab = Object.hasOwn(ORDER_TABS, state) ? ORDER_TABS[state] : ["all"];
  const url = href(["orders", ...tab], {
    q: query.get("reference") ?? query.get("sku"),
    location: query.get("location"),
  });
  history.replaceState(null, "", url);
}

/** @param {View} view */
async function render(view) {
  if (link && !view.screen)
    return linkPage(link, () => {
      link = null;
      return show();
    });
  await identify();
  view.signal.throwIfAborted();
  const [first] = openScreens();
  // An operator without access to the shop starts with the server's health, which used to be on the overview.
  const home = can("ops") && first.name !== "overview" ? "health" : first.name;
  if (!view.screen || (view.screen === "overview" && home === "health")) {
    view.screen = home;
    view.setQuery({});
  }
  const screen = SCREENS.find(({ name }) => name === view.screen);
  if (!screen) return notFound();
  if (openScreens().includes(screen))
    return (await downloaded(screen.load())).render(view);
  return page({ title: screen.title }, noAccess(screen));
}

/** @param {unknown} error */
function errorPage(error) {
  if (hasStatus(error, 401))
    return page(
      { title: "Welcome" },
      signInNeeded("This catalog is not public."),
    );
  return hasStatus(error, 404)
    ? notFound()
    : page({ title: "Error" }, failure(error, show));
}

const notFound = () =>
  page(
    { title: "Not found" },
    empty({ icon: "search", title: "This page or item does not exist" }),
  );

/** @param {string} text */
function signInNeeded(text) {
  const action = button("Sign in", signIn, { kind: "primary" });
  return empty({ icon: "key", title: "Sign in to continue", text, action });
}

/** @param {Screen} screen */
function noAccess({ scopes }) {
  if (!caller) return signInNeeded("This screen is for the shop’s staff.");
  if (person())
    return empty({
      icon: "key",
      title: "Your role cannot open this",
      text: "Ask an owner if you need it.",
    });
  return empty({
    icon: "key",
    title: "Your key cannot open this",
    text: `This screen needs an API key with the scope ${scopes.join(" or ")}.`,
  });
}

/** @type {Promise<boolean> | undefined} The open sign-in dialog, which all refused requests share. */
let signingIn;
const askToSignIn = (isConfirmation = false) =>
  (signingIn ??= signInDialog(isConfirmation).finally(
    () => (signingIn = undefined),
  ));

/** Shows what the new caller may see, but keeps unsaved input. */
const showForNewCaller = () => (hasInput() ? renderSidebar(current) : show());

async function signIn() {
  if (!(await askToSignIn())) return;
  link = null;
  await showForNewCaller();
}

/** Follows a sign-in or a sign-out. If the same person continues, so do their open dialog and their selection. */
async function followCaller() {
  await identify();
  if (JSON.stringify(caller) !== shownCaller) await showForNewCaller();
}

async function leave() {
  if (!mayDiscard()) return;
  await signOut();
  history.pushState(null, "", "#/");
  return show();
}

/** No screen waits for this or fails with it, because an operator needs the console most while the catalog is unavailable. */
async function offerTranslations() {
  await loadLanguages().catch(() => {});
  if (languages.length > 0) renderSidebar(current);
}

/** Creates a part of the menu, unless the caller can open none of its screens.
 * @param {string} label @param {Screen[]} screens @param {View} view */
function menuGroup(label, screens, view) {
  const links = openScreens()
    .filter((screen) => screens.includes(screen) && !screen.isUnused?.())
    .map(({ name, title }) =>
      h(
        "a",
        { href: href([name]), "aria-current": name === view.screen && "page" },
        icon(name),
        title,
        name === "orders" && waitingBadge,
      ),
    );
  return (
    links.length > 0 &&
    h(
      "div",
      { role: "group", "aria-label": label },
      h("small", { "aria-hidden": "true" }, label),
      links,
    )
  );
}

/** Opens the menu on a phone. A wider screen always shows the menu, and hides this button. @type {HTMLButtonElement} */
const menuButton = button(
  "Menu",
  () => (menuButton.ariaExpanded = String(menuButton.ariaExpanded !== "true")),
  { icon: "menu" },
);
const closeMenu = () => (menuButton.ariaExpanded = "false");
closeMenu();

/** @param {View} view */
function renderSidebar(view) {
  if (JSON.stringify(caller) !== shownCaller) offerTranslations();
  shownCaller = JSON.stringify(caller);
  const exit = button("Sign out", leave, {
    kind: "quiet",
    icon: "exit",
    iconOnly: true,
  });
  const me = person();
  const account = caller
    ? [
        h(
          "span",
          { class: "caller grow" },
          icon(me ? "people" : "key"),
          h("span", {}, caller.name),
        ),
        me &&
          button(
            "Password and sessions",
            async () => {
              const { sessionsDialog } = await downloaded(
                import("./lib/sessions.js"),
              );
              return sessionsDialog(person() ?? me);
            },
            {
              kind: "quiet",
              icon: "key",
              iconOnly: true,
            },
          ),
        exit,
      ]
    : button("Sign in", signIn, { kind: "primary", icon: "key" });
  fill(
    sidebar,
    h(
      "a",
      { class: "brand", href: "#/" },
      h("img", { src: "console/logo.svg", alt: "" }),
      "Stanchion",
    ),
    menuButton,
    h(
      "nav",
      { "aria-label": "Screens", onclick: closeMenu },
      menuGroup("Shop", SHOP, view),
      menuGroup("System", SYSTEM, view),
      h("a", { href: "docs" }, icon("book"), "API reference"),
    ),
    h("div", { class: "row account" }, account),
  );
  sidebar.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
}

onPasswordNeeded(async (isConfirmation) => {
  if (await askToSignIn(isConfirmation)) await followCaller();
});
connection.addEventListener("rejected", async (event) => {
  const wasAsked = /** @type {CustomEvent<boolean>} */ (event).detail;
  if (!person())
    toast(
      "You were signed out, or your API key is no longer valid. Sign in again.",
      "bad",
    );
  await showForNewCaller();
  if (!wasAsked && !caller && (person() || hasInput())) await signIn();
});
// Another tab has signed in or out. If the request fails, the listeners above and below report it.
window.addEventListener("storage", () => followCaller().catch(() => {}));
connection.addEventListener("offline", () => {
  if (!offline.hasChildNodes())
    fill(
      offline,
      notice("warn", "The server cannot be reached. Reconnecting…"),
    );
});
connection.addEventListener("online", () => fill(offline));
const isReachable = () =>
  fetch("healthz", { cache: "no-store" }).then(
    () => true,
    () => false,
  );
setInterval(async () => {
  if (offline.hasChildNodes() && (await isReachable())) fill(offline);
}, 2000);

window.addEventListener(
  "beforeunload",
  (event) => hasInput() && event.preventDefault(),
);
window.addEventListener("hashchange", async ({ oldURL }) => {
  // The address has changed already, so staying means restoring it. A sign-in link must not remain in the history.
  if (!mayDiscard())
    return history[isSecretLink() ? "replaceState" : "pushState"](
      null,
      "",
      oldURL,
    );
  await show();
  window.scrollTo(0, current.scrollY);
  if (!document.querySelector("dialog")) outlet.focus({ preventScroll: true });
});
extendWhileActive();
// The identity provider sends its window back to the console.
if (new URLSearchParams(location.search).has("state")) fill(outlet, handBack());
else show();
