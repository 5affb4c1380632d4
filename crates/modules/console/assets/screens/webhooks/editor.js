// The form that adds or changes a webhook.
import { api, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox, field, formDialog, input } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { go } from "../../lib/router.js";
import { showSecret } from "../../lib/secret.js";
import { toast } from "../../lib/ui.js";
import { eventPicker, summaryOf } from "./events.js";

/** @typedef {Schemas["Webhook"]} Webhook */

/** @param {string} name @param {string} secret */
export const showSigningSecret = (name, secret) =>
  showSecret(
    `Signing secret of ${name}`,
    secret,
    "Copy the secret now; it cannot be shown again. Your receiver needs it to verify that a request comes from this shop.",
  );

/** Returns nothing if there is no such webhook. @param {string} name */
const find = (name) =>
  api.get("/v1/webhooks/{name}", { path: { name } }).catch((error) => {
    if (!hasStatus(error, 404)) throw error;
  });

/** Proposes `erp` for `https://erp.example/hooks`. @param {string} url */
const nameFor = (url) =>
  /^https?:\/\/(?:[^/]*@)?(?:www\.)?([a-z][a-z0-9-]{0,62})/.exec(
    url.trim().toLowerCase(),
  )?.[1] ??
  (url && "webhook");

/** @param {View} view */
export async function create(view) {
  const name = input("name", {
    required: true,
    maxlength: 64,
    pattern: "[a-z][a-z0-9._\\-]*",
    title:
      "Lowercase letters, digits, dots, hyphens and underscores, starting with a letter",
  });
  const url = input("url", {
    type: "url",
    required: true,
    placeholder: "https://erp.example/hooks/stanchion",
  });
  let proposal = "";
  url.oninput = () => {
    if (name.value === proposal) name.value = proposal = nameFor(url.value);
  };
  const events = eventPicker([]);
  let secret = "";
  async function submit() {
    const body = { url: url.value, types: events.read() };
    if (await find(name.value))
      throw new Problem(422, {
        errors: [
          { pointer: "/name", message: "is the name of another webhook" },
        ],
      });
    secret =
      (
        await api.put("/v1/webhooks/{name}", {
          path: { name: name.value },
          body,
        })
      ).secret ?? "";
  }
  const isSaved = await formDialog(
    { title: "Add a webhook", action: "Add webhook", wide: true, submit },
    h(
      "div",
      { class: "split" },
      field("URL", url, "It gets a POST request for each event."),
      field("Name", name),
    ),
    events.element,
  );
  if (!isSaved) return;
  if (secret) await showSigningSecret(name.value, secret);
  if (!view.signal.aborted) go(["webhooks", name.value]);
}

/** @param {Webhook} webhook */
const settingsOf = ({ url, types, window, header_names }) =>
  JSON.stringify([url, types, window, header_names]);

/** Creates the fields that replace or remove the secret headers. @param {string[]} names */
function headerFields(names) {
  const element = h(
    "fieldset",
    { name: "headers", class: "field" },
    h("legend", {}, "Secret headers"),
    names.map((name) => field(name, input(`header:${name}`))),
    h(
      "small",
      { class: "muted" },
      "Leave them empty to keep them. With a new URL, enter them again.",
    ),
    checkbox("Remove the headers", { name: "remove_headers" }),
  );
  /** Returns nothing if the headers stay. @param {Values} values @returns {Record<string, string> | undefined} */
  function read(values) {
    if (values.remove_headers) return {};
    const entries = names.map((name) => [name, values[`header:${name}`]]);
    const given = entries.filter(([, value]) => value);
    if (given.length < names.length && (values.url || given.length > 0)) {
      const message = "Enter every header again, or remove them.";
      throw new Problem(422, { errors: [{ pointer: "/headers", message }] });
    }
    return given.length > 0 ? Object.fromEntries(given) : undefined;
  }
  return { element: names.length > 0 && element, read };
}

/** @param {Webhook} webhook */
export async function edit(webhook) {
  const { name, types, window } = webhook;
  const events = eventPicker(types);
  const headers = headerFields(webhook.header_names);
  let secret = "";
  /** @param {Values} values */
  async function submit(values) {
    const body = {
      url: values.url || undefined,
      types: events.read(),
      window: integerIn(values, "window", { min: 1, max: 128 }),
      headers: headers.read(values),
    };
    const current = await find(name);
    if (!current)
      throw new Problem(404, {
        detail: "Someone else has deleted this webhook.",
      });
    if (settingsOf(current) !== settingsOf(webhook)) {
      webhook = current;
      const theirs = `${summaryOf(current.types).join(", ")} to ${current.url}`;
      throw new Problem(412, {
        detail: `Someone else has changed this webhook to send ${theirs}. Save again to replace it with your values.`,
      });
    }
    secret =
      (await api.put("/v1/webhooks/{name}", { path: { name }, body })).secret ??
      "";
    toast("Webhook saved");
  }
  await formDialog(
    { title: `Edit ${name}`, action: "Save", wide: true, submit },
    h(
      "div",
      { class: "split" },
      field(
        "New URL",
        input("url", { type: "url", placeholder: `${webhook.url}/…` }),
        "Leave it empty to keep the URL. Its path is hidden, because it may contain a secret.",
      ),
      field(
        "Concurrent requests",
        integerInput("window", { required: true, value: window }),
      ),
    ),
    headers.element,
    events.element,
    h(
      "p",
      { class: "muted" },
      "The secret and the waiting events stay. Events that are being sent can arrive twice.",
    ),
  );
  if (secret) await showSigningSecret(name, secret);
}
