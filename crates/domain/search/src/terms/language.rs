//! Light stemmers. They remove the endings of number, gender and case, and keep those that change the meaning.

use serde::{Deserialize, Serialize};

/// Language of a catalog, which selects the stemmer. An index stores the number.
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

    /// Returns a folded word, followed by its stems.
    pub(super) fn forms(self, word: &str) -> Vec<String> {
        [vec![word.to_owned()], self.stems(word)].concat()
    }

    /// Returns the folded words that say nothing about a product by themselves.
    pub(super) fn stop_words(self) -> &'static [&'static str] {
        match self {
            Self::English => &[
                "a", "an", "and", "by", "for", "in", "of", "on", "or", "the", "to", "with",
            ],
            Self::German => &[
                "aus", "das", "der", "die", "fur", "in", "mit", "und", "von", "zum",
            ],
            Self::Spanish => &[
                "con", "de", "del", "el", "en", "la", "las", "los", "para", "y",
            ],
            Self::French => &[
                "a", "avec", "de", "des", "du", "en", "et", "la", "le", "les", "pour",
            ],
            Self::None => &[],
        }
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
        let forms = |word: &str| language.forms(word);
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
}
