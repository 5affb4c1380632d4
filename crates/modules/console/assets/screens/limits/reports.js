// The clients that a limit denies most, and what each client has used of a quota.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime, number, plural } from "../../lib/format.js";
import { field, select } from "../../lib/forms.js";
import { card, notice, paged, region, table } from "../../lib/ui.js";

/** @param {string} text */
const note = (text) => h("p", { class: "muted" }, text);

/** @param {View} view @param {Schemas["Limit"]} limit */
export function denials(view, { name, shadow }) {
  /** @param {Schemas["DeniedKeyList"]} list */
  function render({ items, total, max_error }) {
    if (total === 0) return note("No request was denied.");
    const atLeast = max_error > 0 ? "at least " : "";
    /** @type {Columns<Schemas["DeniedKey"]>} */
    const columns = [
      { title: "Denied client", cell: ({ key }) => key },
      {
        title: "Denials",
        kind: "number",
        cell: ({ denials }) => atLeast + number(denials),
      },
    ];
    return [
      note(`${plural(total, "denial")} in all`),
      table(columns, items, note("No client stands out.")),
    ];
  }
  return card(
    {
      title: shadow ? "Clients that would be denied" : "Most denied clients",
      subtitle: "On this server, in the last 30 to 60 minutes.",
    },
    region(view, {
      load: (signal) =>
        api.get("/v1/limits/{name}/denials", { path: { name }, signal }),
      render,
      every: 2000,
    }),
  );
}

/** @param {View} view @param {Schemas["Limit"]} limit */
export function usage(view, { name, quota }) {
  const labels =
    quota?.period === "day"
      ? { current: "Today", previous: "Yesterday" }
      : { current: "This month", previous: "Last month" };
  const period = select("period", labels, "current", {
    onchange: () => list.restart(),
  });
  /** @type {Columns<Schemas["QuotaUsage"]>} */
  const columns = [
    { title: "Client", cell: ({ key }) => key },
    { title: "Tokens used", kind: "number", cell: ({ used }) => number(used) },
  ];
  const list = paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/limits/{name}/usage", {
        path: { name },
        query: {
          period: /** @type {"current" | "previous"} */ (period.value),
          cursor,
        },
        signal,
      }),
    render: ({ items, exact, starts_at, ends_at }) => [
      note(`From ${dateTime(starts_at)} to ${dateTime(ends_at)}`),
      !exact &&
        notice(
          "warn",
          "Clients can be missing, or include the tokens of others. The quota had more clients than limiter.buckets allows, or the period ended before the upgrade to 0.5.",
        ),
      table(columns, items, note("No tokens were used.")),
    ],
    every: 5000,
  });
  return card({ title: "Usage" }, field("Usage of", period), list);
}
