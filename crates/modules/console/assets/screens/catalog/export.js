// Downloads the catalog as CSV. A plain link cannot send the key.
import { Problem, send } from "../../lib/api.js";
import { plural } from "../../lib/format.js";
import { toast } from "../../lib/ui.js";
import { saveCsv } from "./files.js";

/** The API accepts no more ids in one request. */
const MAX_IDS = 200;

/** @param {string[]} [ids] The selected products; by default, all are exported. */
export async function exportCatalog(ids = []) {
  if (ids.length > MAX_IDS)
    throw new Problem(422, {
      detail: `You can export up to ${MAX_IDS} selected products, or else the whole catalog.`,
    });
  const response = await send("get", "/v1/catalog/export", {
    query: { format: "csv", id: ids },
  });
  toast(
    `Exporting ${ids.length > 0 ? plural(ids.length, "product") : "all products"}. Edit the file in a spreadsheet, then import it.`,
  );
  await saveCsv(response, "products");
}
