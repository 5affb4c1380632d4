// The form for a delivery, a count or a transfer. Each line is saved on its own and then leaves the form, so only failed lines remain.
import { api, can, Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import {
  dateInput,
  field,
  form,
  input,
  submitButton,
} from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  card,
  empty,
  explain,
  linkButton,
  notice,
  page,
} from "../../lib/ui.js";
import { lineList, shortList } from "./lines.js";
import {
  locationSelect,
  nameOf,
  occurredAt,
  occurredField,
  titleOf,
} from "./parts.js";
import { catchScans } from "./scanner.js";

/** @typedef {import("./operations.js").Entry} Entry */

/** @param {View} view @param {import("./operations.js").Operation} operation @param {Schemas["Location"][]} locations */
export async function batchPage(view, operation, locations) {
  const { title, subtitle, hasDestination } = operation;
  /** @type {Parameters<typeof page>[0]} */
  const header = {
    title,
    subtitle,
    back: [
      "Inventory",
      href(["inventory"], { location: view.query.get("location") }),
    ],
  };
  if (!can("stock:write"))
    return page(
      header,
      empty({
        icon: "key",
        title: "You do not have permission to change stock",
      }),
    );
  if (hasDestination && locations.length < 2) {
    const action = linkButton("Locations", href(["inventory", "locations"]));
    return page(
      header,
      empty({
        icon: "inventory",
        title: "A transfer needs a second location",
        action,
      }),
    );
  }

  const place = locationSelect(
    "location",
    locations,
    view.query.get("location"),
  );
  const destination = locationSelect(
    "to",
    locations,
    locations.find(({ code }) => code !== place.value)?.code,
  );
  const reference = input("reference", {
    maxlength: 150,
    placeholder: "Optional",
  });
  const occurred = dateInput("occurred_at");
  const lines = lineList(view, {
    ...operation,
    whenEmpty: operation.hint,
    describe: (line) =>
      operation.describe(line.stock, place.value, line.quantity()),
  });
  lines.finder.guard(reference);
  lines.finder.guard(occurred);
  place.onchange = () => {
    view.setQuery({ location: place.value });
    lines.update();
  };

  const receipt = h("div", { role: "status", class: "stock-receipt" });
  /** @type {WeakMap<object, Entry>} The lines that the server may have. They are sent again exactly as they were. */
  const unconfirmed = new WeakMap();

  /** Returns what was saved. @param {Omit<Entry, "quantity">} fields */
  async function save(fields) {
    const { line } = fields;
    const entry = unconfirmed.get(line) ?? {
      ...fields,
      quantity: line.quantity(),
    };
    unconfirmed.set(line, entry);
    line.control.readOnly = true;
    try {
      await operation.send(entry);
      line.remove();
      return entry;
    } catch (error) {
      const isRefused =
        error instanceof Problem &&
        [404, 409, 422].includes(error.status) &&
        error.kind !== "idempotency-in-progress";
      if (isRefused) unconfirmed.delete(line);
      line.control.readOnly = !isRefused;
      line.showError(
        isRefused
          ? explain(error)
          : `Not confirmed. ${explain(error).replace(/\.?$/, ".")} You can safely submit again; it will not be saved twice.`,
      );
    }
  }

  /** @param {Values} values */
  async function submit(values) {
    const all = await lines.checked();
    if (all.length === 0)
      throw new Problem(422, { detail: "Add a product first." });
    if (hasDestination && place.value === destination.value)
      throw new Problem(422, {
        errors: [{ pointer: "/to", message: "Choose another location." }],
      });
    const fields = {
      location: place.value,
      to: destination.value,
      reason: `${operation.reason} ${reference.value}`.trim(),
      occurred_at: occurredAt(values),
    };
    const [saved, failed] = [
      /** @type {Entry[]} */ ([]),
      /** @type {string[]} */ ([]),
    ];
    fill(receipt);
    // A scan during the requests must not press the button again.
    lines.finder.focus();
    for (const line of all) {
      if (view.signal.aborted) return false;
      if (!line.control.isConnected) continue;
      const entry = await save({ ...fields, line });
      if (entry) saved.push(entry);
      else failed.push(titleOf(line.stock));
    }
    lines.update();
    if (saved.length > 0) fill(receipt, summary(operation, saved, locations));
    if (failed.length > 0)
      throw new Problem(409, {
        detail: `${plural(failed.length, "line")} not saved: ${shortList(failed)}.`,
      });
    reference.value = "";
    occurred.value = "";
    protect();
    return false;
  }

  const places = locations.length > 1 && [
    field(hasDestination ? "From" : "Location", place),
    hasDestination && field("To", destination),
  ];
  const details =
    (places || operation.reason) &&
    card(
      {},
      h(
        "div",
        { class: "columns narrow" },
        places,
        operation.reason && field("Reference", reference),
      ),
    );
  const element = form(
    submit,
    [
      receipt,
      details,
      card({}, lines.element),
      // It comes last, so that the scans stay in view on a phone.
      operation.canBeLate && card({}, occurredField(occurred)),
    ],
    submitButton(operation.action),
  );
  element.classList.add("stock-batch");
  /** Only lines are worth asking about before the user leaves. */
  const protect = () => element.classList.toggle("edited", !lines.isEmpty());
  for (const event of ["input", "click", "keyup"])
    element.addEventListener(event, protect);
  catchScans(view, lines.finder.focus);
  const stock = await takeFromUrl(view);
  // The quantity stays empty, because what has arrived can differ from what was ordered.
  const first = stock && lines.add(stock, null);
  // The frame focuses the view after it has been rendered.
  setTimeout(() => (first ? first.control.focus() : lines.finder.focus()));
  return page(header, element);
}

/** Reads the variant that a link names as `?sku=`, and takes it out of the URL so that a reload does not add it again. @param {View} view */
async function takeFromUrl(view) {
  const sku = view.query.get("sku");
  if (!sku) return undefined;
  const query = { sku };
  const { items } = await api.get("/v1/stock", { query, signal: view.signal });
  view.setQuery({ sku: null });
  return items.find(({ components }) => !components);
}

/** @param {import("./operations.js").Operation} operation @param {Entry[]} saved @param {Schemas["Location"][]} locations */
function summary({ done, hasDestination }, saved, locations) {
  const units = saved.reduce((sum, { quantity }) => sum + quantity, 0);
  const { location, to } = saved[0];
  const where = hasDestination
    ? ` to ${nameOf(locations, to)}`
    : locations.length > 1
      ? ` at ${nameOf(locations, location)}`
      : "";
  return notice(
    "good",
    h(
      "details",
      {},
      h(
        "summary",
        {},
        `${done} ${plural(units, "unit")} of ${plural(saved.length, "variant")}${where}.`,
      ),
      h(
        "ul",
        {},
        saved.map(({ line, quantity }) =>
          h("li", {}, `${number(quantity)} × ${titleOf(line.stock)}`),
        ),
      ),
    ),
  );
}
