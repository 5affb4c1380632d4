//! Light stemmers. They remove the endings of number, gender and case, and keep those that change the meaning.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// Version of the rules for search terms. Increase it with each change of the terms of a product, so that servers reindex.
pub(crate) const RULES: i64 = 1;
/// Number of versions of terms for each version of the rules.
const LANGUAGES: i64 = 100;

/// Language of a catalog, which selects the stemmer. Databases store the numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Language {
    /// English.
    #[default]
    #[serde(rename = "en")]
    English = 0,
    /// German.
    #[serde(rename = "de")]
    German = 1,
    /// Spanish.
    #[serde(rename = "es")]
    Spanish = 2,
    /// French.
    #[serde(rename = "fr")]
    French = 3,
    /// No stemming.
    #[serde(rename = "none")]
    None = 4,
}

/// Endings of folded words with their replacements.
type Endings = &'static [(&'static str, &'static str)];

#[rustfmt::skip]
const ENGLISH: Endings = &[
    ("s", ""), ("ies", "y"), ("ses", "s"), ("xes", "x"), ("zes", "z"), ("ches", "ch"), ("shes", "sh"), ("oes", "o"),
    ("lves", "lf"), ("rves", "rf"), ("eaves", "eaf"), ("oaves", "oaf"), ("knives", "knife"), ("men", "man"), ("mens", "man"),
    ("children", "child"), ("childrens", "child"), ("feet", "foot"), ("teeth", "tooth"), ("mice", "mouse"),
];
#[rustfmt::skip]
const GERMAN: Endings = &[
    ("e", ""), ("em", ""), ("en", ""), ("er", ""), ("es", ""), ("ern", ""), ("s", ""), ("ln", "l"), ("rn", "r"), ("innen", "in"),
];
#[rustfmt::skip]
const SPANISH: Endings = &[("s", ""), ("es", ""), ("ces", "z"), ("a", "o"), ("as", "o")];
#[rustfmt::skip]
const FRENCH: Endings = &[
    ("s", ""), ("ux", "u"), ("aux", "al"), ("e", ""), ("es", ""), ("nne", "n"), ("nnes", "n"), ("elle", "el"), ("elles", "el"),
    ("nche", "nc"), ("nches", "nc"), ("gue", "g"), ("gues", "g"), ("ive", "if"), ("ives", "if"),
];

impl Language {
    const ALL: [Self; 5] = [
        Self::English,
        Self::German,
        Self::Spanish,
        Self::French,
        Self::None,
    ];

    /// Returns the possible stems of a folded word, without the word itself.
    ///
    /// A word can have several, because only a dictionary knows that `cookies` comes from `cookie` and not from `cooky`.
    pub(super) fn stems(self, word: &str) -> Vec<String> {
        let endings = match self {
            Self::English => ENGLISH,
            Self::German => GERMAN,
            Self::Spanish => SPANISH,
            Self::French => FRENCH,
            Self::None => &[],
        };
        let mut stems: Vec<String> = without_endings(word, endings).collect();
        if self == Self::German {
            // `Mueller` is another spelling of `Müller`.
            let plain = word
                .replace("ae", "a")
                .replace("oe", "o")
                .replace("ue", "u");
            if plain != word {
                stems.extend(without_endings(&plain, endings));
                stems.push(plain);
            }
        }
        stems
    }

    /// Returns the version of the terms that this release creates for the language.
    pub(crate) fn terms_version(self) -> i64 {
        RULES * LANGUAGES + self as i64
    }

    /// Finds the language of a stored version of terms.
    pub(crate) fn of_terms_version(version: i64) -> Self {
        let is_stored = |language: &Self| *language as i64 == version % LANGUAGES;
        Self::ALL.into_iter().find(is_stored).unwrap_or_default()
    }

    /// Returns the versions with older rules or another language. Terms of a newer release are not outdated.
    pub(crate) fn outdated_versions(self) -> [RangeInclusive<i64>; 2] {
        let (own, newest) = (self.terms_version(), (RULES + 1) * LANGUAGES - 1);
        [RangeInclusive::new(0, own - 1), own + 1..=newest]
    }
}

fn without_endings(word: &str, endings: Endings) -> impl Iterator<Item = String> {
    let endings = if word.ends_with("ss") { &[] } else { endings };
    endings.iter().filter_map(move |(ending, replacement)| {
        let stem = [word.strip_suffix(ending)?, replacement].concat();
        let is_consonant = |c: char| c.is_ascii_alphabetic() && !"aeiou".contains(c);
        let is_abbreviation = stem.len() == 2 && stem.chars().all(is_consonant);
        (stem.len() > 2 || is_abbreviation).then_some(stem)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn are_related(language: Language, pair: &str) -> bool {
        let forms = |word: &str| [language.stems(word), vec![word.to_owned()]].concat();
        let (one, other) = pair.split_once('/').unwrap();
        forms(one).iter().any(|form| forms(other).contains(form))
    }

    #[test]
    fn forms_of_a_word_share_a_stem_and_other_words_do_not() {
        for (language, related, unrelated) in [
            (
                Language::English,
                "cookies/cookie batteries/battery lenses/lens knives/knife tvs/tv",
                "brass/bras toes/to caves/cafe cares/car",
            ),
            (
                Language::German,
                "bucher/buch roten/rotes gabeln/gabel stuehle/stuhl",
                "tee/te",
            ),
            (
                Language::Spanish,
                "luces/luz rojas/rojo relojes/reloj",
                "mesa/mes",
            ),
            (
                Language::French,
                "bocaux/bocal couteaux/couteau blanches/blanc",
                "bas/ba",
            ),
            (Language::None, "shirt/shirt", "shirts/shirt"),
        ] {
            for pair in related.split(' ') {
                assert!(are_related(language, pair), "{pair}");
            }
            for pair in unrelated.split(' ') {
                assert!(!are_related(language, pair), "{pair}");
            }
        }
    }

    #[test]
    fn only_older_rules_and_other_languages_are_outdated() {
        for own in Language::ALL {
            let is_outdated = |version| {
                own.outdated_versions()
                    .iter()
                    .any(|range| range.contains(&version))
            };
            assert_eq!(Language::of_terms_version(own.terms_version()), own);
            assert!(is_outdated(0));
            for other in Language::ALL {
                assert_eq!(is_outdated(other.terms_version()), other != own);
                assert!(!is_outdated(other.terms_version() + LANGUAGES));
            }
        }
    }
}
