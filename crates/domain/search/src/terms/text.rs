//! The terms that each word of a search text can match.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::words::{Gap, Word, join};
use super::{
    Analyzer, DERIVED, Language, ending, numbers, two_numbers, units, whole_of, written_stem,
};

/// Number of characters of a search text that are read.
const MAX_TEXT: usize = 1_000;
/// Largest number of words that are looked up.
const MAX_WORDS: usize = 16;

/// An analyzed search text.
pub(crate) struct Text {
    /// The text as a [whole](super::whole).
    pub(crate) whole: String,
    pub(crate) words: Vec<Wanted>,
    /// For each pair of neighbors, the terms of a name in which they are neighbors too.
    pub(crate) neighbors: Vec<Vec<String>>,
}

/// The alternatives for a word of a search text.
#[derive(Default)]
pub(crate) struct Wanted {
    /// The folded word.
    pub(crate) text: String,
    /// The word, or the pairs that a character forms with its neighbors. Not empty.
    pub(crate) exact: Vec<String>,
    /// Stems, joined forms, units and other spellings.
    pub(crate) forms: Vec<String>,
    /// Synonyms, and the parts of a word like `iphone15pro`. A phrase matches if one term of each of its lists occurs.
    pub(crate) phrases: Vec<Vec<Vec<String>>>,
    pub(crate) prefix: Option<String>,
    /// Prefixes of the terms of compounds that end with the word.
    pub(crate) endings: Vec<String>,
    /// Whether it is a number or dimensions. A shopper who types `12` does not want `120`.
    pub(crate) is_number: bool,
    /// The word and its stems, unless it is a part of a number or a code.
    pub(crate) correctable: Vec<String>,
    pub(crate) is_stop_word: bool,
}

impl Analyzer {
    /// Analyzes any text, with some of its folded words replaced. Keeps the most selective words of a long one.
    pub(crate) fn parse(&self, text: &str, corrected: &BTreeMap<String, String>) -> Text {
        let text: String = text.chars().take(MAX_TEXT).collect();
        let mut all = self.split(&text);
        numbers::join_dimensions(&mut all);
        for word in &mut all {
            if let Some(correction) = corrected.get(&word.text) {
                word.text = correction.clone();
                word.written = None;
            }
        }
        let mut places: Vec<usize> = (0..all.len()).filter(|at| !is_clitic(&all, *at)).collect();
        // The frequencies of words would select better, but can change between two pages.
        places.sort_by_key(|at| Reverse(selectivity(&all[*at])));
        let mut words: Vec<(usize, Wanted)> = Vec::new();
        for at in places {
            let pairs = all[at.saturating_sub(1)..all.len().min(at + 2)].windows(2);
            let mut wanted = match all[at].script {
                Some(_) => Wanted::character(&all[at], pairs),
                None => Wanted::word(&all[at], pairs, self.language),
            };
            if words.iter().any(|(_, known)| known.exact == wanted.exact) {
                continue;
            }
            if is_in_code(&all, at) {
                wanted.correctable.clear();
            }
            wanted.phrases.extend(self.synonyms_at(&all, at));
            words.push((at, wanted));
            if words.len() == MAX_WORDS {
                break;
            }
        }
        words.sort_by_key(|(at, _)| *at);
        Text {
            whole: whole_of(&text, &all),
            words: words.into_iter().map(|(_, wanted)| wanted).collect(),
            neighbors: self.neighbors(&all),
        }
    }

    /// The index has no positions, but it has the joined form of all neighbors in a name.
    fn neighbors(&self, words: &[Word]) -> Vec<Vec<String>> {
        let pairs = words.windows(2).filter(|pair| pair[0].can_join(&pair[1]));
        let pairs = pairs.map(|pair| self.language.forms(&join(pair)));
        let dimensions = numbers::dimensions(words);
        let dimensions = dimensions.iter().flat_map(|values| numbers::terms(values));
        let all = dimensions.map(|term| vec![term]).chain(pairs);
        all.map(with_derived).take(MAX_WORDS).collect()
    }

    /// Returns the synonyms of each phrase of the text that includes the word `at`.
    fn synonyms_at(&self, words: &[Word], at: usize) -> Vec<Vec<Vec<String>>> {
        let near = at.saturating_sub(MAX_WORDS)..words.len().min(at + MAX_WORDS);
        let stems = |word: &Word| self.language.forms(&word.text);
        let forms: Vec<_> = if self.synonyms.is_empty() {
            return Vec::new();
        } else {
            words[near.clone()].iter().map(stems).collect()
        };
        let phrases = self.synonyms.around(&forms, at - near.start).into_iter();
        let terms = |word: &String| with_derived(self.language.forms(word));
        phrases
            .map(|phrase| phrase.iter().map(terms).collect())
            .collect()
    }
}

/// Adds the derived term of each form.
fn with_derived(forms: Vec<String>) -> Vec<String> {
    forms
        .into_iter()
        .flat_map(|form| [[DERIVED, &form].concat(), form])
        .collect()
}

/// Whether a word is a single letter that an apostrophe attaches to a longer word, as in `women's` and `l'huile`.
fn is_clitic(words: &[Word], at: usize) -> bool {
    let mut pairs = words[at.saturating_sub(1)..words.len().min(at + 2)].windows(2);
    matches!(words[at].text.as_bytes(), [b'a'..=b'z'])
        && pairs.any(|pair| pair[1].gap == Gap::Apostrophe && join(pair).len() > 2)
}

/// Whether the text between the spaces around a word has a digit, as in `MH01-XS-Black`.
fn is_in_code(words: &[Word], at: usize) -> bool {
    let start = words[..=at].iter().rposition(|word| word.gap == Gap::Space);
    let mut chunks = words[start.unwrap_or(0)..].chunk_by(|_, next| next.gap < Gap::Space);
    chunks.next().is_some_and(|chunk| {
        chunk
            .iter()
            .any(|word| word.text.contains(char::is_numeric))
    })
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
            text: word.text.clone(),
            exact,
            ..Self::default()
        }
    }

    fn word<'a>(word: &Word, pairs: impl Iterator<Item = &'a [Word]>, language: Language) -> Self {
        let text = &word.text;
        let parts = word.parts();
        let joined = pairs.filter(|pair| pair[0].can_join(&pair[1])).map(join);
        let spellings = joined
            .chain(word.transliterated.clone())
            .chain([text.clone()]);
        let mut forms: Vec<String> = spellings
            .flat_map(|spelling| language.forms(&spelling))
            .collect();
        let stem = written_stem(language, word);
        let is_stop_word = language.stop_words().contains(&text.as_str());
        let own = language.forms(text).into_iter().chain(stem.clone());
        let endings = own.filter(|_| language.joins_nouns() && !is_stop_word);
        let dimensions = numbers::dimensions(std::slice::from_ref(word)).pop();
        let dimensions = dimensions.filter(|_| numbers::is_number(text));
        forms.extend(
            stem.into_iter()
                .chain(dimensions.as_ref().map(|dimensions| dimensions.join("x"))),
        );
        match parts[..] {
            [number, unit] => forms.extend(units::unit(unit).map(|unit| units::term(number, unit))),
            // One letter is too often a size or an article.
            _ if text.len() > 1 => {
                forms.extend(units::unit(text).map(|unit| units::term("", unit)));
            }
            _ => {}
        }
        // The index contains two parts as a joined form, so that `a4` does not match each text with `a` and `4`.
        let parts = Some(parts).filter(|parts| parts.len() > 2 && dimensions.is_none());
        let parts = parts.or(two_numbers(word).map(Vec::from));
        let terms = |part: &str| with_derived(vec![part.to_owned()]);
        let mut forms = with_derived(forms);
        forms.retain(|form| form != text);
        Self {
            text: text.clone(),
            exact: vec![text.clone()],
            forms,
            phrases: parts
                .into_iter()
                .map(|parts| parts.into_iter().map(terms).collect())
                .collect(),
            prefix: text.chars().nth(1).map(|_| text.clone()),
            correctable: language.forms(text),
            endings: endings.filter_map(|word| ending(&word)).collect(),
            // Longer ones can be the start of a barcode.
            is_number: dimensions.is_some()
                || numbers::value(text).is_some_and(|number| number < 10_000.0),
            is_stop_word,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_search_keeps_its_numbers_and_longest_words() {
        let text: String = ('a'..='z').map(|c| format!("{c}x {c}x ")).collect();
        let text = Analyzer::default().parse(&(text + "waterproof 42"), &BTreeMap::new());
        let words: Vec<&str> = text.words.iter().map(|word| &*word.text).collect();
        assert_eq!(words.len(), MAX_WORDS);
        assert_eq!(words[..2], ["ax", "bx"]);
        assert_eq!(words[MAX_WORDS - 2..], ["waterproof", "42"]);
    }
}
