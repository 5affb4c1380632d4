//! The terms that each word of a search text can match.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::phrases::{between_spaces, is_stop_word, possible_heads};
use super::words::{Gap, Script, Word, join};
use super::{
    Analyzer, DERIVED, Language, MIN_PART, numbers, two_numbers, units, wanted_endings, whole,
    whole_of, written_stem,
};

/// Number of characters of a search text that are read.
const MAX_TEXT: usize = 1_000;
/// Largest number of words that are looked up.
const MAX_WORDS: usize = 16;
/// Longest part of a compound that is looked up, in characters.
const MAX_PART: usize = 16;
/// Shortest stem that counts as the start of a compound, in characters. The `schal` of `schalen`
/// would find a "Schalter".
const MIN_FIRST_STEM: usize = 7;

/// An analyzed search text.
pub(crate) struct Text {
    /// The text as a [whole].
    pub(crate) whole: String,
    /// The words that a product should contain. Stop words are among them only if there are no
    /// others.
    pub(crate) words: Vec<Wanted>,
    /// The terms of each stop word, which affect only the ranking.
    pub(crate) stop_words: Vec<Vec<String>>,
    /// A stop word at the end, which may be the start of another word, like the `an` of
    /// `concrete anchor`.
    pub(crate) trailing_stop_word: Option<String>,
    /// Indexes of the `words` that can be the head of the text, the most likely one first.
    pub(crate) possible_heads: Vec<usize>,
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
    /// Stems, units and other spellings.
    pub(crate) forms: Vec<String>,
    /// The forms that join it with a neighbor.
    pub(crate) joined: Vec<String>,
    /// For a word such as `s24+`, the terms of `s24`. They count as little as a prefix.
    pub(crate) without_suffix: Vec<String>,
    /// Synonyms, and the parts of a word like `iphone15pro` or `lederjacke`. A phrase matches if
    /// one term of each of its lists occurs.
    pub(crate) phrases: Vec<Vec<Vec<String>>>,
    /// The ways to read it as a compound.
    pub(crate) compound_parts: Vec<Parts>,
    pub(crate) has_synonyms: bool,
    /// Whether it can be the start of a longer word.
    pub(crate) is_prefix: bool,
    /// A stem that replaces it as a prefix, because a compound starts with the singular:
    /// `bremsbeläge` finds a "Bremsbelagsatz".
    pub(crate) prefix_stem: Option<String>,
    /// Whether it ends the text, so that the shopper may still be typing it.
    pub(crate) is_last: bool,
    /// Prefixes of the terms of compounds that end with the word.
    pub(crate) endings: Vec<String>,
    /// The word and its stems, unless it is a part of a number or a code.
    pub(crate) correctable: Vec<String>,
}

/// The two parts of a compound, such as `leder` and `jacke`.
pub(crate) struct Parts {
    pub(crate) first_terms: Vec<String>,
    /// The first part, if it is long enough to be looked up as the start of other compounds.
    pub(crate) first_prefix: Option<String>,
    pub(crate) last: String,
    pub(crate) last_terms: Vec<String>,
    /// Like [`Wanted::endings`], if the last part is long enough.
    pub(crate) last_endings: Vec<String>,
}

impl Analyzer {
    /// Analyzes any text, with some of its folded words replaced. Keeps the most selective words of
    /// a long one.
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
        let (mut optional, mut places): (Vec<usize>, Vec<usize>) = (0..all.len())
            .filter(|at| !is_clitic(&all, *at))
            .partition(|at| is_stop_word(self.language, &all, *at));
        if places.is_empty() {
            places = std::mem::take(&mut optional);
        }
        // The frequencies of words would select better, but can change between two pages.
        places.sort_by_key(|at| Reverse(selectivity(&all[*at])));
        let mut words: Vec<(usize, Wanted)> = Vec::new();
        for at in places {
            let mut wanted = match all[at].script {
                Some(_) => Wanted::character(&all, at),
                None => Wanted::word(&all, at, self.language),
            };
            // A product with the same typo in its name still matches.
            for (typo, _) in corrected.iter().filter(|(_, word)| **word == wanted.text) {
                wanted.exact.push(typo.clone());
                wanted.forms.extend(with_derived(self.language.forms(typo)));
            }
            if !all[at].suffix.is_empty() {
                wanted.require_suffix(all[at].suffix);
            }
            if words.iter().any(|(_, known)| known.exact == wanted.exact) {
                continue;
            }
            if is_in_code(&all, at) {
                wanted.correctable.clear();
            }
            for synonym in self.synonyms_at(&all, at) {
                wanted.add_synonym(synonym, self.language);
            }
            words.push((at, wanted));
            if words.len() == MAX_WORDS {
                break;
            }
        }
        words.sort_by_key(|(at, _)| *at);
        let heads = possible_heads(self.language, &all).into_iter();
        let heads = heads.filter_map(|head| words.iter().position(|(at, _)| *at == head));
        let stop_words = optional
            .iter()
            .map(|at| with_derived(vec![all[*at].text.clone()]));
        let trailing = optional.last().filter(|at| **at + 1 == all.len());
        Text {
            trailing_stop_word: trailing.map(|at| all[*at].text.clone()),
            possible_heads: heads.collect(),
            stop_words: stop_words.take(MAX_WORDS).collect(),
            whole: whole_of(&text, &all),
            words: words.into_iter().map(|(_, wanted)| wanted).collect(),
            neighbors: self.neighbors(&all),
        }
    }

    /// The index has no positions, but it has the joined form of all neighbors in a name.
    fn neighbors(&self, words: &[Word]) -> Vec<Vec<String>> {
        let is_required = |at: usize| !is_stop_word(self.language, words, at);
        let pairs = (1..words.len())
            .filter(|at| is_required(at - 1) && is_required(*at))
            .map(|at| &words[at - 1..=at])
            .filter(|pair| pair[0].can_join(&pair[1]));
        let pairs = pairs.map(|pair| self.language.forms(&join(pair)));
        let dimensions = numbers::dimensions(words);
        let dimensions = dimensions.iter().flat_map(|values| numbers::terms(values));
        let all = dimensions.map(|term| vec![term]).chain(pairs);
        all.map(with_derived).take(MAX_WORDS).collect()
    }

    /// Returns the synonyms of each phrase of the text that includes the word `at`.
    fn synonyms_at(&self, words: &[Word], at: usize) -> Vec<&Vec<String>> {
        let near = at.saturating_sub(MAX_WORDS)..words.len().min(at + MAX_WORDS);
        let stems = |word: &Word| self.language.forms(&word.text);
        let forms: Vec<_> = if self.synonyms.is_empty() {
            return Vec::new();
        } else {
            words[near.clone()].iter().map(stems).collect()
        };
        self.synonyms.around(&forms, at - near.start)
    }
}

/// Lists the parts of a text that look like a SKU or a barcode, each as a [whole].
pub(crate) fn possible_codes(text: &str) -> Vec<String> {
    /// Shorter ones are mostly sizes and quantities.
    const MIN_CODE: usize = 5;
    let text: String = text.chars().take(MAX_TEXT).collect();
    text.split_whitespace()
        .filter(|part| part.chars().count() >= MIN_CODE && part.contains(char::is_numeric))
        .take(MAX_WORDS)
        .map(whole)
        .collect()
}

/// Adds the derived term of each form.
fn with_derived(forms: Vec<String>) -> Vec<String> {
    forms
        .into_iter()
        .flat_map(|form| [[DERIVED, &form].concat(), form])
        .collect()
}

/// Iterates over the pairs that the word `at` forms with its neighbors.
fn pairs_around(words: &[Word], at: usize) -> impl Iterator<Item = &[Word]> {
    words[at.saturating_sub(1)..words.len().min(at + 2)].windows(2)
}

/// Joins the word `at` with each neighbor in reverse order and without stop words, because a
/// `jacke aus leder` is a `lederjacke`.
fn reversed_compounds(words: &[Word], at: usize, language: Language) -> Vec<String> {
    if !language.joins_nouns() {
        return Vec::new();
    }
    let is_part = |other: &&Word| !language.is_stop_word(&other.text);
    let word = Some(&words[at]);
    let previous = words[..at].iter().rfind(is_part);
    let next = words[at + 1..].iter().find(is_part);
    let pairs = word.zip(previous).into_iter().chain(next.zip(word));
    pairs
        .filter(|(first, last)| first.can_join(last))
        .map(|(first, last)| format!("{}{}", first.text, last.text))
        .collect()
}

/// Lists the ways to read a word as a compound of two. The catalog serves as the dictionary, since
/// wrong parts match nothing.
fn compound_parts(word: &str, language: Language) -> Vec<Parts> {
    let is_part = |part: &str| {
        (MIN_PART..=MAX_PART).contains(&part.chars().count())
            && !part.contains(char::is_numeric)
            && !language.is_stop_word(part)
    };
    let parts = |(first, last): (&str, &str)| {
        let mut forms = language.forms(first);
        // An `s` often links the parts, as in `arbeitshose`.
        let unlinked = first.strip_suffix('s').filter(|part| is_part(part));
        forms.extend(unlinked.map(str::to_owned));
        let is_long = |part: &str| part.chars().count() > MIN_PART;
        let last_forms = language.forms(last);
        let long_forms = last_forms.iter().filter(|form| is_long(form));
        Parts {
            first_terms: with_derived(forms),
            first_prefix: is_long(first).then(|| first.to_owned()),
            last: last.to_owned(),
            last_endings: long_forms.flat_map(|form| wanted_endings(form)).collect(),
            last_terms: with_derived(last_forms),
        }
    };
    word.char_indices()
        .map(|(at, _)| word.split_at(at))
        .filter(|(first, last)| is_part(first) && is_part(last))
        .map(parts)
        .collect()
}

fn prefix_stem(word: &str, language: Language) -> Option<String> {
    if !language.joins_nouns() {
        return None;
    }
    language
        .stems(word)
        .into_iter()
        .find(|stem| word.starts_with(stem.as_str()) && stem.chars().count() >= MIN_FIRST_STEM)
}

/// Whether a word is a single letter that an apostrophe attaches to a longer word, as in `women's`
/// and `l'huile`.
fn is_clitic(words: &[Word], at: usize) -> bool {
    matches!(words[at].text.as_bytes(), [b'a'..=b'z'])
        && pairs_around(words, at)
            .any(|pair| pair[1].gap == Gap::Apostrophe && join(pair).len() > 2)
}

/// Whether the text between the spaces around a word has a digit, as in `MH01-XS-Black`.
fn is_in_code(words: &[Word], at: usize) -> bool {
    let mut attached = between_spaces(words, at).iter();
    attached.any(|word| word.text.contains(char::is_numeric))
}

/// Estimates how few products contain a word. Numbers and long words are rare.
fn selectivity(word: &Word) -> (bool, usize) {
    /// Length of a word that is about as rare as a pair of characters.
    const PAIR: usize = 5;
    let length = word.script.map_or(word.text.chars().count(), |_| PAIR);
    (word.text.contains(char::is_numeric), length)
}

impl Wanted {
    fn add_synonym(&mut self, phrase: &[String], language: Language) {
        self.has_synonyms = true;
        let terms = |word: &String| with_derived(language.forms(word));
        self.phrases.push(phrase.iter().map(terms).collect());
        // If a `Couch` is a `Sofa`, so is an "Ecksofa".
        if let [word] = phrase
            && language.joins_nouns()
            && !language.is_stop_word(word)
        {
            let forms = language.forms(word);
            self.endings
                .extend(forms.iter().flat_map(|form| wanted_endings(form)));
        }
    }

    /// Turns `s24` into `s24+`, which can also be written as `S24 Plus`.
    fn require_suffix(&mut self, suffix: &str) {
        for terms in [&mut self.exact, &mut self.forms, &mut self.joined] {
            self.without_suffix.append(terms);
        }
        let written = [&self.text, suffix].concat();
        let spelled_out = written.replace('+', "plus").replace('#', "sharp");
        self.exact = vec![written.clone()];
        self.forms = with_derived(vec![written, spelled_out]);
        self.is_prefix = false;
    }

    /// A character must occur with one of its neighbors. The other neighbor can belong to the next
    /// word.
    fn character(words: &[Word], at: usize) -> Self {
        let word = &words[at];
        let is_joined =
            |pair: &[Word]| pair[1].gap == Gap::None && pair[0].script == pair[1].script;
        let pairs = pairs_around(words, at).filter(|pair| is_joined(pair));
        let mut exact: Vec<String> = pairs.map(join).collect();
        // The first or last of three or more Han characters can be a word of its own, as in `红裙子`
        // for `红色裙子`.
        let mut triples = words[at.saturating_sub(2)..words.len().min(at + 3)].windows(3);
        let is_prefix = word.script == Some(Script::Han)
            && exact.len() == 1
            && triples.any(|triple| triple.windows(2).all(is_joined));
        if exact.is_empty() {
            exact.push(word.text.clone());
        }
        Self {
            text: word.text.clone(),
            exact,
            is_prefix,
            ..Self::default()
        }
    }

    fn word(words: &[Word], at: usize, language: Language) -> Self {
        let word = &words[at];
        let text = &word.text;
        let parts = word.parts();
        let is_last = at + 1 == words.len();
        let forms_compounds = language.joins_nouns() && !language.is_stop_word(text);
        let pairs = pairs_around(words, at).filter(|pair| pair[0].can_join(&pair[1]));
        let joined = pairs
            .map(join)
            .chain(reversed_compounds(words, at, language))
            .flat_map(|spelling| language.forms(&spelling));
        let joined = with_derived(joined.collect());
        let spellings = word.transliterated.iter().chain([text]);
        let mut forms: Vec<String> = spellings
            .flat_map(|spelling| language.forms(spelling))
            .collect();
        let stem = written_stem(language, word);
        let own = language.forms(text).into_iter().chain(stem.clone());
        let endings = own.filter(|_| forms_compounds);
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
        // The index contains two parts as a joined form, so that `a4` does not match each text with
        // `a` and `4`.
        let parts = Some(parts).filter(|parts| parts.len() > 2 && dimensions.is_none());
        let parts = parts.or(two_numbers(word).map(Vec::from));
        let terms = |part: &str| with_derived(vec![part.to_owned()]);
        let mut forms = with_derived(forms);
        forms.retain(|form| form != text);
        let mut phrases = Vec::new();
        phrases.extend(parts.map(|parts| parts.into_iter().map(terms).collect()));
        let compound_parts = if forms_compounds {
            compound_parts(text, language)
        } else {
            Vec::new()
        };
        for parts in &compound_parts {
            phrases.push(vec![parts.first_terms.clone(), parts.last_terms.clone()]);
        }
        // A shopper who types `12` does not want `120`, but a longer number can be the start of a
        // barcode.
        let is_number =
            dimensions.is_some() || numbers::value(text).is_some_and(|number| number < 10_000.0);
        let length = text.chars().count();
        let may_be_part = forms_compounds || is_in_code(words, at);
        let may_continue = (is_last && length > 1) || (may_be_part && length > MIN_PART);
        Self {
            text: text.clone(),
            exact: vec![text.clone()],
            forms,
            joined,
            without_suffix: Vec::new(),
            phrases,
            compound_parts,
            has_synonyms: false,
            is_prefix: may_continue && !is_number,
            prefix_stem: prefix_stem(text, language),
            is_last,
            correctable: language.forms(text),
            endings: endings.flat_map(|word| wanted_endings(&word)).collect(),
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
