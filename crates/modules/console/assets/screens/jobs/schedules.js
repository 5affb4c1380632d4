// Recurring jobs, and the form that creates one.
import { api, can, parseJson, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { field, formDialog, input } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  notice,
  region,
  table,
  time,
} from "../../lib/ui.js";

/** @param {View} view */
export function schedules(view) {
  /** @type {Columns<Schemas["Schedule"]>} */
  const columns = [
    { title: "Name", cell: ({ name }) => name },
    {
      title: "Times",
      cell: ({ definition: it }) => it && h("code", {}, it.cron),
    },
    {
      title: "Time zone",
      cell: ({ definition: it }) => it && (it.time_zone ?? "UTC"),
    },
    {
      title: "Job",
      cell: ({ definition: it }) =>
        it &&
        h(
          "a",
          {
            href: href(["jobs", "all"], {
              queue: it.job.queue,
              kind: it.job.kind,
            }),
          },
          it.job.kind,
        ),
    },
    { title: "Queue", cell: ({ definition }) => definition?.job.queue },
    {
      title: "Producer",
      cell: ({ producer }) =>
        producer && h("small", { class: "muted" }, producer),
    },
    {
      title: "Next run",
      kind: "number",
      cell: ({ next_run_at }) => (next_run_at ? time(next_run_at) : "–"),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ name, producer }) =>
        producer
          ? button("Delete", () => remove(name).then(list.refresh), {
              small: true,
              kind: "danger",
            })
          : badge("In the configuration"),
    },
  ];
  const none = card(
    {},
    empty({
      icon: "jobs",
      title: "No schedules",
      text: "A schedule enqueues a job at recurring times.",
    }),
  );
  const load = (/** @type {AbortSignal} */ signal) =>
    api.get("/v1/schedules", { signal });
  const list = region(view, {
    load,
    render: ({ items }) => [
      items.map(
        ({ name, warning }) =>
          warning && notice("warn", `Check “${name}”: ${warning}.`),
      ),
      table(columns, items, none),
    ],
    every: 4000,
  });
  const add = button("New schedule", () => create().then(list.refresh), {
    kind: "primary",
    icon: "plus",
  });
  return [
    can("jobs:enqueue") &&
      h("div", { class: "row" }, h("span", { class: "grow" }), add),
    list,
  ];
}

function create() {
  /** @param {Values} values */
  async function submit({ name, cron, time_zone, ...values }) {
    const job = {
      kind: values["job/kind"],
      queue: values["job/queue"],
      args: parseArguments(values["job/args"]),
    };
    const { items } = await api.get("/v1/schedules");
    if (items.some((other) => other.name === name))
      throw new Problem(409, { detail: "A schedule with this name exists." });
    await api.put("/v1/schedules/{name}", {
      path: { name },
      body: { cron, time_zone, job },
    });
  }
  /** @param {string} name @param {string} placeholder */
  const identifier = (name, placeholder) =>
    input(name, {
      required: true,
      pattern: "[a-z][a-z0-9._\\-]{0,63}",
      placeholder,
    });
  return formDialog(
    { title: "New schedule", action: "Create", submit },
    field(
      "Name",
      identifier("name", "daily-report"),
      "Lowercase letters, digits, dots, hyphens and underscores.",
    ),
    field(
      "Cron expression",
      input("cron", { required: true, placeholder: "30 6 * * MON-FRI" }),
      "Minute, hour, day, month and weekday.",
    ),
    field(
      "Time zone",
      input("time_zone", {
        required: true,
        value: Intl.DateTimeFormat().resolvedOptions().timeZone,
      }),
    ),
    h(
      "div",
      { class: "columns narrow" },
      field("Kind", identifier("job/kind", "report")),
      field("Queue", identifier("job/queue", "mail")),
    ),
    field(
      "Arguments",
      h("textarea", { name: "job/args", rows: 3 }),
      "Any JSON value.",
    ),
  );
}

/** @param {string} text */
function parseArguments(text) {
  try {
    return parseJson(text.trim() || "null");
  } catch {
    throw new Problem(422, {
      errors: [{ pointer: "/job/args", message: "must be JSON" }],
    });
  }
}

/** @param {string} name */
function remove(name) {
  const submit = () => api.delete("/v1/schedules/{name}", { path: { name } });
  const consequence = h(
    "p",
    {},
    "The schedule will create no more jobs. Its existing jobs are kept.",
  );
  return formDialog(
    { title: `Delete ${name}?`, action: "Delete", danger: true, submit },
    consequence,
  );
}
