//! Our own CSV, with one row for each product, for editing in a spreadsheet.
//!
//! A cell has no type, so `42` could be a number or a text, and a spreadsheet writes `19.90` back as `19.9`. An import therefore compares
//! each cell with the one that an export would write, and changes only the fields whose cells differ.

mod cells;
mod row;

use std::collections::{BTreeMap, HashSet};
use std::io::{Read, Seek};

use serde_json::{Value, json};

pub(crate) use self::row::{RowContext, SheetRow};
use super::index::bad_row;
use super::table::Table;
use super::{Format, Report, ShopFileError};
use crate::model::currency;
use crate::{BadLine, Product};

/// The columns in the order of an export. Those of the attributes follow.
const FIXED: [&str; 25] = [
    "id",
    "version",
    "sku",
    "name",
    "status",
    "regular_price",
    "sale_price",
    "sale_starts_at",
    "sale_ends_at",
    "cost",
    "currency",
    "exported_quantity",
    "quantity",
    "track_stock",
    "category",
    "collections",
    "slug",
    "options",
    "position",
    "barcode",
    "weight_grams",
    "description",
    "description_html",
    "seo_title",
    "seo_description",
];
/// The columns that only an export with private fields has. Other exports leave out sales that are not in effect, and without the date
/// columns, an import does not take that for their removal.
const PRIVATE: [&str; 3] = ["sale_starts_at", "sale_ends_at", "cost"];
/// Another header for `regular_price`, which price lists often have.
const PRICE: &str = "price";
/// The prefix of the columns of each field with attributes.
const ATTRIBUTES: [(&str, &str); 2] = [
    ("attribute:", "attributes"),
    ("private:", "private_attributes"),
];
/// Largest number of attributes that get a column.
const MAX_ATTRIBUTE_COLUMNS: usize = 500;
/// Largest number of attribute names that an export counts.
const MAX_NAMES: usize = 100_000;

/// Returns the usual spelling of a header; `None` if it is not one of ours. The name of an attribute keeps its case.
fn column(header: &str) -> Option<String> {
    let Some((prefix, name)) = header.split_once(':') else {
        return Some(header.to_lowercase())
            .filter(|name| name == PRICE || FIXED.contains(&&**name));
    };
    let prefix = format!("{}:", prefix.to_lowercase());
    ATTRIBUTES
        .iter()
        .any(|attribute| attribute.0 == prefix)
        .then(|| prefix + name.trim())
}

pub(super) fn is_column(header: &str) -> bool {
    column(header).is_some()
}

/// Whether the headers identify a product and have a further column of ours.
pub(super) fn is_header(headers: &[String]) -> bool {
    let columns: Vec<_> = headers.iter().filter_map(|header| column(header)).collect();
    columns.len() > 1
        && columns
            .iter()
            .any(|column| column == "sku" || column == "id")
}

/// Returns the field and the name of the attribute in a column.
fn attribute(column: &str) -> Option<(&'static str, &str)> {
    ATTRIBUTES
        .iter()
        .find_map(|(prefix, field)| Some((*field, column.strip_prefix(prefix)?)))
}

/// Returns the value of a column in the JSON of a product with its private fields.
fn value<'a>(document: &'a Value, column: &str) -> &'a Value {
    match (column, attribute(column)) {
        (_, Some((field, name))) => &document[field][name],
        ("currency", _) => &document["price"]["currency"],
        ("sale_price" | "sale_starts_at" | "sale_ends_at", _) => {
            &document["sale"][column.trim_start_matches("sale_")]
        }
        _ => &document[column],
    }
}

/// The columns of an export.
#[derive(Clone, Debug)]
pub struct SheetColumns {
    has_private: bool,
    has_quantity: bool,
    /// Number of products with each attribute, by its column.
    attributes: BTreeMap<String, usize>,
}

impl SheetColumns {
    /// Creates the fixed columns.
    pub fn new(has_private: bool, has_quantity: bool) -> Self {
        Self {
            has_private,
            has_quantity,
            attributes: BTreeMap::new(),
        }
    }

    /// Adds columns for the attributes of a product.
    pub fn add(&mut self, product: &Product) {
        let private = product
            .private_attributes
            .reveal()
            .filter(|_| self.has_private);
        for (attributes, (prefix, _)) in [Some(&product.attributes), private]
            .into_iter()
            .zip(ATTRIBUTES)
        {
            for (name, _) in attributes
                .and_then(|json| json.parse().ok())
                .unwrap_or_default()
                .iter()
            {
                let column = format!("{prefix}{name}");
                if self.attributes.len() < MAX_NAMES || self.attributes.contains_key(&column) {
                    *self.attributes.entry(column).or_default() += 1;
                }
            }
        }
    }

    /// Keeps the columns of the 500 most common attributes, and returns the line with the headers.
    pub fn finish(&mut self) -> Vec<u8> {
        let mut all: Vec<_> = std::mem::take(&mut self.attributes).into_iter().collect();
        all.sort_by_key(|(_, products)| std::cmp::Reverse(*products));
        self.attributes = all.into_iter().take(MAX_ATTRIBUTE_COLUMNS).collect();
        line(self.names())
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        let fixed = FIXED
            .into_iter()
            .filter(|name| self.has_quantity || !name.ends_with("quantity"))
            .filter(|name| self.has_private || !PRIVATE.contains(name));
        fixed.chain(self.attributes.keys().map(String::as_str))
    }

    /// Returns the line of a product. `on_hand` is `None` if one number cannot describe its stock.
    ///
    /// The column `quantity` stays empty, so that an import sets only the quantities that the merchant has entered.
    pub fn line(&self, product: &Product, on_hand: Option<i64>) -> Vec<u8> {
        let document = if self.has_private {
            json!(product.with_private_fields())
        } else {
            json!(product)
        };
        line(
            self.names()
                .map(|column| match (column, value(&document, column)) {
                    ("exported_quantity", _) => {
                        on_hand.map(|units| units.to_string()).unwrap_or_default()
                    }
                    ("id", _) => product.id.to_string(),
                    ("regular_price" | "sale_price" | "cost", amount) => {
                        let decimals = currency::decimals(&product.price.currency);
                        amount
                            .as_i64()
                            .map(|amount| cells::write_amount(amount, decimals))
                            .unwrap_or_default()
                    }
                    ("sale_starts_at" | "sale_ends_at", time) => {
                        cells::protect(cells::text(time).replace(".000000Z", "Z"))
                    }
                    ("track_stock", _) => if product.track_stock { "yes" } else { "no" }.to_owned(),
                    (_, value) => cells::protect(cells::text(value)),
                }),
        )
    }
}

fn line(cells: impl Iterator<Item = impl AsRef<[u8]>>) -> Vec<u8> {
    let mut writer = csv::WriterBuilder::new()
        .terminator(csv::Terminator::CRLF)
        .from_writer(Vec::new());
    let _memory_takes_everything = writer.write_record(cells);
    writer.into_inner().unwrap_or_default()
}

/// A row with its number, unless its cells do not fit the header.
type NumberedRow = Result<(u64, SheetRow), BadLine>;

/// The rows of a file. It blocks, and it holds one row at a time.
pub struct Sheet<R> {
    table: Table<R>,
    columns: Vec<Option<String>>,
    rows: u64,
}

impl<R: Read + Seek> Sheet<R> {
    /// Reads the whole input once from its start, so an unreadable file fails before its first row.
    pub fn open(input: R) -> Result<Self, ShopFileError> {
        let mut table = Table::open(input)?;
        let columns: Vec<_> = table
            .columns
            .headers
            .iter()
            .map(|header| column(header))
            .collect();
        let mut seen = HashSet::new();
        if let Some(twice) = columns
            .iter()
            .flatten()
            .find(|column| !seen.insert(*column))
        {
            return Err(ShopFileError::Invalid(format!(
                "the file has the column `{twice}` twice: remove one"
            )));
        }
        let has = |name: &str| seen.iter().any(|column| *column == name);
        if has(PRICE) && has("regular_price") {
            let reason =
                "the columns `price` and `regular_price` both set the regular price: remove one";
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        // The export starts with a byte order mark, which becomes letters in front of the first header if it is read in another encoding.
        let first = table.columns.headers.first().map_or("", String::as_str);
        if columns.first() == Some(&None)
            && is_column(first.trim_start_matches(|c: char| !c.is_ascii() || c == '?'))
        {
            let reason = "the spreadsheet has garbled the letters of this file: open the export again, and choose UTF-8";
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        let start = table.next_place();
        while table.next_row()?.is_some() {}
        table.seek(start)?;
        Ok(Self {
            table,
            columns,
            rows: 0,
        })
    }

    /// Reads the next row that is not empty.
    pub(crate) fn next_row(&mut self) -> Result<Option<NumberedRow>, ShopFileError> {
        while let Some(row) = self.table.next_row()? {
            if row.cells.as_slice().trim().is_empty() {
                continue;
            }
            // A missing cell must not count as an empty one, which would clear its field.
            let has_more = row
                .cells
                .iter()
                .skip(self.columns.len())
                .any(|cell| !cell.trim().is_empty());
            if has_more || row.cells.len() < self.columns.len() {
                return Ok(Some(Err(bad_row(
                    row.place.0,
                    "it has more or fewer cells than the header: check its quotes",
                ))));
            }
            self.rows += 1;
            let cells = self.columns.iter().zip(&row.cells);
            let cells =
                cells.filter_map(|(column, cell)| Some((column.clone()?, cells::read(cell))));
            return Ok(Some(Ok((
                row.place.0.into(),
                SheetRow::new(cells.collect()),
            ))));
        }
        Ok(None)
    }

    pub(crate) fn report(&self) -> Report {
        let headers = self.table.columns.headers.iter().zip(&self.columns);
        let ignored = headers.filter(|(header, column)| column.is_none() && !header.is_empty());
        Report {
            format: Format::Stanchion,
            products: 0,
            variants: self.rows,
            images: 0,
            warnings: Vec::new(),
            ignored_columns: ignored
                .map(|(header, _)| super::values::one_line(header))
                .collect(),
        }
    }
}
