//! Counts the attributes of tags before the parser sees them.
//!
//! To find duplicates, the tokenizer compares each attribute with all earlier ones of its tag, and
//! it cannot be stopped within a tag. Only the parser knows whether a `<` starts a tag, or is text
//! in a comment or a `<textarea>`. So every `<` counts as a possible start here.

use std::cmp::Reverse;

/// A position within a tag, after the tokenizer's states in the HTML standard.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Open,
    TagName,
    BeforeName,
    Name,
    AfterName,
    BeforeValue,
    Unquoted,
    Quoted(u8),
}

impl State {
    /// Returns `None` if the tag ends, or turns out to be none.
    fn after(self, byte: u8) -> Option<Self> {
        let is_space = byte.is_ascii_whitespace();
        Some(match (self, byte) {
            (Self::Quoted(quote), _) if byte == quote => Self::BeforeName,
            (Self::Quoted(_), _) | (Self::Open, b'/') => self,
            (Self::Open, _) if byte.is_ascii_alphabetic() => Self::TagName,
            (Self::Open, _) | (_, b'>') => return None,
            (Self::BeforeValue, b'"' | b'\'') => Self::Quoted(byte),
            (Self::BeforeValue, _) if is_space => self,
            (Self::Name | Self::AfterName, _) if is_space => Self::AfterName,
            _ if is_space => Self::BeforeName,
            (Self::BeforeValue | Self::Unquoted, _) => Self::Unquoted,
            (_, b'/') => Self::BeforeName,
            (Self::TagName, _) => self,
            (Self::Name | Self::AfterName, b'=') => Self::BeforeValue,
            (Self::BeforeName | Self::Name | Self::AfterName, _) => Self::Name,
        })
    }
}

/// Returns an upper bound for the number of comparisons between attributes.
pub(super) fn comparisons(html: &str) -> usize {
    let mut comparisons: usize = 0;
    // The tags that may be open, each with its number of attributes.
    let mut tags: Vec<(State, usize)> = Vec::new();
    for byte in html.bytes() {
        tags.retain_mut(|(state, attributes)| {
            let Some(next) = state.after(byte) else {
                return false;
            };
            if next == State::Name && *state != State::Name {
                comparisons = comparisons.saturating_add(*attributes);
                *attributes += 1;
            }
            *state = next;
            true
        });
        if byte == b'<' {
            tags.push((State::Open, 0));
        }
        // Tags in the same state continue alike, so only the one with the most attributes matters.
        if tags.len() > 1 {
            tags.sort_unstable_by_key(|&(state, attributes)| (state, Reverse(attributes)));
            tags.dedup_by_key(|(state, _)| *state);
        }
    }
    comparisons
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_count_in_every_spelling_and_words_in_values_do_not() {
        for (html, expected) in [
            ("<b a b c d>", 6),
            ("</b a/b='>'c = \"\"d=x/y>", 6),
            ("<b title='a b c d' alt=\"a b c d\"> a b c d < a b c d", 1),
            ("<!--<a title=\"--><b a b c d>\">", 6),
        ] {
            assert_eq!(comparisons(html), expected, "{html}");
        }
    }
}
