// Base URL of the server. Its `server.cors_origins` must contain the origin of this shop.
export const API = "http://127.0.0.1:8080";
// Slug of the category on the home page.
export const HOME = "sale";
// Options and attributes in the filter column. ["*"] lets the server pick the most common ones of each result.
export const FACETS = ["color", "size", "material"];
