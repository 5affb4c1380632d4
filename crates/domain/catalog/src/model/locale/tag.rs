use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

const MAX_LENGTH: usize = 35;

/// A language tag of BCP 47 (RFC 5646) in its usual spelling, such as `fr`, `fr-CH` or
/// `zh-Hant-TW`.
///
/// It has a language and optionally a script, a region and variants, but no extensions. Only its
/// form is checked, not the registry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct LanguageTag(String);

/// The error for a text that is not a [`LanguageTag`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("must be a language tag such as `fr`, `fr-CH` or `zh-Hant`")]
pub struct InvalidLanguageTag;

impl LanguageTag {
    /// The tag for an undetermined language. It marks a view that has only original texts, so no
    /// locale can have it.
    pub const ORIGINAL: &str = "und";

    /// Returns the whole tag.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the language alone: `fr` for `fr-CH`.
    pub fn language(&self) -> &str {
        self.0.split('-').next().unwrap_or_default()
    }

    /// Iterates over the tag and its shorter forms, as in the lookup of RFC 4647: `zh-Hant-TW`,
    /// `zh-Hant` and `zh`.
    ///
    /// Browsers in Taiwan, Hong Kong and Macau name no script, but read the traditional one, so
    /// `zh-Hant` follows their tags too.
    pub fn with_parents(&self) -> impl Iterator<Item = &str> {
        std::iter::successors(Some(self.as_str()), |tag| match *tag {
            "zh-TW" | "zh-HK" | "zh-MO" => Some("zh-Hant"),
            _ => Some(tag.rsplit_once('-')?.0),
        })
    }
}

impl FromStr for LanguageTag {
    type Err = InvalidLanguageTag;

    /// Accepts any case.
    fn from_str(text: &str) -> Result<Self, InvalidLanguageTag> {
        if text.len() > MAX_LENGTH {
            return Err(InvalidLanguageTag);
        }
        let lowercase = text.to_ascii_lowercase();
        let mut subtags = lowercase.split('-').peekable();
        let mut tag = subtags
            .next_if(|subtag| is_letters(subtag, 2) || is_letters(subtag, 3))
            .ok_or(InvalidLanguageTag)?
            .to_owned();
        if let Some(script) = subtags.next_if(|subtag| is_letters(subtag, 4)) {
            let (initial, rest) = script.split_at(1);
            tag.extend(["-", &initial.to_ascii_uppercase(), rest]);
        }
        if let Some(region) = subtags.next_if(|subtag| is_region(subtag)) {
            tag.extend(["-", &region.to_ascii_uppercase()]);
        }
        for variant in subtags {
            if !is_variant(variant) || tag.split('-').any(|earlier| earlier == variant) {
                return Err(InvalidLanguageTag);
            }
            tag.extend(["-", variant]);
        }
        Ok(Self(tag))
    }
}

fn is_letters(subtag: &str, length: usize) -> bool {
    subtag.len() == length && subtag.bytes().all(|byte| byte.is_ascii_alphabetic())
}

fn is_region(subtag: &str) -> bool {
    is_letters(subtag, 2) || (subtag.len() == 3 && subtag.bytes().all(|byte| byte.is_ascii_digit()))
}

fn is_variant(subtag: &str) -> bool {
    let starts_with_digit = subtag.starts_with(|c: char| c.is_ascii_digit());
    let shortest = if starts_with_digit { 4 } else { 5 };
    (shortest..=8).contains(&subtag.len())
        && subtag.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

impl TryFrom<String> for LanguageTag {
    type Error = InvalidLanguageTag;

    fn try_from(text: String) -> Result<Self, InvalidLanguageTag> {
        text.parse()
    }
}

impl fmt::Display for LanguageTag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_has_one_spelling() {
        for usual in [
            "fr",
            "gsw",
            "fr-CH",
            "es-419",
            "zh-Hant-TW",
            "de-CH-1996",
            "ca-valencia",
        ] {
            let tag: LanguageTag = usual.to_uppercase().parse().unwrap();
            assert_eq!(tag.as_str(), usual);
        }
    }

    #[test]
    fn taiwan_and_hong_kong_fall_back_to_the_traditional_script() {
        for expected in [
            "zh-TW zh-Hant zh",
            "zh-HK zh-Hant zh",
            "zh-CN zh",
            "zh-Hans-HK zh-Hans zh",
            "en-HK en",
        ] {
            let expected: Vec<_> = expected.split(' ').collect();
            let tag: LanguageTag = expected[0].parse().unwrap();
            assert_eq!(tag.with_parents().collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn malformed_tags_are_rejected() {
        for text in [
            "",
            "f",
            "french",
            "fr_CH",
            "fr-",
            "fr-CH-DE",
            "fr,en",
            "é",
            "fr-éé",
            "../fr",
            "fr-x-a",
            "de-1996-1996",
        ] {
            assert_eq!(
                text.parse::<LanguageTag>(),
                Err(InvalidLanguageTag),
                "{text}"
            );
        }
    }
}
