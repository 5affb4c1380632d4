// The catalog as a table at `#/catalog?view=table`: one row for each variant, with edits in place and actions on a selection.
import { api } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { mayDiscard, select } from "../../lib/forms.js";
import { loadShop, shop } from "../../lib/shop.js";
import { button, notice, paged, toast } from "../../lib/ui.js";
import { Tree } from "../categories/model.js";
import { layoutSwitch, nothingFound, searchBox } from "./frame.js";
import { actions } from "./table/actions.js";
import { bulkDialog } from "./table/bulk.js";
import { Edits, moveInColumn } from "./table/edits.js";
import { failureTable } from "./table/parts.js";
import { renderRows, withStock } from "./table/rows.js";
import { Selection } from "./table/selection.js";
import { has } from "./table/writes.js";

const PAGE_SIZE = 50;
const TYPING_PAUSE_MS = 200;
const SORTS = {
  name: "Sort by name",
  newest: "Newest",
  popular: "Popular",
  price: "Lowest price",
  "-price": "Highest price",
};

const IMAGES = {
  "": "Any image",
  true: "With an image",
  false: "No image",
};

/** The filters: each parameter of the URL that goes to `GET /v1/products`, with its default. Their controls are in `filterBar`. */
const FILTERS = {
  q: "",
  category: "",
  has_image: "",
  status: "active",
  sort: "name",
};

/** @param {View} view @param {Tree} tree @param {() => unknown} reload */
function filterBar(view, tree, reload) {
  const controls = {
    Category: tree.select({
      name: "category",
      none: "All categories",
      value: view.query.get("category"),
    }),
    Images: select("has_image", IMAGES, view.query.get("has_image")),
    "Sort by": select("sort", SORTS, view.query.get("sort")),
  };
  for (const [label, control] of Object.entries(controls)) {
    control.ariaLabel = label;
    control.onchange = () => {
      view.setQuery({ [control.name]: control.value });
      reload();
    };
  }
  let timer = 0;
  const search = searchBox(view, (q) => {
    view.setQuery({ q });
    clearTimeout(timer);
    timer = setTimeout(reload, TYPING_PAUSE_MS);
  });
  return h(
    "div",
    { class: "row table-filters" },
    search,
    Object.values(controls),
    layoutSwitch(view),
  );
}

/** @param {View} view @param {number} limit @param {string | null | undefined} cursor @param {AbortSignal} signal */
function list(view, limit, cursor, signal) {
  const filters = Object.entries(FILTERS).map(([name, otherwise]) => [
    name,
    view.query.get(name) ?? otherwise,
  ]);
  return api.get("/v1/products", {
    query: { ...Object.fromEntries(filters), details: true, limit, cursor },
    signal,
  });
}

/** @param {View} view */
export async function tableView(view) {
  const [tree] = await Promise.all([
    Tree.load(view.signal),
    loadShop(view.signal),
  ]);
  const edits = new Edits();
  const selection = new Selection(update);
  /** @type {Map<string, import("./table/writes.js").Fields>} The changes of the last action that were not confirmed. */
  let unconfirmed = new Map();
  const results = paged(view, {
    remember: true,
    async load(cursor, signal) {
      const page = await list(view, PAGE_SIZE, cursor, signal);
      // The first product may have set the currency since the view was opened.
      if (!shop.currency) await loadShop(signal);
      return { ...page, items: await withStock(page.items, signal) };
    },
    render({ items, next_cursor }) {
      // Only the response was lost. If such a variant stayed selected, repeating the action would change it twice.
      const done = items
        .map(({ product }) => product)
        .filter((product) => {
          const fields = unconfirmed.get(product.id);
          return (
            fields && has(product, fields) && unconfirmed.delete(product.id)
          );
        });
      selection.set(done, false);
      selectAll.hidden = !next_cursor && !history.state?.length;
      return items.length > 0
        ? renderRows(items, { tree, edits, selection })
        : nothingFound(view);
    },
  });

  async function selectMatching() {
    const filters = view.query;
    for (let cursor; ;) {
      const page = await list(view, 200, cursor, view.signal);
      cursor = page.next_cursor;
      if (filters !== view.query || !selection.set(page.items, true) || !cursor)
        return;
    }
  }

  /** @param {import("./table/actions.js").Action} action */
  async function run(action) {
    const left = await bulkDialog(action, selection.products);
    if (!left) return;
    unconfirmed = left;
    selection.set(
      selection.products.filter(({ id }) => !left.has(id)),
      false,
    );
    await results.refresh();
  }

  async function save() {
    // Text that is typed now would be based on values that are being replaced.
    results.inert = true;
    const saved = await edits.save();
    await results.refresh();
    results.inert = false;
    if (saved > 0) toast(`Saved ${plural(saved, "change")}`);
    const { failures } = edits;
    const summary = `${plural(failures.length, "change")} could not be saved. Your input is still in the table.`;
    fill(
      problems,
      failures.length > 0 && [notice("bad", summary), failureTable(failures)],
    );
    update();
    if (failures.length > 0) problems.scrollIntoView({ block: "center" });
  }

  async function discard() {
    if (results.inert || !mayDiscard()) return;
    edits.clear();
    await results.refresh();
    update();
  }

  const [unsaved, selected] = [h("strong", { class: "grow" }), h("strong")];
  const saveButton = button("Save", save, { kind: "primary" });
  const saveBar = h(
    "div",
    { class: "row action-bar", hidden: true },
    unsaved,
    button("Discard", discard),
    saveButton,
  );
  const selectAll = button("Select all that match", selectMatching, {
    kind: "quiet",
    small: true,
  });
  const actionButtons = actions(tree).map((action) =>
    button(action.title, () => run(action), { small: true }),
  );
  const selectionBar = h(
    "div",
    { class: "row action-bar", hidden: true },
    h(
      "div",
      { class: "row selected" },
      selected,
      selectAll,
      button("Deselect", () => selection.set(selection.products, false), {
        kind: "quiet",
        small: true,
      }),
    ),
    h("div", { class: "row" }, actionButtons),
  );
  const problems = h("div", { class: "stack", role: "alert" });
  const editor = h(
    "form",
    { class: "stack", oninput: update },
    problems,
    results,
    saveBar,
    selectionBar,
  );
  editor.onsubmit = (event) => event.preventDefault();
  results.onkeydown = (event) =>
    moveInColumn(event, edits.size > 0 ? saveButton : actionButtons[0]);

  function update() {
    const count = selection.products.length;
    editor.classList.toggle("edited", edits.size > 0);
    fill(unsaved, plural(edits.size, "unsaved change"));
    fill(selected, `${number(count)} selected`);
    if (edits.size === 0) fill(problems);
    const bar = document.activeElement?.closest(".action-bar");
    saveBar.hidden = edits.size === 0;
    // An action would start from the saved values, not from those in the cells.
    selectionBar.hidden = edits.size > 0 || count === 0;
    if (bar?.matches("[hidden]"))
      /** @type {HTMLElement | null} */ (
        results.querySelector(".table")
      )?.focus({ preventScroll: true });
  }

  return {
    subtitle:
      "Edit prices and stock in place, or select variants to change them together.",
    content: [filterBar(view, tree, results.restart), editor],
  };
}
