// The catalog: its list at `#/catalog`, a product at `#/catalog/ID`, and a new one at `#/catalog/new`.
import { can } from "../lib/api.js";
import { downloaded } from "../lib/router.js";
import { empty, page } from "../lib/ui.js";

/** @param {View} view */
export async function render(view) {
  const [id] = view.path;
  if (!id) return (await downloaded(import("./catalog/list.js"))).list(view);
  if (id === "new" && !can("catalog:write"))
    return page(
      { title: "Catalog" },
      empty({
        icon: "key",
        title: "You do not have permission to create products",
      }),
    );
  const { editor } = await downloaded(import("./catalog/editor.js"));
  return editor(view, id === "new" ? undefined : id);
}
