//! Applies the `translations` of a document to those of a product or a category.
//!
//! An agency that sends French may know nothing about German, so every kind of edit changes only
//! the locales that it names. And a text gets the hash of its original only if it is new or
//! confirmed, or merely saving a product would hide that its translations are outdated.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;
use utoipa::ToSchema;

use super::{EditKind, Object, description, fields};
use crate::model::check::MAX_ERRORS;
use crate::model::{
    Category, FieldError, Originals, TextField, TextOwner, Texts, Translation, Translations,
    pointer_to, reject,
};

const NOT_AN_OBJECT: &str =
    "must be an object that names the locales to change, such as `{\"fr\": null}` to remove one";
const UNKNOWN: &str = "must be the tag of a locale, spelled as in `GET /v1/locales`; to create one, use `PUT /v1/locales/{tag}`";

/// Texts in one locale, with the limits of their originals. `null` removes one.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TranslationPatch {
    /// Name.
    #[schema(min_length = 1, max_length = 200, example = "Tente deux places")]
    name: Option<String>,
    /// Description as plain text. Changing only this field removes `description_html`.
    description: Option<String>,
    /// Formatted description of a product, which is sanitized. Changing only this field replaces
    /// `description`.
    description_html: Option<String>,
    /// Title for search engines.
    #[schema(min_length = 1, max_length = 200)]
    seo_title: Option<String>,
    /// Summary for search engines.
    #[schema(min_length = 1, max_length = 1_000)]
    seo_description: Option<String>,
    /// Outdated texts that are still right for the current original.
    confirm: Option<Vec<TextField>>,
    /// Ignored, so that you can send a response back. Only an import uses it, for the texts that it
    /// adds.
    outdated: Option<Vec<TextField>>,
}

/// The circumstances in which a document's `translations` are applied.
pub(crate) struct TranslationsEdit<'a> {
    pub(super) owner: TextOwner,
    /// The originals as they will be stored, since the same document may change them.
    pub(super) originals: Originals<'a>,
    /// The tags of the shop's locales.
    pub(super) locales: &'a BTreeSet<String>,
    pub(super) kind: EditKind,
    /// See [`description::outdated_form`].
    pub(super) has_read_stored: bool,
}

impl TranslationsEdit<'_> {
    /// Changes a category's translations. They are merged even by a `PUT`, like its other fields.
    pub(crate) fn apply_to_category(
        category: &mut Category,
        sent: &Value,
        locales: &BTreeSet<String>,
    ) -> Vec<FieldError> {
        let mut translations = std::mem::take(&mut category.translations);
        let edit = TranslationsEdit {
            owner: TextOwner::Category,
            originals: category.originals(),
            locales,
            kind: EditKind::Patch,
            has_read_stored: false,
        };
        let errors = edit.apply(&mut translations, sent);
        category.translations = translations;
        errors
    }

    /// Changes the `translations` that `sent` names, and returns the invalid fields.
    pub(super) fn apply(&self, translations: &mut Translations, sent: &Value) -> Vec<FieldError> {
        let sent = match sent {
            Value::Object(sent) => sent,
            Value::Null if translations.is_empty() => return Vec::new(),
            _ => return vec![FieldError::new("/translations", NOT_AN_OBJECT)],
        };
        let mut errors = Vec::new();
        for (tag, entry) in sent {
            let stored = translations.remove(tag).unwrap_or_default();
            let mut found = Vec::new();
            match entry {
                _ if !self.locales.contains(tag) => reject(&mut found, "", UNKNOWN),
                Value::Null => {}
                Value::Object(entry) => {
                    let translation = self.read_entry(&stored, entry, &mut found);
                    if found.is_empty() && translation != Translation::default() {
                        translations.insert(tag.clone(), translation);
                    }
                }
                _ => reject(
                    &mut found,
                    "",
                    "must be an object, or null to remove the translation",
                ),
            }
            let parent = pointer_to("/translations", tag);
            errors.extend(found.into_iter().map(|error| error.within(&parent)));
            if errors.len() >= MAX_ERRORS {
                break;
            }
        }
        errors
    }

    /// Returns one locale's translation after the edit.
    fn read_entry(
        &self,
        stored: &Translation,
        sent: &Object,
        errors: &mut Vec<FieldError>,
    ) -> Translation {
        let mut sent = sent.clone();
        if let Some(text) = &stored.texts.description {
            let markup = stored.texts.description_html.as_deref();
            match description::outdated_form(text, markup, &sent, self.has_read_stored) {
                Ok(Some(outdated)) => drop(sent.remove(outdated)),
                Ok(None) => {}
                Err(error) => errors.push(error),
            }
        }
        let base = self.kind.merges().then_some(&stored.texts);
        let patch = fields::of_translation(base, &sent, self.kind, errors);
        let confirmed = patch.confirm.unwrap_or_default();
        let outdated = patch.outdated.unwrap_or_default();
        let mut texts = Texts {
            name: patch.name,
            description: patch.description,
            description_html: patch.description_html,
            seo_title: patch.seo_title,
            seo_description: patch.seo_description,
        };
        errors.extend(texts.check(self.owner, Some(&stored.texts)));
        if let Some(at) = confirmed
            .iter()
            .position(|&field| texts.get(field).is_none())
        {
            reject(
                errors,
                &format!("/confirm/{at}"),
                "must name a text that is translated",
            );
        }

        let mut originals = BTreeMap::new();
        for field in TextField::ALL {
            if texts.get(field).is_none() {
                continue;
            }
            // An outdated text in an export must also be outdated in a copy of the shop, so it gets
            // no hash there.
            let arrives_outdated = self.kind.is_line()
                && outdated.contains(&field)
                && stored.texts.get(field).is_none();
            let is_new = differs(&texts, &stored.texts, field) && !arrives_outdated;
            if is_new || confirmed.contains(&field) {
                originals.insert(field, self.originals.hash(field));
            } else if let Some(hash) = stored.originals.get(&field) {
                originals.insert(field, hash.clone());
            }
        }
        Translation { texts, originals }
    }
}

fn differs(one: &Texts, other: &Texts, field: TextField) -> bool {
    one.get(field) != other.get(field)
        || (field == TextField::Description && one.description_html != other.description_html)
}
