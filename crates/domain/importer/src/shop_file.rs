//! CSV files: the product exports of Shopify and WooCommerce, Shopify's inventory export, and our
//! own format.

mod columns;
mod draft;
mod edit;
mod index;
mod inventory;
mod large_descriptions;
mod mapping;
mod markets;
mod matching;
mod plain;
mod planning;
mod prices;
mod product;
mod reader;
mod sheet;
mod table;
mod unread;
mod values;
mod variant;

use std::collections::BTreeMap;
use std::io;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

pub use self::draft::ShopProduct;
pub(crate) use self::edit::mark_withdrawn;
pub use self::inventory::{
    ExportedQuantity, Inventory, InventoryLevel, InventoryRow, match_inventory,
};
pub use self::mapping::{Column, MappedColumn, Mapping};
pub use self::plain::{read_plain_rows, write_plain_row};
pub(crate) use self::prices::has_ended;
pub use self::reader::Reader;
pub use self::sheet::cells::{protect as protect_cell, write_amount};
pub use self::sheet::{Sheet, SheetColumns, SheetStock, line as write_row};
use self::table::Row;

/// The start of our CSV files. Without it, Excel reads them in the legacy encoding of the computer.
pub const BYTE_ORDER_MARK: &str = "\u{FEFF}";
/// Number of bytes at the start of a file that [`detect`] needs.
pub const DETECT_BYTES: usize = 64 * 1024;
/// Largest number of images of a product that are read: the limit of Shopify.
const MAX_GALLERY: usize = 250;
/// Lines `kind: message` for the warnings about a file, and for those that depend on the stored
/// products.
const MESSAGES: [&str; 2] = [
    include_str!("shop_file/warnings.txt"),
    include_str!("import/warnings.txt"),
];

/// Shop system that wrote a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ShopFileFormat)]
pub enum Format {
    /// Product CSV of Shopify, with old or new headers.
    Shopify,
    /// Product CSV of WooCommerce.
    WooCommerce,
    /// Inventory CSV of Shopify, which [`Inventory`] reads.
    #[serde(rename = "shopify_inventory")]
    ShopifyInventory,
    /// Our own CSV, which [`Sheet`] reads.
    Stanchion,
}

impl FromStr for Format {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        serde_json::from_value(name.into()).or(Err(
            "the format must be `stanchion`, `shopify`, `shopify_inventory` or `woocommerce`",
        ))
    }
}

/// Reason why a whole file cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ShopFileError {
    /// The currency is not an active code of ISO 4217.
    #[error("`{0}` is not an active ISO 4217 code, such as EUR or USD")]
    Currency(String),
    /// The file is not a product export, or it is damaged. Contains the reason and the next step.
    #[error("{0}")]
    Invalid(String),
    /// The columns cannot be read safely without another [`Mapping`].
    #[error("{reason}")]
    Columns {
        /// The reason and the next step.
        reason: String,
        /// The file's columns, with proposals.
        columns: Vec<Column>,
    },
    /// The input failed.
    #[error("cannot read the file: {0}")]
    Io(#[from] io::Error),
}

/// Facts that a file does not contain.
#[derive(Clone, Debug)]
pub struct Options {
    /// Currency of all prices.
    pub currency: String,
    /// Current time, which decides whether a sale is scheduled, running or over.
    pub now: Timestamp,
}

/// Findings about a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ShopFileReport)]
pub struct Report {
    /// Shop system that wrote the file.
    pub format: Format,
    /// Number of products with at least one variant.
    pub products: u64,
    /// Number of variants.
    pub variants: u64,
    /// Number of images. An image that the variants of a product share counts once.
    pub images: u64,
    /// Number of the first row of each file. Rows are numbered through all files of an import.
    pub first_rows: Vec<u32>,
    /// All columns.
    pub columns: Vec<Column>,
    /// Headers of the metafields that have values and were imported as private attributes. Map them
    /// to show them to shoppers.
    pub private_columns: Vec<String>,
    /// Values that were changed or dropped, by kind.
    pub warnings: Vec<Warning>,
    /// Headers of the columns that have values and are not imported.
    pub ignored_columns: Vec<String>,
}

/// All warnings of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ShopFileWarning)]
pub struct Warning {
    /// Stable name of the kind.
    #[schema(example = "invalid_barcode")]
    pub kind: String,
    /// Explanation, as a sentence.
    pub message: String,
    /// Number of occurrences.
    pub count: u64,
    /// Number of an affected row.
    pub line: u64,
    /// The value in that row, shortened. Never the value of a private column.
    pub example: String,
}

impl Warning {
    /// Creates one occurrence of a kind, with the message from the `warnings.txt` files.
    pub fn new(kind: &str, line: u64, example: &str) -> Self {
        let mut messages = MESSAGES.into_iter().flat_map(str::lines);
        let message = messages.find_map(|line| line.strip_prefix(kind)?.strip_prefix(": "));
        Self {
            kind: kind.to_owned(),
            message: message.unwrap_or(kind).to_owned(),
            count: 1,
            line,
            example: values::one_line(example),
        }
    }
}

/// Recognizes a file by its first [`DETECT_BYTES`]. Returns `None` if it is not CSV, so that it can
/// be read as NDJSON.
///
/// # Errors
/// [`ShopFileError::Invalid`] for a spreadsheet or an archive, and [`ShopFileError::Columns`] for
/// CSV that fits no format.
pub fn detect(start: &[u8], mapping: &Mapping) -> Result<Option<Format>, ShopFileError> {
    Ok(table::header(start, Some(mapping))?.map(|header| header.columns.format))
}

/// Warnings by kind.
#[derive(Default)]
pub(crate) struct Warnings(BTreeMap<&'static str, Warning>);

impl Warnings {
    fn add(&mut self, row: &Row, kind: &'static str, example: &str) {
        self.add_line(row.place.0.into(), kind, values::clip(example, 80));
    }

    pub(crate) fn add_line(&mut self, line: u64, kind: &'static str, example: &str) {
        self.0
            .entry(kind)
            .and_modify(|warning| warning.count += 1)
            .or_insert_with(|| Warning::new(kind, line, example));
    }

    /// Replaces the example of a kind, if it has occurred.
    fn set_example(&mut self, kind: &'static str, example: &str) {
        if let Some(warning) = self.0.get_mut(kind) {
            warning.example = values::one_line(example);
        }
    }

    /// Adds the warnings of other rows. The example is the earlier one, because batches end in any
    /// order.
    pub(crate) fn merge(&mut self, other: Self) {
        for (kind, mut warning) in other.0 {
            if let Some(known) = self.0.remove(kind) {
                let count = known.count + warning.count;
                warning = std::cmp::min_by_key(known, warning, |warning| warning.line);
                warning.count = count;
            }
            self.0.insert(kind, warning);
        }
    }

    pub(crate) fn to_vec(&self) -> Vec<Warning> {
        self.0.values().cloned().collect()
    }
}
