import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { NotFoundError, Stanchion } from "stanchion-client";

const NAME = "example-storefront";

/**
 * Gives the shop an API key and a webhook, in place of those from an earlier run, and writes its settings to `file`.
 * `access` comes from `access.js`.
 */
export async function connect({ apiUrl, access, shopUrl, file = ".env.local" }) {
  const asAdmin = (use) => access.withAdminKey((apiKey) => use(new Stanchion(apiUrl, { apiKey })));
  await asAdmin((admin) => replaceCredentials(admin, { apiUrl, access, shopUrl, file }));
  return { resumeWebhook: () => asAdmin((admin) => admin.resumeWebhook(NAME)) };
}

async function replaceCredentials(admin, { apiUrl, access, shopUrl, file }) {
  const previous = existsSync(file) ? parseEnv(readFileSync(file, "utf8")) : {};

  const webhook = await admin.putWebhook(NAME, {
    url: `${shopUrl}/webhooks/stanchion`,
    types: ["product.*", "category.*", "stock.*", "market.*", "locale.*", "order.*"],
  });
  // Only a new webhook comes with its secret.
  const { secret } = webhook.secret ? webhook : await admin.rotateWebhookSecret(NAME, { overlap_seconds: 0 });
  // Without `catalog:write`, the shop cannot see drafts or costs, so it cannot leak them.
  const { id, key } = await access.createKey(admin, { name: NAME, scopes: ["catalog:read", "stock:read", "stock:write"] });

  const settings = {
    STANCHION_URL: apiUrl,
    SHOP_URL: shopUrl,
    SHOP_API_KEY: key,
    SHOP_API_KEY_ID: id,
    SHOP_WEBHOOK_SECRET: secret,
    PAYMENT_WEBHOOK_SECRET: `whsec_${randomBytes(32).toString("base64")}`,
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(file, ["# scripts/demo.js overwrites this file. Put your own settings in .env.\n", ...lines].join(""), { mode: 0o600 });

  try {
    if (previous.SHOP_API_KEY_ID) await admin.revokeKey(previous.SHOP_API_KEY_ID);
  } catch (error) {
    // The earlier run may have used another database.
    if (!(error instanceof NotFoundError)) throw error;
  }
}
