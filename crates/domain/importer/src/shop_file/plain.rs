//! CSV with texts instead of products, such as the translators' file.

use std::io::{Read, Seek};

use stanchion_catalog::limits::MAX_RAW_DESCRIPTION_BYTES;

use super::ShopFileError;
use super::sheet::{cells, line};
use super::table::{OPEN_QUOTE, Table};

/// Writes a row whose cells a spreadsheet keeps as texts.
pub fn write_plain_row(texts: &[&str]) -> Vec<u8> {
    line(texts.iter().map(|text| cells::protect((*text).to_owned())))
}

/// Passes the number of each row to `visit`, with its cells in the named columns. Other columns are
/// ignored.
///
/// # Errors
/// Those of `visit`, and [`ShopFileError::Invalid`] if the file is damaged. It must be Unicode,
/// because the legacy encoding in which a spreadsheet saves Polish or Greek cannot be guessed.
pub fn read_plain_rows<const N: usize>(
    file: impl Read + Seek,
    names: [&str; N],
    mut visit: impl FnMut(u32, [String; N]) -> Result<(), ShopFileError>,
) -> Result<(), ShopFileError> {
    let mut table = Table::open_as(vec![file], None)?;
    let headers = table.columns.headers.clone();
    let mut columns = [0; N];
    for (column, name) in columns.iter_mut().zip(names) {
        let mut found = (0..headers.len()).filter(|at| headers[*at].eq_ignore_ascii_case(name));
        let (Some(only), None) = (found.next(), found.next()) else {
            let reason = format!(
                "the file must have exactly one column `{name}`: keep the exported headers"
            );
            return Err(ShopFileError::Invalid(reason));
        };
        *column = only;
    }
    while let Some(row) = table.next_row()? {
        let is_filled = |cell: &str| !cell.trim().is_empty();
        let damage = if row.has_open_quote {
            OPEN_QUOTE
        } else if !row.cells.iter().any(is_filled) {
            continue;
        } else if !row.is_utf8 {
            "it is not Unicode, so save the file as \"CSV UTF-8\""
        } else if columns.iter().any(|at| *at >= row.cells.len())
            || row.cells.iter().skip(headers.len()).any(is_filled)
        {
            "its cells do not fit the header, so check its quotes, and whether the file is complete"
        } else if columns
            .iter()
            .any(|at| row.cells[*at].len() > MAX_RAW_DESCRIPTION_BYTES)
        {
            "a cell has more than 1 MiB, so shorten it, or check its quotes"
        } else {
            visit(
                row.place.0,
                columns.map(|at| cells::read(&row.cells[at]).replace("\r\n", "\n")),
            )?;
            continue;
        };
        return Err(ShopFileError::Invalid(format!(
            "row {}: {damage}",
            row.place.0
        )));
    }
    Ok(())
}
