// Both switches use plain links. Those reload the layout, whose own links would otherwise stay in the old country and language.
import { getTranslations } from "next-intl/server";
import { getCountries, getDisplayLocale, getLocales } from "@/lib/catalog";
import { getEdition } from "@/lib/edition";
import { LANGUAGE } from "@/lib/shop";
import { CountryLink, LanguageLink } from "./switch-links";

export async function CountrySwitch() {
  const { market, locale } = await getEdition();
  const countries = (await getCountries().catch(console.error)) ?? [];
  if (countries.length === 0 && !market) return null;
  const t = await getTranslations("Layout");
  const names = new Intl.DisplayNames(await getDisplayLocale(), { type: "region" });
  return (
    <details className="switch countries">
      <summary>{market ? names.of(market.toUpperCase()) : t("noCountry")}</summary>
      <div>
        <CountryLink edition={{ locale }}>{t("noCountry")}</CountryLink>
        {countries.map(({ key, currency }) => (
          <CountryLink key={key} edition={{ market: key, locale }}>
            {names.of(key.toUpperCase())} ({currency})
          </CountryLink>
        ))}
      </div>
    </details>
  );
}

/** Shoppers look for their language under its own name, such as "Deutsch". */
const ownName = (tag = LANGUAGE) => new Intl.DisplayNames(tag, { type: "language" }).of(tag);

export async function LanguageSwitch() {
  const { market, locale } = await getEdition();
  const tags = (await getLocales().catch(console.error)) ?? [];
  if (tags.length === 0 && !locale) return null;
  return (
    <details className="switch languages">
      <summary>{ownName(tags.find((tag) => tag.toLowerCase() === locale))}</summary>
      <div>
        {[undefined, ...tags].map((tag) => (
          <LanguageLink key={tag ?? ""} edition={{ market, locale: tag }} lang={tag ?? LANGUAGE}>
            {ownName(tag)}
          </LanguageLink>
        ))}
      </div>
    </details>
  );
}
