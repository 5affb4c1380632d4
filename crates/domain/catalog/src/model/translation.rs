//! The translated texts of a product or a category.
//!
//! Each text is stored with a hash of the original from which it was translated. Whether it is
//! outdated is thus computed on reading, and stays right whichever write changes the original.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Category, ProductFields};

/// Translations by the tag of their locale.
pub type Translations = BTreeMap<String, Translation>;

/// A text that can be translated.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum TextField {
    /// The name.
    Name,
    /// The description in both its forms.
    Description,
    /// The title for search engines.
    SeoTitle,
    /// The summary for search engines.
    SeoDescription,
}

impl TextField {
    /// All fields.
    pub const ALL: [Self; 4] = [
        Self::Name,
        Self::Description,
        Self::SeoTitle,
        Self::SeoDescription,
    ];

    /// Name of the field in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Description => "description",
            Self::SeoTitle => "seo_title",
            Self::SeoDescription => "seo_description",
        }
    }
}

/// The texts in one locale. Each has the limits of its original.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Texts {
    /// Name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Description as plain text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// Formatted description of a product. It always comes with `description`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description_html: Option<String>,
    /// Title for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seo_title: Option<String>,
    /// Summary for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seo_description: Option<String>,
}

impl Texts {
    /// Returns a text, and of a description the plain form.
    pub fn get(&self, field: TextField) -> Option<&str> {
        match field {
            TextField::Name => self.name.as_deref(),
            TextField::Description => self.description.as_deref(),
            TextField::SeoTitle => self.seo_title.as_deref(),
            TextField::SeoDescription => self.seo_description.as_deref(),
        }
    }

    /// Replaces one text with that of `other`. A description's forms go together, or a page could
    /// have them in two languages.
    pub fn copy_from(&mut self, other: &Self, field: TextField) {
        match field {
            TextField::Name => self.name.clone_from(&other.name),
            TextField::Description => {
                self.description.clone_from(&other.description);
                self.description_html.clone_from(&other.description_html);
            }
            TextField::SeoTitle => self.seo_title.clone_from(&other.seo_title),
            TextField::SeoDescription => self.seo_description.clone_from(&other.seo_description),
        }
    }

    /// Takes the missing texts from `fallback`.
    pub(super) fn fill_from(&mut self, fallback: &Self) {
        for field in TextField::ALL {
            if self.get(field).is_none() {
                self.copy_from(fallback, field);
            }
        }
    }
}

/// The stored texts of one locale.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Translation {
    /// The translated texts.
    #[serde(flatten)]
    pub texts: Texts,
    /// For each of them, the [hash](Originals::hash) of the original when it was written or last
    /// confirmed.
    #[serde(default)]
    pub originals: BTreeMap<TextField, String>,
}

impl Translation {
    /// Lists the translated texts whose original has changed since.
    pub fn outdated(&self, originals: Originals<'_>) -> Vec<TextField> {
        TextField::ALL
            .into_iter()
            .filter(|&field| self.texts.get(field).is_some())
            .filter(|&field| self.originals.get(&field) != Some(&originals.hash(field)))
            .collect()
    }
}

/// The original texts of a product or a category.
#[derive(Clone, Copy, Debug)]
pub struct Originals<'a> {
    /// Name.
    pub name: &'a str,
    /// Description as plain text.
    pub description: &'a str,
    /// Formatted description.
    pub description_html: Option<&'a str>,
    /// Title for search engines.
    pub seo_title: Option<&'a str>,
    /// Summary for search engines.
    pub seo_description: Option<&'a str>,
}

impl<'a> Originals<'a> {
    /// Returns the text from which a translator works, which is the HTML if a description has it. A
    /// missing text is empty.
    pub fn source(self, field: TextField) -> &'a str {
        match field {
            TextField::Name => self.name,
            TextField::Description => self.description_html.unwrap_or(self.description),
            TextField::SeoTitle => self.seo_title.unwrap_or_default(),
            TextField::SeoDescription => self.seo_description.unwrap_or_default(),
        }
    }

    /// Returns 16 hexadecimal digits of the source's BLAKE3 hash. They are stored, so another
    /// function would outdate every translation.
    pub fn hash(self, field: TextField) -> String {
        blake3::hash(self.source(field).as_bytes()).to_hex()[..16].to_owned()
    }
}

impl ProductFields {
    /// Returns the texts that can be translated.
    pub fn originals(&self) -> Originals<'_> {
        Originals {
            name: &self.name,
            description: &self.description,
            description_html: self.description_html.as_deref(),
            seo_title: self.seo_title.as_deref(),
            seo_description: self.seo_description.as_deref(),
        }
    }
}

impl Category {
    /// Returns the texts that can be translated.
    pub fn originals(&self) -> Originals<'_> {
        Originals {
            name: &self.name,
            description: &self.description,
            description_html: None,
            seo_title: self.seo_title.as_deref(),
            seo_description: self.seo_description.as_deref(),
        }
    }
}
