//! The catalog as translators see it: one row for each text.
//!
//! A file can be away at an agency for weeks, while prices and other texts change. So a row does
//! not depend on its product's version, but has a version of its own, which describes only the two
//! texts that the translator has seen.

mod entry;
mod labels;
mod list;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) use self::entry::translate_texts;
pub use self::entry::{
    Entry, Outcome, RejectionReason, Subject, TranslationInput, translate_labels,
};
pub use self::labels::UsedLabels;
pub use self::list::{RowFilter, TranslationCounts};
use crate::{Originals, TextField, Texts, html};

const HTML_FIELD: &str = "description_html";
const LABEL_FIELD: &str = "label";

/// What a text belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = TranslationType)]
pub enum RowType {
    /// A category.
    Category,
    /// A product.
    Product,
    /// The name or a value of an option or an attribute.
    Label,
}

impl RowType {
    /// Name of the type.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Category => "category",
            Self::Product => "product",
            Self::Label => "label",
        }
    }
}

/// Whether a text needs a translator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TranslationState {
    /// The locale has no translation of its own.
    Missing,
    /// The original has changed since it was translated.
    Outdated,
    /// The translation was made or confirmed for the current original.
    Current,
}

/// One text with its translation.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TranslationRow {
    /// What the text belongs to.
    #[serde(rename = "type")]
    pub kind: RowType,
    /// A product's id or a category's key. For a label, it is a name such as `Color`, or a name and
    /// a value such as `Color:Red`.
    pub id: String,
    /// `name`, `description`, `description_html`, `seo_title`, `seo_description` or `label`.
    pub field: &'static str,
    /// Tag of the locale.
    pub locale: String,
    /// The text to translate.
    pub original: String,
    /// The stored translation; `null` if it is missing.
    #[schema(required)]
    pub current: Option<String>,
    /// Whether the text needs a translator.
    pub state: TranslationState,
    /// Identifies `original` and `current`. Send it back with the translation.
    pub version: String,
    /// Original name of the product, category, option or attribute.
    pub title: String,
}

/// The hashes of a row's original and of its translation.
#[derive(Debug)]
struct Version {
    original: String,
    current: String,
}

impl Version {
    /// Length of each hash, as in [`Originals::hash`].
    const DIGITS: usize = 16;

    fn of_text(originals: Originals<'_>, texts: &Texts, field: TextField) -> Self {
        Self {
            original: originals.hash(field),
            current: hash(&current_text(texts, field, true).unwrap_or_default()),
        }
    }

    /// A label's original is its id, so it cannot change.
    fn of_label(current: Option<&str>) -> Self {
        Self {
            original: hash(""),
            current: hash(current.unwrap_or_default()),
        }
    }

    /// The letter in front keeps a spreadsheet from taking it for a number.
    fn encode(&self) -> String {
        format!("v{}-{}", self.original, self.current)
    }

    fn decode(text: &str) -> Option<Self> {
        let text = text.to_ascii_lowercase();
        let (original, current) = text.strip_prefix('v')?.split_once('-')?;
        let is_hash = |part: &str| {
            part.len() == Self::DIGITS && part.bytes().all(|byte| byte.is_ascii_hexdigit())
        };
        (is_hash(original) && is_hash(current)).then(|| Self {
            original: original.to_owned(),
            current: current.to_owned(),
        })
    }
}

fn hash(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..Version::DIGITS].to_owned()
}

/// Returns a translation in the form of its row. In HTML, a plain description would otherwise lose
/// its lines and anything like `<Oslo>`.
fn current_text(texts: &Texts, field: TextField, as_html: bool) -> Option<String> {
    match (field, &texts.description_html) {
        (TextField::Description, Some(markup)) if as_html => Some(markup.clone()),
        (TextField::Description, None) if as_html => texts.get(field).map(html::from_text),
        _ => texts.get(field).map(str::to_owned),
    }
}

/// Whether a text has the form of a row's `version`.
pub fn is_version(text: &str) -> bool {
    Version::decode(text).is_some()
}
