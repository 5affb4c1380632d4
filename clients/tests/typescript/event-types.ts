// Only the compiler reads this file. It fails if an expected error is missing.

import type { Change, Stanchion } from "stanchion-client";
import type { WebhookEvent } from "stanchion-client/webhooks";

export function receive(event: WebhookEvent) {
  // @ts-expect-error: no such type
  if (event.type === "stock.outt") return;
  // @ts-expect-error: a gap has no version
  event.data.version satisfies number | undefined;
  if (event.type === "order.canceled") event.data.version satisfies number;
  if (event.type !== "stock.out") return;
  event.data.product_id satisfies string | undefined;
  // @ts-expect-error: only products have a slug
  event.data.slug;
}

export async function subscribe(client: Stanchion) {
  await client.putWebhook("erp", { types: ["*", "order.*", "product.*", "stock.out"] });
  await client.putWebhook("erp", { types: (await client.getWebhook("erp")).types });
  // @ts-expect-error: no such type
  await client.putWebhook("erp", { types: ["stock.outt"] });
  // @ts-expect-error: no such resource
  await client.putWebhook("erp", { types: ["products.*"] });
}

export function follow(change: Change) {
  // @ts-expect-error: no such topic
  if (change.topic === "stocks") return;
  if (change.topic !== "product") return;
  change.slug satisfies string | undefined;
  // @ts-expect-error: only a SKU belongs to a product
  change.product_id;
}
