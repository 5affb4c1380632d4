// The dialogs that create, change and delete a limit.
import { api, etagOf, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, rateOf } from "../../lib/format.js";
import { checkbox, field, formDialog, input, select } from "../../lib/forms.js";
import { go } from "../../lib/router.js";
import { toast } from "../../lib/ui.js";
import { rateFields, rateIn } from "./keys.js";
import { quotaFields, quotaOf } from "./quota.js";
import { PER, routeFields, routesOf } from "./routes.js";

/** @typedef {Schemas["Limit"]} Limit */
/** @typedef {Schemas["LimitPer"] | "quota"} Kind */

/** @type {Partial<Record<Kind, string>>} The kinds that applications check. */
const TITLES = { check: "New limit for an application", quota: "New quota" };

const FALLBACKS = {
  deny: "Deny (fail closed)",
  allow: "Allow (fail open)",
  share: "Each server allows its share",
};

/** @param {string} name */
const read = (name) => api.get("/v1/limits/{name}", { path: { name } });

/** @param {View} view @param {Kind} kind */
export const create = (view, kind) => open(view, kind);

/** @param {View} view @param {string} name */
export async function edit(view, name) {
  const stored = await read(name);
  await open(view, stored.quota ? "quota" : stored.per, stored);
}

/** Creates the fields of a limit that applications check. @param {Limit | undefined} limit */
function checkFields(limit) {
  return {
    fields: [
      rateFields(limit),
      field(
        "If the buckets cannot be reached",
        select("fallback", FALLBACKS, limit?.fallback),
      ),
    ],
    /** @param {Values} values */
    read: (values) => ({
      per: /** @type {Schemas["LimitPer"]} */ ("check"),
      fallback: /** @type {Schemas["Fallback"]} */ (values.fallback),
    }),
  };
}

/** Creates the fields of a token bucket. @param {Kind} kind @param {Limit | undefined} stored @param {HTMLInputElement} name */
async function bucketFields(kind, stored, name) {
  const { fields, read } =
    kind === "check" ? checkFields(stored) : await routeFields(stored, name);
  return {
    fields,
    /** @param {Values} values */
    read: (values) => ({
      ...rateIn(values),
      ...read(values),
      durable: "durable" in values,
    }),
  };
}

/** @param {View} view @param {Kind} kind @param {Limit} [stored] */
async function open(view, kind, stored) {
  const isChecked = kind in TITLES;
  const name = input("name", {
    required: true,
    maxlength: 64,
    pattern: "[a-z0-9._\\-]+",
    title: "Lowercase letters, digits, dots, hyphens and underscores",
    value: stored?.name,
  });
  const settings =
    kind === "quota"
      ? quotaFields(stored)
      : await bucketFields(kind, stored, name);
  /** @param {Values} values */
  async function submit(values) {
    const path = { name: stored?.name ?? values.name };
    const body = { ...settings.read(values), shadow: "shadow" in values };
    if (!stored) await requireUnused(path.name);
    await api
      .put("/v1/limits/{name}", {
        path,
        body,
        ifMatch: stored && etagOf(stored),
      })
      .catch(async (error) => {
        if (!hasStatus(error, 412)) throw error;
        stored = await read(path.name);
        throw new Problem(412, {
          detail: `Someone else has changed this limit to ${summary(stored)}. Save again to replace it with your values.`,
        });
      });
    toast("Limit saved");
  }
  const nameField =
    !stored &&
    field(
      "Name",
      name,
      isChecked
        ? "Your applications check it by this name."
        : "Rejected clients see this name.",
    );
  const title = stored
    ? `Edit ${stored.name}`
    : (TITLES[kind] ?? "Protect a route");
  const isNewCheck = !stored && isChecked;
  const isSaved = await formDialog(
    { title, action: "Save", wide: !isChecked, submit },
    isChecked ? [nameField, settings.fields] : [settings.fields, nameField],
    kind !== "quota" &&
      checkbox("Keep the counts in the database (for slow limits)", {
        name: "durable",
        checked: stored?.durable,
      }),
    checkbox(
      "Try it first: count the requests over the limit, but allow them",
      { name: "shadow", checked: stored?.shadow },
    ),
  );
  if (isSaved && isNewCheck) go(["limits", name.value]);
  else if (isSaved) view.reload();
}

/** @param {string} name */
async function requireUnused(name) {
  const found = await read(name).catch((error) => {
    if (!hasStatus(error, 404)) throw error;
  });
  if (found)
    throw new Problem(422, {
      errors: [{ pointer: "/name", message: "is the name of another limit" }],
    });
}

/** @param {Limit} limit */
function summary(limit) {
  const rest =
    limit.per === "check"
      ? `fallback ${limit.fallback}`
      : `${PER[limit.per]}, on ${routesOf(limit)}`;
  const size = limit.quota
    ? quotaOf(limit.quota, limit.burst)
    : `${rateOf(limit.rate)}, burst ${number(limit.burst)}`;
  return `${size}, ${rest}${limit.shadow ? ", only counting" : ""}`;
}

/** @param {View} view @param {Limit} limit */
export async function remove(view, limit) {
  const { name } = limit;
  const submit = () => api.delete("/v1/limits/{name}", { path: { name } });
  const effect =
    limit.per === "check"
      ? "Applications that check this limit will get an error."
      : `It will no longer protect ${routesOf(limit)}.`;
  const isDeleted = await formDialog(
    {
      title: `Delete the limit “${name}”?`,
      action: "Delete",
      danger: true,
      submit,
    },
    h(
      "p",
      {},
      `${effect} Its counts and its overrides for individual clients are deleted too.`,
    ),
  );
  if (isDeleted && view.path[0]) go(["limits"]);
  else if (isDeleted) view.reload();
}
