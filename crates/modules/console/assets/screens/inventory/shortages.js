// The products of which more is promised than there is, and the orders and carts that wait for them.
import { card } from "../../lib/ui.js";
import { orderList, withFilters } from "../orders/list.js";
import { shortLevels } from "./levels.js";
import { PAGE_SIZE } from "./parts.js";

/** @param {View} view @param {Schemas["Location"][]} locations */
export function shortages(view, locations) {
  const products = shortLevels(view, locations, () => orders.refresh());
  const orders = orderList(view, locations, {
    load: withFilters({ short: true, limit: PAGE_SIZE }),
    nothing: () => ({ title: "No order or cart is short" }),
    steps: ["Give up cart", "Cancel order", "Move", "Ship"],
    onChange: products.refresh,
  });
  return [
    card(
      {
        title: "Short products",
        subtitle:
          "More units are promised than you have, in total or at one location, for example after a count.",
      },
      products,
    ),
    card(
      {
        title: "Affected orders and carts",
        subtitle:
          "The newest orders come first. Receive more units, or move or cancel orders until the rest can ship.",
      },
      orders,
    ),
  ];
}
