//! Rows of a CSV file in any usual encoding and with any usual delimiter.

use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::sync::Arc;

use csv::{ByteRecord, Position, ReaderBuilder, StringRecord};
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

use super::columns::{Columns, OPTION, meaning};
use super::{DETECT_BYTES, Format, ShopFileError};

/// Largest size of a row. Descriptions can contain whole images.
const MAX_ROW_BYTES: usize = 16 << 20;
/// Largest number of delimiters in a row. The parser needs eight bytes for each cell, even an empty one.
const MAX_DELIMITERS: usize = 1_000_000;
/// Largest size of a file in UTF-16, which is converted in memory.
const MAX_UTF16_BYTES: u64 = 64 << 20;

pub(super) struct Header {
    pub columns: Columns,
    delimiter: u8,
    row: u32,
}

fn parser<R: Read>(input: R, delimiter: u8) -> csv::Reader<R> {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true);
    builder.delimiter(delimiter).from_reader(input)
}

fn decode(cell: &[u8]) -> String {
    let legacy = |_| WINDOWS_1252.decode_without_bom_handling(cell).0.into();
    String::from_utf8(cell.to_vec()).unwrap_or_else(legacy)
}

fn utf16(bytes: &[u8]) -> Option<Vec<u8>> {
    let (encoding, _) = Encoding::for_bom(bytes).filter(|bom| bom.0 != UTF_8)?;
    Some(encoding.decode(bytes).0.into_owned().into_bytes())
}

/// Finds the header, which can follow Excel's `sep=;` or the name of a table. Returns `None` if the input is not CSV.
pub(super) fn header(start: &[u8]) -> Result<Option<Header>, ShopFileError> {
    if start.starts_with(b"PK\x03\x04") || start.starts_with(b"\xD0\xCF\x11\xE0") {
        let reason = "the file is a ZIP archive or a spreadsheet: unpack it, or save it as CSV";
        return Err(ShopFileError::Invalid(reason.to_owned()));
    }
    let start = &start[..start.len().min(DETECT_BYTES)];
    let start = utf16(start).unwrap_or_else(|| start.to_vec());
    let text = UTF_8.decode(&start).0;
    let is_json = |text: &str| text.trim_start().starts_with(['{', '[']);
    let candidates = b"\t;,".iter().filter_map(|delimiter| {
        let records = parser(&start[..], *delimiter).into_byte_records().flatten();
        let is_header =
            |record: &ByteRecord| record.iter().filter(|cell| !cell.is_empty()).count() > 1;
        let (row, record) = (1..4).zip(records).find(|entry| is_header(&entry.1))?;
        Some((row, *delimiter, record))
    });
    let best = candidates.min_by_key(|(row, _, record)| (*row, usize::MAX - record.len()));
    let Some((row, delimiter, record)) = best.filter(|_| !is_json(&text)) else {
        return Ok(None);
    };
    let headers: Vec<_> = record
        .iter()
        .map(|header| decode(header.trim_ascii()))
        .collect();
    match Columns::new(&headers) {
        // NDJSON whose first line is damaged.
        Err(_) if text.contains('\0') || text.lines().take(3).any(is_json) => Ok(None),
        columns => Ok(Some(Header {
            columns: columns?,
            delimiter,
            row,
        })),
    }
}

/// Input in an encoding that extends ASCII. It fails if a row is too long, because the parser has no limit.
struct Source<R> {
    file: R,
    converted: Option<Cursor<Vec<u8>>>,
    delimiter: u8,
    row_bytes: usize,
    row_delimiters: usize,
}

impl<R> Source<R> {
    /// Describes the bound that the present row exceeds.
    fn excess(&self) -> Option<&'static str> {
        let is_wide = self.row_delimiters > MAX_DELIMITERS;
        (self.row_bytes > MAX_ROW_BYTES)
            .then_some("is longer than 16 MiB")
            .or(is_wide.then_some("has more than 1,000,000 delimiters"))
    }
}

impl<R: Read> Read for Source<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.excess().is_some() {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        let read = match &mut self.converted {
            Some(converted) => converted.read(buffer)?,
            None => self.file.read(buffer)?,
        };
        self.row_bytes += read;
        self.row_delimiters += buffer[..read].split(|byte| *byte == self.delimiter).count() - 1;
        Ok(read)
    }
}

impl<R: Seek> Seek for Source<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match &mut self.converted {
            Some(converted) => converted.seek(to),
            None => self.file.seek(to),
        }
    }
}

/// Number and offset of a row.
#[derive(Clone, Copy)]
pub(super) struct Place(pub u32, u64);

pub(super) struct Table<R> {
    parser: csv::Reader<Source<R>>,
    pub columns: Arc<Columns>,
    pub delimiter: u8,
    /// Number of the last row that was read.
    pub row: u32,
}

impl<R: Read + Seek> Table<R> {
    pub(super) fn open(mut file: R) -> Result<Self, ShopFileError> {
        let invalid = |reason: &str| ShopFileError::Invalid(reason.to_owned());
        let mut bytes = Vec::new();
        file.rewind()?;
        (&mut file)
            .take(DETECT_BYTES as u64)
            .read_to_end(&mut bytes)?;
        let header = header(&bytes)?.ok_or_else(|| invalid("the file is not CSV"))?;
        if utf16(&bytes).is_some() {
            (&mut file).take(MAX_UTF16_BYTES).read_to_end(&mut bytes)?;
            if bytes.len() as u64 > MAX_UTF16_BYTES {
                return Err(invalid(
                    "the file is UTF-16 and larger than 64 MiB: save it as UTF-8",
                ));
            }
        }
        file.rewind()?;
        let converted = utf16(&bytes).map(Cursor::new);
        let source = Source {
            file,
            converted,
            delimiter: header.delimiter,
            row_bytes: 0,
            row_delimiters: 0,
        };
        let mut table = Self {
            parser: parser(source, header.delimiter),
            columns: Arc::new(header.columns),
            delimiter: header.delimiter,
            row: 0,
        };
        for _ in 0..header.row {
            table.next_row()?;
        }
        Ok(table)
    }

    pub(super) fn next_row(&mut self) -> Result<Option<Row>, ShopFileError> {
        self.row += 1;
        let source = self.parser.get_mut();
        source.row_bytes = 0;
        source.row_delimiters = 0;
        let place = Place(self.row, self.parser.position().byte());
        let mut record = ByteRecord::with_capacity(512, self.columns.headers.len());
        let found = self.parser.read_byte_record(&mut record);
        if let (Err(_), Some(excess)) = (&found, self.parser.get_ref().excess()) {
            let reason = format!(
                "row {} {excess}: check that its quotes are closed",
                self.row
            );
            return Err(ShopFileError::Invalid(reason));
        }
        let cells = StringRecord::from_byte_record(record);
        Ok(found.map_err(io::Error::from)?.then(|| Row {
            place,
            is_utf8: cells.is_ok(),
            cells: cells
                .unwrap_or_else(|error| error.into_byte_record().iter().map(decode).collect()),
            columns: Arc::clone(&self.columns),
        }))
    }

    /// Returns the place of the row that will be read next.
    pub(super) fn next_place(&self) -> Place {
        Place(self.row + 1, self.parser.position().byte())
    }

    pub(super) fn seek(&mut self, Place(row, offset): Place) -> Result<(), ShopFileError> {
        let mut position = Position::new();
        position.set_byte(offset);
        self.parser.seek(position).map_err(io::Error::from)?;
        self.row = row - 1;
        Ok(())
    }

    pub(super) fn row_at(&mut self, place: Place) -> Result<Row, ShopFileError> {
        self.seek(place)?;
        let changed = || io::Error::other("it changed during the import").into();
        self.next_row()?.ok_or_else(changed)
    }
}

pub(super) struct Row {
    pub place: Place,
    pub cells: StringRecord,
    pub is_utf8: bool,
    pub columns: Arc<Columns>,
}

impl Row {
    /// Returns a cell without the apostrophe that protects a number or a formula from spreadsheets.
    pub(super) fn cell(&self, column: usize) -> &str {
        let cell = self.cells.get(column).unwrap_or_default().trim();
        let is_protected =
            |rest: &&str| rest.starts_with(['=', '+', '-', '@']) || rest.parse::<f64>().is_ok();
        cell.strip_prefix('\'').filter(is_protected).unwrap_or(cell)
    }

    /// Returns a field; `None` if the file has no such column.
    pub(super) fn get(&self, field: &'static str) -> Option<&str> {
        Some(self.cell(*self.columns.fields.get(&(field, 0))?))
    }

    /// Returns a field, which is empty if the file has no such column.
    pub(super) fn text(&self, field: &'static str) -> &str {
        self.get(field).unwrap_or_default()
    }

    /// Returns a field as a boolean; `None` if it is empty.
    pub(super) fn flag(&self, field: &'static str) -> Option<bool> {
        let text = self.get(field).filter(|text| !text.is_empty())?;
        Some(matches!(text, "1" | "1.0") || meaning("value", text).is_some())
    }

    /// Lists the name, the value and the visibility of each option or attribute.
    pub(super) fn options(&self) -> impl Iterator<Item = [&str; 3]> {
        let fields = &self.columns.fields;
        let values = fields.range(("option_value", 0)..=("option_value", u32::MAX));
        values.map(move |((_, number), _)| {
            let cell = |field| {
                fields
                    .get(&(field, *number))
                    .map_or("", |at| self.cell(*at))
            };
            OPTION.map(cell)
        })
    }

    /// Lists the numbers in the headers of [`Row::options`], and whether each has a column for its name.
    pub(super) fn option_numbers(&self) -> impl Iterator<Item = (usize, bool)> {
        let fields = &self.columns.fields;
        let values = fields.range(("option_value", 0)..=("option_value", u32::MAX));
        values.map(|((_, number), _)| {
            (
                *number as usize,
                fields.contains_key(&("option_name", *number)),
            )
        })
    }

    pub(super) fn is_shopify(&self) -> bool {
        self.columns.format == Format::Shopify
    }

    /// Whether a row of WooCommerce has this among its types.
    pub(super) fn is(&self, kind: &str) -> bool {
        !self.is_shopify() && self.text("type").to_lowercase().contains(kind)
    }
}
