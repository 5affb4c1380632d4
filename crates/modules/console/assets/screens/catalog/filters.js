// The filters next to the products: the category tree, the price range and the facets of the attributes.
import { Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, words } from "../../lib/format.js";
import { checkbox } from "../../lib/forms.js";
import { amountIn, amountInput, toMajor } from "../../lib/numbers.js";
import { shop } from "../../lib/shop.js";

/** @typedef {(changes: Query) => void} Filter */

/** Creates the panel. Its `update` takes each search result, or nothing for a list without facets.
 * @param {View} view @param {Schemas["Category"][]} categories @param {Filter} filter */
export function filterPanel(view, categories, filter) {
  const [tree, facets, prices] = [
    h("div", { class: "options" }),
    h("div"),
    shop.currency ? priceRange(view, filter) : undefined,
  ];
  const inStock = checkbox("In stock only", {
    checked: view.query.has("in_stock"),
    onchange: (event) => filter({ in_stock: event.target.checked || null }),
  });
  const offer = h(
    "div",
    { hidden: true },
    section("Price", true, h("div", { class: "stack" }, prices, inStock)),
  );
  /** @type {Map<string, boolean>} The facets that the user has opened or closed. */
  const opened = new Map();

  /** @param {Schemas["Facet"]} facet @param {number} index */
  function facetSection({ name, values }, index) {
    const selected = view.query.getAll("attribute");
    const options = values.map(({ value, count }) => {
      const pair = `${name}:${value}`;
      const onchange = () => {
        const current = view.query.getAll("attribute");
        filter({
          attribute: current.includes(pair)
            ? current.filter((other) => other !== pair)
            : [...current, pair],
        });
      };
      return () =>
        checkbox(option(value, count), {
          checked: selected.includes(pair),
          onchange,
          "data-key": pair,
        });
    });
    const isOpen =
      opened.get(name) ??
      (index < 2 || selected.some((pair) => pair.startsWith(`${name}:`)));
    // A facet has up to 100 values, so those of a closed one are not built on every keystroke.
    const list = h(
      "div",
      { class: "options" },
      isOpen && options.map((build) => build()),
    );
    const element = section(words(name), isOpen, list);
    element.ontoggle = () => {
      if (element.open !== (opened.get(name) ?? isOpen))
        opened.set(name, element.open);
      if (element.open && !list.hasChildNodes())
        list.append(...options.map((build) => build()));
    };
    return element;
  }

  /** @param {Schemas["SearchPage"] | undefined} search */
  function update(search) {
    const counts = search?.facets.find(({ name }) => name === "category");
    fill(
      tree,
      categoryTree(categories, view.query.get("category"), counts, filter),
    );
    fill(
      facets,
      search?.facets
        .filter((facet) => facet !== counts && facet.values.length > 0)
        .map(facetSection),
    );
    offer.hidden = !search;
    prices?.update(search?.price_range ?? search?.items[0]?.price_range);
  }
  const panel = h(
    "aside",
    { class: "filters", "aria-label": "Filters" },
    section("Category", true, tree),
    offer,
    facets,
  );
  return Object.assign(panel, { update });
}

/** @param {string} title @param {boolean} open @param {Child} content */
const section = (title, open, content) =>
  h("details", { open }, h("summary", {}, title), content);

/** @param {string} label @param {number} [count] */
const option = (label, count) => [
  h("span", { class: "grow truncate" }, label),
  count != null && h("small", {}, number(count)),
];

/** Lists the path to the selected category, and the categories below it that have results.
 * @param {Schemas["Category"][]} categories @param {string | null} selected @param {Schemas["Facet"] | undefined} facet
 * @param {Filter} filter */
function categoryTree(categories, selected, facet, filter) {
  const counts = new Map(
    facet?.values.map(({ value, count }) => [value, count]),
  );
  /** @param {string | null | undefined} name @returns {Schemas["Category"][]} */
  const pathTo = (name) =>
    categories
      .filter((category) => category.name === name)
      .flatMap((found) => [...pathTo(found.parent), found]);
  const path = [{ name: null, label: "All categories" }, ...pathTo(selected)];
  const children = categories
    .filter(
      ({ name, parent }) =>
        (parent ?? null) === selected &&
        (!facet || facet.truncated || counts.has(name)),
    )
    .sort((a, b) => a.position - b.position);
  return [...path, ...children.slice(0, 300)].map(({ name, label }, index) => {
    const attributes = {
      type: "button",
      "aria-current": name === selected && "true",
      "data-key": name,
    };
    const element = h(
      "button",
      { ...attributes, onclick: () => filter({ category: name }) },
      option(label, counts.get(name ?? "")),
    );
    element.style.setProperty(
      "--depth",
      String(Math.max(0, Math.min(index, path.length) - 1)),
    );
    return element;
  });
}

/** Creates the inputs for the lowest and highest price. @param {View} view @param {Filter} filter */
function priceRange(view, filter) {
  const [min, max] = Object.entries({
    price_min: "Lowest price",
    price_max: "Highest price",
  }).map(([name, label]) => {
    const value = view.query.has(name) && toMajor(Number(view.query.get(name)));
    return amountInput(name, { "aria-label": label, value, onchange: apply });
  });
  /** Returns the amount of a control, and marks the control if its text is invalid. @param {HTMLInputElement} control */
  function read(control) {
    control.setCustomValidity("");
    control.ariaInvalid = null;
    try {
      return control.value.trim()
        ? amountIn({ price: control.value }, "price")
        : null;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      control.setCustomValidity(`The price ${error.errors[0].message}.`);
      control.ariaInvalid = "true";
      return null;
    }
  }
  function apply() {
    const [price_min, price_max] = [min, max].map(read);
    if (!min.reportValidity() || !max.reportValidity()) return;
    filter({ price_min, price_max });
  }
  /** @param {Schemas["PriceRange"] | undefined} range */
  function update(range) {
    if (!range) return;
    min.placeholder = toMajor(range.min);
    max.placeholder = toMajor(range.max);
  }
  return Object.assign(h("div", { class: "range" }, min, "–", max), { update });
}
