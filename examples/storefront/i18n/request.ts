// Gives next-intl the shop's own texts in the request's language. The catalog's texts come from Stanchion.
import { connection } from "next/server";
import { getRequestConfig } from "next-intl/server";
import { getDisplayLocale } from "@/lib/catalog";
import { LANGUAGE, TIME_ZONE } from "@/lib/shop";
import de from "@/messages/de.json";
import en from "@/messages/en.json";
import fr from "@/messages/fr.json";

// With these types, the build fails if a page uses an unknown text, or a language lacks one.
const MESSAGES: Record<string, typeof en> = { de, en, fr };

declare module "next-intl" {
  interface AppConfig {
    Messages: typeof en;
  }
}

export default getRequestConfig(async () => {
  // The language depends on the request, so the build must not get any further.
  await connection();
  const locale = await getDisplayLocale();
  // `fr-CH` gets the texts of `fr`. A merchant can publish a language at any time, so the shop may have no texts for it yet.
  const messages = MESSAGES[locale] ?? MESSAGES[new Intl.Locale(locale).language] ?? MESSAGES[LANGUAGE];
  return { locale, messages, timeZone: TIME_ZONE };
});
