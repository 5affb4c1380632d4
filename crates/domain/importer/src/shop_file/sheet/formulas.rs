//! Keeps the inside of a cell from becoming a formula.
//!
//! Our files separate cells with commas. A spreadsheet that splits only at semicolons or tabs finds
//! our quotes in the middle of its cells, and ignores them. It then cuts `Mug;=1+1;` into three
//! cells, and starts a new row at each line break. So an apostrophe follows each of these
//! characters if a formula could start there: `Mug;'=1+1;`.

use std::borrow::Cow;

/// The characters with which a formula can start.
pub(super) const STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// The characters after which a spreadsheet may start a cell, although they are within quotes.
const BREAKS: [char; 4] = [';', '\t', '\r', '\n'];

/// Whether a formula follows the spaces and quotes at the start of a piece. Apostrophes are skipped
/// too, so that a text's own one gets a second, and survives [`unescape`].
fn is_formula(piece: &str) -> bool {
    piece
        .trim_start_matches(|c: char| c == '\'' || c == '"' || c.is_whitespace())
        .starts_with(STARTS)
}

/// Puts an apostrophe before each formula that starts within a cell.
pub(super) fn escape(cell: &str) -> Cow<'_, str> {
    if !cell.contains(BREAKS) {
        return cell.into();
    }
    let mut escaped = String::with_capacity(cell.len());
    for (at, piece) in cell.split_inclusive(BREAKS).enumerate() {
        if at > 0 && is_formula(piece) {
            escaped.push('\'');
        }
        escaped.push_str(piece);
    }
    escaped.into()
}

/// Reverses [`escape`].
pub(crate) fn unescape(cell: &str) -> Cow<'_, str> {
    if !cell.contains('\'') {
        return cell.into();
    }
    let pieces = cell.split_inclusive(BREAKS).enumerate();
    pieces
        .map(|(at, piece)| match piece.strip_prefix('\'') {
            Some(rest) if at > 0 && is_formula(rest) => rest,
            _ => piece,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_a_formula_after_a_break_gets_an_apostrophe() {
        for (cell, escaped) in [
            ("Mug;=1+1;", "Mug;'=1+1;"),
            ("a\t@b\r\n -1;\"+1", "a\t'@b\r\n' -1;'\"+1"),
            ("a;'=1", "a;''=1"),
            ("a=1; b-c;'Tis", "a=1; b-c;'Tis"),
        ] {
            assert_eq!(escape(cell), escaped);
        }
    }

    proptest! {
        #[test]
        fn no_piece_is_a_formula_and_the_text_comes_back(cell in "[;\t\r\n '\"=＋a-]{0,12}") {
            let escaped = escape(&cell);
            for piece in escaped.split(BREAKS).skip(1) {
                prop_assert!(!piece.trim_start_matches([' ', '"']).starts_with(STARTS));
            }
            prop_assert_eq!(unescape(&escaped), cell.as_str());
        }
    }
}
