//! Stems of words.
//!
//! English, German, Spanish and French have light stemmers of our own, which remove the endings of
//! number, gender and case, and keep those that change the meaning: a `runner` is not for
//! `running`. All other languages use [Snowball](https://snowballstem.org).

use frostem::Stemmer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Language of a catalog, which selects the stemmer. It is serialized as one of the
/// [`Language::CODES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Language(&'static str);

impl Default for Language {
    fn default() -> Self {
        Self::ENGLISH
    }
}

impl Serialize for Language {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0)
    }
}

impl<'de> Deserialize<'de> for Language {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let code = String::deserialize(deserializer)?;
        Self::new(&code).ok_or_else(|| serde::de::Error::unknown_variant(&code, Self::CODES))
    }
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

/// Colors, materials, sizes and claims that shops append to a name. Those that are also products,
/// such as `cream`, are missing.
#[rustfmt::skip]
const ENGLISH_MODIFIERS: &[&str] = &[
    "beige", "black", "blue", "brown", "burgundy", "ecru", "gold", "gray", "green", "grey", "indigo", "ivory", "khaki", "multi", "navy",
    "pink", "purple", "red", "silver", "taupe", "teal", "white", "yellow", "dark", "washed", "floral", "striped",
    "brass", "cashmere", "cotton", "leather", "linen", "oak", "satin", "silk", "suede", "teak", "velvet", "wool",
    "small", "medium", "large", "petite", "tall", "xs", "xl", "xxl", "size", "fl", "oz", "spf",
    "natural", "new", "organic", "sale", "unisex", "unscented", "vegan",
];
#[rustfmt::skip]
const GERMAN_MODIFIERS: &[&str] = &[
    "beige", "blau", "braun", "gelb", "gold", "grau", "grun", "rosa", "rot", "schwarz", "silber", "weiss",
    "baumwolle", "eiche", "leder", "leinen", "seide", "gross", "klein", "bio", "natur", "neu", "vegan",
];
/// Claims that are common as tags, also in shops with another language.
#[rustfmt::skip]
const CLAIMS: &[&str] = &[
    "bestseller", "bio", "eco", "fairtrade", "halal", "handmade", "hypoallergenic", "kids", "kosher", "men", "mens", "organic",
    "recycled", "refurbished", "sustainable", "unisex", "vegan", "vegetarian", "vintage", "waterproof", "wireless", "women", "womens",
];

impl Language {
    /// English.
    pub const ENGLISH: Self = Self("en");
    /// No stemming.
    pub const NONE: Self = Self("none");
    pub(super) const GERMAN: Self = Self("de");
    /// The ISO 639-1 codes of all languages, and `none`.
    pub const CODES: &[&str] = &[
        "ar", "az", "ca", "cs", "da", "de", "el", "en", "eo", "es", "et", "eu", "fa", "fi", "fr",
        "ga", "hi", "hu", "hy", "id", "it", "lt", "ne", "nl", "no", "pl", "pt", "ro", "ru", "sr",
        "st", "sv", "ta", "tr", "uk", "yi", "none",
    ];

    /// Finds the language with one of the [`Language::CODES`].
    pub fn new(code: &str) -> Option<Self> {
        Self::CODES
            .iter()
            .find(|known| **known == code)
            .map(|known| Self(known))
    }

    /// Returns its code.
    pub fn code(self) -> &'static str {
        self.0
    }

    /// Whether the language writes several nouns as one word, as in `Regenjacke`.
    pub(super) fn joins_nouns(self) -> bool {
        matches!(
            self.0,
            "da" | "de" | "eo" | "et" | "fi" | "hu" | "nl" | "no" | "sv" | "yi"
        )
    }

    fn endings(self) -> Option<Endings> {
        match self.0 {
            "en" => Some(ENGLISH),
            "de" => Some(GERMAN),
            "es" => Some(SPANISH),
            "fr" => Some(FRENCH),
            "none" => Some(&[]),
            _ => None,
        }
    }

    /// Whether the rules of the language need the accents or the capital letters of a word.
    pub(super) fn needs_written_words(self) -> bool {
        self.joins_nouns() || self.endings().is_none()
    }

    /// Returns the stem that Snowball finds for a word in lower case, if the language uses Snowball
    /// and the stem is long enough.
    pub(super) fn snowball(self, word: &str) -> Option<String> {
        if self.endings().is_some() {
            return None;
        }
        let stem = Stemmer::try_from_name(self.0).ok()?.stem(word);
        (stem != word && stem.chars().count() > 2).then(|| stem.into_owned())
    }

    /// Returns the possible stems of a folded word, without the word itself.
    ///
    /// A word can have several, because only a dictionary knows that `cookies` comes from `cookie`
    /// and not from `cooky`.
    pub(super) fn stems(self, word: &str) -> Vec<String> {
        let Some(endings) = self.endings() else {
            return self.snowball(word).into_iter().collect::<Vec<_>>();
        };
        let mut stems: Vec<String> = without_endings(word, endings).collect();
        // `Mueller` is another spelling of `Müller`.
        let is_umlaut = |pair: &[u8]| matches!(pair, [b'a' | b'o' | b'u', b'e']);
        if self == Self::GERMAN && word.as_bytes().windows(2).any(is_umlaut) {
            let plain = word
                .replace("ae", "a")
                .replace("oe", "o")
                .replace("ue", "u");
            stems.extend(without_endings(&plain, endings));
            stems.push(plain);
        }
        stems
    }

    /// Returns a folded word, followed by its stems.
    pub(super) fn forms(self, word: &str) -> Vec<String> {
        let mut forms = self.stems(word);
        forms.insert(0, word.to_owned());
        forms
    }

    /// Whether a noun comes before the words that describe it, as in `table basse`.
    pub(super) fn starts_with_head(self) -> bool {
        matches!(
            self.0,
            "ar" | "ca" | "es" | "fa" | "fr" | "ga" | "id" | "it" | "pl" | "pt" | "ro"
        )
    }

    /// Whether a folded word describes a product even at the end of its name, like the `black` of
    /// "Luna Dress Black".
    pub(crate) fn is_modifier(self, word: &str) -> bool {
        match self.0 {
            "en" => ENGLISH_MODIFIERS.contains(&word),
            "de" => GERMAN_MODIFIERS.contains(&word),
            _ => false,
        }
    }

    /// Whether a folded word ends a claim that looks like a type of product, as in "Gluten Free"
    /// and "Boot Waterproof".
    pub(crate) fn ends_claim(self, word: &str) -> bool {
        let english = ["collection", "edition", "free", "friendly", "skin"];
        CLAIMS.contains(&word) || (self == Self::ENGLISH && english.contains(&word))
    }

    /// Whether a folded word says nothing about a product by itself.
    pub(crate) fn is_stop_word(self, word: &str) -> bool {
        self.prepositions().contains(&word) || self.articles_and_conjunctions().contains(&word)
    }

    /// Returns common prepositions, folded. Those like `without` are missing, because they change
    /// the meaning.
    pub(super) fn prepositions(self) -> &'static [&'static str] {
        match self.0 {
            "en" => &["by", "for", "from", "in", "of", "on", "to", "with"],
            "de" => &["aus", "fuer", "fur", "im", "in", "mit", "von", "zum", "zur"],
            "es" => &["con", "de", "del", "en", "para"],
            "fr" => &["a", "au", "aux", "avec", "de", "des", "du", "en", "pour"],
            "it" => &["a", "con", "da", "di", "in", "per"],
            "nl" => &["in", "met", "van", "voor"],
            "pt" => &["com", "da", "de", "do", "em", "para"],
            _ => &[],
        }
    }

    fn articles_and_conjunctions(self) -> &'static [&'static str] {
        match self.0 {
            "en" => &["a", "an", "and", "or", "the"],
            "de" => &[
                "das", "dem", "den", "der", "die", "ein", "eine", "einem", "einen", "einer", "und",
            ],
            "es" => &["el", "la", "las", "los", "un", "una", "y"],
            "fr" => &["et", "la", "le", "les", "un", "une"],
            "it" => &["e", "il", "la", "le", "un", "una"],
            "nl" => &["de", "een", "en", "het"],
            "pt" => &["a", "e", "o", "um", "uma"],
            _ => &[],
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
    fn each_language_has_a_stemmer() {
        for code in Language::CODES.iter().filter(|code| **code != "none") {
            assert!(Stemmer::try_from_name(code).is_ok(), "{code}");
        }
    }

    #[test]
    fn forms_of_a_word_share_a_stem_and_other_words_do_not() {
        for (language, related, unrelated) in [
            (
                Language("en"),
                "cookies/cookie batteries/battery lenses/lens knives/knife tvs/tv",
                "brass/bras toes/to caves/cafe cares/car",
            ),
            (
                Language("de"),
                "bucher/buch roten/rotes gabeln/gabel stuehle/stuhl",
                "tee/te",
            ),
            (
                Language("es"),
                "luces/luz rojas/rojo relojes/reloj",
                "mesa/mes",
            ),
            (
                Language("fr"),
                "bocaux/bocal couteaux/couteau blanches/blanc",
                "bas/ba",
            ),
            (Language::NONE, "shirt/shirt", "shirts/shirt"),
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
