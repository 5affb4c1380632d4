"use client";

import { useSearchParams } from "next/navigation";

/** Shows the text of the current search. It runs in the browser, because the server does not render the layout for each click. */
export function SearchBox({ label }: { label: string }) {
  const text = useSearchParams().get("q") ?? "";
  // The key replaces the field when the URL gets another text, for example from the Back button.
  return <input key={text} type="search" name="q" defaultValue={text} placeholder={label} aria-label={label} maxLength={100} />;
}
