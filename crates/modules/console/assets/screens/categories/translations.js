// A category's translations at `#/categories/KEY?tab=translations`.
import { api } from "../../lib/api.js";
import { form, submitButton } from "../../lib/forms.js";
import { toast } from "../../lib/ui.js";
import { mayOverwriteCategory } from "../catalog/editor/conflict.js";
import { translationCard } from "../translations/card.js";
import { loadCategory } from "./model.js";

/** @param {View} view @param {Schemas["Category"]} category */
export function translationForm(view, category) {
  const card = translationCard(view, {
    type: "category",
    originals: category,
    translations: category.translations,
  });
  async function submit() {
    const body = { translations: card.read() };
    // A category has no version with which the server could notice a conflict.
    const current = await loadCategory(category.key);
    if (
      view.signal.aborted ||
      !(await mayOverwriteCategory(category, current, body))
    )
      return false;
    await api
      .patch("/v1/categories/{key}", {
        path: { key: category.key },
        body,
      })
      .catch(card.revealError);
    toast("Translations saved");
    if (!view.signal.aborted) view.reload();
  }
  return form(submit, card.element, submitButton("Save translations"));
}
