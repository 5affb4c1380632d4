// Both switches use plain links. Those reload the layout, whose own links would otherwise stay in the old country and language.
import { getCountries, getDisplayLocale, getLocales } from "@/lib/catalog";
import { getEdition } from "@/lib/edition";
import { withPrefix } from "@/lib/prefix";
import { HOME_NAME, LANGUAGE } from "@/lib/shop";
import { LanguageLink } from "./language-link";

/** Leads to each country's home page, because the current product may not be for sale there. */
export async function CountrySwitch() {
  const { market, locale } = await getEdition();
  const countries = (await getCountries().catch(console.error)) ?? [];
  if (countries.length === 0 && !market) return null;
  const names = new Intl.DisplayNames(await getDisplayLocale(), { type: "region" });
  return (
    <details className="switch countries">
      <summary>{market ? names.of(market.toUpperCase()) : HOME_NAME}</summary>
      <div>
        <a href={withPrefix({ locale }, "/")}>{HOME_NAME}</a>
        {countries.map(({ key, currency }) => (
          <a key={key} href={withPrefix({ market: key, locale }, "/")}>
            {names.of(key.toUpperCase())} ({currency})
          </a>
        ))}
      </div>
    </details>
  );
}

/** Shoppers look for their language under its own name, such as "Deutsch". */
const ownName = (tag = LANGUAGE) => new Intl.DisplayNames(tag, { type: "language" }).of(tag);

/** Stays on the page, because slugs and filters are the same in every language. */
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
