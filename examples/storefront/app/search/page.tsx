import { Listing } from "@/components/listing";
import { Filters } from "@/lib/filters";

export const metadata = { title: "Search" };

export default async function SearchPage({ searchParams }: PageProps<"/search">) {
  const filters = new Filters("/search", await searchParams);
  const q = filters.text;
  return (
    <>
      <h1>{q ? `Results for “${q}”` : "All products"}</h1>
      <Listing filters={filters} />
    </>
  );
}
