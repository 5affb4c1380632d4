// The URL holds all state, so links, bookmarks and the back button work without a router.
import { cart, showCount } from "./cart.js";
import { h } from "./elements.js";
import { home } from "./home.js";
import { LISTING_PARAMETERS, listing } from "./listing.js";
import { product } from "./product.js";

const parameters = new URLSearchParams(location.search);
const main = document.querySelector("main");
document.querySelector("[name=q]").value = parameters.get("q") ?? "";
showCount();
try {
  const has = (...names) => names.some((name) => parameters.has(name));
  const render = has("product") ? product : has("cart") ? cart : has(...LISTING_PARAMETERS) ? listing : home;
  main.replaceChildren(await render(parameters));
  document.title = `${main.firstChild.dataset.title ?? main.querySelector("h1").textContent} · ${document.title}`;
} catch (error) {
  const back = h("a", { href: "./" }, "Go to the home page");
  const notice = [h("h1", {}, "This page cannot be shown"), h("p", {}, error.message), back];
  main.replaceChildren(h("div", { class: "notice", role: "alert" }, notice));
}
main.removeAttribute("aria-busy");
