//! Cells that survive a spreadsheet.
//!
//! A spreadsheet runs `=1+1` as a formula, and saves `00123` as `123` and `1/2` as a date. An
//! apostrophe in front keeps such a cell a text. This is also the defense against CSV injection
//! that OWASP recommends.
//!
//! Our own reader trims cells, and takes the attribute `38` for a number. Double quotes around a
//! text keep it from doing that.

use encoding_rs::WINDOWS_1252;
use serde_json::{Value, json};
use stanchion_catalog::{Scalar, currency};

use super::formulas;

/// Separator of the items of a list. Keys of categories often contain a comma.
const SEPARATOR: &str = " | ";
/// End of an attribute that is a list of one item, which would otherwise look like a text.
const LIST_END: &str = " |";
/// Largest number of digits of an integer that Excel does not save as `1.2E+11`.
const MAX_DIGITS: usize = 11;
/// Number of characters after which Excel cuts a cell, less a margin.
const MAX_CELL: usize = 32_000;
/// The words that a number, a date or a time can contain.
const NUMERIC_WORDS: &str = "e t z a p am pm jan january feb february mar march apr april may jun june jul july aug august sep sept \
    september oct october nov november dec december";

/// Writes a single value.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Writes an attribute or a list. A `|` within a value is doubled, so that it cannot be taken for a
/// separator.
pub(super) fn list(value: &Value) -> String {
    let items = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice);
    let items = items.iter().map(|item| text(item).replace('|', "||"));
    items.collect::<Vec<_>>().join(SEPARATOR)
}

/// Reverses [`list`].
pub(super) fn items(cell: &str) -> Vec<String> {
    let mut items = Vec::new();
    let mut item = String::new();
    let mut characters = cell.chars().chain([' ', '|']).peekable();
    while let Some(character) = characters.next() {
        if character != '|' || characters.next_if_eq(&'|').is_some() {
            item.push(character);
        } else {
            items.push(std::mem::take(&mut item).trim().to_owned());
        }
    }
    items.retain(|item| !item.is_empty());
    items
}

fn within_quotes(text: &str) -> Option<&str> {
    text.strip_prefix('"')?.strip_suffix('"')
}

/// Removes all pairs of quotes around a text. One that only looks quoted thus gets a further pair.
fn innermost(text: &str) -> &str {
    std::iter::successors(Some(text), |text| within_quotes(text))
        .last()
        .unwrap_or(text)
}

pub(super) fn quote(text: &str, needs_quotes: fn(&str) -> bool) -> String {
    if needs_quotes(innermost(text)) {
        format!("\"{text}\"")
    } else {
        text.to_owned()
    }
}

/// Reverses [`quote`]. The quotes that an export has put around the `stored` text do not become a
/// part of an edited one.
pub(super) fn unquote<'a>(
    cell: &'a str,
    stored: &Value,
    needs_quotes: fn(&str) -> bool,
) -> &'a str {
    let is_quoted = |text: &str| needs_quotes(innermost(text));
    within_quotes(cell)
        .filter(|text| is_quoted(text) || stored.as_str().is_some_and(is_quoted))
        .unwrap_or(cell)
}

pub(super) fn is_padded(text: &str) -> bool {
    text.trim().len() < text.len()
}

/// Reads a number or a boolean that is spelled as an export would, so `007` and `1.50` are none.
fn literal(text: &str) -> Option<Value> {
    // Most attributes are words, and a failed parse is slow.
    if !text.ends_with(|c: char| c.is_ascii_digit()) {
        return text.parse().ok().map(Value::Bool);
    }
    let value = json!(serde_json::from_str::<Scalar>(text).ok()?);
    (self::text(&value) == text).then_some(value)
}

/// Whether the text of an attribute would be read back as something else.
fn is_ambiguous(text: &str) -> bool {
    text.is_empty() || is_padded(text) || literal(text).is_some()
}

/// Writes the value of an attribute.
pub(super) fn attribute(value: &Value) -> String {
    let quoted = |item: &Value| match item {
        Value::String(text) => quote(text, is_ambiguous).into(),
        other => other.clone(),
    };
    match value.as_array().map(Vec::as_slice) {
        None => list(&quoted(value)),
        Some([]) => LIST_END.trim().to_owned(),
        Some([only]) => list(&quoted(only)) + LIST_END,
        Some(items) => list(&items.iter().map(quoted).collect()),
    }
}

/// Reverses [`attribute`]. An edited value keeps the type of the `stored` one if it can.
pub(super) fn read_attribute(cell: &str, stored: &Value) -> Value {
    let like = |stored: &Value, item: &str| {
        let parsed = || item.to_lowercase().parse::<Value>().ok();
        let typed = match stored {
            Value::Number(_) | Value::Bool(_) => {
                parsed().filter(|new| new.is_number() || new.is_boolean())
            }
            Value::String(_) => None,
            _ => literal(item),
        };
        typed.unwrap_or_else(|| unquote(item, stored, is_ambiguous).into())
    };
    let is_list = cell.contains(SEPARATOR) || cell.ends_with(LIST_END) || cell == LIST_END.trim();
    if stored.is_array() || is_list {
        items(cell)
            .iter()
            .map(|item| like(&stored[0], item))
            .collect()
    } else {
        like(stored, &cell.replace("||", "|"))
    }
}

/// Whether a spreadsheet would take a cell for something else than a text, without the apostrophes
/// at its start.
fn is_special(cell: &str) -> bool {
    let cell = cell.trim_start_matches(|c: char| c == '\'' || c.is_whitespace());
    // No spreadsheet takes a quoted text for a number.
    if cell.starts_with('"') {
        return false;
    }
    let is_numeric_word = |word: &str| {
        word.is_empty()
            || NUMERIC_WORDS
                .split(' ')
                .any(|known| known.eq_ignore_ascii_case(word))
    };
    cell.starts_with(formulas::STARTS)
        || ["true", "false"]
            .iter()
            .any(|word| word.eq_ignore_ascii_case(cell.trim_end()))
        || (cell
            .split(|c: char| !c.is_alphabetic())
            .all(is_numeric_word)
            && cell.contains(char::is_numeric))
}

/// Puts an apostrophe before a text that a spreadsheet would run as a formula, or change to a
/// number or a date.
pub fn protect(cell: String) -> String {
    let is_integer = cell.len() <= MAX_DIGITS
        && cell
            .parse::<u64>()
            .is_ok_and(|number| number.to_string() == cell);
    if !is_integer && is_special(&cell) {
        format!("'{cell}")
    } else {
        cell
    }
}

/// Reverses [`protect`] and [`formulas::escape`], and removes the white space around a cell.
pub(crate) fn read(cell: &str) -> String {
    let cell = formulas::unescape(cell);
    let cell = cell.trim();
    cell.strip_prefix('\'')
        .filter(|rest| is_special(rest))
        .unwrap_or(cell)
        .trim()
        .to_owned()
}

/// Whether a cell has a stored text, except for the line breaks and tabs that spreadsheets replace.
pub(super) fn is_same(cell: &str, stored: &str) -> bool {
    let plain = |text: &str| {
        text.trim()
            .replace("\r\n", "\n")
            .replace("\n\r", "\n")
            .replace('\r', "\n")
            .replace('\t', " ")
    };
    // An apostrophe after a tab is no longer recognized once the tab has become a space.
    let without_tabs = || formulas::escape(stored).replace('\t', " ");
    cell == stored
        || plain(cell) == plain(stored)
        || plain(cell) == plain(&formulas::unescape(&without_tabs()))
}

/// Describes how a spreadsheet has damaged a stored text, if a cell that differs from it looks like
/// that.
pub(super) fn damage(cell: &str, stored: &str) -> Option<&'static str> {
    let ascii =
        |text: &str| text.replace(|c: char| !c.is_ascii() || c == '?' || c.is_whitespace(), "");
    let losses = |text: &str| text.matches(['?', '\u{FFFD}']).count();
    let new = ascii(cell);
    let old = ascii(stored);
    if cell.chars().count() > MAX_CELL && new.len() < old.len() && old.starts_with(&new) {
        return Some("looks cut off by the spreadsheet: remove this column");
    }
    let misread = WINDOWS_1252
        .decode_without_bom_handling(stored.as_bytes())
        .0;
    let is_garbled = (losses(cell) > losses(stored) && new == old) || is_same(cell, &misread);
    (is_garbled && !stored.is_ascii())
        .then_some("has garbled letters: open and save the file as UTF-8")
}

pub(super) fn write_flag(flag: bool) -> String {
    String::from(if flag { "yes" } else { "no" })
}

pub(super) fn read_flag(cell: &str) -> Result<bool, &'static str> {
    match &*cell.to_lowercase() {
        "yes" | "true" | "1" => Ok(true),
        "no" | "false" | "0" => Ok(false),
        _ => Err("must be `yes` or `no`"),
    }
}

/// Writes minor units as a decimal number. Three decimals are protected, because in many countries
/// `1.299` is more than a thousand.
pub fn write_amount(amount: i64, code: &str) -> String {
    let text = currency::decimal(amount, code);
    match currency::decimals(code) {
        0 => protect(text),
        2 if text.len() <= MAX_DIGITS + ".".len() => text,
        _ => format!("'{text}"),
    }
}

/// Reads a decimal number with a point or a comma into minor units. `1,299` is no amount in EUR, so
/// it cannot be misread.
pub(super) fn read_amount(cell: &str, decimals: u32) -> Option<i64> {
    let (whole, fraction) = cell.split_once(['.', ',']).unwrap_or((cell, ""));
    let width = decimals as usize;
    // A spreadsheet may show every price with two decimals.
    let fraction = if fraction == "00" || fraction == "0" {
        ""
    } else {
        fraction
    };
    let digits = format!("{whole}{fraction:0<width$}");
    let is_valid = fraction.len() <= width
        && !whole.is_empty()
        && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_valid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_cells_that_a_spreadsheet_would_change_are_protected() {
        let special = "=1+1|-5|@a|+49|00123|1/2|1.50|5%|1e5|May 5|3 pm|TRUE|4006381333931|'42|'=a";
        for (cells, prefix) in [(special, "'"), ("42|0|500 ml|Model 3|'Tis|May|a=b|", "")] {
            for cell in cells.split('|') {
                assert_eq!(protect(cell.to_owned()), format!("{prefix}{cell}"));
                assert_eq!(read(&protect(cell.to_owned())), cell);
            }
        }
    }

    #[test]
    fn an_item_can_contain_the_separator() {
        let values = ["Medium | 500mm", "|", "a||b", "c"];
        assert_eq!(items(&list(&json!(values))), values);
        assert_eq!(items("a|b | | c"), ["a", "b", "c"]);
    }

    #[test]
    fn an_amount_has_one_reading() {
        for (cell, code, amount) in [
            ("19.9", "EUR", 1990),
            ("19,90", "EUR", 1990),
            ("7", "EUR", 700),
            ("500.00", "JPY", 500),
            ("1.299", "KWD", 1299),
        ] {
            let decimals = currency::decimals(code);
            assert_eq!(read_amount(cell, decimals), Some(amount), "{cell}");
            assert_eq!(
                read_amount(&read(&write_amount(amount, code)), decimals),
                Some(amount)
            );
        }
        for (cell, decimals) in [
            ("1,299", 2),
            ("1,000", 0),
            ("1,299.00", 2),
            ("-1", 2),
            ("1E+3", 2),
            ("01.10.26", 2),
            (".", 2),
            ("9.5", 0),
        ] {
            assert_eq!(read_amount(cell, decimals), None, "{cell}");
        }
    }
}
