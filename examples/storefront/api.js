import { API } from "./config.js";

// Returns the JSON of a public route. The request has no key and no custom header, so the browser sends no CORS preflight.
export async function get(path) {
  const response = await fetch(API + path).catch(() => {
    throw new Error(`Cannot reach ${API}. Check that the server runs, and that server.cors_origins contains ${location.origin}.`);
  });
  if (response.ok) return response.json();
  const problem = await response.json().catch(() => ({}));
  throw new Error(problem.detail ?? problem.title ?? `The server responded with status ${response.status}.`);
}

// Searches the catalog. An unknown category is no error for the API, which names it in `unmatched_filters`, but its page does not exist.
export async function search(query) {
  const result = await get(`/v1/search?${query}`);
  const missing = result.unmatched_filters.find((filter) => filter.name === "category");
  if (missing) throw new Error(`The category “${missing.value}” was not found.`);
  return result;
}
