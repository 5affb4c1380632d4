// The URL holds all state, so links, bookmarks and the back button work without a router.
import { h } from "./elements.js";
import { listing } from "./listing.js";
import { product } from "./product.js";

const parameters = new URLSearchParams(location.search);
const main = document.querySelector("main");
document.querySelector("[name=q]").value = parameters.get("q") ?? "";
try {
  const isProduct = parameters.has("product") || parameters.has("id");
  main.replaceChildren(await (isProduct ? product : listing)(parameters));
  document.title = `${main.querySelector("h1").textContent} · ${document.title}`;
} catch (error) {
  const back = h("a", { href: "./" }, "Show all products");
  const notice = [h("h1", {}, "This page cannot be shown"), h("p", {}, error.message), back];
  main.replaceChildren(h("div", { class: "notice", role: "alert" }, notice));
}
main.removeAttribute("aria-busy");
