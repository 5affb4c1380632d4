//! The languages of a shop, and how a reader's texts fall back from one to the next.

mod labels;
mod tag;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

pub use self::labels::{LabelGroup, LabelMap, Labels, label_key};
pub use self::tag::{InvalidLanguageTag, LanguageTag};
use super::Texts;

/// A language into which the shop is translated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Locale {
    /// The key of its translations, and the value of the parameter `locale`.
    pub tag: LanguageTag,
    /// Who gets its texts.
    pub status: LocaleStatus,
    /// The translations of options and attributes.
    pub labels: Labels,
    /// Version: 1 for a new locale. It rises with every change.
    pub version: i64,
    /// Time of the last change. After a restore, it tells two locales with the same version apart.
    pub updated_at: Timestamp,
}

/// Who gets the texts of a locale.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LocaleStatus {
    /// Only callers with `catalog:write`, so that translators can work before the launch.
    #[default]
    Draft,
    /// Everyone.
    Public,
}

impl Locale {
    /// Whether shoppers get its texts.
    pub fn is_public(&self) -> bool {
        self.status == LocaleStatus::Public
    }
}

/// All locales of a shop at one moment. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Locales(Arc<[Arc<Locale>]>);

impl Locales {
    /// Finds a locale by the usual spelling of its tag, whatever its status.
    pub fn get(&self, tag: &str) -> Option<&Arc<Locale>> {
        self.iter().find(|locale| locale.tag.as_str() == tag)
    }

    /// Iterates over the locales in the order of their tags.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Locale>> {
        self.0.iter()
    }

    /// Whether the shop has no locales.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the locales for a reader who asks for `tag`. Those that the shop lacks are skipped,
    /// so any browser's language gets a page.
    pub fn fallbacks(&self, tag: &LanguageTag, includes_drafts: bool) -> Fallbacks {
        let locales = tag
            .with_parents()
            .filter_map(|tag| self.get(tag))
            .filter(|locale| includes_drafts || locale.is_public())
            .cloned()
            .collect();
        Fallbacks(locales)
    }
}

impl FromIterator<Arc<Locale>> for Locales {
    fn from_iter<I: IntoIterator<Item = Arc<Locale>>>(locales: I) -> Self {
        Self(locales.into_iter().collect())
    }
}

/// The locales from which a reader gets each text, best first, such as `fr-CH` and `fr`. The
/// original comes after the last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fallbacks(Vec<Arc<Locale>>);

impl Fallbacks {
    /// Returns the locales, best first.
    pub fn locales(&self) -> &[Arc<Locale>] {
        &self.0
    }

    /// Iterates over their tags, best first.
    pub fn tags(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|locale| locale.tag.as_str())
    }

    /// Returns the tag that marks a view: that of the best locale, or else
    /// [`LanguageTag::ORIGINAL`].
    pub fn tag(&self) -> &str {
        self.0
            .first()
            .map_or(LanguageTag::ORIGINAL, |locale| locale.tag.as_str())
    }

    /// Returns the best translation of each text, given the translations by tag. A text that is
    /// still missing keeps its original.
    pub fn texts<'a>(&self, translation: impl Fn(&str) -> Option<&'a Texts>) -> Texts {
        let mut best = Texts::default();
        for locale in &self.0 {
            if let Some(texts) = translation(locale.tag.as_str()) {
                best.fill_from(texts);
            }
        }
        best
    }

    /// Returns the labels that each locale has for an option or an attribute, best first.
    pub(crate) fn label_groups(&self, name: &str) -> Vec<&labels::Group> {
        self.0
            .iter()
            .filter_map(|locale| locale.labels.group(name))
            .collect()
    }

    /// Finds the best translation of an option's or an attribute's name.
    pub fn name_label(&self, name: &str) -> Option<&str> {
        self.0
            .iter()
            .find_map(|locale| locale.labels.name_label(name))
    }

    /// Finds the best translation of a value.
    pub fn value_label(&self, name: &str, value: &str) -> Option<&str> {
        self.0
            .iter()
            .find_map(|locale| locale.labels.value_label(name, value))
    }

    /// Returns the labels of the names and values that a page uses. They keep the page's spelling,
    /// so a client can look them up directly.
    pub fn labels_for<'a>(
        &self,
        used: impl IntoIterator<Item = (&'a str, impl AsRef<str>)>,
    ) -> LabelMap {
        let mut labels = LabelMap::new();
        for (name, value) in used {
            let value = value.as_ref();
            let group = labels.entry(name.to_owned()).or_insert_with(|| LabelGroup {
                label: self.name_label(name).map(str::to_owned),
                ..LabelGroup::default()
            });
            if let Some(label) = self.value_label(name, value) {
                group.values.insert(value.to_owned(), label.to_owned());
            }
        }
        labels.retain(|_, group| *group != LabelGroup::default());
        labels
    }
}
