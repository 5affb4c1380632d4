// The shop's staff at `#/people`, and one person at `#/people/ID`.
import { api } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { words } from "../lib/format.js";
import { href } from "../lib/router.js";
import { button, card, empty, page, table } from "../lib/ui.js";
import { invite } from "./people/dialogs.js";
import { personPage, status } from "./people/person.js";

/** @type {Columns<Schemas["Person"]>} */
const COLUMNS = [
  {
    title: "Name",
    cell: ({ id, name }) => h("a", { href: href(["people", id]) }, name),
  },
  { title: "Email", cell: ({ email }) => email },
  {
    title: "Role",
    cell: ({ role, group }) =>
      group ? `${words(role)}, from ${group}` : words(role),
  },
  { title: "Status", cell: status },
];

/** @param {View} view */
export async function render(view) {
  if (view.path[0]) return personPage(view, view.path[0]);
  const people = await loadPeople(view.signal);
  const current = people.filter(({ removed_at }) => !removed_at);
  const removed = people.filter(({ removed_at }) => removed_at);
  return page(
    {
      title: "People",
      subtitle: "Who can sign in, and what they may do",
      actions: button(
        "Invite someone",
        () => invite(view, current.length === 0 ? "owner" : "editor"),
        {
          kind: "primary",
          icon: "plus",
        },
      ),
    },
    table(
      COLUMNS,
      current,
      empty({
        icon: "people",
        title: "No one has an account yet",
        text: "Start by inviting yourself as an owner.",
      }),
    ),
    removed.length > 0 &&
      card({ title: "Removed people" }, table(COLUMNS, removed)),
  );
}

/** @param {AbortSignal} signal */
async function loadPeople(signal) {
  let last = await api.get("/v1/people", { signal });
  const people = [...last.items];
  while (last.next_cursor) {
    last = await api.get("/v1/people", {
      query: { cursor: last.next_cursor },
      signal,
    });
    people.push(...last.items);
  }
  return people.sort((a, b) => a.name.localeCompare(b.name));
}
