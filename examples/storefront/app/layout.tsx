import type { Metadata } from "next";
import Form from "next/form";
import { NextIntlClientProvider } from "next-intl";
import { getMessages, getTranslations } from "next-intl/server";
import { Link } from "@/components/link";
import { Menu } from "@/components/menu";
import { SearchBox } from "@/components/search-box";
import { CountrySwitch, LanguageSwitch } from "@/components/switches";
import { readCart } from "@/lib/cart";
import { getDisplayLocale } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { SHOP_NAME } from "@/lib/shop";
import { shopUrl } from "@/lib/stanchion";
import "./base.css";
import "./pages.css";

export async function generateMetadata(): Promise<Metadata> {
  const t = await getTranslations("Layout");
  return {
    metadataBase: new URL(shopUrl("/")),
    title: { default: SHOP_NAME, template: `%s · ${SHOP_NAME}` },
    description: t("description"),
  };
}

export default async function Layout({ children }: LayoutProps<"/">) {
  const { lines } = await readCart();
  const count = lines.reduce((sum, line) => sum + line.quantity, 0);
  const t = await getTranslations("Layout");
  const messages = await getMessages();
  return (
    <html lang={await getDisplayLocale()}>
      <body>
        <header>
          <a className="visually-hidden" href="#main">
            {t("skip")}
          </a>
          <Link className="logo" href="/">
            <img src="/icon.svg" alt="" width={30} height={30} />
            {SHOP_NAME}
          </Link>
          <Form action={await localPath("/search")} role="search">
            <SearchBox label={t("search")} />
          </Form>
          <CountrySwitch />
          <LanguageSwitch />
          <Link className="cart-link" href="/cart">
            {t("cart")} <span>{count}</span>
          </Link>
          <Menu />
        </header>
        <main id="main">
          {/* The error page is rendered in the browser. All other texts stay on the server. */}
          <NextIntlClientProvider messages={{ Error: messages.Error }}>{children}</NextIntlClientProvider>
        </main>
        <footer className="row">
          <span className="logo">{SHOP_NAME}</span>
          <p className="muted">{t("footer")}</p>
        </footer>
      </body>
    </html>
  );
}
