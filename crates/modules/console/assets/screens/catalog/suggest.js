// Suggests the attributes and values that active products have.
import { api } from "../../lib/api.js";
import { fill } from "../../lib/dom.js";
import { optionsOf, suggestions } from "../../lib/forms.js";

/** A form also works without suggestions, so a failure gives none. @param {string} facet */
const loadFacets = (facet) =>
  api.get("/v1/search", { query: { facet, limit: 1 } }).then(
    ({ facets }) => facets.filter(({ name }) => name !== "category"),
    () => [],
  );

/** Returns a list for a control, which is loaded whenever the control gets the focus.
 * @param {HTMLInputElement} control @param {() => Promise<string[]>} load */
function suggest(control, load) {
  const list = suggestions([]);
  let requests = 0;
  control.setAttribute("list", list.id);
  control.addEventListener("focus", async () => {
    const request = ++requests;
    const values = await load();
    if (request === requests) fill(list, optionsOf(values));
  });
  return list;
}

/** Suggests the most common attributes. @param {HTMLInputElement} control @param {{ numeric: boolean }} options */
export const suggestNames = (control, { numeric }) =>
  suggest(control, async () =>
    (await loadFacets("*"))
      .filter(({ min }) => !numeric || min != null)
      .map(({ name }) => name),
  );

/** @param {HTMLInputElement} control @param {HTMLInputElement} name The control with the attribute's name. */
export const suggestValues = (control, name) =>
  suggest(control, async () => {
    const [facet] = await loadFacets(name.value.trim());
    return facet?.values.map(({ value }) => value) ?? [];
  });
