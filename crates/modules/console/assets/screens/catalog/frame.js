// Parts that the list of products shares with other screens.
import { h, icon } from "../../lib/dom.js";
import { input } from "../../lib/forms.js";
import { href } from "../../lib/router.js";

/** Where the user has left the list, so that going back leads to the same rows. */
export const lastVisit = {
  url: href(["catalog"]),
  /** @type {string[] | null} The cursors that led to its page. */
  trail: null,
  scrollY: 0,
  /** @type {Set<string>} Ids of the products whose variants are shown. */
  unfolded: new Set(),
};

/** @param {View} view @param {(text: string) => void} onInput */
export function searchBox(view, onInput) {
  const q = input("q", {
    type: "search",
    placeholder: "Search products",
    "aria-label": "Search products",
    value: view.query.get("q"),
  });
  q.oninput = () => onInput(q.value);
  return h("div", { class: "search" }, icon("search"), q);
}
