//! Product exports of Shopify and WooCommerce, and our own CSV, as merge patches of products.

mod columns;
mod edit;
mod identity;
mod index;
mod inventory;
mod prices;
mod product;
mod sheet;
mod table;
mod values;
mod variant;

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::io::{self, Read, Seek};

use serde::{Deserialize, Serialize};
use serde_json::json;
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use self::edit::{Cells, Match};
pub(crate) use self::edit::{ORIGINAL_SKU, SHARES_STOCK};
use self::identity::Identity;
pub(crate) use self::identity::{Claim, OptionValues, Role, have_same_values};
pub(crate) use self::index::Claims;
use self::index::{Entry, Index};
pub use self::inventory::{Inventory, InventoryLevel, InventoryRow};
pub(crate) use self::prices::{Pricing, has_ended};
pub(crate) use self::product::SHOP_ID;
use self::product::{Mapper, Product};
pub(crate) use self::sheet::{RowContext, SheetRow};
pub use self::sheet::{Sheet, SheetColumns};
use self::table::{Row, Table};
use crate::model::currency;
use crate::{BadLine, StatedStock};

/// Number of bytes at the start of a file that [`detect`] needs.
pub const DETECT_BYTES: usize = 64 * 1024;
/// Largest number of variants in a [`ShopProduct`].
const MAX_PART: usize = 128;
/// Largest number of images of a product that are read: the limit of Shopify.
const MAX_GALLERY: usize = 250;
/// Lines `kind: message` for the warnings about a file, and for those that depend on the stored products.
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

/// A product of the shop. One with more than 128 variants comes in several consecutive parts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShopProduct {
    /// At most 128 variants.
    pub variants: Vec<Variant>,
    /// Rows that cannot be imported.
    pub bad_rows: Vec<BadLine>,
}

/// A variant, which becomes a product of the catalog through [`Variant::edit`].
#[derive(Clone, Debug, PartialEq)]
pub struct Variant {
    /// Row as a spreadsheet numbers it: the header is row 1.
    pub line: u64,
    /// Valid and normalized SKU. Several rows can have the same one, until an import has compared them with the stored products.
    pub sku: String,
    /// Available units, which are negative if more were sold than there are; `None` if the file does not say.
    pub quantity: Option<i64>,
    /// Whether the variant is sold on backorder; `None` if the file does not say.
    pub backorders: Option<bool>,
    /// The stock of its parent, if the variant shares that and has none of its own.
    pub pool: Option<StatedStock>,
    /// Images in their order, each URL once.
    pub images: Vec<ImageLink>,
    /// The parts of `images` that the file can state.
    pub image_columns: ImageColumns,
    /// JSON Merge Patch of the fields that do not depend on the stored product.
    pub(crate) patch: serde_json::Value,
    /// Values for a new product if `patch` lacks them.
    pub(crate) defaults: serde_json::Value,
    cells: Cells,
    pub(crate) identity: Identity,
    pub(crate) matched: Match,
}

/// The columns that make up the images of a variant. Those that a file lacks must not change the stored images.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct ImageColumns {
    /// Whether the file has the images of the product.
    pub has_gallery: bool,
    /// Whether it has the image of the variant, which comes first. The only variant of a product needs none.
    pub has_own: bool,
    /// Whether it gives the order of the images.
    pub has_order: bool,
    /// Whether it has alternative texts.
    pub has_alt: bool,
    /// Whether a URL was invalid, which may have been meant for a stored image.
    pub has_invalid: bool,
}

/// An image on the server of the shop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ImageLink {
    /// URL with the scheme `http` or `https`.
    pub url: String,
    /// Alternative text of at most 1,000 characters; can be empty.
    pub alt: String,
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

/// Recognizes a file by its first [`DETECT_BYTES`]. Returns `None` if it is not CSV, so that it can be read as NDJSON.
///
/// # Errors
/// [`ShopFileError::Invalid`] for a spreadsheet, an archive, or CSV that is not a product export.
pub fn detect(start: &[u8]) -> Result<Option<Format>, ShopFileError> {
    Ok(table::header(start)?.map(|header| header.columns.format))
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

    pub(crate) fn add_all(&mut self, line: u64, found: Vec<(&'static str, String)>) {
        for (kind, example) in found {
            self.add_line(line, kind, &example);
        }
    }

    /// Adds the warnings of other rows. The example is the earlier one, because batches end in any order.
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

/// Iterator over the products of a file. It blocks, and it ends after an error.
///
/// It holds an index with a fixed size for each row, of which a file has at most 2,000,000, and a few rows of at most 16 MiB. Only a
/// file in UTF-16, of at most 64 MiB, is held as a whole.
pub struct Reader<R> {
    table: Table<R>,
    mapper: Mapper,
    product: Option<Product>,
    report: Report,
}

impl<R: Read + Seek> Reader<R> {
    /// Reads the whole input once from its start, so an unreadable file fails before its first product. The input needs no buffer.
    pub fn open(input: R, options: &Options) -> Result<Self, ShopFileError> {
        let currency = options.currency.to_uppercase();
        if !currency::is_known(&currency) {
            return Err(ShopFileError::Currency(options.currency.clone()));
        }
        let mut table = Table::open(input)?;
        let mut warnings = Warnings::default();
        let other = match table.columns.format {
            Format::Shopify | Format::WooCommerce => None,
            Format::ShopifyInventory => {
                Some("the file is an inventory export, which has no products")
            }
            Format::Stanchion => Some(
                "the file is in Stanchion's CSV format, not an export from another shop system",
            ),
        };
        if let Some(reason) = other {
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        let index = Index::read(&mut table, &mut warnings)?;
        let columns = table.columns.clone();
        if let Some((at, first)) = columns.guessed.zip(index.entries.front()) {
            warnings.add(
                &table.row_at(first.place)?,
                "columns_by_position",
                &columns.headers[at],
            );
        }
        let ignored =
            (0..index.filled.len()).filter(|at| index.filled[*at] && !columns.is_used(*at));
        let report = Report {
            format: columns.format,
            products: 0,
            variants: 0,
            images: 0,
            warnings: Vec::new(),
            ignored_columns: ignored
                .map(|at| values::one_line(&columns.headers[at]))
                .collect(),
        };
        let mapper = Mapper {
            index,
            warnings,
            currency,
            now: options.now,
            slugs: HashSet::new(),
            has_invalid_image: false,
        };
        Ok(Self {
            table,
            mapper,
            product: None,
            report,
        })
    }

    /// Number of rows of the file, without the header.
    pub fn rows(&self) -> u64 {
        self.mapper.index.rows
    }

    /// Returns the SKUs that can move to another slug. Call it before the first product is read.
    pub(crate) fn claims(&self) -> Claims {
        self.mapper.index.claims(self.report.format)
    }

    /// Reports on the products that were read so far.
    pub fn report(&self) -> Report {
        Report {
            warnings: self.mapper.warnings.to_vec(),
            ..self.report.clone()
        }
    }

    /// Reads the fields and images that the variants of the next product share.
    fn start(&mut self, first: Entry) -> Result<Product, ShopFileError> {
        let mapper = &mut self.mapper;
        let length = mapper
            .index
            .entries
            .partition_point(|entry| entry.group == first.group);
        let mut variants: VecDeque<Entry> = mapper.index.entries.drain(..length).collect();
        let found = variants.iter().find(|entry| entry.is_head).copied();
        let entry = found.unwrap_or(first);
        let head = self.table.row_at(entry.place)?;
        let has_variants = variants.iter().any(|entry| entry.is_variant);
        let role = product::role(&head, entry.is_head, has_variants);
        let is_orphan = role == Role::Orphan;
        let mut gallery = Vec::new();
        mapper.has_invalid_image = false;
        if head.is_shopify() {
            let mut images = Vec::new();
            for entry in &variants {
                let row = self.table.row_at(entry.place)?;
                let position = row.text("position").parse().unwrap_or(u32::MAX);
                images.extend(
                    mapper
                        .images(&row)
                        .into_iter()
                        .map(|image| (position, image)),
                );
                images.truncate(MAX_GALLERY);
            }
            images.sort_by_key(|entry| entry.0);
            gallery.extend(images.into_iter().map(|entry| entry.1));
        } else if !is_orphan {
            gallery = mapper.images(&head);
        }
        variants.retain(|entry| entry.is_variant);
        if variants.is_empty() {
            variants.push_back(entry);
        }
        let slug = mapper.slug(&head);
        let is_shared = head.is("variable") && variants.iter().any(|variant| !variant.has_quantity);
        let pool = is_shared.then(|| mapper.pool(&head, &slug.text)).flatten();
        let mut patch = json!({});
        let mut cells = Cells::default();
        if !is_orphan {
            mapper.shared(&head, &mut patch, &mut cells);
        }
        Ok(Product {
            head,
            role,
            slug,
            patch,
            cells,
            gallery,
            variants,
            count: 0,
            pool,
            seen: HashSet::new(),
        })
    }

    fn read(&mut self) -> Result<Option<ShopProduct>, ShopFileError> {
        let mut part = ShopProduct::default();
        if let Some((row, reason)) = self.mapper.index.damaged.pop_front() {
            part.bad_rows.push(index::bad_row(row, reason));
            return Ok(Some(part));
        }
        let mut product = match (self.product.take(), self.mapper.index.entries.front()) {
            (Some(product), _) => product,
            (None, Some(first)) => self.start(*first)?,
            (None, None) => return Ok(None),
        };
        for _ in 0..MAX_PART {
            let Some(entry) = product.variants.pop_front() else {
                break;
            };
            let row = self.table.row_at(entry.place)?;
            match self.mapper.variant(&mut product, &row) {
                Ok(variant) => {
                    let urls = variant.images.iter().map(|image| index::hash(&image.url));
                    self.report.images +=
                        urls.filter(|hash| product.seen.insert(*hash)).count() as u64;
                    self.report.products += u64::from(product.count == 1);
                    self.report.variants += 1;
                    part.variants.push(variant);
                }
                Err(bad) => part.bad_rows.push(bad),
            }
        }
        self.product = Some(product).filter(|product| !product.variants.is_empty());
        Ok(Some(part))
    }
}

impl<R: Read + Seek> Iterator for Reader<R> {
    type Item = Result<ShopProduct, ShopFileError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read()
            .inspect_err(|_| self.mapper.index.entries.clear())
            .transpose()
    }
}
