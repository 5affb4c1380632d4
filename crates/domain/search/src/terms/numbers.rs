//! Numbers that contain punctuation, and dimensions.
//!
//! `1-1/2` is one number and not a `1/2`, and a board of `2 x 4` is not one of `4 x 4 x 2`,
//! although they have the same digits.

use super::units;
use super::words::{Gap, Word};

/// Largest number of values of dimensions.
const MAX_DIMENSIONS: usize = 4;
/// Longest word into which another one is merged, in bytes.
const MAX_NUMBER: usize = 30;

/// Merges the parts of each number, and writes it in one way: `1,500` as `1500`, `1,5` as `1.5`,
/// and `1 1/2` as `1-1/2`.
pub(super) fn merge(words: Vec<Word>) -> Vec<Word> {
    let has_parts = words
        .windows(2)
        .any(|pair| pair[0].digits_towards(&pair[1]) == 2);
    if !has_parts {
        return words;
    }
    [thousands, decimals, fraction, mixed]
        .into_iter()
        .fold(words, merge_by)
}

/// Returns the separator with which two words are merged, given the numbers at their boundary and
/// the word after them.
type Rule = fn(&Pair<'_>) -> Option<&'static str>;

struct Pair<'a> {
    left: &'a str,
    right: &'a str,
    /// The character between them; a space if there is only white space.
    separator: char,
    /// Whether the same separator leads to a third number, as in the list `8,10,12`.
    is_list: bool,
}

fn merge_by(words: Vec<Word>, rule: Rule) -> Vec<Word> {
    let separator = |word: &Word, next: &Word| match next.gap {
        _ if word.digits_towards(next) < 2 => None,
        Gap::Space => word.symbol.is_none().then_some(' '),
        _ => word.symbol,
    };
    let mut merged = Vec::<Word>::new();
    let mut words = words.into_iter().peekable();
    let mut before = None;
    while let Some(next) = words.next() {
        let between = merged.last().and_then(|word| separator(word, &next));
        let after = words.peek().and_then(|third| separator(&next, third));
        let joint = merged.last().zip(between).and_then(|(word, separator)| {
            let pair = Pair {
                left: word.runs().last()?,
                right: next.runs().next()?,
                separator,
                is_list: before == between || after == between,
            };
            rule(&pair).filter(|_| word.text.len() + next.text.len() < MAX_NUMBER)
        });
        before = between.filter(|_| joint.is_none());
        match (merged.last_mut(), joint) {
            (Some(word), Some(joint)) => {
                word.may_be_two = between == Some(' ') && word.text.len() > 1;
                word.text.extend([joint, &next.text]);
                word.symbol = next.symbol;
                word.suffix = next.suffix;
            }
            _ => merged.push(next),
        }
    }
    merged
}

fn thousands(pair: &Pair<'_>) -> Option<&'static str> {
    let is_group = pair.right.len() == 3 && !pair.left.starts_with('0');
    (is_group && matches!(pair.separator, ',' | '.' | '\'')).then_some("")
}

fn decimals(pair: &Pair<'_>) -> Option<&'static str> {
    (matches!(pair.separator, ',' | '.') && !pair.is_list && !pair.left.contains('.'))
        .then_some(".")
}

/// Accepts `3/8`, but not the sizes `10/12`, the steel `18/10` or the season `24/25`.
fn fraction(pair: &Pair<'_>) -> Option<&'static str> {
    let above: u8 = pair.left.parse().ok()?;
    let below: u8 = pair.right.parse().ok()?;
    let is_common = below < 8 || (below.is_power_of_two() && above % 2 == 1);
    (pair.separator == '/' && !pair.is_list && above < below && is_common).then_some("/")
}

fn mixed(pair: &Pair<'_>) -> Option<&'static str> {
    let is_mixed = pair.left.parse::<u16>().is_ok() && pair.right.contains('/');
    (is_mixed && matches!(pair.separator, ' ' | '-')).then_some("-")
}

/// Writes `2 x 4` in a search as `2x4`, so that it does not find every product with a 2 and a 4.
pub(super) fn join_dimensions(words: &mut Vec<Word>) {
    let is_dimension = |three: &[Word]| {
        let has_numbers = three[0].digits_towards(&three[2]) == 2 && is_number(&three[0].text);
        has_numbers
            && three[1].text == "x"
            && three[0].text.len() + three[2].text.len() < MAX_NUMBER
    };
    while let Some(at) = words.windows(3).position(is_dimension) {
        let rest: String = words.drain(at + 1..at + 3).map(|word| word.text).collect();
        words[at].text.push_str(&rest);
    }
}

/// Parses a merged number.
pub(super) fn value(number: &str) -> Option<f64> {
    let (whole, fraction) = number.split_once('-').unwrap_or(("0", number));
    let (above, below) = fraction.split_once('/').unwrap_or((fraction, "1"));
    let parse = |text: &str| text.parse::<f64>().ok().filter(|_| is_number(text));
    Some(parse(whole)? + parse(above)? / parse(below)?)
}

pub(super) fn is_number(run: &str) -> bool {
    run.starts_with(|c: char| c.is_ascii_digit())
}

/// Finds the values of each expression such as `2x4` and `2 in. W x 4 in. H x 8 ft.`.
pub(super) fn dimensions(words: &[Word]) -> Vec<Vec<&str>> {
    let runs = words
        .iter()
        .flat_map(|word| word.runs().chain((word.symbol == Some('*')).then_some("x")));
    let mut all = Vec::new();
    let mut values = Vec::new();
    let mut has_times = false;
    let mut finish = |values: &mut Vec<_>| match values.len() {
        2..=MAX_DIMENSIONS => all.push(std::mem::take(values)),
        _ => values.clear(),
    };
    // A unit, or the first letter of width, height, depth or length.
    let is_label = |run: &str| run.len() <= 1 || units::unit(run).is_some();
    for run in runs {
        match run {
            _ if is_number(run) => {
                if !std::mem::take(&mut has_times) {
                    finish(&mut values);
                }
                values.push(run);
            }
            _ if values.is_empty() => {}
            _ if !has_times
                && (run == "by" || run.strip_suffix(['x', 'х']).is_some_and(is_label)) =>
            {
                has_times = true;
            }
            _ if !has_times && is_label(run) => {}
            _ => finish(&mut values),
        }
    }
    finish(&mut values);
    all
}

/// Returns the terms of dimensions: `2x4`, `4x8` and `2x4x8` for the values 2, 4 and 8. The last
/// one has all values.
pub(super) fn terms(values: &[&str]) -> impl Iterator<Item = String> {
    (2..=values.len())
        .flat_map(|length| values.windows(length))
        .map(|some| some.join("x"))
}
