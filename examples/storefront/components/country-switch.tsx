import { getCountries } from "@/lib/catalog";
import { getMarket } from "@/lib/market";
import { HOME_NAME, LOCALE } from "@/lib/shop";

const NAMES = new Intl.DisplayNames(LOCALE, { type: "region" });
const nameOf = (market?: string) => (market ? NAMES.of(market.toUpperCase()) : HOME_NAME);

/** Leads to each country's home page, because the current product may not be for sale there. */
export async function CountrySwitch() {
  const current = await getMarket();
  const countries = (await getCountries().catch(console.error)) ?? [];
  if (countries.length === 0 && !current) return null;
  return (
    <details className="countries">
      <summary>{nameOf(current)}</summary>
      {/* Plain links reload the layout, whose own links would otherwise stay in the old country. */}
      <div>
        <a href="/">{HOME_NAME}</a>
        {countries.map(({ key, currency }) => (
          <a key={key} href={`/${key}`}>
            {nameOf(key)} ({currency})
          </a>
        ))}
      </div>
    </details>
  );
}
