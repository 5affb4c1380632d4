//! Conditions for a search text, and for each tier of relevance.

use std::cmp::Reverse;

use super::words::{Gap, Word, join, split};
use super::{Language, derived, whole_tag};

/// Number of characters of a search text that are read.
const MAX_TEXT: usize = 1_000;
/// Largest number of words that products must contain.
const MAX_WORDS: usize = 16;

/// Tiers after the first one, which contains products with the search text as their whole name, SKU or barcode.
const WORD_TIERS: [(Field, Precision); 5] = [
    (Field::Name, Precision::Exact),
    (Field::Name, Precision::Form),
    (Field::Name, Precision::Prefix),
    (Field::Text, Precision::Form),
    (Field::Text, Precision::Prefix),
];
/// Number of relevance tiers.
pub(crate) const TIERS: u8 = 1 + WORD_TIERS.len() as u8;

/// Part of the [`Terms`](super::Terms) of a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// The words in `name`.
    Name,
    /// The words in `name` and `body`.
    Text,
    /// The tags.
    Tags,
}

/// Condition on the terms of a product. Its lists are not empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The field contains this term.
    Term(Field, String),
    /// The field contains a term with this start.
    Prefix(Field, String),
    /// All conditions hold.
    All(Vec<Self>),
    /// One of the conditions holds.
    Any(Vec<Self>),
    /// The first condition holds, and none of the others.
    Except(Vec<Self>),
}

/// Similarity of words. Each includes the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Precision {
    Exact,
    Form,
    Prefix,
}

/// An analyzed search string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search {
    whole_tag: String,
    words: Vec<Wanted>,
}

/// Alternatives for a word that products must contain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Wanted {
    /// The word, or the pairs that a character forms with its neighbors. Not empty.
    exact: Vec<String>,
    /// Stems and joined forms.
    forms: Vec<String>,
    /// Letters and digits of a word like `iphone15pro`, which must all occur as words or as derived forms.
    parts: Vec<String>,
    prefix: Option<String>,
}

impl Search {
    /// Analyzes any text. Keeps the most selective words of a long one.
    pub(crate) fn parse(text: &str, language: Language) -> Self {
        let text: String = text.chars().take(MAX_TEXT).collect();
        let all = split(&text);
        let mut places: Vec<usize> = (0..all.len()).filter(|at| !is_clitic(&all, *at)).collect();
        // The frequencies of words would select better, but can change between two pages.
        places.sort_by_key(|at| Reverse(selectivity(&all[*at])));
        let mut words: Vec<Wanted> = Vec::new();
        for at in places {
            let pairs = all[at.saturating_sub(1)..all.len().min(at + 2)].windows(2);
            let wanted = match all[at].script {
                Some(_) => Wanted::character(&all[at], pairs),
                None => Wanted::word(&all[at], pairs, language),
            };
            if words.iter().all(|known| known.exact != wanted.exact) {
                words.push(wanted);
            }
            if words.len() == MAX_WORDS {
                break;
            }
        }
        let whole_tag = whole_tag(&text, &all);
        Self { whole_tag, words }
    }

    /// Returns the condition for all matches, or for one tier. Each match belongs to exactly one tier.
    #[must_use]
    pub fn condition(&self, tier: Option<u8>) -> Condition {
        let whole = Condition::Term(Field::Tags, self.whole_tag.clone());
        let words = |&(field, precision): &(Field, Precision)| {
            let words = self
                .words
                .iter()
                .map(|word| word.condition(field, precision));
            match self.words.is_empty() {
                true => whole.clone(),
                false => Condition::All(words.collect()),
            }
        };
        let Some(tier) = tier else {
            return Condition::Any(vec![words(&(Field::Text, Precision::Prefix)), whole]);
        };
        let Some((own, better)) = WORD_TIERS[..usize::from(tier.min(TIERS - 1))].split_last()
        else {
            return whole;
        };
        // The last tier of a field includes its earlier tiers.
        let better = better.chunk_by(|a, b| a.0 == b.0).filter_map(<[_]>::last);
        let conditions = [own].into_iter().chain(better).map(words);
        Condition::Except(conditions.chain([whole.clone()]).collect())
    }
}

/// Whether a word is a single letter that an apostrophe attaches to a longer word, as in `women's` and `l'huile`.
fn is_clitic(words: &[Word], at: usize) -> bool {
    let mut pairs = words[at.saturating_sub(1)..words.len().min(at + 2)].windows(2);
    matches!(words[at].text.as_bytes(), [b'a'..=b'z'])
        && pairs.any(|pair| pair[1].gap == Gap::Apostrophe && join(pair).len() > 2)
}

/// Estimates how few products contain a word. Numbers and long words are rare.
fn selectivity(word: &Word) -> (bool, usize) {
    /// Length of a word that is about as rare as a pair of characters.
    const PAIR: usize = 5;
    let length = word.script.map_or(word.text.chars().count(), |_| PAIR);
    (word.text.contains(char::is_numeric), length)
}

impl Wanted {
    /// A character must occur with one of its neighbors. The other neighbor can belong to the next word.
    fn character<'a>(word: &Word, pairs: impl Iterator<Item = &'a [Word]>) -> Self {
        let pairs =
            pairs.filter(|pair| pair[1].gap == Gap::None && pair[0].script == pair[1].script);
        let mut exact: Vec<String> = pairs.map(join).collect();
        if exact.is_empty() {
            exact.push(word.text.clone());
        }
        Self {
            exact,
            ..Self::default()
        }
    }

    fn word<'a>(word: &Word, pairs: impl Iterator<Item = &'a [Word]>, language: Language) -> Self {
        let text = &word.text;
        let mut forms = language.stems(text);
        for joined in pairs.filter(|pair| pair[0].can_join(&pair[1])).map(join) {
            forms.extend(language.stems(&joined));
            forms.push(joined);
        }
        let forms = forms.into_iter().flat_map(|form| [derived(&form), form]);
        // The index contains two parts as a joined form, so that `a4` does not match each text with `a` and `4`.
        let parts = Some(word.parts()).filter(|parts| parts.len() > 2);
        Self {
            exact: vec![text.clone()],
            forms: forms.chain([derived(text)]).collect(),
            parts: parts.into_iter().flatten().map(str::to_owned).collect(),
            prefix: text.chars().nth(1).map(|_| text.clone()),
        }
    }

    fn condition(&self, field: Field, precision: Precision) -> Condition {
        let term = |text: &String| Condition::Term(field, text.clone());
        let mut any = match &self.prefix {
            Some(start) if precision == Precision::Prefix => {
                vec![Condition::Prefix(field, start.clone())]
            }
            _ => self.exact.iter().map(term).collect(),
        };
        if precision >= Precision::Form {
            any.extend(self.forms.iter().map(term));
            if !self.parts.is_empty() {
                let part = |part: &String| Condition::Any(vec![term(part), term(&derived(part))]);
                any.push(Condition::All(self.parts.iter().map(part).collect()));
            }
        }
        Condition::Any(any)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_search_keeps_its_numbers_and_longest_words() {
        let text: String = ('a'..='z').map(|c| format!("{c}x {c}x ")).collect();
        let search = Search::parse(&(text + "waterproof 42"), Language::English);
        let words: Vec<&str> = search.words.iter().map(|word| &*word.exact[0]).collect();
        assert_eq!(words.len(), MAX_WORDS);
        assert_eq!(words[..4], ["42", "waterproof", "ax", "bx"]);
    }
}
