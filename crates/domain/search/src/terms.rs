//! The terms of a product, and those that a search looks for.
//!
//! The index contains each word as it is written, for exact matches and prefixes. It also contains
//! derived forms, such as stems.

mod adjectives;
mod alphabet;
mod html;
mod language;
mod numbers;
mod order;
mod phrases;
mod synonyms;
mod text;
mod units;
mod words;

pub use alphabet::alphabetical_key;
pub use language::Language;
pub(crate) use order::NaturalKey;
pub use synonyms::Synonyms;
pub(crate) use text::{Parts, Wanted, possible_codes};
use words::{Gap, Word, add_written_words, fold, join, split};

/// Mark of a form that is not written in the text, so that it matches neither exactly nor by its
/// start. No word contains it.
const DERIVED: &str = "·";

/// Mark of the end of a compound. The letters follow in reverse, so that a prefix finds all
/// compounds with an ending.
pub(crate) const ENDING: &str = "‹";
/// The same for a German adjective whose suffix looks like a noun.
const ADJECTIVE_ENDING: &str = "«";
/// Prefix that tells the head of a label from that of a name.
const LABEL_HEAD: &str = ":";
/// Shortest first part and shortest last part of a compound, in characters. `Hering` is not a
/// `Ring`.
const MIN_PART: usize = 3;

/// The rules that turn text into terms. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Analyzer {
    language: Language,
    pub(crate) synonyms: Synonyms,
}

impl Analyzer {
    /// Creates an analyzer for a catalog's language.
    pub fn new(language: Language) -> Self {
        Self {
            language,
            synonyms: Synonyms::default(),
        }
    }

    pub(crate) fn language(&self) -> Language {
        self.language
    }

    /// Returns the terms of a name, those of its head, and weak ones that count as labels. Each
    /// text has spaces between its terms.
    pub(crate) fn name_terms(&self, name: &str) -> [String; 3] {
        let words = self.split(name);
        let mut all = self.collector(true);
        all.add_text(&words);
        let mut head = self.collector(true);
        for at in phrases::heads(self.language, &words) {
            head.add_text(phrases::between_spaces(&words, at));
        }
        [all.terms, head.terms, all.weak]
    }

    /// Returns the terms of the head of a category or an attribute's value.
    pub(crate) fn label_head_terms(&self, label: &str) -> Vec<String> {
        let words = split(label);
        let heads = phrases::possible_heads(self.language, &words);
        let forms = heads
            .first()
            .map(|at| self.language.forms(&words[*at].text));
        forms
            .iter()
            .flatten()
            .map(|form| [LABEL_HEAD, form].concat())
            .collect()
    }

    /// Returns the terms of a SKU or a barcode, separated by spaces.
    pub(crate) fn code_terms(&self, code: &str) -> String {
        let mut collector = self.collector(true);
        collector.add_code(&split(code));
        collector.terms
    }

    /// Returns the terms of a marketing tag, separated by spaces. Like those of a name, they show
    /// which words are neighbors.
    pub(crate) fn tag_terms(&self, tag: &str) -> String {
        let mut collector = self.collector(true);
        collector.add_text(&self.split(tag));
        collector.terms + &collector.weak
    }

    /// Returns the terms of plain text or HTML, separated by spaces.
    pub(crate) fn body_terms(&self, text: &str) -> String {
        let mut collector = self.collector(false);
        collector.add_text(&self.split(&html::without_markup(text)));
        collector.terms + &collector.weak
    }

    fn split(&self, text: &str) -> Vec<Word> {
        let mut words = split(text);
        if self.language.needs_written_words() {
            add_written_words(&mut words, text);
        }
        words
    }

    fn collector(&self, is_name: bool) -> Collector {
        Collector {
            terms: String::new(),
            weak: String::new(),
            language: self.language,
            is_name,
        }
    }
}

/// Terms of the name or of the body.
struct Collector {
    terms: String,
    weak: String,
    language: Language,
    is_name: bool,
}

impl Collector {
    fn add(&mut self, term: &str) {
        self.terms.extend([term, " "]);
    }

    fn add_derived(&mut self, form: &str) {
        self.terms.extend([DERIVED, form, " "]);
    }

    fn add_stems(&mut self, word: &str) {
        for stem in self.language.stems(word) {
            self.add_derived(&stem);
        }
    }

    /// Adds a SKU or a barcode. The parts of its words would match unrelated numbers.
    fn add_code(&mut self, words: &[Word]) {
        self.add_derived(&join(words));
        for pair in words.windows(2).filter(|pair| are_characters(pair)) {
            self.add(&join(pair));
        }
        for word in words {
            self.add(&word.text);
            if !word.suffix.is_empty() {
                self.add(&[&word.text, word.suffix].concat());
            }
        }
    }

    fn add_text(&mut self, words: &[Word]) {
        for (at, word) in words.iter().enumerate() {
            let parts = word.parts();
            if word.suffix.is_empty() {
                self.add_word(&word.text);
            } else {
                self.add_with_suffix(word, words[..at].last());
            }
            let spellings = word.transliterated.as_deref().into_iter();
            spellings
                .chain(parts.iter().copied())
                .for_each(|text| self.add_word(text));
            let others = written_stem(self.language, word).into_iter();
            let others = others.chain(two_numbers(word).into_iter().flatten().map(str::to_owned));
            others.for_each(|form| self.add_derived(&form));
            if let Some(pair) = words.get(at..at + 2) {
                self.add_pair(pair);
            }
            let names = word.symbol.map_or(&[][..], units::names_of_symbol);
            names.iter().for_each(|name| self.add_derived(name));
            let next = words.get(at + 1).map(|next| next.text.as_str());
            for (number, unit) in units::quantities(word, &parts, next) {
                self.add_derived(&units::term("", unit));
                self.add_derived(&units::term(number, unit));
            }
        }
        let compounds = words.chunk_by(|word, next| next.gap < Gap::Space && word.can_join(next));
        for compound in compounds.filter(|words| words.len() > 2) {
            self.add_word(&join(compound));
        }
        for values in numbers::dimensions(words) {
            numbers::terms(&values).for_each(|term| self.add_derived(&term));
            self.add_derived("by");
            // A rug of 5 x 8 is also one of 8 x 5.
            if let [width, length] = values[..] {
                self.weak.extend([DERIVED, length, "x", width, " "]);
            }
        }
        if self.language.joins_nouns() {
            self.add_endings(words);
        }
    }

    /// Adds the end of each word that may be a compound noun.
    fn add_endings(&mut self, words: &[Word]) {
        // German writes its nouns with a capital letter, which keeps most other words out.
        let is_capital = |word: &Word| {
            word.written
                .as_ref()
                .is_some_and(|written| written.starts_with(char::is_uppercase))
        };
        let marks_nouns = self.language == Language::GERMAN && words.iter().any(is_capital);
        for word in words.iter().filter(|word| !marks_nouns || is_capital(word)) {
            let is_adjective =
                self.language == Language::GERMAN && adjectives::ends_like_noun(&word.text);
            let mark = if is_adjective {
                ADJECTIVE_ENDING
            } else {
                ENDING
            };
            // `Öl`, which is oil in German and beer in Swedish, is too common a first part to miss.
            let first_part = match &word.written {
                Some(written) if written.starts_with("Öl") || written.starts_with("öl") => 2,
                _ => MIN_PART,
            };
            let forms = self.language.forms(&word.text).into_iter();
            for form in forms.chain(written_stem(self.language, word)) {
                let end: String = form.chars().skip(first_part).collect();
                ending(mark, &end).iter().for_each(|term| self.add(term));
            }
        }
    }

    fn add_word(&mut self, word: &str) {
        self.add_stems(word);
        self.add(word);
    }

    /// Adds a word such as `S24+`, for which `s24` is a match but not an exact one.
    fn add_with_suffix(&mut self, word: &Word, previous: Option<&Word>) {
        let written = [&word.text, word.suffix].concat();
        self.add(&written);
        self.add_stems(&word.text);
        self.add_derived(&word.text);
        // Typos are corrected only to words that consist of letters.
        self.weak.extend([&word.text, " "]);
        // `SPF50+` and `SPF 50+` find each other.
        if let Some(last) = word.parts().last() {
            self.add_derived(&[last, word.suffix].concat());
        }
        if let Some(previous) = previous.filter(|previous| previous.can_join(word)) {
            self.add_derived(&format!("{}{written}", previous.text));
        }
    }

    /// Adds the joined form of two neighbors. All pairs of the body would double the size of the
    /// index.
    fn add_pair(&mut self, pair: &[Word]) {
        let word = &pair[0];
        let next = &pair[1];
        if are_characters(pair) {
            self.add(&join(pair));
        } else if word.can_join(next) && next.gap < Gap::Space {
            self.add_word(&join(pair));
        } else if word.can_join(next) && (self.is_name || word.digits_towards(next) == 1) {
            let joined = join(pair);
            self.add_stems(&joined);
            self.add_derived(&joined);
        }
    }
}

/// Returns the term for the end of a compound, unless it is too short.
pub(crate) fn ending(mark: &str, end: &str) -> Option<String> {
    let is_word = end.chars().count() >= MIN_PART && !end.contains(char::is_numeric);
    is_word.then(|| mark.chars().chain(end.chars().rev()).collect())
}

/// Returns the prefixes of the terms of compounds that end with a word.
fn wanted_endings(word: &str) -> Vec<String> {
    let mut endings: Vec<String> = ending(ENDING, word).into_iter().collect();
    if adjectives::is_more_than_suffix(word) {
        endings.extend(ending(ADJECTIVE_ENDING, word));
    }
    endings
}

/// Stems a word before it is folded, because the rules of Snowball know `kitapları` but not
/// `kitaplari`.
fn written_stem(language: Language, word: &Word) -> Option<String> {
    let written = word
        .written
        .as_ref()
        .filter(|written| !written.is_ascii())?;
    Some(fold(&language.snowball(&written.to_lowercase())?))
}

/// Returns both parts of a mixed number that [may be two](Word::may_be_two).
fn two_numbers(word: &Word) -> Option<[&str; 2]> {
    Some(
        word.text
            .rsplit_once('-')
            .filter(|_| word.may_be_two)?
            .into(),
    )
}

fn are_characters(words: &[Word]) -> bool {
    words.iter().all(|word| word.script.is_some())
}

/// Returns a form of a text that is the same for all its spellings. Only suffixes and separators
/// between numbers count.
pub(crate) fn whole(text: &str) -> String {
    whole_of(text, &split(text))
}

fn whole_of(text: &str, words: &[Word]) -> String {
    let mut whole = words.first().map_or_else(
        || text.trim().to_owned(),
        |first| [&first.text, first.suffix].concat(),
    );
    for pair in words.windows(2) {
        if pair[0].digits_towards(&pair[1]) == 2 {
            whole.push(' ');
        }
        whole.extend([&pair[1].text, pair[1].suffix]);
    }
    whole
}
