//! Bounds the descriptions of Shopify and WooCommerce before anything copies them.
//!
//! A row can have 16 MiB, because an editor pastes a photo as `<img src="data:…;base64,…">`.
//! Converting a description takes several copies of it, but the sanitizer drops such a URL anyway.
//! So a large description loses its inline images as soon as its row is read, and is refused if it
//! is still too large.

use std::io::{Read, Seek};
use std::mem;

use csv::StringRecord;
use stanchion_catalog::limits::MAX_RAW_DESCRIPTION_BYTES;

use super::ShopFileError;
use super::table::{Place, Row, Table};

pub(super) const TOO_LARGE: &str = "its description, or that of its product, has more than 1 MiB apart from inline images: shorten it, or check its quotes";

const BASE64: &str = ";base64,";

/// A row whose descriptions are at most [`MAX_RAW_DESCRIPTION_BYTES`] long.
pub(super) struct BoundedRow {
    pub row: Row,
    /// Whether a description was too large, and has been emptied.
    pub is_too_large: bool,
}

impl BoundedRow {
    pub(super) fn new<R: Read + Seek>(table: &mut Table<R>, mut row: Row) -> Self {
        let columns = ["summary", "description"].map(|field| row.columns.fields.get(&(field, 0)));
        let is_large = |(at, cell): (usize, &str)| {
            cell.len() > MAX_RAW_DESCRIPTION_BYTES && columns.contains(&Some(&at))
        };
        let mut is_too_large = false;
        if row.cells.iter().enumerate().any(is_large) {
            let mut cells = StringRecord::new();
            for (at, cell) in row.cells.iter().enumerate() {
                if is_large((at, cell)) {
                    let rest = without_inline_images(cell);
                    is_too_large |= rest.is_none();
                    cells.push_field(&rest.unwrap_or_default());
                } else {
                    cells.push_field(cell);
                }
            }
            table.reuse(mem::replace(&mut row.cells, cells));
        }
        Self { row, is_too_large }
    }

    pub(super) fn read<R: Read + Seek>(
        table: &mut Table<R>,
        place: Place,
    ) -> Result<Self, ShopFileError> {
        let row = table.row_at(place)?;
        Ok(Self::new(table, row))
    }
}

/// Removes the content of `data:` URLs. Returns `None` if the rest is too large.
fn without_inline_images(html: &str) -> Option<String> {
    // Some editors wrap the lines, and WooCommerce writes a line break as `\n`.
    let is_content = |byte: u8| {
        byte.is_ascii_alphanumeric()
            || byte.is_ascii_whitespace()
            || matches!(byte, b'+' | b'/' | b'=' | b'%' | b'\\')
    };
    let mut rest = String::new();
    for mut part in html.split_inclusive(BASE64) {
        if rest.ends_with(BASE64)
            && let Some(end) = part.bytes().position(|byte| !is_content(byte))
            && part[end..].starts_with(['"', '\'', ')', '>', '&'])
        {
            part = &part[end..];
        }
        if rest.len() + part.len() > MAX_RAW_DESCRIPTION_BYTES {
            return None;
        }
        rest.push_str(part);
    }
    Some(rest)
}
