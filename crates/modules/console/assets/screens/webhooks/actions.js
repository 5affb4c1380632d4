// The actions on a webhook, other than editing it.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { field, formDialog, input, select } from "../../lib/forms.js";
import { go } from "../../lib/router.js";
import { toast } from "../../lib/ui.js";
import { showSigningSecret } from "./editor.js";
import { isDelivered } from "./health.js";

/** @typedef {Schemas["Webhook"]} Webhook */

const OVERLAPS = {
  86400: "In 24 hours",
  604800: "In 7 days",
  0: "Now, because it has leaked",
};

/** @param {Webhook} webhook */
export async function test({ name }) {
  const attempt = await api.post("/v1/webhooks/{name}/test", {
    path: { name },
  });
  if (isDelivered(attempt)) toast("The test event was delivered.");
  else toast("The test event was not delivered.", "warn");
}

/** @param {Webhook} webhook */
export async function resume({ name }) {
  await api.post("/v1/webhooks/{name}/resume", { path: { name } });
  toast("The waiting events are being sent.");
}

/** @param {Webhook} webhook */
export function replay({ name }) {
  /** Returns the value of a control for a time, in the browser's time zone. @param {number} ms */
  const local = (ms) =>
    new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
      .toISOString()
      .slice(0, 16);
  /** @param {Values} values */
  async function submit({ since }) {
    await api.post("/v1/webhooks/{name}/replay", {
      path: { name },
      body: { since: new Date(since).toISOString() },
    });
    toast("The events are being sent again.");
  }
  return formDialog(
    { title: `Replay events to ${name}?`, action: "Replay", submit },
    h(
      "p",
      {},
      "The receiver gets these events again, with their original ids. If it skips ids that it has already seen, clear its list of them first.",
    ),
    field(
      "Events since",
      input("since", {
        type: "datetime-local",
        required: true,
        value: local(Date.now() - 3_600_000),
      }),
      "In your time zone. Events are kept for a week, unless the server is configured otherwise.",
    ),
  );
}

/** @param {Webhook} webhook */
export async function rotate({ name }) {
  let secret = "";
  /** @param {Values} values */
  async function submit({ overlap_seconds }) {
    const body = { overlap_seconds: Number(overlap_seconds) };
    ({ secret } = await api.post("/v1/webhooks/{name}/rotate-secret", {
      path: { name },
      body,
    }));
  }
  await formDialog(
    { title: `Rotate the secret of ${name}?`, action: "Rotate", submit },
    h(
      "p",
      {},
      "You get a new secret. Until the old one expires, requests are signed with both, so that you can update the receiver.",
    ),
    field(
      "The old secret expires",
      select("overlap_seconds", OVERLAPS, "86400"),
    ),
  );
  if (secret) await showSigningSecret(name, secret);
}

/** @param {Webhook} webhook */
export async function remove({ name, url, backlog, failed_events }) {
  const submit = () => api.delete("/v1/webhooks/{name}", { path: { name } });
  const waiting = backlog + failed_events;
  const dropped =
    waiting > 0
      ? `Its log and ${plural(waiting, "waiting event")} are`
      : "Its log is";
  const isDeleted = await formDialog(
    { title: `Delete ${name}?`, action: "Delete", danger: true, submit },
    h(
      "p",
      {},
      `${url} will get no more events. ${dropped} deleted too. This cannot be undone.`,
    ),
  );
  if (isDeleted) go(["webhooks"]);
}
