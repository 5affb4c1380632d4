// A selection of jobs across pages, or of all that match a filter, with the bar that acts on it.
import { fill, h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { button } from "../../lib/ui.js";
import { ACTIONS, changeMany } from "./bulk.js";

/** @typedef {Schemas["Job"]} Job */

/** @param {() => Schemas["JobFilter"]} filter @param {() => unknown} changed */
export function selection(filter, changed) {
  /** @type {Map<string, Job>} */
  const picked = new Map();
  /** @type {Map<Job, HTMLInputElement>} The checkboxes of the current page. */
  let boxes = new Map();
  let [isAll, hasMorePages] = [false, false];
  const bar = h("div", {
    class: "row action-bar",
    role: "region",
    "aria-label": "Selection",
  });
  const pageBox = box("Select this page", (checked) =>
    pick([...boxes.keys()], checked),
  );

  /** @param {Job[]} jobs @param {boolean} checked */
  function pick(jobs, checked) {
    // The jobs of the other pages are unknown, so leaving one out narrows the selection to this page.
    if (isAll) for (const job of boxes.keys()) picked.set(job.id, job);
    isAll = false;
    for (const job of jobs)
      checked ? picked.set(job.id, job) : picked.delete(job.id);
    update();
  }
  /** @param {boolean} all */
  function reset(all) {
    picked.clear();
    isAll = all;
    update();
  }
  const hasAny = () => isAll || picked.size > 0;
  /** @param {(typeof ACTIONS)[number]} action */
  async function run(action) {
    const jobs = isAll ? filter() : [...picked.keys()];
    if (await changeMany(action, jobs)) reset(false);
    await changed();
  }
  function update() {
    for (const [{ id }, box] of boxes) box.checked = isAll || picked.has(id);
    const checked = [...boxes.values()].filter((box) => box.checked).length;
    pageBox.checked = checked > 0 && checked === boxes.size;
    pageBox.indeterminate = checked > 0 && !pageBox.checked;
    const possible = ACTIONS.filter(({ states, takes }) =>
      isAll
        ? takes(filter())
        : [...picked.values()].some(({ state }) => states.includes(state)),
    );
    fill(
      bar,
      hasAny() && [
        h(
          "strong",
          { role: "status" },
          isAll
            ? "All that match are selected"
            : `${number(picked.size)} selected`,
        ),
        !isAll &&
          hasMorePages &&
          button("Select all that match", () => reset(true), {
            kind: "quiet",
            small: true,
          }),
        button("Deselect", () => reset(false), { kind: "quiet", small: true }),
        h("span", { class: "grow" }),
        possible.map((action) =>
          button(`${action.verb} selected`, () => run(action), {
            kind: action.kind,
            small: true,
          }),
        ),
        isAll &&
          !filter().state &&
          !filter().queue &&
          h("small", { class: "muted" }, "To cancel all, choose a queue."),
      ],
    );
  }
  /** Creates the first column of a page. @param {Job[]} jobs @param {boolean} hasNext @returns {Columns<Job>[number]} */
  function column(jobs, hasNext) {
    hasMorePages ||= hasNext;
    boxes = new Map(
      jobs.map((job) => [
        job,
        box(`Select ${job.kind} ${job.id.slice(-8)}`, (checked) =>
          pick([job], checked),
        ),
      ]),
    );
    update();
    return { title: pageBox, cell: (job) => boxes.get(job) };
  }
  function clear() {
    hasMorePages = false;
    reset(false);
  }
  return { bar, column, hasAny, clear };
}

/** @param {string} label @param {(checked: boolean) => void} changed */
function box(label, changed) {
  const element = h("input", {
    type: "checkbox",
    class: "job-box",
    "aria-label": label,
    "data-key": label,
  });
  element.onchange = () => changed(element.checked);
  return element;
}
