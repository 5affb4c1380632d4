//! Vocabulary of the generated products.

use std::collections::HashMap;
use std::sync::LazyLock;

use serde::Deserialize;

/// The vocabulary of all categories.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Vocabulary<'a> {
    #[serde(borrow)]
    pub(super) makers: Vec<&'a str>,
    /// Red, green and blue of each color.
    pub(super) palette: HashMap<&'a str, [u8; 3]>,
    /// Products are distributed over the categories in this order.
    #[serde(rename = "category")]
    pub(super) categories: Vec<Category<'a>>,
}

impl<'a> Vocabulary<'a> {
    pub(super) fn category(&self, name: &str) -> Option<&Category<'a>> {
        self.categories
            .iter()
            .find(|category| category.name == name)
    }
}

/// Vocabulary of a category. No list is empty.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Category<'a> {
    pub(super) name: &'a str,
    /// Name of the category at the top level.
    pub(super) parent: &'a str,
    /// Whether products come in several colors and sizes.
    #[serde(default)]
    pub(super) has_variants: bool,
    /// Prefix of the SKUs.
    pub(super) prefix: &'a str,
    /// Name of the illustration, which fits all nouns.
    pub(super) drawing: &'a str,
    pub(super) nouns: Vec<Noun<'a>>,
    pub(super) traits: Vec<&'a str>,
    pub(super) materials: Vec<&'a str>,
    pub(super) colors: Vec<&'a str>,
    pub(super) sizes: Vec<&'a str>,
    pub(super) uses: Vec<&'a str>,
    pub(super) features: Vec<&'a str>,
    pub(super) care: Vec<&'a str>,
    pub(super) tags: Vec<&'a str>,
    pub(super) extras: Vec<Extra<'a>>,
    pub(super) french: Translated<'a>,
}

/// Translations of a category's lists, each in the order of its original.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Translated<'a> {
    #[serde(borrow)]
    pub(super) nouns: Vec<&'a str>,
    pub(super) traits: Vec<&'a str>,
    pub(super) uses: Vec<&'a str>,
}

/// A kind of product, with its ranges of price and weight.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Noun<'a> {
    pub(super) name: &'a str,
    pub(super) cents: (u64, u64),
    pub(super) grams: (u64, u64),
}

/// An attribute that is specific to some categories.
#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum Extra<'a> {
    /// True or false.
    Flag { flag: &'a str },
    /// An integer in a range, in steps.
    Count {
        count: &'a str,
        range: (u64, u64),
        step: u64,
    },
    /// A number with one decimal place; the range is in tenths.
    Tenths { tenths: &'a str, range: (u64, u64) },
    /// One of several words.
    Word { word: &'a str, among: Vec<&'a str> },
}

/// The vocabulary, parsed at its first use.
pub(super) static VOCABULARY: LazyLock<Vocabulary<'static>> = LazyLock::new(|| {
    toml::from_str(include_str!("vocabulary.toml"))
        .expect("the vocabulary is valid, as the tests check")
});
