//! Decides which of the columns that an import does not read may be left out.
//!
//! A list exists for its numbers, and no dictionary knows all their headers, so any unread number
//! needs the user's decision. A full export has dozens of numbers that we have no use for, such as
//! dimensions and the prices of other markets. There, a column matters only if it may stand in for
//! one that the export lacks.

use stanchion_catalog::currency;

use super::Format;
use super::columns::{Columns, letters, meaning};
use super::mapping::resembled_amount;
use super::values::number;

/// The lengths of the usual barcodes, which are not amounts.
const BARCODE_DIGITS: std::ops::RangeInclusive<usize> = 11..=14;
/// Words for a number of units. Measures, such as `kg` or `cm`, usually describe the product
/// instead of its stock.
const UNIT_WORDS: [&str; 11] = [
    "pc", "pcs", "piece", "pieces", "unit", "units", "ea", "each", "stk", "stück", "pièces",
];

/// What is known about a column that is not read.
#[derive(Clone, Copy)]
pub(super) enum Unread {
    /// It may be left out, whatever it contains.
    Harmless,
    /// Its header resembles that of a price or a quantity.
    Amount,
    /// Only its values can tell.
    Unknown,
}

impl Unread {
    /// Returns `None` if the column is read.
    pub(super) fn of(columns: &Columns, at: usize) -> Option<Self> {
        if columns.is_used(at) {
            return None;
        }
        let header = &columns.headers[at];
        let amount = resembled_amount(header);
        let is_harmless = if columns.stated[at].is_some() {
            true
        } else if columns.format == Format::ShopifyInventory {
            amount.is_none() || is_inventory_level(columns, header)
        } else if columns.has_products() && columns.has(&["description", "images"]) {
            match amount {
                Some("quantity") => columns.has(&["quantity"]),
                Some("sale_price") => columns.has(&["sale_price", "compare_at"]),
                _ => true,
            }
        } else {
            let known = meaning("woocommerce", header).or(meaning("shopify", header));
            amount.is_none() && known.is_some()
        };
        Some(match amount {
            _ if is_harmless => Self::Harmless,
            Some(_) => Self::Amount,
            None => Self::Unknown,
        })
    }

    /// Whether leaving out this cell may drop a price or a quantity.
    pub(super) fn drops_amount(self, cell: &str) -> bool {
        let is_text = |word: &str| !word.is_empty() && !currency::is_known(word);
        match self {
            Self::Harmless => false,
            Self::Unknown if counts_units(cell) => true,
            Self::Unknown if cell.split(|c: char| !c.is_alphabetic()).any(is_text) => false,
            Self::Unknown
                if BARCODE_DIGITS.contains(&cell.len()) && cell.parse::<u64>().is_ok() =>
            {
                false
            }
            Self::Unknown | Self::Amount => number(cell, ".,").is_some(),
        }
    }
}

/// Whether a cell is like `12 pcs`. The number must come first, because `Unit 12` is a name.
fn counts_units(cell: &str) -> bool {
    let (count, unit) = cell.split_at(cell.find(char::is_alphabetic).unwrap_or(0));
    let unit = unit.trim_end_matches(['.', ' ']);
    UNIT_WORDS
        .iter()
        .any(|word| unit.eq_ignore_ascii_case(word))
        && number(count, ".,").is_some()
}

/// Whether an inventory export has units in a column. Without `Location`, each column is a
/// location, which can have any name.
fn is_inventory_level(columns: &Columns, header: &str) -> bool {
    let header = letters(header);
    let mut states = ["onhand", "available", "unavailable"].iter();
    let mut headers = columns.headers.iter();
    states.any(|state| header.starts_with(state))
        || !headers.any(|other| other.eq_ignore_ascii_case("location"))
}
