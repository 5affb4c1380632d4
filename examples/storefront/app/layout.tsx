import type { Metadata } from "next";
import Form from "next/form";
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

export const metadata: Metadata = {
  metadataBase: new URL(shopUrl("/")),
  title: { default: SHOP_NAME, template: `%s · ${SHOP_NAME}` },
  description: "Well-made goods for every day.",
};

export default async function Layout({ children }: LayoutProps<"/">) {
  const { lines } = await readCart();
  const count = lines.reduce((sum, line) => sum + line.quantity, 0);
  return (
    <html lang={await getDisplayLocale()}>
      <body>
        <header>
          <a className="visually-hidden" href="#main">
            Skip to content
          </a>
          <Link className="logo" href="/">
            <img src="/icon.svg" alt="" width={30} height={30} />
            {SHOP_NAME}
          </Link>
          <Form action={await localPath("/search")} role="search">
            <SearchBox />
          </Form>
          <CountrySwitch />
          <LanguageSwitch />
          <Link className="cart-link" href="/cart">
            Cart <span>{count}</span>
          </Link>
          <Menu />
        </header>
        <main id="main">{children}</main>
        <footer className="row">
          <span className="logo">{SHOP_NAME}</span>
          <p className="muted">An example shop, built with Next.js and Stanchion. Payments are simulated.</p>
        </footer>
      </body>
    </html>
  );
}
