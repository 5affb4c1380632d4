// The first screen: what needs doing today.
import { can } from "../lib/api.js";
import { page, region } from "../lib/ui.js";
import { productCards, reorderCard } from "./overview/attention.js";
import { failures } from "./overview/failures.js";
import { ordersToday } from "./overview/orders.js";
import { firstSteps, isShopEmpty } from "./overview/start.js";
import { salesCard } from "./reports/parts.js";

/** Each part loads by itself, so that one failure does not hide the others. @param {View} view */
export function render(view) {
  const today = new Date().toLocaleDateString(undefined, { dateStyle: "full" });
  return page(
    { title: "Overview", subtitle: today },
    failures(view),
    region(view, {
      // If the result is unknown, each card reports its own failure.
      load: (signal) => isShopEmpty(signal).catch(() => false),
      render: (isEmpty) =>
        isEmpty
          ? firstSteps(view)
          : [
              can("stock:read") && [ordersToday(view), reorderCard(view)],
              productCards(view),
              can("stock:read") && salesCard(view),
            ],
    }),
  );
}
