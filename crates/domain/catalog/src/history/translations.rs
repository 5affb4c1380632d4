//! Translations in the history, where each text is a field such as `translations.fr.name`.
//!
//! Its value includes the hash of the original. An undo thus brings an outdated text back as
//! outdated, and can also revert a confirmation.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::diff::Values;
use crate::{TextField, Translations};

/// The start of these fields' names.
pub(super) const PREFIX: &str = "translations.";

#[derive(Serialize, Deserialize)]
struct RecordedText {
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    html: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    original: Option<String>,
}

/// Returns a field for each translated text.
pub(super) fn flatten(translations: &Translations) -> Values {
    let mut values = Values::new();
    for (tag, translation) in translations {
        for field in TextField::ALL {
            if let Some(text) = translation.texts.get(field) {
                let recorded = RecordedText {
                    text: text.to_owned(),
                    html: translation
                        .texts
                        .description_html
                        .as_ref()
                        .filter(|_| field == TextField::Description)
                        .cloned(),
                    original: translation.originals.get(&field).cloned(),
                };
                values.insert(format!("{PREFIX}{tag}.{}", field.as_str()), json!(recorded));
            }
        }
    }
    values
}

/// Reverses [`flatten`], and ignores all other fields.
pub(super) fn unflatten(values: &Values) -> Translations {
    let mut translations = Translations::new();
    for (name, value) in values {
        if let Some((tag, field)) = parse_name(name)
            && let Ok(recorded) = RecordedText::deserialize(value)
        {
            let translation = translations.entry(tag.to_owned()).or_default();
            translation
                .originals
                .extend(recorded.original.map(|hash| (field, hash)));
            let texts = &mut translation.texts;
            let text = Some(recorded.text);
            match field {
                TextField::Name => texts.name = text,
                TextField::Description => {
                    texts.description = text;
                    texts.description_html = recorded.html;
                }
                TextField::SeoTitle => texts.seo_title = text,
                TextField::SeoDescription => texts.seo_description = text,
            }
        }
    }
    translations
}

/// Returns the locale and the text that a field's name stands for; `None` for any other field.
pub(super) fn parse_name(name: &str) -> Option<(&str, TextField)> {
    let (tag, text) = name.strip_prefix(PREFIX)?.split_once('.')?;
    let field = TextField::ALL
        .into_iter()
        .find(|field| field.as_str() == text)?;
    Some((tag, field))
}
