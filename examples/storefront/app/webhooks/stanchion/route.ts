import { revalidateTag } from "next/cache";
import { verifyWebhook, WebhookError, type WebhookEvent } from "stanchion-client/webhooks";
import { tags } from "@/lib/catalog";
import { setting } from "@/lib/stanchion";
import { readWebhookBody } from "@/lib/webhook-body";

// An event only expires cached data, so it does no harm if it arrives twice or out of order.
export async function POST(request: Request) {
  try {
    const event = verifyWebhook(setting("SHOP_WEBHOOK_SECRET"), await readWebhookBody(request), request.headers);
    for (const tag of affectedTags(event)) revalidateTag(tag, { expire: 0 });
    return new Response(null, { status: 204 });
  } catch (error) {
    if (error instanceof WebhookError) return new Response("invalid signature", { status: 401 });
    throw error;
  }
}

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
