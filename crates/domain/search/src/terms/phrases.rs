//! The little grammar that a search needs: small words, and the head of a name.
//!
//! The head is the word that says what a product is. A "Table lamp with shade" is a lamp, and
//! neither a table nor a shade.

use super::words::{Gap, Word};
use super::{Language, units};

/// Whether the word `at` only connects other words. The `in` of `24 in` and the `a` of `A-line` and
/// `vitamin A` do more than that.
pub(super) fn is_stop_word(language: Language, words: &[Word], at: usize) -> bool {
    let word = &words[at];
    let ends_freely = match words.get(at + 1) {
        Some(next) => next.gap == Gap::Space,
        None => word.text.len() > 1,
    };
    word.gap == Gap::Space
        && ends_freely
        && word.suffix.is_empty()
        && language.is_stop_word(&word.text)
        && !is_unit(words, at)
}

fn is_unit(words: &[Word], at: usize) -> bool {
    let follows_number = at > 0 && words[at - 1].text.ends_with(char::is_numeric);
    follows_number && units::unit(&words[at].text).is_some()
}

/// Whether a preposition or a punctuation mark starts an addition at the word `at`, as in "Mug with
/// lid" and "Mug - blue".
fn starts_addition(language: Language, words: &[Word], at: usize) -> bool {
    let word = &words[at];
    let symbol = words[at - 1].symbol;
    let follows_mark = symbol.is_some_and(|symbol| ",;:|([-–—".contains(symbol));
    let is_preposition = language.prepositions().contains(&word.text.as_str());
    let precedes_number = words
        .get(at + 1)
        .is_some_and(|next| next.text.starts_with(char::is_numeric));
    // Other prepositions do start an addition before a number, as in "Table with 4 chairs".
    let is_range = word.text == "to" && precedes_number;
    (follows_mark && word.gap == Gap::Space)
        || (is_preposition && !is_range && is_stop_word(language, words, at))
}

/// Lists the positions of the words that can be the head, the most likely one first.
pub(super) fn possible_heads(language: Language, words: &[Word]) -> Vec<usize> {
    let may_be_noun = |at: &usize| {
        let text = &words[*at].text;
        text.chars().count() > 1
            && !text.contains(char::is_numeric)
            && !is_unit(words, *at)
            && !language.is_stop_word(text)
    };
    let first = (0..words.len()).find(may_be_noun).unwrap_or(words.len());
    let mut heads: Vec<usize> = (first..words.len())
        .take_while(|at| *at == first || !starts_addition(language, words, *at))
        .filter(may_be_noun)
        .collect();
    if !language.starts_with_head() {
        heads.reverse();
    }
    heads
}

/// Returns the position of a name's head, and a second one if a dash is followed by a longer
/// phrase. Grammar cannot tell which side names the product in "Acme - Step ladder" and "Hoodie -
/// Deep ocean".
pub(super) fn heads(language: Language, words: &[Word]) -> Vec<usize> {
    let follows_dash = |at: &usize| {
        let symbol = words[at - 1].symbol;
        words[*at].gap == Gap::Space && symbol.is_some_and(|symbol| "-–—|:".contains(symbol))
    };
    let dash = (1..words.len()).find(follows_dash).unwrap_or(words.len());
    let before = possible_heads(language, &words[..dash]);
    let after = possible_heads(language, &words[dash..]);
    // Skipping `linen` would turn bed linen into a bed.
    let is_noun =
        |at: &usize| words[*at].text == "linen" || !language.is_modifier(&words[*at].text);
    let first = before.iter().copied().find(is_noun);
    let second = after.iter().map(|at| dash + at).find(is_noun);
    let second = second.filter(|_| after.len() > before.len());
    first
        .or(before.first().copied())
        .into_iter()
        .chain(second)
        .collect()
}

/// Returns the words between the spaces around the word `at`, such as both parts of `T-shirt`.
pub(super) fn between_spaces(words: &[Word], at: usize) -> &[Word] {
    let start = words[..=at].iter().rposition(|word| word.gap == Gap::Space);
    let mut chunks = words[start.unwrap_or(0)..].chunk_by(|_, next| next.gap < Gap::Space);
    chunks.next().unwrap_or_default()
}
