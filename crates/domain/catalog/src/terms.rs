//! Words and tags for the full-text index.
//!
//! The text analyzers of SQLite and PostgreSQL differ in word boundaries, accents and stemming. This module splits text
//! into words instead, so that a search gives the same result on both databases.
//!
//! The index contains each word as it is written, for exact matches and prefixes. It also contains derived forms, such as stems.

mod html;
mod language;
mod search;
mod words;

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use crate::model::{AttributeValue, NewProduct, Scalar, Status};
pub use language::Language;
pub(crate) use language::RULES;
pub(crate) use search::TIERS;
pub use search::{Condition, Field, Search};
use words::{Gap, Word, join, split};

/// Largest number of different terms in the name or the body. A `tsvector` has at most 1 MB.
const MAX_TERMS: usize = 4_000;
/// Largest length of a sort key, in characters. Products with equal sort keys are ordered by age.
const MAX_SORT_KEY: usize = 100;

/// Entry of a product in the full-text index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Terms {
    /// Words of name, SKU and barcode.
    pub name: BTreeSet<String>,
    /// Further words, of description, category and text attributes.
    pub body: BTreeSet<String>,
    /// One tag for each attribute value, and for the whole name, SKU and barcode.
    pub tags: BTreeSet<String>,
    /// Version of the rules and the language that gave these terms.
    pub version: i64,
}

impl Terms {
    pub(crate) fn of(product: &NewProduct, language: Language) -> Self {
        let attributes = product.attributes.iter();
        let mut tags: BTreeSet<String> = attributes
            .flat_map(|(name, value)| tags_of(name, value))
            .collect();
        let [mut name, mut body] = [true, false].map(|is_name| Collector {
            terms: BTreeSet::new(),
            language,
            is_name,
        });
        for code in product.barcode.iter().chain([&product.sku]) {
            let words = split(code);
            tags.insert(whole_tag(code, &words));
            name.add_code(words);
        }
        let words = split(&product.name);
        tags.insert(whole_tag(&product.name, &words));
        name.add_text(&words);
        let values = product
            .attributes
            .iter()
            .flat_map(|(_, value)| value.scalars());
        let texts = [product.category.as_str(), &product.description];
        for text in texts.into_iter().chain(values.filter_map(text_of)) {
            if body.terms.len() < MAX_TERMS {
                body.add_text(&split(&html::without_markup(text)));
            }
        }
        for term in &name.terms {
            body.terms.remove(term);
        }
        Self {
            name: name.terms,
            body: body.terms,
            tags,
            version: language.terms_version(),
        }
    }
}

/// Terms of the name or of the body.
struct Collector {
    terms: BTreeSet<String>,
    language: Language,
    is_name: bool,
}

impl Collector {
    fn add(&mut self, term: String) {
        if self.terms.len() < MAX_TERMS {
            self.terms.insert(term);
        }
    }

    fn add_stems(&mut self, word: &str) {
        for stem in self.language.stems(word) {
            self.add(derived(&stem));
        }
    }

    /// Adds a SKU or a barcode. The parts of its words would match unrelated numbers.
    fn add_code(&mut self, words: Vec<Word>) {
        self.add(derived(&join(&words)));
        for pair in words.windows(2).filter(|pair| are_characters(pair)) {
            self.add(join(pair));
        }
        for word in words {
            self.add(word.text);
        }
    }

    fn add_text(&mut self, words: &[Word]) {
        for (at, word) in words.iter().enumerate() {
            self.add_word(word.text.clone());
            for part in word.parts() {
                self.add_word(part.to_owned());
            }
            if let Some(pair) = words.get(at..at + 2) {
                self.add_pair(pair);
            }
        }
        let compounds = words.chunk_by(|word, next| next.gap < Gap::Space && word.can_join(next));
        for compound in compounds.filter(|words| words.len() > 2) {
            self.add_word(join(compound));
        }
    }

    fn add_word(&mut self, word: String) {
        self.add_stems(&word);
        self.add(word);
    }

    /// Adds the joined form of two neighbors. All pairs of the body would double the size of the index.
    fn add_pair(&mut self, pair: &[Word]) {
        let (word, next) = (&pair[0], &pair[1]);
        if are_characters(pair) {
            self.add(join(pair));
        } else if word.can_join(next) && next.gap < Gap::Space {
            self.add_word(join(pair));
        } else if word.can_join(next) && (self.is_name || word.digits_towards(next) == 1) {
            let joined = join(pair);
            self.add_stems(&joined);
            self.add(derived(&joined));
        }
    }
}

fn are_characters(words: &[Word]) -> bool {
    words.iter().all(|word| word.script.is_some())
}

/// Marks a form that is not written in the text, so that it matches neither exactly nor by its start. No word contains the mark.
fn derived(form: &str) -> String {
    ["·", form].concat()
}

/// Tag for a whole text with these words. Only separators between numbers count.
fn whole_tag(text: &str, words: &[Word]) -> String {
    let mut whole = words
        .first()
        .map_or(text.trim(), |first| &first.text)
        .to_owned();
    for pair in words.windows(2) {
        if pair[0].digits_towards(&pair[1]) == 2 {
            whole.push(' ');
        }
        whole.push_str(&pair[1].text);
    }
    tag('e', &whole)
}

fn text_of(scalar: &Scalar) -> Option<&str> {
    match scalar {
        Scalar::Text(text) => Some(text),
        _ => None,
    }
}

fn tags_of<'a>(name: &'a str, value: &'a AttributeValue) -> impl Iterator<Item = String> + 'a {
    value
        .scalars()
        .iter()
        .map(move |scalar| attribute_tag(name, scalar))
}

/// Tag for one value of an attribute.
pub(crate) fn attribute_tag(name: &str, value: &Scalar) -> String {
    let (kind, text) = match value {
        Scalar::Text(text) => ('t', text.clone()),
        Scalar::Integer(number) => ('n', number.to_string()),
        Scalar::Decimal(number) => ('n', number.to_string()),
        Scalar::Bool(truth) => ('b', truth.to_string()),
    };
    tag('a', &format!("{name}\0{kind}{text}"))
}

/// Tag for a category.
pub(crate) fn category_tag(name: &str) -> String {
    tag('c', name)
}

/// Tag for a status.
pub(crate) fn status_tag(status: Status) -> String {
    tag('s', status.as_str())
}

/// Hashes a value to 128 bits, which prevents collisions. `space` separates the kinds of tags.
fn tag(space: char, text: &str) -> String {
    let hash = blake3::hash(text.as_bytes()).to_hex();
    format!("{space}{}", &hash[..32])
}

/// Key for sorting by name, without case and accents.
///
/// It must not follow the folding of words: servers of all releases compute it for cursors, and compare it with stored keys.
pub(crate) fn sort_key(name: &str) -> String {
    fold(name).chars().take(MAX_SORT_KEY).collect()
}

fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // The decomposition of some lower-case letters contains upper-case letters, for example of `İ`.
    text.to_lowercase()
        .nfkd()
        .filter(|c| !is_combining_mark(*c))
        .flat_map(char::to_lowercase)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_numbers_and_booleans_have_different_tags() {
        let tags: BTreeSet<String> = [
            Scalar::Text("1".into()),
            Scalar::Integer(1),
            Scalar::Bool(true),
            Scalar::Text("true".into()),
        ]
        .iter()
        .map(|value| attribute_tag("size", value))
        .collect();
        assert_eq!(tags.len(), 4);
    }

    #[test]
    fn a_barcode_is_a_word_of_the_name() {
        let input = r#"{"sku": "TENT-1", "name": "Tent", "category": "camping", "barcode": "96385074",
            "price": {"amount": 14900, "currency": "EUR"}}"#;
        let input: crate::ProductInput = serde_json::from_str(input).unwrap();
        let terms = Terms::of(&input.check().unwrap(), Language::English);
        assert!(terms.name.contains("96385074"));
    }
}
