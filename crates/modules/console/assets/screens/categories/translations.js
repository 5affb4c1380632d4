// A category's translations at `#/categories/KEY?tab=translations`.
import { api } from "../../lib/api.js";
import { form, submitButton } from "../../lib/forms.js";
import { toast } from "../../lib/ui.js";
import { translationCard } from "../translations/card.js";

/** @param {View} view @param {Schemas["Category"]} category */
export function translationForm(view, category) {
  const card = translationCard(view, {
    type: "category",
    originals: category,
    translations: category.translations,
  });
  async function submit() {
    await api
      .patch("/v1/categories/{key}", {
        path: { key: category.key },
        body: { translations: card.read() },
      })
      .catch(card.revealError);
    toast("Translations saved");
    if (!view.signal.aborted) view.reload();
  }
  return form(submit, card.element, submitButton("Save translations"));
}
