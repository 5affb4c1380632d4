//! Cells that survive a spreadsheet.
//!
//! A spreadsheet runs `=1+1` as a formula, and saves `00123` as `123` and `1/2` as a date. An apostrophe in front keeps such a cell a text.
//! This is also the defense against CSV injection that OWASP recommends.

use encoding_rs::WINDOWS_1252;
use serde_json::Value;

/// Separator of the items of a list. Names of categories often contain a comma.
pub(super) const SEPARATOR: &str = " | ";
/// Largest number of digits of an integer that Excel does not save as `1.2E+11`.
const MAX_DIGITS: usize = 11;
/// Number of characters after which Excel cuts a cell, less a margin.
const MAX_CELL: usize = 32_000;
/// The words that a number, a date or a time can contain.
const NUMERIC_WORDS: &str = "e t z a p am pm jan january feb february mar march apr april may jun june jul july aug august sep sept \
    september oct october nov november dec december";

/// Writes a value of a product.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(SEPARATOR),
        other => other.to_string(),
    }
}

/// Whether a spreadsheet would take a cell for something else than a text, without the apostrophes at its start.
fn is_special(cell: &str) -> bool {
    let cell = cell.trim_start_matches(|c: char| c == '\'' || c.is_whitespace());
    let is_numeric_word = |word: &str| {
        word.is_empty()
            || NUMERIC_WORDS
                .split(' ')
                .any(|known| known.eq_ignore_ascii_case(word))
    };
    cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
        || ["true", "false"]
            .iter()
            .any(|word| word.eq_ignore_ascii_case(cell.trim_end()))
        || (cell
            .split(|c: char| !c.is_alphabetic())
            .all(is_numeric_word)
            && cell.contains(char::is_numeric))
}

pub(super) fn protect(cell: String) -> String {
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

/// Reverses [`protect`], and removes the white space around a cell.
pub(super) fn read(cell: &str) -> String {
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
    cell == stored || plain(cell) == plain(stored)
}

/// Describes how a spreadsheet has damaged a stored text, if a cell that differs from it looks like that.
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

/// Writes minor units as a decimal number. Three decimals are protected, because in many countries `1.299` is more than a thousand.
pub(super) fn write_amount(amount: i64, decimals: u32) -> String {
    let unit = 10_i64.pow(decimals);
    let width = decimals as usize;
    match decimals {
        0 => protect(amount.to_string()),
        _ if decimals > 2 || amount / unit > 999_999_999 => {
            format!("'{}.{:0width$}", amount / unit, amount % unit)
        }
        _ => format!("{}.{:0width$}", amount / unit, amount % unit),
    }
}

/// Reads a decimal number with a point or a comma into minor units. `1,299` is no amount in EUR, so it cannot be misread.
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
    fn an_amount_has_one_reading() {
        for (cell, decimals, amount) in [
            ("19.9", 2, 1990),
            ("19,90", 2, 1990),
            ("7", 2, 700),
            ("500.00", 0, 500),
            ("1.299", 3, 1299),
        ] {
            assert_eq!(read_amount(cell, decimals), Some(amount), "{cell}");
            assert_eq!(
                read_amount(&read(&write_amount(amount, decimals)), decimals),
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
