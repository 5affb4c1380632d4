// One person, with everything that they have set up and that would outlive their account.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { words } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  facts,
  linkButton,
  page,
  region,
  table,
  time,
} from "../../lib/ui.js";
import { revoke } from "../settings.js";
import { createLink, edit, remove } from "./dialogs.js";

/** @param {Schemas["Person"]} person */
export function status({ removed_at, has_password }) {
  if (removed_at) return badge("Removed");
  return has_password ? badge("Active", "good") : badge("Invited", "info");
}

/** @param {View} view @param {string} id @param {Schemas["Person"][]} people */
export async function personPage(view, id, people) {
  const details = await api.get("/v1/people/{id}", {
    path: { id },
    signal: view.signal,
  });
  const { person } = details;
  const actions = !person.removed_at && [
    button("Edit", async () => (await edit(person)) && view.reload()),
    button(person.has_password ? "Reset password" : "New link", () =>
      createLink(person).then(view.reload),
    ),
    button("Remove", async () => (await remove(person)) && view.reload(), {
      kind: "danger",
    }),
  ];
  return page(
    {
      title: person.name,
      subtitle: status(person),
      actions,
      back: ["People", href(["people"])],
    },
    card(
      {},
      facts({
        Email: person.email,
        Role: words(person.role),
        Invited: time(person.created_at),
        Removed: person.removed_at && time(person.removed_at),
      }),
    ),
    card(
      {
        title: "What they have set up",
        subtitle:
          "These keep working when the person is removed or gets another role.",
      },
      creations(view, details, people),
    ),
  );
}

/** @param {View} view @param {Schemas["PersonDetails"]} details @param {Schemas["Person"][]} people */
function creations(view, { person, valid_keys, key_ids }, people) {
  const authors = [`person:${person.id}`, ...key_ids.map((id) => `key:${id}`)];
  /** @param {string | null} [author] */
  const isTheirs = (author) => authors.includes(author ?? "");
  /** @param {string} kind @param {string} name @param {string[]} path */
  const row = (kind, name, path) => ({
    kind,
    name,
    action: linkButton("Review", href(path)),
  });
  /** @type {Columns<{ kind: string, name: string, action: Child }>} */
  const columns = [
    { title: "Name", cell: ({ name }) => name },
    { title: "Kind", cell: ({ kind }) => kind },
    { title: "Actions", kind: "actions", cell: ({ action }) => action },
  ];
  return region(view, {
    load: (signal) =>
      Promise.all([
        api.get("/v1/webhooks", { signal }),
        can("jobs:admin") ? api.get("/v1/schedules", { signal }) : undefined,
      ]),
    render([webhooks, schedules]) {
      const rows = [
        ...valid_keys.map((key) => ({
          kind: "API key",
          name: key.name,
          action: button(
            "Revoke",
            () => revoke(key, () => {}).then(view.reload),
            { kind: "danger" },
          ),
        })),
        ...people
          .filter((other) => !other.removed_at && isTheirs(other.created_by))
          .map(({ id, name }) => row("Invited person", name, ["people", id])),
        ...webhooks.items
          .filter((webhook) =>
            [
              webhook.created_by,
              webhook.updated_by,
              webhook.url_set_by,
              webhook.secret_set_by,
            ].some(isTheirs),
          )
          .map(({ name }) => row("Webhook", name, ["webhooks", name])),
        ...(schedules?.items ?? [])
          .filter(({ producer }) => isTheirs(producer))
          .map(({ name }) => row("Schedule", name, ["jobs", "schedules"])),
      ];
      return [
        table(columns, rows, empty({ title: "Nothing to review" })),
        !schedules &&
          h(
            "p",
            { class: "muted" },
            "Listing schedules needs the scope jobs:admin.",
          ),
      ];
    },
  });
}
