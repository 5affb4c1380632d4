// Who changed what in the catalog: all actions at `#/activity`, and one with its changes at `#/activity/ID`.
import { api } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { dateTime, number, words } from "../lib/format.js";
import { href } from "../lib/router.js";
import { loadShop, shopMoney } from "../lib/shop.js";
import {
  badge,
  empty,
  linkButton,
  page,
  paged,
  table,
  tabs,
  time,
} from "../lib/ui.js";
import { changeTable, fieldLabel, kindName } from "./activity/changes.js";
import {
  isRunning,
  progressBar,
  skipList,
  stopButton,
  stoppedNotice,
} from "./activity/progress.js";
import { undoButton, undoneBadge } from "./activity/undo.js";
import { someOf } from "./catalog/product.js";
import { Tree } from "./categories/model.js";

/** @typedef {Schemas["Action"]} Action */

/** The server stops counting an action's changes here. */
const MAX_COUNT = 10_000;
/** A row names no more fields. */
const MAX_FIELDS = 4;
const PAGE_SIZE = 25;
const REFRESH_MS = 2000;

/** @param {View} view */
export async function render(view) {
  const [tree] = await Promise.all([
    Tree.load(view.signal),
    loadShop(view.signal),
  ]);
  const [id] = view.path;
  return id ? actionPage(view, id, tree) : actionList(view, tree);
}

/** @param {Action} action @param {Tree} tree */
function titleOf({ kind, operation, example, change_count }, tree) {
  const amount = operation?.amount ?? 0;
  const market = operation?.market;
  const where = market ? ` in market ${market}` : "";
  const points = operation?.basis_points ?? 0;
  const category = operation?.category ?? "";
  const percentage = `${number(Math.abs(points) / 100, 2)}%`;
  const direction = (/** @type {number} */ change) =>
    change < 0 ? "Lowered" : "Raised";
  switch (operation?.type) {
    case "set_price":
      return `Set prices to ${shopMoney(amount, market)}${where}`;
    case "add_to_price":
      return `${direction(amount)} prices by ${shopMoney(Math.abs(amount), market)}${where}`;
    case "scale_price":
      return `${direction(points)} prices by ${percentage}${where}`;
    case "start_sale":
      return `Started a sale of ${percentage}${where}`;
    case "end_sale":
      return `Ended a sale${where}`;
    case "set_enabled":
      return `${operation.enabled ? "Started" : "Stopped"} selling products${where}`;
    case "set_status":
      return `Set the status to ${words(operation.status ?? "")}`;
    case "add_category":
      return `Added products to ${tree.title(category)}`;
    case "set_main_category":
      return `Moved products to ${tree.title(category)}`;
    case "delete":
      return "Deleted products";
    case "undo":
      return "Undid a change";
  }
  if (kind === "import") return "Imported a file";
  return example && change_count === 1
    ? `${words(example.kind)} ${example.product_id ? "" : "the category "}${example.name}`
    : kindName(kind);
}

/** Returns "Tent and 96 more", or the fields of an edit, whose title already names its product. @param {Action} action */
function subjectsOf({
  kind,
  example,
  example_fields = [],
  change_count,
  changes_stock,
}) {
  if (!example) return "–";
  if (kind === "edit" && change_count === 1) {
    const labels = new Set(example_fields.map(fieldLabel));
    if (changes_stock) labels.add("Stock");
    return labels.size > 0 ? someOf([...labels], MAX_FIELDS) : undefined;
  }
  if (change_count >= MAX_COUNT) return `${number(MAX_COUNT)} or more`;
  return change_count > 1
    ? `${example.name} and ${number(change_count - 1)} more`
    : example.name;
}

/** @param {Action} action */
function progressBadge({ progress }) {
  if (!progress) return undefined;
  const { finished, done, total, skipped, canceled_by } = progress;
  if (canceled_by !== undefined) return badge("Stopped", "warn");
  if (!finished)
    return badge(`${number(done)} of ${number(total)} done`, "info");
  return skipped > 0 && badge(`${number(skipped)} skipped`, "warn");
}

/** @param {View} view @param {Tree} tree */
function actionList(view, tree) {
  const author = view.query.get("author");
  const hide_edits = view.query.get("hide_edits");
  /** @type {Columns<Action>} */
  const columns = [
    {
      title: "Action",
      kind: "wide",
      cell: (action) => [
        h("a", { href: href(["activity", action.id]) }, titleOf(action, tree)),
        " ",
        progressBadge(action),
        " ",
        undoneBadge(action.undone),
      ],
    },
    { title: "Changed", kind: "wide", cell: subjectsOf },
    {
      title: "By",
      cell: ({ author_id, author_name }) =>
        h(
          "a",
          { href: href(["activity"], { author: author_id, hide_edits }) },
          author_name,
        ),
    },
    {
      title: "When",
      kind: "number",
      cell: ({ created_at }) => time(created_at),
    },
  ];
  let hasRunning = false;
  return page(
    {
      title: "Activity",
      subtitle:
        "Changes to your products and categories. Open one to see its values, or to undo it.",
      actions:
        author &&
        linkButton("Show everyone", href(["activity"], { hide_edits })),
    },
    tabs([
      ["Everything", href(["activity"], { author }), !hide_edits],
      [
        "Imports and bulk changes",
        href(["activity"], { author, hide_edits: true }),
        !!hide_edits,
      ],
    ]),
    paged(view, {
      remember: true,
      load: (cursor, signal) =>
        api.get("/v1/actions", {
          query: { author, hide_edits, cursor, limit: PAGE_SIZE },
          signal,
        }),
      render({ items }) {
        hasRunning = items.some(isRunning);
        return table(
          columns,
          items,
          empty({ icon: "activity", title: "No changes yet" }),
        );
      },
      every: REFRESH_MS,
      paused: () => !hasRunning,
    }),
  );
}

/** @param {View} view @param {string} id @param {Tree} tree */
async function actionPage(view, id, tree) {
  const action = await api.get("/v1/actions/{id}", {
    path: { id },
    signal: view.signal,
  });
  const { operation, example, change_count } = action;
  const isDeletion =
    operation?.type === "delete" ||
    (change_count === 1 && example?.kind === "deleted" && !!example.product_id);
  const outcome = () => [
    stoppedNotice(action),
    !!action.progress?.skipped && skipList(view, id),
    paged(view, {
      load: (cursor, signal) =>
        api.get("/v1/actions/{id}/changes", {
          path: { id },
          query: { cursor, limit: PAGE_SIZE },
          signal,
        }),
      render: ({ items }) =>
        changeTable(items, tree) || empty({ title: "Nothing was changed" }),
    }),
  ];
  return page(
    {
      title: titleOf(action, tree),
      subtitle: [
        h(
          "span",
          {},
          `By ${action.author_name} on ${dateTime(action.created_at)}`,
        ),
        undoneBadge(action.undone),
        operation?.action_id &&
          h(
            "a",
            { href: href(["activity", operation.action_id]) },
            "See the original change",
          ),
      ],
      back: ["Activity", href(["activity"])],
      actions: isRunning(action)
        ? stopButton(id)
        : change_count > 0 &&
          !action.undone?.completely &&
          undoButton(view, tree, { actionId: id, isDeletion }),
    },
    h(
      "div",
      { class: "stack changes" },
      isRunning(action) ? progressBar(view, id, view.reload) : outcome(),
    ),
  );
}
