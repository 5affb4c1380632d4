import { getTranslations } from "next-intl/server";
import { Listing } from "@/components/listing";
import { Filters } from "@/lib/filters";

export async function generateMetadata() {
  const t = await getTranslations("Search");
  return { title: t("title") };
}

export default async function SearchPage({ searchParams }: PageProps<"/search">) {
  const filters = new Filters("/search", await searchParams);
  const { text } = filters;
  const t = await getTranslations("Search");
  return (
    <>
      <h1>{text ? t("resultsFor", { text }) : t("allProducts")}</h1>
      <Listing filters={filters} />
    </>
  );
}
