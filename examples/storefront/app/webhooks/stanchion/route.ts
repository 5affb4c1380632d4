import { revalidateTag } from "next/cache";
import { after } from "next/server";
import type { OrderWebhookEvent } from "stanchion-client";
import { verifyWebhook, WebhookError, type WebhookEvent } from "stanchion-client/webhooks";
import { tags } from "@/lib/catalog";
import { syncOrder, syncOrders } from "@/lib/orders";
import { setting } from "@/lib/stanchion";
import { readWebhookBody } from "@/lib/webhook-body";

// An event only makes the shop read something again, so it does no harm if it arrives twice or out of order.
// A temporary error becomes a 500, so Stanchion sends the event again.
export async function POST(request: Request) {
  try {
    const event = verifyWebhook(setting("SHOP_WEBHOOK_SECRET"), await readWebhookBody(request), request.headers);
    await handle(event);
    return new Response(null, { status: 204 });
  } catch (error) {
    if (error instanceof WebhookError) return new Response("invalid signature", { status: 401 });
    throw error;
  }
}

async function handle(event: WebhookEvent) {
  if (isOrderEvent(event)) return syncOrder(event.data.key);
  for (const tag of affectedTags(event)) revalidateTag(tag, { expire: 0 });
  // Reading all orders can take longer than Stanchion waits for the response.
  if (event.type === "feed.gap") after(() => syncOrders());
}

const isOrderEvent = (event: WebhookEvent): event is OrderWebhookEvent => event.type.startsWith("order.");

function affectedTags(event: WebhookEvent): string[] {
  // A stock event names no slug, and can also affect bundles.
  if (event.type.startsWith("stock.")) return [tags.stock];
  switch (event.type) {
    case "product.created":
    case "product.updated":
    case "product.deleted": {
      const slugs = [event.data.slug, event.data.former_slug].filter((slug) => typeof slug === "string");
      return [tags.lists, ...slugs.map(tags.product)];
    }
    default:
      // A category, a market's rate and a locale's labels each affect many pages, and after `feed.gap` anything may have changed.
      return [tags.all];
  }
}
