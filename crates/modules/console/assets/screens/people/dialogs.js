// Inviting, editing and removing a person, and the links that set a password.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime } from "../../lib/format.js";
import { field, formDialog, input, select } from "../../lib/forms.js";
import { showSecret } from "../../lib/secret.js";

/** @type {Record<Schemas["PersonRole"], string>} */
const ROLES = {
  viewer: "Viewer: sees orders and stock, changes nothing",
  editor: "Editor: products and prices, but not stock",
  warehouse: "Warehouse: stock and shipments",
  manager: "Manager: products, stock and shipments",
  owner: "Owner: everything, including people",
};

/** @param {Values} values */
const roleIn = ({ role }) => /** @type {Schemas["PersonRole"]} */ (role);

/** @param {Schemas["PasswordLink"]} link */
const showLink = ({ person, token, expires_at }) =>
  showSecret(
    `Send this link to ${person.name}`,
    `${location.origin}${location.pathname}#token=${token}`,
    `We send no email, so pass it on yourself, and privately: anyone who has it may be able to sign in as ${person.email}. It works once, until ${dateTime(expires_at)}.`,
  );

/** @param {View} view @param {Schemas["PersonRole"]} suggestedRole */
export async function invite(view, suggestedRole) {
  /** @type {Schemas["PasswordLink"] | undefined} */
  let link;
  /** @param {Values} values */
  async function submit(values) {
    const { name, email } = values;
    link = await api.post("/v1/people", {
      body: { name, email, role: roleIn(values) },
    });
  }
  await formDialog(
    { title: "Invite someone", action: "Create invitation", submit },
    field("Name", input("name", { required: true })),
    field("Email", input("email", { required: true, inputmode: "email" })),
    field("Role", select("role", ROLES, suggestedRole)),
  );
  if (!link) return;
  await showLink(link);
  if (!view.signal.aborted) await view.reload();
}

/** @param {Schemas["Person"]} person */
export function resetLabel({ has_password, oidc_account }) {
  if (oidc_account) return "Reset sign-in";
  return has_password ? "Reset password" : "New link";
}

/** @param {Schemas["Person"]} person */
function resetEffect({ oidc_account, group }) {
  if (group)
    return "They are signed out everywhere, and can sign in again while they are in their group. They need the link only if their company account has been replaced.";
  return oidc_account
    ? "Their company account and any password stop working now, and they are signed out everywhere. You get a link with which they set up a new way to sign in."
    : "Their password stops working now, and they are signed out everywhere. You get a link with which they choose a new one.";
}

/** @param {Schemas["Person"]} person */
export async function createLink(person) {
  const { id, name, has_password, oidc_account } = person;
  /** @type {Schemas["PasswordLink"] | undefined} */
  let link;
  async function submit() {
    link = await api.post("/v1/people/{id}/password-link", { path: { id } });
  }
  const title = `Reset ${name}’s ${oidc_account ? "sign-in" : "password"}?`;
  if (has_password || oidc_account)
    await formDialog(
      { title, action: "Reset", submit },
      h("p", {}, resetEffect(person)),
    );
  else await submit();
  if (link) await showLink(link);
}

/** Resolves to whether the person was changed. @param {Schemas["Person"]} person */
export function edit({ id, name, role, group }) {
  /** @param {Values} values */
  function submit(values) {
    // Sending an untouched role would undo another owner's change.
    const body = {
      name: values.name,
      role: group || values.role === role ? undefined : roleIn(values),
    };
    return api.patch("/v1/people/{id}", { path: { id }, body });
  }
  return formDialog(
    { title: `Edit ${name}`, action: "Save", submit },
    field("Name", input("name", { required: true, value: name })),
    field(
      "Role",
      select("role", ROLES, role, { disabled: Boolean(group) }),
      group
        ? `It follows their group “${group}” at the identity provider.`
        : "A new role signs them out. If they have not accepted their invitation yet, they need a new one.",
    ),
  );
}

/** Resolves to whether the person was removed. @param {Schemas["Person"]} person */
export function remove({ id, name }) {
  const submit = () => api.delete("/v1/people/{id}", { path: { id } });
  return formDialog(
    { title: `Remove ${name}?`, action: "Remove", danger: true, submit },
    h(
      "p",
      {},
      "They are signed out everywhere and cannot sign in again. The API keys, webhooks and other things listed on this page keep working, so review them next. Those keys can no longer manage people or keys.",
    ),
  );
}
