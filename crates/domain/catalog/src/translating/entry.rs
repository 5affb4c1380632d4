//! Decides what a translator's row changes, without I/O.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::{HTML_FIELD, LABEL_FIELD, Version, current_text};
use crate::{
    Catalog, CatalogError, FieldError, Labels, LanguageTag, Originals, Product, TextField,
    TextOwner, Texts, Translation, Translations, Write,
};

/// What spreadsheets save in place of a formula's result, such as that of `GOOGLETRANSLATE`.
const FORMULA_ERRORS: [&str; 5] = ["#N/A", "#NAME?", "#VALUE!", "#REF!", "#ERROR!"];

/// A listed row with its new translation.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TranslationInput {
    /// `type` of the row.
    #[serde(rename = "type")]
    pub kind: String,
    /// `id` of the row.
    pub id: String,
    /// `field` of the row.
    pub field: String,
    /// `locale` of the row.
    pub locale: String,
    /// The new text. If it equals `current`, it confirms an outdated translation. If it is empty,
    /// the row is skipped.
    pub translation: String,
    /// `version` of the row.
    pub version: String,
    /// Ignored, so that you can send a listed row back.
    pub original: Option<String>,
    /// Ignored, like `original`.
    pub current: Option<String>,
    /// Ignored, like `original`.
    pub state: Option<String>,
    /// Ignored, like `original`.
    pub title: Option<String>,
}

/// What an [`Entry`] changes. All entries with the same subject are written together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The category with this key.
    Category(String),
    /// The product with this id.
    Product(Uuid),
    /// The labels of this locale.
    Labels(LanguageTag),
}

/// A well-formed [`TranslationInput`], without its subject.
#[derive(Debug)]
pub struct Entry {
    /// Its number in the upload.
    pub row: u32,
    locale: LanguageTag,
    id: String,
    /// For a label, it is the name.
    field: TextField,
    is_html: bool,
    text: String,
    seen: Version,
}

/// What has become of a row.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// It has changed or confirmed the translation, which now has this version.
    Saved(String),
    /// The translation was already stored, and has this version.
    Unchanged(String),
    /// It was not saved, as this message explains.
    Rejected(RejectionReason, String),
}

/// Why a translation was not saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = TranslationRejectionReason)]
pub enum RejectionReason {
    /// The translation has changed since the row was listed.
    Changed,
    /// The product, category or locale does not exist.
    NotFound,
    /// The row or its text is invalid.
    Invalid,
    /// Someone else was writing the same thing. Send the row again.
    Busy,
}

impl Outcome {
    /// Rejects a row because its subject cannot be written.
    pub fn failed(error: &CatalogError) -> Self {
        match error {
            CatalogError::NotFound => Self::Rejected(
                RejectionReason::NotFound,
                "nothing of this `type` has this `id`: it may have been deleted".to_owned(),
            ),
            CatalogError::Invalid(errors) if !errors.is_empty() => {
                let FieldError { pointer, message } = &errors[0];
                match pointer.strip_prefix('/') {
                    Some(field) => Self::invalid(format!("`{field}` {message}")),
                    None => Self::invalid(message),
                }
            }
            _ => Self::invalid(error.to_string()),
        }
    }

    fn invalid(message: impl Into<String>) -> Self {
        Self::Rejected(RejectionReason::Invalid, message.into())
    }

    fn changed() -> Self {
        let message = "someone else or an earlier row has changed this translation: load it again, and compare the texts";
        Self::Rejected(RejectionReason::Changed, message.to_owned())
    }
}

impl TranslationInput {
    /// Whether the translator has left this row out.
    pub fn is_blank(&self) -> bool {
        self.translation.trim().is_empty()
    }

    /// Checks everything that does not depend on the subject.
    ///
    /// # Errors
    /// The row's rejection.
    pub fn parse(
        self,
        row: u32,
        locale_tags: &BTreeSet<String>,
    ) -> Result<(Subject, Entry), Outcome> {
        let locale = self
            .locale
            .parse::<LanguageTag>()
            .map_err(|error| Outcome::invalid(format!("`locale` {error}")))?;
        if !locale_tags.contains(locale.as_str()) {
            let message = format!("the shop has no locale `{locale}`: create it first");
            return Err(Outcome::Rejected(RejectionReason::NotFound, message));
        }
        let altered = |name: &str| {
            Outcome::invalid(format!("`{name}` is invalid: leave it as it was exported"))
        };
        let subject = match self.kind.as_str() {
            "category" => Subject::Category(self.id.clone()),
            "product" => Subject::Product(self.id.parse().map_err(|_| altered("id"))?),
            "label" => Subject::Labels(locale.clone()),
            _ => return Err(altered("type")),
        };
        let field = match (&subject, self.field.as_str()) {
            (Subject::Labels(_), name) => (name == LABEL_FIELD).then_some(TextField::Name),
            (Subject::Product(_), HTML_FIELD) => Some(TextField::Description),
            (_, name) => TextField::ALL
                .into_iter()
                .find(|field| field.as_str() == name),
        };
        let text = self.translation.trim();
        if FORMULA_ERRORS.contains(&text) {
            return Err(Outcome::invalid(format!(
                "`{text}` comes from a formula that has failed"
            )));
        }
        let entry = Entry {
            row,
            locale,
            id: self.id,
            field: field.ok_or_else(|| altered("field"))?,
            is_html: self.field == HTML_FIELD,
            text: text.to_owned(),
            seen: Version::decode(&self.version).ok_or_else(|| altered("version"))?,
        };
        Ok((subject, entry))
    }
}

impl Entry {
    /// Length of its text in bytes.
    pub fn text_bytes(&self) -> usize {
        self.text.len()
    }

    /// Whether it has the stored text, apart from the kind of line breaks, which spreadsheets
    /// change.
    fn repeats(&self, stored: Option<&str>) -> bool {
        stored.is_some_and(|stored| stored.trim().lines().eq(self.text.lines()))
    }

    /// Returns the texts with this one in its place, checked and sanitized.
    fn merged_into(&self, stored: &Texts, owner: TextOwner) -> Result<Texts, Outcome> {
        let mut merged = stored.clone();
        if self.repeats(current_text(stored, self.field, self.is_html).as_deref()) {
            return Ok(merged);
        }
        let mut sent = Texts::default();
        let place = match self.field {
            TextField::Name => &mut sent.name,
            TextField::Description if self.is_html => &mut sent.description_html,
            TextField::Description => &mut sent.description,
            TextField::SeoTitle => &mut sent.seo_title,
            TextField::SeoDescription => &mut sent.seo_description,
        };
        *place = Some(self.text.clone());
        if let Some(error) = sent.check(owner, None).first() {
            return Err(Outcome::invalid(format!(
                "the translation {}",
                error.message
            )));
        }
        let has_image = sent
            .description_html
            .as_ref()
            .is_some_and(|markup| markup.contains("<img"));
        if sent.get(self.field).is_none_or(str::is_empty) && !has_image {
            return Err(Outcome::invalid(
                "the translation is empty once its unsafe HTML is removed",
            ));
        }
        merged.copy_from(&sent, self.field);
        Ok(merged)
    }

    fn apply(
        &self,
        owner: TextOwner,
        originals: Originals<'_>,
        stored: &mut Translation,
    ) -> Outcome {
        let texts = match self.merged_into(&stored.texts, owner) {
            Ok(texts) => texts,
            Err(rejection) => return rejection,
        };
        let latest = Version::of_text(originals, &stored.texts, self.field);
        // The reply keeps the original that the translator has seen, so that a second save cannot
        // confirm a newer one.
        let version = Version {
            original: self.seen.original.clone(),
            ..Version::of_text(originals, &texts, self.field)
        };
        if texts == stored.texts {
            let is_outdated = stored.originals.get(&self.field) != Some(&latest.original);
            if !is_outdated || self.seen.original != latest.original {
                return Outcome::Unchanged(version.encode());
            }
        } else if self.seen.current != latest.current {
            return Outcome::changed();
        }
        stored.texts = texts;
        stored
            .originals
            .insert(self.field, self.seen.original.clone());
        Outcome::Saved(version.encode())
    }

    /// Changes one of `labels`, and adds that change to `patch`.
    fn apply_to_labels(&self, labels: &mut Labels, patch: &mut Map<String, Value>) -> Outcome {
        let (name, current, change) = match self.id.split_once(':') {
            Some((name, value)) => (
                name,
                labels.value_label(name, value),
                json!({"values": {value: self.text}}),
            ),
            None => (
                self.id.as_str(),
                labels.name_label(&self.id),
                json!({"label": self.text}),
            ),
        };
        let latest = Version::of_label(current);
        if self.repeats(current) {
            return Outcome::Unchanged(latest.encode());
        }
        if self.seen.current != latest.current {
            return Outcome::changed();
        }
        let mut single = Map::new();
        single.insert(name.to_owned(), change.clone());
        if let Err(error) = FieldError::none_in(Labels::default().merge(&single)) {
            return Outcome::failed(&error);
        }
        labels.merge(&single);
        json_patch::merge(patch.entry(name).or_insert(Value::Null), &change);
        Outcome::Saved(Version::of_label(Some(&self.text)).encode())
    }
}

/// Applies entries to the translations of a product or a category. Returns the new translations,
/// and each entry's outcome.
pub(crate) fn translate_texts(
    owner: TextOwner,
    originals: Originals<'_>,
    stored: &Translations,
    entries: &[Entry],
) -> (Translations, Vec<Outcome>) {
    let mut translations = stored.clone();
    let outcomes = entries
        .iter()
        .map(|entry| {
            entry.apply(
                owner,
                originals,
                translations.entry(entry.locale.to_string()).or_default(),
            )
        })
        .collect();
    translations.retain(|_, translation| *translation != Translation::default());
    (translations, outcomes)
}

/// Returns the [patch](crate::LocaleEdit::labels) that applies entries to a locale's labels, and
/// each entry's outcome.
pub fn translate_labels(stored: &Labels, entries: &[Entry]) -> (Map<String, Value>, Vec<Outcome>) {
    let mut labels = stored.clone();
    let mut patch = Map::new();
    let outcomes = entries
        .iter()
        .map(|entry| entry.apply_to_labels(&mut labels, &mut patch))
        .collect();
    (patch, outcomes)
}

impl Catalog {
    /// Prepares the write that applies entries to a product, and returns each entry's outcome once
    /// that is stored.
    ///
    /// # Errors
    /// [`CatalogError::Unreadable`], and those of [`Catalog::prepare`].
    pub fn prepare_translations(
        &self,
        product: &Product,
        entries: &[Entry],
    ) -> Result<(Option<Write>, Vec<Outcome>), CatalogError> {
        product.check_readable()?;
        let fields = &product.fields;
        let (translations, outcomes) = translate_texts(
            TextOwner::Product,
            fields.originals(),
            &fields.translations,
            entries,
        );
        if translations == fields.translations {
            return Ok((None, outcomes));
        }
        let mut input = product.to_input();
        input.fields.translations = translations;
        Ok((self.prepare(Some(product), input)?, outcomes))
    }
}
