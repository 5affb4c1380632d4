//! The translators' CSV.

use std::io::{Read, Seek};

use stanchion_catalog::translating::{TranslationInput, TranslationRow, is_version};
use stanchion_importer::shop_file::{
    BYTE_ORDER_MARK, ShopFileError, read_plain_rows, write_plain_row,
};

/// Largest number of filled rows in a file.
const MAX_ROWS: usize = 500_000;

pub(crate) fn header() -> Vec<u8> {
    let names = [
        "type",
        "id",
        "field",
        "locale",
        "original",
        "current",
        "translation",
        "version",
    ];
    [BYTE_ORDER_MARK.as_bytes(), &write_plain_row(&names)].concat()
}

pub(crate) fn lines(rows: &[TranslationRow]) -> Vec<u8> {
    let mut lines = Vec::new();
    for row in rows {
        let current = row.current.as_deref().unwrap_or_default();
        lines.extend(write_plain_row(&[
            row.kind.as_str(),
            &row.id,
            row.field,
            &row.locale,
            &row.original,
            current,
            "",
            &row.version,
        ]));
    }
    lines
}

/// Returns the filled rows with their numbers. It reads the whole file first, so that a damaged one
/// changes nothing.
pub(crate) fn read(file: impl Read + Seek) -> Result<Vec<(u32, TranslationInput)>, ShopFileError> {
    let mut rows = Vec::new();
    let names = ["type", "id", "field", "locale", "translation", "version"];
    read_plain_rows(
        file,
        names,
        |number, [kind, id, field, locale, translation, version]| {
            if has_swallowed_row(&translation) {
                return Err(ShopFileError::Invalid(format!(
                    "row {number}: a stray quote joins it with the next rows"
                )));
            }
            let input = TranslationInput {
                kind,
                id,
                field,
                locale,
                translation,
                version,
                ..TranslationInput::default()
            };
            if !input.is_blank() {
                rows.push((number, input));
            }
            if rows.len() > MAX_ROWS {
                return Err(ShopFileError::Invalid(
                    "the file has more than 500,000 translations: upload it in parts".to_owned(),
                ));
            }
            Ok(())
        },
    )?;
    Ok(rows)
}

/// Two stray quotes make one valid cell of everything between them, including the first row's
/// `version`.
fn has_swallowed_row(translation: &str) -> bool {
    translation.contains('\n') && translation.split([',', ';', '\t', '\n']).any(is_version)
}
