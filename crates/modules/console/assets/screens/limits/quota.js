// The fields of a quota, and the words for its calendar.
import { h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { field, input, invalid, select } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";

/** @typedef {Schemas["Quota"]} Quota */

/** @type {Record<Schemas["QuotaPeriod"], string>} */
const PERIODS = { day: "day", month: "month" };

/** Formats a quota, such as "5 each day (Europe/Berlin)". @param {Quota} quota @param {number} tokens */
export const quotaOf = ({ period, time_zone }, tokens) =>
  `${number(tokens)} each ${period} (${time_zone})`;

/** Creates the field that a quota and its overrides have in common. @param {Quota} quota @param {number} tokens */
export const allowanceField = ({ period }, tokens) =>
  field(
    `Tokens each ${period}`,
    integerInput("burst", { required: true, value: tokens }),
    `Tokens that were already used this ${period} still count.`,
  );

/** Reads the value of `allowanceField`. @param {Values} values */
export const allowanceIn = (values) => ({
  burst: integerIn(values, "burst", { min: 1 }),
});

/** Formats plans, such as "free = 1000; pro = 50000". @param {Record<string, number>} plans */
export const plansOf = (plans) =>
  Object.entries(plans)
    .map(([name, tokens]) => `${name} = ${tokens}`)
    .join("; ");

/** @param {Record<string, number>} plans */
const plansField = (plans) =>
  field(
    "Plans",
    input("plans", { value: plansOf(plans) }),
    "Optional, such as “free = 1000; pro = 50000”. A check that names a plan gets its tokens instead.",
  );

/** Reads the value of `plansField`. @param {Values} values */
function plansIn(values) {
  const plans = values.plans
    .split(";")
    .filter((plan) => plan.trim())
    .map((plan) => {
      const [, name, tokens] = /^\s*(\S+?)\s*=\s*(\d+)\s*$/.exec(plan) ?? [];
      if (!name)
        throw invalid("plans", "must look like `free = 1000; pro = 50000`");
      return /** @type {const} */ ([name, Number(tokens)]);
    });
  if (new Map(plans).size < plans.length)
    throw invalid("plans", "must name each plan only once");
  return Object.fromEntries(plans);
}

/** Creates the fields of a new quota, or those that can change in a stored one. @param {Schemas["Limit"]} [stored] */
export function quotaFields(stored) {
  if (stored?.quota)
    return {
      fields: [
        allowanceField(stored.quota, stored.burst),
        plansField(stored.plans ?? {}),
      ],
      /** @param {Values} values */
      read: (values) => ({ ...allowanceIn(values), plans: plansIn(values) }),
    };
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return {
    fields: [
      h(
        "div",
        { class: "columns narrow" },
        field("Tokens", integerInput("burst", { required: true, value: 1000 })),
        field("Each", select("quota/period", PERIODS)),
      ),
      field(
        "Time zone",
        input("quota/time_zone", { required: true, value: timeZone }),
        "The quota resets at midnight there. You cannot change the period or the time zone later.",
      ),
      plansField({}),
    ],
    /** @param {Values} values */
    read: (values) => ({
      ...allowanceIn(values),
      plans: plansIn(values),
      quota: {
        period: /** @type {Schemas["QuotaPeriod"]} */ (values["quota/period"]),
        time_zone: values["quota/time_zone"],
      },
    }),
  };
}
