//! Rows of CSV files in any usual encoding and with any usual delimiter. Several files form one
//! table.

use std::collections::{BTreeSet, HashSet};
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::mem;
use std::sync::Arc;

use csv::{ByteRecord, Position, ReaderBuilder, StringRecord};
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

use super::columns::{Columns, Custom, OPTION};
use super::sheet::formulas;
use super::unread::Unread;
use super::values::{clip, flag, join, one_line};
use super::{DETECT_BYTES, Format, Mapping, Report, ShopFileError, Warnings};

/// Largest number of rows of all files.
const MAX_ROWS: u32 = 2_000_000;
/// Largest number of columns of a file whose header differs from the first file's, and so needs
/// memory of its own.
const MAX_OWN_COLUMNS: usize = 2_000;
/// Largest size of a row. Descriptions can contain whole images.
const MAX_ROW_BYTES: usize = 16 << 20;
/// First size of the buffer. The parser doubles it, and so reaches just over [`MAX_ROW_BYTES`].
/// With a power of two, the longest rows would take twice that.
const FIRST_ROW_BYTES: usize = 520;
/// Largest size of a row that is copied out of the parser's buffer.
const MAX_COPIED_BYTES: usize = 1 << 20;
/// Largest number of delimiters in a row. The parser needs eight bytes for each cell, even an empty
/// one.
const MAX_DELIMITERS: usize = 1_000_000;
/// Largest size of all files in UTF-16, which are converted in memory.
const MAX_UTF16_BYTES: u64 = 64 << 20;

/// The usual delimiters.
pub(super) const DELIMITERS: &[u8] = b"\t;,";

pub(super) const OPEN_QUOTE: &str =
    "a quote is not closed, so this row runs into the following rows";
const SHOPIFY_TRANSLATIONS: &str = "the file has Shopify's translations: convert it with the script in the handbook (docs/moving.md#translations), and import the result like a product file";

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

/// Finds the header, which can follow Excel's `sep=;` or the name of a table. Returns `None` if the
/// input is not CSV.
pub(super) fn header(
    start: &[u8],
    mapping: Option<&Mapping>,
) -> Result<Option<Header>, ShopFileError> {
    if start.starts_with(b"PK\x03\x04") || start.starts_with(b"\xD0\xCF\x11\xE0") {
        let reason = "the file is a ZIP archive or a spreadsheet: unpack it, or save it as CSV";
        return Err(ShopFileError::Invalid(reason.to_owned()));
    }
    let start = &start[..start.len().min(DETECT_BYTES)];
    let start = utf16(start).unwrap_or_else(|| start.to_vec());
    let text = UTF_8.decode(&start).0;
    let is_json = |text: &str| text.trim_start().starts_with(['{', '[']);
    let candidates = DELIMITERS.iter().filter_map(|delimiter| {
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
        .map(|header| formulas::unescape(&decode(header.trim_ascii())).into_owned())
        .collect();
    let has_header = |name: &str| headers.iter().any(|own| own.eq_ignore_ascii_case(name));
    if has_header("Identification") && has_header("Translated content") {
        return Err(ShopFileError::Invalid(SHOPIFY_TRANSLATIONS.to_owned()));
    }
    let columns = match mapping {
        Some(mapping) => Columns::new(&headers, mapping),
        None => Ok(Columns::plain(&headers)),
    };
    match columns {
        // NDJSON whose first line is damaged.
        Err(_) if text.contains('\0') || text.lines().take(3).any(is_json) => Ok(None),
        columns => Ok(Some(Header {
            columns: columns?,
            delimiter,
            row,
        })),
    }
}

/// How far a file has been read. A line break is added to it, so only a row with an open quote
/// reaches the end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Content,
    AddedLineBreak,
    End,
}

/// Input in an encoding that extends ASCII. It fails if a row is too long, because the parser has
/// no limit.
struct Source<R> {
    file: R,
    converted: Option<Cursor<Vec<u8>>>,
    delimiter: u8,
    row_bytes: usize,
    row_delimiters: usize,
    progress: Progress,
}

impl<R> Source<R> {
    /// Describes the bound that the current row exceeds.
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
        if read == 0
            && let Some(first) = buffer.first_mut()
        {
            if self.progress == Progress::Content {
                self.progress = Progress::AddedLineBreak;
                *first = b'\n';
                return Ok(1);
            }
            self.progress = Progress::End;
        }
        self.row_bytes += read;
        self.row_delimiters += buffer[..read].split(|byte| *byte == self.delimiter).count() - 1;
        Ok(read)
    }
}

impl<R: Seek> Seek for Source<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.progress = Progress::Content;
        match &mut self.converted {
            Some(converted) => converted.seek(to),
            None => self.file.seek(to),
        }
    }
}

/// Number of a row, its offset, and the index of its file.
#[derive(Clone, Copy)]
pub(super) struct Place(pub u32, u64, u32);

impl Place {
    pub(super) fn is_in_same_file(self, other: Self) -> bool {
        self.2 == other.2
    }
}

/// One file of a table.
struct Part<R> {
    parser: csv::Reader<Source<R>>,
    columns: Arc<Columns>,
    /// Whether each column has had a value.
    filled: Vec<bool>,
    /// The unread columns that have had a price or a quantity.
    undecided: BTreeSet<usize>,
    /// Number of rows up to the header, and the offset after it.
    header_rows: u32,
    header_end: u64,
    /// Number of its first row in the table, once it has been reached.
    first_row: u32,
}

impl<R: Read + Seek> Part<R> {
    /// Reads the header. A file in UTF-16 takes its size from `utf16_room`.
    fn open(
        mut file: R,
        mapping: Option<&Mapping>,
        utf16_room: &mut u64,
    ) -> Result<Self, ShopFileError> {
        let invalid = |reason: &str| ShopFileError::Invalid(reason.to_owned());
        let mut bytes = Vec::new();
        file.rewind()?;
        (&mut file)
            .take(DETECT_BYTES as u64)
            .read_to_end(&mut bytes)?;
        let header = header(&bytes, mapping)?.ok_or_else(|| invalid("the file is not CSV"))?;
        if utf16(&bytes).is_some() {
            (&mut file).take(*utf16_room).read_to_end(&mut bytes)?;
            let rest = utf16_room.checked_sub(bytes.len() as u64);
            *utf16_room = rest.ok_or_else(|| {
                invalid("the input is UTF-16 and larger than 64 MiB: save it as UTF-8")
            })?;
        }
        file.rewind()?;
        let source = Source {
            file,
            converted: utf16(&bytes).map(Cursor::new),
            delimiter: header.delimiter,
            row_bytes: 0,
            row_delimiters: 0,
            progress: Progress::Content,
        };
        let mut columns = header.columns;
        let width = columns.headers.len();
        columns.unread = (0..width).map(|at| Unread::of(&columns, at)).collect();
        let mut part = Self {
            columns: Arc::new(columns),
            filled: vec![false; width],
            undecided: BTreeSet::new(),
            parser: parser(source, header.delimiter),
            header_rows: header.row,
            header_end: 0,
            first_row: 1,
        };
        for row in 1..=header.row {
            part.read(row, &mut ByteRecord::new())?;
        }
        part.header_end = part.parser.position().byte();
        Ok(part)
    }

    /// Records which columns a row fills.
    fn inspect(&mut self, row: &Row) {
        for (at, (cell, unread)) in row.cells.iter().zip(&self.columns.unread).enumerate() {
            self.filled[at] |= !cell.is_empty();
            if unread.is_some_and(|unread| unread.drops_amount(cell)) {
                self.undecided.insert(at);
            }
        }
    }

    /// Refuses to drop a price or a quantity. Every reader passes all rows once before it imports
    /// the first.
    fn check_amounts(&self) -> Result<(), ShopFileError> {
        if self.undecided.is_empty() {
            return Ok(());
        }
        let headers = self.undecided.iter().map(|at| &self.columns.headers[*at]);
        let headers = join(headers, "`, `");
        let headers = clip(&headers, 500);
        let loss =
            format!("the numbers in `{headers}` would be dropped, and may be prices or quantities");
        if self.columns.format == Format::ShopifyInventory {
            return Err(self.columns.refusal(format!(
                "{loss}: move each such column to a file of its own"
            )));
        }
        Err(ShopFileError::Columns {
            reason: format!("{loss}: map each such column to a field, or to `ignore`"),
            columns: self.columns.described(&self.undecided),
        })
    }

    /// Reads the next record, and returns whether there was one.
    fn read(&mut self, row: u32, record: &mut ByteRecord) -> Result<bool, ShopFileError> {
        let source = self.parser.get_mut();
        source.row_bytes = 0;
        source.row_delimiters = 0;
        let found = self.parser.read_byte_record(record);
        if let (Err(_), Some(excess)) = (&found, self.parser.get_ref().excess()) {
            let reason = format!("row {row} {excess}: check that its quotes are closed");
            return Err(ShopFileError::Invalid(reason));
        }
        Ok(found.map_err(io::Error::from)?)
    }
}

pub(super) struct Table<R> {
    parts: Vec<Part<R>>,
    /// Index of the file that is being read.
    part: u32,
    /// What the parser writes to. Growing it takes twice its size, which the allocator does not
    /// return at once, so all rows and all passes share it.
    buffer: ByteRecord,
    /// The columns of the first file.
    pub columns: Arc<Columns>,
    /// Whether all rows have been read once.
    is_inspected: bool,
    warnings: Warnings,
    /// Number of the last row that was read.
    pub row: u32,
}

impl<R: Read + Seek> Table<R> {
    pub(super) fn open(files: Vec<R>, mapping: &Mapping) -> Result<Self, ShopFileError> {
        Self::open_as(files, Some(mapping))
    }

    /// Without a mapping, the file has no products, so its headers are not interpreted.
    pub(super) fn open_as(files: Vec<R>, mapping: Option<&Mapping>) -> Result<Self, ShopFileError> {
        let mut utf16_room = MAX_UTF16_BYTES;
        let mut opened = files
            .into_iter()
            .map(|file| Part::open(file, mapping, &mut utf16_room));
        let first = opened
            .next()
            .ok_or_else(|| ShopFileError::Invalid("there is no file".to_owned()))??;
        let row = first.header_rows;
        let columns = Arc::clone(&first.columns);
        let mut parts = vec![first];
        for (further, number) in opened.zip(2..) {
            let invalid = |reason: &str| ShopFileError::Invalid(format!("file {number}: {reason}"));
            match further {
                Ok(mut part) if part.columns.headers == columns.headers => {
                    part.columns = Arc::clone(&columns);
                    parts.push(part);
                }
                Ok(part)
                    if columns.is_same_export(&part.columns)
                        && part.filled.len() <= MAX_OWN_COLUMNS =>
                {
                    parts.push(part);
                }
                Ok(_) => {
                    return Err(invalid(
                        "its columns differ from those of the first file: import it separately, and do not declare either import complete",
                    ));
                }
                Err(ShopFileError::Invalid(reason) | ShopFileError::Columns { reason, .. }) => {
                    return Err(invalid(&reason));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Self {
            parts,
            part: 0,
            buffer: ByteRecord::with_capacity(FIRST_ROW_BYTES, 0),
            columns,
            is_inspected: false,
            warnings: Warnings::default(),
            row,
        })
    }

    /// Starts the report of a table that has been read once.
    pub(super) fn report(&self) -> Report {
        Report {
            format: self.columns.format,
            products: 0,
            variants: 0,
            images: 0,
            first_rows: self.parts.iter().map(|part| part.first_row).collect(),
            columns: self.columns.described(&BTreeSet::new()),
            private_columns: self.filled_headers(|columns, at| {
                let mut custom = columns.custom.iter();
                custom.any(|(column, _, kind)| *column == at && *kind == Custom::Private)
            }),
            warnings: self.warnings.to_vec(),
            ignored_columns: self.filled_headers(|columns, at| columns.unread[at].is_some()),
        }
    }

    /// Lists the headers of the chosen columns that have a value in any file.
    fn filled_headers(&self, is_chosen: impl Fn(&Columns, usize) -> bool) -> Vec<String> {
        let mut seen = HashSet::new();
        let mut headers = Vec::new();
        for Part {
            columns, filled, ..
        } in &self.parts
        {
            for (at, header) in columns.headers.iter().enumerate() {
                if filled[at] && !seen.contains(header) && is_chosen(columns, at) {
                    seen.insert(header);
                    headers.push(one_line(header));
                }
            }
        }
        headers
    }

    pub(super) fn delimiter(&self) -> u8 {
        self.parts[self.part as usize].parser.get_ref().delimiter
    }

    pub(super) fn next_row(&mut self) -> Result<Option<Row>, ShopFileError> {
        let mut place = self.next_place();
        while !self.parts[self.part as usize].read(place.0, &mut self.buffer)? {
            let ended = &self.parts[self.part as usize];
            ended.check_amounts()?;
            if !self.is_inspected && !ended.filled.contains(&true) {
                self.warnings
                    .add_line(ended.first_row.into(), "empty_file", "");
            }
            let Some(next) = self.parts.get_mut(self.part as usize + 1) else {
                self.is_inspected = true;
                return Ok(None);
            };
            next.first_row = place.0;
            place = Place(place.0 + next.header_rows, next.header_end, self.part + 1);
            self.seek(place)?;
        }
        self.row = place.0;
        if self.row > MAX_ROWS {
            let reason = "the file has more than 2,000,000 rows: import it in parts";
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        let cells = StringRecord::from_byte_record(self.take_record());
        let part = &mut self.parts[self.part as usize];
        let source = part.parser.get_ref();
        let row = Row {
            place,
            is_utf8: cells.is_ok(),
            has_line_break: source.progress == Progress::Content,
            has_open_quote: source.progress == Progress::End,
            cells: cells
                .unwrap_or_else(|error| error.into_byte_record().iter().map(decode).collect()),
            columns: Arc::clone(&part.columns),
        };
        if !self.is_inspected {
            if row.has_joined_rows(source.delimiter) {
                self.warnings.add(&row, "joined_rows", "");
            }
            part.inspect(&row);
        }
        Ok(Some(row))
    }

    /// Returns the record that was read last. A large one takes the buffer with it.
    fn take_record(&mut self) -> ByteRecord {
        let bytes = self.buffer.as_slice().len();
        if bytes > MAX_COPIED_BYTES {
            let empty = ByteRecord::with_capacity(FIRST_ROW_BYTES, 0);
            return mem::replace(&mut self.buffer, empty);
        }
        let mut copy = ByteRecord::with_capacity(bytes, self.buffer.len());
        copy.extend(&self.buffer);
        copy
    }

    /// Takes the buffer back from a large row.
    pub(super) fn reuse(&mut self, cells: StringRecord) {
        self.buffer = cells.into_byte_record();
    }

    /// Returns the place of the row that will be read next.
    pub(super) fn next_place(&self) -> Place {
        let offset = self.parts[self.part as usize].parser.position().byte();
        Place(self.row + 1, offset, self.part)
    }

    pub(super) fn seek(&mut self, Place(row, offset, part): Place) -> Result<(), ShopFileError> {
        let mut position = Position::new();
        position.set_byte(offset);
        self.parts[part as usize]
            .parser
            .seek(position)
            .map_err(io::Error::from)?;
        self.part = part;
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
    pub has_line_break: bool,
    /// Whether the file ends inside the quotes of the last cell.
    pub has_open_quote: bool,
    pub columns: Arc<Columns>,
}

impl Row {
    /// Whether the lines of a cell fit the columns, as they do when two stray quotes have enclosed
    /// the rows between them.
    fn has_joined_rows(&self, delimiter: u8) -> bool {
        let last_column = self.columns.headers.len() - 1;
        let delimiters = |line: &str| line.matches(char::from(delimiter)).count();
        self.cells.iter().enumerate().any(|(at, cell)| {
            let mut lines = cell.split(['\r', '\n']);
            let Some((first, last)) = lines.next().zip(lines.next_back()) else {
                return false;
            };
            at + delimiters(first) == last_column
                && delimiters(last) >= at
                && lines.all(|line| line.is_empty() || delimiters(line) == last_column)
        })
    }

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
        flag(self.text(field))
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

    /// Lists the numbers in the headers of [`Row::options`], and whether each has a column for its
    /// name.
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
