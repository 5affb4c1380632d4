// The places that keep stock.
import { api, can, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox, field, formDialog, input } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { href } from "../../lib/router.js";
import { badge, button, card, table, toast } from "../../lib/ui.js";
import { rowAction } from "./parts.js";

/** @typedef {Schemas["Location"]} Location */

/** @param {View} view @param {Location[]} locations */
export function locationList(view, locations) {
  /** @type {Columns<Location>} */
  const columns = [
    {
      title: "Location",
      kind: "wide",
      cell: ({ code, name, sellable, public: isPublic }) => [
        h("a", { href: href(["inventory"], { location: code }) }, name),
        " ",
        code === "default" && badge("Main"),
        !sellable && badge("Not sellable"),
        isPublic && [" ", badge("Public", "info")],
      ],
    },
    { title: "Code", cell: ({ code }) => h("code", {}, code) },
    { title: "Priority", kind: "number", cell: ({ priority }) => priority },
    {
      title: "Actions",
      kind: "actions",
      cell: (location) => [
        location.code !== "default" &&
          rowAction("Delete", () => remove(view, location)),
        rowAction("Edit", () => edit(view, locations, location)),
      ],
    },
  ];
  return card(
    {
      title: "Where you keep stock",
      subtitle:
        "An order ships from the first location that can fill it completely.",
      actions:
        can("stock:write") &&
        button("Add location", () => edit(view, locations), { icon: "plus" }),
    },
    table(columns, locations),
  );
}

/** Derives a code that no location has. @param {string} name @param {Location[]} locations */
function newCode(name, locations) {
  const plain = name.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const base =
    plain
      .match(/[a-z0-9]+/g)
      ?.join("-")
      .slice(0, 28) ?? "location";
  let code = base;
  for (let n = 2; locations.some((other) => other.code === code); n++)
    code = `${base}-${n}`;
  return code;
}

/** @param {View} view @param {Location[]} locations @param {Location} [location] */
async function edit(view, locations, location) {
  let code = location?.code;
  /** @param {Values} values */
  async function submit(values) {
    const isPublic = "public" in values;
    const body = {
      name: values.name.trim(),
      priority: integerIn(values, "priority", { min: -Infinity }),
      sellable: !("unsellable" in values),
      ...(isPublic !== Boolean(location?.public) && { public: isPublic }),
    };
    // A colleague may have added a location since. The code is chosen once, so that a retry does not add a second one.
    code ??= newCode(body.name, (await api.get("/v1/locations")).items);
    try {
      await api.put("/v1/locations/{code}", { path: { code }, body });
    } catch (error) {
      if (error instanceof Problem && error.kind === "location-in-use")
        error.message =
          "A location must have no stock and no reservations before you can change whether it is sellable.";
      throw error;
    }
    toast("Location saved");
  }
  const priority =
    location?.priority ??
    Math.max(...locations.map((other) => other.priority)) + 1;
  const isSaved = await formDialog(
    {
      title: location ? "Edit location" : "Add location",
      action: "Save",
      submit,
    },
    field(
      "Name",
      input("name", {
        value: location?.name,
        required: true,
        maxlength: 200,
        placeholder: "Berlin store",
      }),
    ),
    field(
      "Priority",
      integerInput("priority", { value: priority, required: true }),
      "Orders try locations with a lower number first.",
    ),
    checkbox("Public: shoppers can check what is in stock here", {
      name: "public",
      checked: location?.public,
    }),
    code !== "default" &&
      checkbox(
        "Not sellable: it holds damaged, quarantined or incoming units",
        { name: "unsellable", checked: location?.sellable === false },
      ),
  );
  if (isSaved) view.reload();
}

/** @param {View} view @param {Location} location */
async function remove(view, { code, name }) {
  async function submit() {
    try {
      await api.delete("/v1/locations/{code}", { path: { code } });
    } catch (error) {
      if (hasStatus(error, 409))
        throw new Problem(409, {
          detail: `${name} still has stock or reservations. Move them to another location first.`,
        });
      if (!hasStatus(error, 404)) throw error;
    }
    toast(`${name} deleted`);
  }
  const isDeleted = await formDialog(
    { title: `Delete ${name}?`, action: "Delete", danger: true, submit },
    h(
      "p",
      {},
      "Only an empty location can be deleted. Its past movements stay in the history.",
    ),
  );
  if (isDeleted) view.reload();
}
