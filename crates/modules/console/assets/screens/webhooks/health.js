// Says whether a webhook works, and what to do if it does not.
import { h } from "../../lib/dom.js";
import { badge, notice, time } from "../../lib/ui.js";

/** @typedef {Schemas["Webhook"]} Webhook */
/** @typedef {Schemas["DeliveryAttempt"]} Attempt */

/** @param {Attempt} attempt */
export const isDelivered = ({ status }) =>
  status != null && status >= 200 && status < 300;

/** @param {Webhook} webhook */
export function healthBadge({
  paused,
  gone,
  retry_at,
  connection,
  failed_events,
}) {
  if (paused) return badge("Paused", "warn");
  if (gone) return badge("Stopped by the receiver", "bad");
  if (retry_at) return badge("Asked to wait", "warn");
  if (connection === "failing") return badge("Failing", "bad");
  if (failed_events > 0) return badge("Some events failed", "bad");
  return connection === "connected"
    ? badge("Delivering", "good")
    : badge("Waiting for events");
}

/** Returns the usual cause of a response. @param {number} status */
function adviceFor(status) {
  if (status < 400) return "Redirects are not followed. Enter the final URL.";
  if (status === 401 || status === 403)
    return "Check that it has the current signing secret.";
  if (status === 404 || status === 405)
    return "Check the path of the URL, and that it accepts POST.";
  if (status === 410) return "It says that this URL is gone for good.";
  if (status === 429)
    return "It is receiving more requests than it can handle.";
  return status < 500
    ? "It does not accept this event."
    : "Look for the error in its log.";
}

/** @param {Tone} tone @param {string} title @param {Child[]} text */
const finding = (tone, title, ...text) =>
  notice(tone, h("strong", {}, title), " ", text);

/** Explains why events do not arrive, if they do not. @param {Webhook} webhook @param {Attempt} [last] The newest attempt. */
export function diagnosis(
  { paused, gone, retry_at, connection, last_error },
  last,
) {
  if (paused)
    return finding(
      "warn",
      "An operator or a restore has paused this webhook.",
      "Its events wait.",
    );
  if (gone)
    return finding(
      "bad",
      "The receiver responded with 410 Gone.",
      "Events wait until you resume the webhook or change its URL.",
    );
  if (retry_at)
    return finding(
      "warn",
      "The receiver has asked for a pause.",
      "Sending continues ",
      time(retry_at),
      ".",
    );
  if (last && !isDelivered(last)) {
    return last.status
      ? finding(
          "bad",
          `The receiver responded with ${last.status}.`,
          adviceFor(last.status),
        )
      : finding(
          "bad",
          "The receiver could not be reached.",
          "Check the URL, and that its server is running. The attempts below show the exact error.",
        );
  }
  return (
    connection === "failing" &&
    finding(
      "bad",
      "Events are waiting for a retry.",
      "The last error was: ",
      last_error?.message,
    )
  );
}
