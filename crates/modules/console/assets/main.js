// The frame of the console: the sidebar, signing in, and the choice of the screen for a URL.
import {
  caller,
  can,
  connection,
  hasStatus,
  identify,
  signOut,
  useKey,
} from "./lib/api.js";
import { fill, h, icon } from "./lib/dom.js";
import { field, formDialog, hasInput, input, mayDiscard } from "./lib/forms.js";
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

/**
 * @typedef {object} Screen
 * @property {import("./lib/dom.js").Icon} name The first segment of its URLs.
 * @property {string} title
 * @property {Schemas["Scope"][]} scopes
 * @property {() => Promise<{ render(view: View): Child | Promise<Child> }>} load
 */

/** A screen is open to a key with any of its scopes; one without scopes is public.
 * @type {Screen[]} */
const SCREENS = [
  {
    name: "overview",
    title: "Overview",
    scopes: ["ops", "catalog:write", "stock:read"],
    load: () => import("./screens/overview.js"),
  },
  {
    name: "catalog",
    title: "Catalog",
    scopes: [],
    load: () => import("./screens/catalog.js"),
  },
  {
    name: "categories",
    title: "Categories",
    scopes: ["catalog:write"],
    load: () => import("./screens/categories.js"),
  },
  {
    name: "search",
    title: "Search",
    scopes: ["catalog:write"],
    load: () => import("./screens/search.js"),
  },
  {
    name: "inventory",
    title: "Inventory",
    scopes: ["stock:read"],
    load: () => import("./screens/inventory.js"),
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
  {
    name: "incidents",
    title: "Incidents",
    scopes: ["ops"],
    load: () => import("./screens/incidents.js"),
  },
  {
    name: "settings",
    title: "Settings",
    scopes: ["ops"],
    load: () => import("./screens/settings.js"),
  },
];
const CREATE_KEY = `stanchion key create --name admin \\
  --scopes catalog:write,stock:write,jobs:admin,webhooks:admin,limits:admin,limits:check,metrics:read,ops`;

const [sidebar, outlet, offline] = ["sidebar", "view", "offline"].map(
  (id) => /** @type {HTMLElement} */ (document.getElementById(id)),
);
const openScreens = () =>
  SCREENS.filter(({ scopes }) => scopes.length === 0 || scopes.some(can));
let visit = new AbortController();
/** @type {View} */
let current;

/** Ends the current view and shows the one in the address bar. */
async function show() {
  takeKeyFromUrl();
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
  fill(outlet, content);
  outlet.ariaBusy = null;
  document.title = `${outlet.querySelector("h1")?.textContent} · Stanchion`;
}

/** Moves the key of a sign-in link out of the address bar and the history. */
function takeKeyFromUrl() {
  const key = new URLSearchParams(location.hash.slice(1)).get("key");
  if (!location.hash.startsWith("#key=") || !key) return;
  history.replaceState(null, "", "#/");
  useKey(key);
}

/** @param {View} view */
async function render(view) {
  await identify();
  view.signal.throwIfAborted();
  if (!view.screen) {
    view.screen = openScreens()[0].name;
    view.setQuery({});
  }
  const screen = SCREENS.find(({ name }) => name === view.screen);
  if (!screen) return notFound();
  if (openScreens().includes(screen))
    return (await downloaded(screen.load())).render(view);
  return page(
    { title: screen.title },
    keyNeeded(
      `This screen needs an API key with the scope ${screen.scopes.join(" or ")}.`,
    ),
  );
}

/** @param {unknown} error */
function errorPage(error) {
  if (hasStatus(error, 401))
    return page({ title: "Welcome" }, keyNeeded("This catalog is not public."));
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
function keyNeeded(text) {
  const action = !caller && button("Enter a key", signIn, { kind: "primary" });
  return empty({
    icon: "key",
    title: caller ? "Your key cannot open this" : "Sign in to continue",
    text,
    action,
  });
}

async function signIn() {
  if (document.querySelector("dialog [type=password]")) return;
  const signedIn = await formDialog(
    {
      title: "Sign in",
      action: "Sign in",
      submit: ({ key }) => identify(key.trim()),
    },
    field(
      "API key",
      input("key", { type: "password", required: true, placeholder: "stn_…" }),
      "You stay signed in until you close this tab.",
    ),
    h(
      "p",
      { class: "muted" },
      "No key yet? Run this command in the server’s directory:",
    ),
    h("pre", { class: "command" }, CREATE_KEY),
  );
  if (signedIn) await (hasInput() ? renderSidebar(current) : show());
}

function leave() {
  if (!mayDiscard()) return;
  signOut();
  history.pushState(null, "", "#/");
  return show();
}

/** @param {View} view */
function renderSidebar(view) {
  const links = openScreens().map(({ name, title }) =>
    h(
      "a",
      { href: href([name]), "aria-current": name === view.screen && "page" },
      icon(name),
      title,
    ),
  );
  const exit = button("Sign out", leave, {
    kind: "quiet",
    icon: "exit",
    iconOnly: true,
  });
  const account = caller
    ? [
        h(
          "span",
          { class: "caller grow" },
          icon("key"),
          h("span", {}, caller.name),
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
    h(
      "nav",
      { "aria-label": "Screens" },
      links,
      h("a", { href: "docs" }, icon("book"), "API reference"),
    ),
    h("div", { class: "row account" }, account),
  );
  sidebar
    .querySelector("[aria-current]")
    ?.scrollIntoView({ block: "nearest", inline: "center" });
}

connection.addEventListener("rejected", () => {
  toast(
    "The key was revoked, has expired or is not valid. Sign in again.",
    "bad",
  );
  if (!hasInput()) return show();
  renderSidebar(current);
  return signIn();
});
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
    return history[
      location.hash.startsWith("#key=") ? "replaceState" : "pushState"
    ](null, "", oldURL);
  await show();
  window.scrollTo(0, current.scrollY);
  if (!document.querySelector("dialog")) outlet.focus({ preventScroll: true });
});
show();
