// The languages that the shop is translated into, which the API calls locales.
import { api, can } from "./api.js";

/** @typedef {Result<"get", "/v1/locales">["items"][number]} Language */

/** Empty until `loadLanguages` has run, and for everyone but editors. @type {Language[]} */
export let languages = [];

/** @param {AbortSignal} [signal] */
export async function loadLanguages(signal) {
  const list = can("catalog:write")
    ? await api.get("/v1/locales", { signal })
    : undefined;
  languages = list?.items ?? [];
}

const names = new Intl.DisplayNames("en", {
  type: "language",
  languageDisplay: "standard",
});

/** Returns "French (Switzerland)" for `fr-CH`, or the tag if the browser has no name for it. @param {string} tag */
export function languageName(tag) {
  try {
    return names.of(tag) ?? tag;
  } catch {
    return tag;
  }
}

/** Returns the options of a select, by tag. */
export const languageChoices = () =>
  Object.fromEntries(languages.map(({ tag }) => [tag, languageName(tag)]));

/** Returns the attributes that give a field the language's spell checker and writing direction. `auto` is only a fallback, because it
 * gets an Arabic name wrong that starts with a Latin brand.
 * @param {string} tag */
export const writtenIn = (tag) => ({
  lang: tag,
  dir: Object(new Intl.Locale(tag)).getTextInfo?.().direction ?? "auto",
  spellcheck: "true",
});
