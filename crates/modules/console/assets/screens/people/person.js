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
  table,
  time,
} from "../../lib/ui.js";
import { revoke } from "../settings.js";
import { createLink, edit, remove, resetLabel } from "./dialogs.js";

/** @param {Schemas["Person"]} person */
export function status({ removed_at, has_password, oidc_account }) {
  if (removed_at) return badge("Removed");
  return has_password || oidc_account
    ? badge("Active", "good")
    : badge("Invited", "info");
}

/** @param {View} view @param {string} id */
export async function personPage(view, id) {
  const person = await api.get("/v1/people/{id}", {
    path: { id },
    signal: view.signal,
  });
  const actions = !person.removed_at && [
    button("Edit", async () => (await edit(person)) && view.reload()),
    button(resetLabel(person), () => createLink(person).then(view.reload)),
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
        "Role from group": person.group,
        "Company account": person.oidc_account?.subject,
        "Account’s email":
          person.oidc_account && (person.oidc_account.email ?? "Not known"),
        [person.group ? "Joined" : "Invited"]: time(person.created_at),
        Removed: person.removed_at && time(person.removed_at),
        Activity:
          can("catalog:write") &&
          h(
            "a",
            { href: href(["activity"], { author: `person:${id}` }) },
            "See their changes",
          ),
      }),
    ),
    card(
      {
        title: "What they have set up",
        subtitle:
          "These keep working when the person is removed or gets another role or password, but their API keys can then no longer manage people or keys.",
      },
      creationTable(view, person),
    ),
  );
}

/** @param {View} view @param {Schemas["PersonDetails"]} details */
function creationTable(view, { valid_keys, creations }) {
  /** @param {Schemas["PersonCreation"]} creation */
  function pathOf({ kind, id, name }) {
    if (id) return ["people", id];
    return kind === "webhook" ? ["webhooks", name] : ["jobs", "schedules"];
  }
  /** @type {Columns<{ kind: string, name: string, action: Child }>} */
  const columns = [
    { title: "Name", cell: ({ name }) => name },
    { title: "Kind", cell: ({ kind }) => kind },
    { title: "Actions", kind: "actions", cell: ({ action }) => action },
  ];
  const rows = [
    ...valid_keys.map((key) => ({
      kind: key.orphaned ? "Orphaned API key" : "API key",
      name: key.name,
      action: button("Revoke", () => revoke(key, () => {}).then(view.reload), {
        kind: "danger",
      }),
    })),
    ...creations.map((creation) => ({
      kind: words(creation.kind),
      name: creation.name,
      action: linkButton("Review", href(pathOf(creation))),
    })),
  ];
  return table(columns, rows, empty({ title: "Nothing to review" }));
}
