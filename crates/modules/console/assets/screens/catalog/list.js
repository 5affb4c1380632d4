// The list at `#/catalog`: one row for each product, with variants that unfold, edits in place, and actions on a selection.
import { caller, can } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { hasInput, mayDiscard, select } from "../../lib/forms.js";
import { downloaded, href } from "../../lib/router.js";
import { loadShop, shop } from "../../lib/shop.js";
import {
  button,
  empty,
  linkButton,
  notice,
  page,
  paged,
  toast,
} from "../../lib/ui.js";
import { actionDialog } from "../activity/dialog.js";
import { Tree } from "../categories/model.js";
import { exportCatalog } from "./export.js";
import { lastVisit, searchBox } from "./frame.js";
import { actions, skippedProducts } from "./list/actions.js";
import { Edits, moveInColumn, pasteInColumn } from "./list/edits.js";
import { findProducts } from "./list/find.js";
import { describeMatches, isReliable } from "./list/matches.js";
import { confirmPrices, findingTable } from "./list/parts.js";
import { rangeFilters } from "./list/ranges.js";
import { renderRows } from "./list/rows.js";
import { Selection } from "./list/selection.js";
import { STATUSES } from "./product.js";

const TYPING_PAUSE_MS = 200;
const SORTS = {
  "": "Best match",
  name: "Sort by name",
  newest: "Newest",
  popular: "Popular",
  price: "Lowest price",
  "-price": "Highest price",
};
const STOCK_SORTS = {
  stock: "Fewest on hand",
  "-stock": "Most on hand",
};
const SALES = {
  "": "On sale or not",
  true: "On sale",
  false: "Not on sale",
};
const IMAGES = {
  "": "Any image",
  true: "With an image",
  false: "No image",
};

/** @param {View} view @param {Tree} tree @param {() => unknown} reload */
function filterBar(view, tree, reload) {
  const seesStock = can("catalog:write") && can("stock:read");
  const sorts = { ...SORTS, ...(seesStock && STOCK_SORTS) };
  /** @type {Record<string, HTMLSelectElement>} */
  const controls = {
    ...(can("catalog:write") && {
      Status: select(
        "status",
        { "": "All statuses", ...STATUSES },
        view.query.get("status"),
      ),
    }),
    Category: tree.select({
      name: "category",
      none: "All categories",
      value: view.query.get("category"),
    }),
    Images: select("has_image", IMAGES, view.query.get("has_image")),
    Sale: select("on_sale", SALES, view.query.get("on_sale")),
    "Sort by": select("sort", sorts, view.query.get("sort")),
  };
  /** @param {Query} changes */
  function apply(changes) {
    view.setQuery("sort" in changes ? changes : { ...changes, match: null });
    lastVisit.url = location.hash;
    reload();
  }
  for (const [label, control] of Object.entries(controls)) {
    control.ariaLabel = label;
    control.onchange = () => apply({ [control.name]: control.value });
  }
  let timer = 0;
  const search = searchBox(view, (q) => {
    view.setQuery({ q, match: null });
    lastVisit.url = location.hash;
    clearTimeout(timer);
    timer = setTimeout(reload, TYPING_PAUSE_MS);
  });
  return h(
    "div",
    { class: "row table-filters" },
    search,
    Object.values(controls),
    rangeFilters(view, tree, apply),
  );
}

/** @param {View} view */
function nothingFound({ query }) {
  if ([...query.keys()].every((name) => name === "sort"))
    return empty({
      icon: "catalog",
      title: "No products",
      text: can("catalog:write") && "Create a product, or import a file.",
    });
  return empty({
    icon: "search",
    title: "No products match",
    text: "Try other words or fewer filters.",
    action: linkButton(
      "Clear all",
      href(["catalog"], { sort: query.get("sort") }),
    ),
  });
}

/** Returns to the page and the position at which the user has left this list, and remembers them for the next time. @param {View} view */
function resume(view) {
  if (lastVisit.url === location.hash) {
    if (lastVisit.trail) history.replaceState(lastVisit.trail, "");
    view.scrollY = lastVisit.scrollY;
  }
  lastVisit.url = location.hash;
  view.signal.addEventListener("abort", () => (lastVisit.scrollY = scrollY));
}

/** @param {View} view */
export async function list(view) {
  const [tree] = await Promise.all([
    Tree.load(view.signal),
    loadShop(view.signal),
  ]);
  resume(view);
  const edits = new Edits();
  const selection = new Selection(update);
  /** @type {URLSearchParams | undefined} The filters of the rows on the screen, if all that they match may be selected. */
  let selectable;
  /** @type {ReturnType<typeof paged>} */
  const results = paged(view, {
    remember: true,
    async load(cursor, signal) {
      const filters = view.query;
      const found = await findProducts(tree, filters, cursor, signal);
      // The first product may have set the currency since the view was opened.
      if (!shop.currency) await loadShop(signal);
      return { ...found, filters };
    },
    render({ filters, ...found }) {
      lastVisit.trail = history.state;
      selectable = isReliable(found, filters) ? filters : undefined;
      const hasPages = found.next_cursor || history.state?.length;
      selectAll.hidden = !selectable || !hasPages;
      return [
        describeMatches(found, filters, showMatches),
        found.items.length > 0
          ? renderRows(found.items, { tree, edits, selection })
          : nothingFound(view),
      ];
    },
  });

  /** @param {string} match */
  function showMatches(match) {
    view.setQuery({ match });
    lastVisit.url = location.hash;
    return results.restart();
  }

  async function selectMatching() {
    const filters = selectable;
    if (filters !== view.query)
      return toast("Wait until the list has loaded.", "warn");
    /** @type {string | null | undefined} */
    let cursor;
    do {
      const found = await findProducts(tree, filters, cursor, view.signal, {
        brief: true,
      });
      if (filters !== view.query || !selection.set(found.items, true)) return;
      cursor = found.next_cursor;
    } while (cursor);
  }

  /** @param {import("./list/actions.js").Action} action */
  async function run(action) {
    if (selectAll.ariaBusy)
      return toast("Wait until all products are selected.", "warn");
    const { products } = selection;
    const { mayHaveStarted, finished } = await actionDialog(
      {
        ...action,
        controls: (view, leftOut) => action.controls?.(products, view, leftOut),
      },
      products.map(({ id }) => id),
      tree,
    );
    if (!mayHaveStarted) return;
    // Only products that are known to be skipped stay selected, so that repeating the action changes none twice.
    selection.replace([]);
    const [skipped] = await Promise.all([
      finished?.progress?.skipped && skippedProducts(finished.id, view.signal),
      results.refresh(),
    ]);
    if (skipped)
      selection.replace(products.filter(({ id }) => skipped.has(id)));
  }

  async function save() {
    const { surprises } = edits;
    if (surprises.length > 0 && !(await confirmPrices(surprises))) return;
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
      failures.length > 0 && [
        notice("bad", summary),
        findingTable(failures, "Not saved", "Reason"),
      ],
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
      button("Deselect", () => selection.replace([]), {
        kind: "quiet",
        small: true,
      }),
    ),
    h(
      "div",
      { class: "row" },
      button(
        "Export selection",
        () => exportCatalog(selection.products.map(({ id }) => id)),
        { small: true },
      ),
      actionButtons,
    ),
  );
  const problems = h("div", { class: "stack", role: "alert" });
  const editor = h(
    "form",
    { class: "stack", oninput: update },
    problems,
    results,
    can("catalog:write") && [saveBar, selectionBar],
  );
  editor.onsubmit = (event) => event.preventDefault();
  results.onkeydown = (event) =>
    moveInColumn(event, edits.size > 0 ? saveButton : actionButtons[0]);
  results.onpaste = pasteInColumn;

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

  // The position can be restored only once the rows are there.
  if (view.scrollY > 0) await results.loaded;
  const filters = filterBar(view, tree, results.restart);
  if (!can("catalog:write"))
    return page(
      { title: "Catalog" },
      !caller &&
        notice("info", "This is the public catalog. To manage it, sign in."),
      filters,
      editor,
    );
  async function openImport() {
    const { importDialog } = await downloaded(import("./import.js"));
    return importDialog(onImported);
  }
  // An import can create categories, so the whole view is loaded again, unless that would lose input.
  const onImported = () => view.signal.aborted || hasInput() || view.reload();
  return page(
    {
      title: "Catalog",
      subtitle:
        "Edit prices and stock in place, or select products to change them together.",
      actions: [
        button("Export", () => exportCatalog(), { icon: "download" }),
        button("Import", openImport, { icon: "upload" }),
        linkButton("New product", href(["catalog", "new"]), {
          kind: "primary",
          icon: "plus",
        }),
      ],
    },
    filters,
    editor,
  );
}
