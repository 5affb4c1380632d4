//! Folding of letters, and boundaries of words.

use std::collections::HashMap;

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use super::numbers;

/// Largest length of a word, in characters. Longer words are cut.
const MAX_WORD: usize = 40;
/// Largest number of runs of letters and of digits in a word that is split. Words with more are
/// codes.
const MAX_PARTS: usize = 4;

/// A folded sequence of letters and digits, in which a number such as `1-1/2` stays whole, or one
/// character of a [`Script`].
#[derive(Debug)]
pub(super) struct Word {
    pub(super) text: String,
    /// Separator in front of the word.
    pub(super) gap: Gap,
    pub(super) script: Option<Script>,
    /// First character after the word that is neither a space nor a part of the next word, as in
    /// `24"` and `salt & pepper`.
    pub(super) symbol: Option<char>,
    /// The signs that make it another name, as in `S24+`, `C++` and `C#`. Most words have none.
    pub(super) suffix: &'static str,
    /// The word as people write it whose keyboard lacks its letters, such as `mueller` for
    /// `Müller`, if that differs from `text`.
    pub(super) transliterated: Option<String>,
    /// The word with its accents and capital letters, after [`add_written_words`].
    pub(super) written: Option<String>,
    /// Whether it is a mixed number that may as well be two numbers, as in `schedule 40 1/2`.
    pub(super) may_be_two: bool,
}

/// Separator between two words, from narrow to wide.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Gap {
    None,
    Apostrophe,
    Punctuation,
    Space,
}

/// A script in which spaces do not show the boundaries of words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Script {
    Han,
    Hiragana,
    Katakana,
    Hangul,
    /// Thai, Lao, Burmese and Khmer.
    SoutheastAsian,
}

impl Script {
    fn of(c: char) -> Option<Self> {
        Some(match u32::from(c) {
            0x0E00..=0x0EFF | 0x1000..=0x109F | 0x1780..=0x17FF => Self::SoutheastAsian,
            0x3040..=0x309F => Self::Hiragana,
            0x30A0..=0x30FF => Self::Katakana,
            0x3005 | 0x3400..=0x9FFF | 0xF900..=0xFAFF | 0x20000..=0x323AF => Self::Han,
            0xAC00..=0xD7A3 => Self::Hangul,
            _ => return None,
        })
    }
}

impl Word {
    /// Counts the digits at the boundary with the next word: 0, 1 or 2.
    pub(super) fn digits_towards(&self, next: &Self) -> u8 {
        u8::from(self.text.ends_with(char::is_numeric))
            + u8::from(next.text.starts_with(char::is_numeric))
    }

    /// Whether both words can be written as one. Two numbers cannot.
    pub(super) fn can_join(&self, next: &Self) -> bool {
        self.script.or(next.script).is_none() && self.digits_towards(next) < 2
    }

    /// Splits the word between letters and numbers.
    pub(super) fn runs(&self) -> impl Iterator<Item = &str> {
        let is_numeric = |byte: &u8| byte.is_ascii_digit() || b"./-".contains(byte);
        let runs = self
            .text
            .as_bytes()
            .chunk_by(move |a, b| is_numeric(a) == is_numeric(b));
        runs.flat_map(str::from_utf8)
    }

    /// Returns the [runs](Word::runs) of the word, or none if it has only one, or is a code with
    /// many.
    pub(super) fn parts(&self) -> Vec<&str> {
        if !self.text.bytes().any(|byte| byte.is_ascii_digit()) {
            return Vec::new();
        }
        let mut parts: Vec<_> = self.runs().collect();
        let is_code =
            parts.len() > MAX_PARTS && numbers::dimensions(std::slice::from_ref(self)).is_empty();
        if parts.len() < 2 || is_code {
            parts.clear();
        }
        parts
    }
}

/// Writes words as one.
pub(super) fn join(words: &[Word]) -> String {
    let characters = words.iter().flat_map(|word| word.text.chars());
    characters.take(MAX_WORD).collect()
}

/// Splits text into words, in order and with repetitions. Decodes the character references of HTML.
pub(super) fn split(text: &str) -> Vec<Word> {
    let text = html_escape::decode_html_entities(text);
    let mut words = split_folded(&fold(&text));
    if let Some(transliterated) = transliterate(&text) {
        for (word, other) in words.iter_mut().zip(split_folded(&fold(&transliterated))) {
            word.transliterated = Some(other.text).filter(|other| *other != word.text);
        }
    }
    words
}

/// Sets [`Word::written`] for the words of a text that consist of letters.
pub(super) fn add_written_words(words: &mut [Word], text: &str) {
    let text = html_escape::decode_html_entities(text);
    let written =
        text.split(|c: char| !c.is_alphanumeric() && !is_combining_mark(c) && c != '\u{AD}');
    let written: HashMap<String, &str> = written
        .rev()
        .map(|spelling| (fold(spelling), spelling))
        .collect();
    for word in words {
        word.written = written
            .get(&word.text)
            .map(|spelling| spelling.nfc().collect());
    }
}

/// Writes umlauts and similar letters as two letters; `None` if the text has none.
fn transliterate(text: &str) -> Option<String> {
    const LETTERS: [(char, &str); 5] = [
        ('ä', "ae"),
        ('ö', "oe"),
        ('ü', "ue"),
        ('ø', "oe"),
        ('å', "aa"),
    ];
    let lower: String = (!text.is_ascii()).then(|| text.to_lowercase().nfc().collect())?;
    let replace = |text: String, (letter, letters): (char, &str)| text.replace(letter, letters);
    Some(LETTERS.into_iter().fold(lower.clone(), replace)).filter(|written| *written != lower)
}

fn split_folded(text: &str) -> Vec<Word> {
    let mut words: Vec<Word> = Vec::new();
    let mut gap = Gap::Space;
    let mut length = 0;
    for (at, c) in text.char_indices() {
        let is_mark = gap == Gap::None && !c.is_ascii() && is_combining_mark(c);
        if !c.is_alphanumeric() && !is_mark {
            if let Some(word) = words.last_mut().filter(|_| !c.is_whitespace()) {
                if gap == Gap::None && word.script.is_none() {
                    word.suffix = suffix(&text[at..]);
                }
                let is_double = c == '\'' && word.symbol == Some(c);
                word.symbol = is_double.then_some('"').or(word.symbol).or(Some(c));
            }
            gap = gap.max(match c {
                '\'' | '`' => Gap::Apostrophe,
                _ if c.is_whitespace() => Gap::Space,
                _ => Gap::Punctuation,
            });
            continue;
        }
        let script = Script::of(c);
        match words.last_mut() {
            Some(word) if gap == Gap::None && script.or(word.script).is_none() => {
                length += 1;
                if length <= MAX_WORD {
                    word.text.push(c);
                }
            }
            _ => {
                // `.5` is `0.5`.
                let is_point = |before: &str| before.is_empty() || before.ends_with([' ', '(']);
                let has_point =
                    c.is_ascii_digit() && text[..at].strip_suffix('.').is_some_and(is_point);
                words.push(Word {
                    text: if has_point {
                        format!("0.{c}")
                    } else {
                        as_katakana(c).to_string()
                    },
                    gap,
                    script,
                    symbol: None,
                    suffix: "",
                    transliterated: None,
                    written: None,
                    may_be_two: false,
                });
                gap = Gap::None;
                length = if has_point { 3 } else { 1 };
            }
        }
    }
    numbers::merge(words)
}

/// Finds the [`Word::suffix`] in the text after a word. A single sign between two words only
/// separates them, as in `salt+pepper`.
fn suffix(rest: &str) -> &'static str {
    let starts_word = |c: char| c.is_alphanumeric() && Script::of(c).is_none();
    ["++++", "+++", "++", "+", "#"]
        .into_iter()
        .find(|suffix| rest.starts_with(suffix))
        .filter(|suffix| suffix.len() > 1 || !rest[1..].starts_with(starts_word))
        .unwrap_or_default()
}

/// Replaces a hiragana with its katakana, because many Japanese words are written in both.
fn as_katakana(c: char) -> char {
    match c {
        'ぁ'..='ゖ' => char::from_u32(u32::from(c) + 0x60).unwrap_or(c),
        _ => c,
    }
}

/// Removes case, width and the marks that writers of a script often omit.
pub(super) fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let characters = text.chars().flat_map(|c| {
        // Without a separator, `1½` would become `11⁄2`. After a letter, the hyphen only ends the
        // word.
        let before = match c {
            '¼'..='¾' | '⅐'..='⅞' => Some('-'),
            '×' => Some(' '),
            _ => None,
        };
        before
            .into_iter()
            .chain([plain_character(c)])
            .chain((c == '×').then_some(' '))
    });
    let mut folded = String::with_capacity(text.len());
    for c in characters.nfkd().flat_map(char::to_lowercase) {
        match plain_letters(c) {
            Some(letters) => folded.push_str(letters),
            None if is_combining_mark(c) && is_optional(c, folded.chars().next_back()) => {}
            None => folded.push(c),
        }
    }
    folded.nfc().collect()
}

/// Replaces typographic signs, and the digits of other scripts.
fn plain_character(c: char) -> char {
    match c {
        '’' | '‘' | 'ʼ' | '´' | '′' => '\'',
        '”' | '″' => '"',
        '×' => 'x',
        '♯' => '#',
        // The Arabic decimal separator.
        '\u{66B}' => '.',
        // These signs would become letters of the word in front of them.
        '™' | '℠' => ' ',
        // Arabic, Persian and Thai digits.
        '\u{660}'..='\u{669}' | '\u{6F0}'..='\u{6F9}' | '\u{E50}'..='\u{E59}' => {
            char::from(b'0' + (c as u8 & 0xF))
        }
        // The scripts of India, from Devanagari to Malayalam, have their digits at the same place
        // of their blocks.
        '\u{966}'..='\u{D6F}' if (0x66..=0x6F).contains(&(c as u8 & 0x7F)) => {
            char::from(b'0' + (c as u8 & 0x7F) - 0x66)
        }
        _ => c,
    }
}

/// Replaces a letter that Unicode does not decompose, or an invisible character.
fn plain_letters(c: char) -> Option<&'static str> {
    Some(match c {
        'ß' => "ss",
        'æ' => "ae",
        'œ' => "oe",
        'þ' => "th",
        'đ' | 'ð' => "d",
        'ħ' => "h",
        'ı' => "i",
        'ł' => "l",
        'ø' => "o",
        'ŧ' => "t",
        '⁄' => "/",
        // Greek and Hebrew letters that have another form at the end of a word, which would keep it
        // from being a prefix.
        'ς' => "σ",
        'ך' => "כ",
        'ם' => "מ",
        'ן' => "נ",
        'ף' => "פ",
        'ץ' => "צ",
        'ʼ' | '′' => "'",
        // Arabic alef maksura and teh marbuta, Persian yeh and kaf.
        '\u{649}' | '\u{6CC}' => "\u{64A}",
        '\u{6A9}' => "\u{643}",
        '\u{629}' => "\u{647}",
        // Soft hyphen, Arabic tatweel, joiners and variation selectors.
        '\u{AD}'
        | '\u{640}'
        | '\u{200D}'
        | '\u{2060}'
        | '\u{FE00}'..='\u{FE0F}'
        | '\u{E0100}'..='\u{E01EF}' => "",
        _ => return None,
    })
}

/// Whether a mark is an accent of the letter in front of it. Otherwise both form another letter, as
/// in `バ` and `й`.
fn is_optional(mark: char, letter: Option<char>) -> bool {
    match letter.unwrap_or_default() {
        // The nukta of Hindi, as in `फ़ोन`.
        _ if mark == '\u{93C}' => true,
        'и' | 'у' => mark != '\u{306}',
        'і' => mark != '\u{308}',
        // Latin, Greek, Cyrillic, Armenian, Hebrew and Arabic.
        letter => letter < '\u{700}',
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn all(text: &str) -> Vec<String> {
        split(text).into_iter().map(|word| word.text).collect()
    }

    #[test]
    fn case_accents_and_punctuation_are_ignored() {
        assert_eq!(all("Crème-BRÛLÉE, Nº 5"), ["creme", "brulee", "no", "5"]);
        assert_eq!(all("İstanbul straße ﬁne"), ["istanbul", "strasse", "fine"]);
    }

    #[test]
    fn scripts_without_spaces_have_one_word_per_character() {
        assert_eq!(all("東京tower2"), ["東", "京", "tower2"]);
    }

    /// Random text rarely has the one character that Unicode decomposes into a sign that we
    /// replace, such as `⁗` into four primes.
    #[test]
    fn no_character_changes_when_it_is_folded_again() {
        let changes = |c: &char| {
            let once = fold(&c.to_string());
            fold(&once) != once
        };
        let changing: String = ('\0'..='\u{1FFFF}').filter(changes).collect();
        assert_eq!(changing, "");
    }

    proptest! {
        #[test]
        fn words_are_short_and_contain_no_syntax_of_the_index(text in ".{0,200}") {
            for word in all(&text) {
                prop_assert!((1..=MAX_WORD).contains(&word.chars().count()));
                prop_assert!(word.chars().all(|c| c.is_alphanumeric() || is_combining_mark(c) || "./-".contains(c)));
            }
        }

        #[test]
        fn folding_again_changes_nothing(text in ".{0,100}") {
            let once = fold(&text);
            prop_assert_eq!(fold(&once), once);
        }
    }
}
