// The words for an incident that the server's health, the list and the report share.
import { words } from "../../lib/format.js";
import { notice, stateBadge } from "../../lib/ui.js";

/** @param {Schemas["IncidentStatus"]} status */
export const statusBadge = (status) =>
  stateBadge(status, { open: "bad", mitigated: "warn", recovered: "good" });

/** @param {{ status: Schemas["IncidentStatus"] }} incident */
export const isUnresolved = ({ status }) =>
  status === "open" || status === "mitigated";

export const incompleteNotice = () =>
  notice(
    "warn",
    "The database is unavailable. Only this server’s recent incidents are shown.",
  );

/** Names a drill. @param {string} kind */
export const nameOf = (kind) =>
  words(kind).replace(/\b(sku|cpu|io)\b/i, (acronym) => acronym.toUpperCase());

/** Returns "Slow statement: product_get". A long subject, such as SQL, is cut.
 * @param {Schemas["IncidentCause"] | null | undefined} cause */
export function causeOf(cause) {
  if (!cause) return "No known cause";
  return cause.subject
    ? `${cause.title}: ${cause.subject.replace(/^(.{80}).+/su, "$1…")}`
    : cause.title;
}

/** Returns "High", "Medium" or "Low". @param {Schemas["IncidentCause"] | null | undefined} cause */
export const confidenceOf = (cause) =>
  cause ? words(cause.confidence_level) : "–";
