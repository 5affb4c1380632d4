//! Queries for lists, and their bounds.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use crate::model::{Status, normalize_sku};
use crate::sql::json;
use crate::{Catalog, CatalogError};

/// Largest number of items on a page, and of values in a filter.
pub const MAX_LIMIT: u32 = 200;
/// Size after which a page of variants ends, in bytes of JSON. A page contains at least one item.
pub const MAX_PAGE_BYTES: usize = 1_000_000;
/// The same for a page of products. It counts whole products, of which a list usually shows only a
/// small part.
pub const MAX_LIST_BYTES: usize = 8_000_000;
/// Default number of items on a page.
pub const DEFAULT_LIMIT: u32 = 50;
/// Largest length of a sort key, in characters. Products with equal sort keys are ordered by age.
const MAX_SORT_KEY: usize = 100;

/// Sort order of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Sort {
    /// By name, ignoring case and accents.
    #[serde(rename = "name")]
    Name,
    /// By name, descending.
    #[serde(rename = "-name")]
    NameDescending,
    /// Newest products first.
    #[default]
    #[serde(rename = "newest")]
    Newest,
    /// Most viewed products of the last 30 days first.
    #[serde(rename = "popular")]
    Popular,
}

impl Sort {
    /// All sort orders.
    pub const ALL: [Self; 4] = [
        Self::Name,
        Self::NameDescending,
        Self::Newest,
        Self::Popular,
    ];
}

/// Filters, sort order and page of a list of products. The values of one filter are alternatives,
/// and an empty filter accepts everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ListQuery {
    /// At most 200 ids.
    pub ids: Vec<Uuid>,
    /// At most 200 current slugs.
    pub slugs: Vec<String>,
    /// At most 200 SKUs, each of which matches the product of its variant.
    pub skus: Vec<String>,
    /// Keys or slugs of at most 20 categories. Each matches the products that have it or one of its
    /// descendants among their categories.
    pub categories: Vec<String>,
    /// Accepted statuses.
    pub statuses: Vec<Status>,
    /// Whether only [public](crate::Product::is_public) products are listed. A SKU then matches
    /// only if its variant is enabled.
    pub public_only: bool,
    /// Sort order. The default is the newest products first.
    pub sort: Option<Sort>,
    /// Number of products on the page, 1 to [`MAX_LIMIT`]. The default is [`DEFAULT_LIMIT`].
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// Filters and page of a list of variants. The values of one filter are alternatives, and an empty
/// filter accepts everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VariantQuery {
    /// At most 200 SKUs.
    pub skus: Vec<String>,
    /// At most 200 barcodes.
    pub barcodes: Vec<String>,
    /// Whether only the enabled variants of active products are listed.
    pub public_only: bool,
    /// Number of variants on the page, 1 to [`MAX_LIMIT`]. The default is [`DEFAULT_LIMIT`].
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// A page of a list.
#[derive(Clone, Debug, PartialEq)]
pub struct Page<T> {
    /// Items in order.
    pub items: Vec<T>,
    /// Cursor for the next page; `None` on the last page.
    pub next_cursor: Option<String>,
}

impl Catalog {
    /// Reads the position in a cursor, if there is one.
    pub(crate) fn read_cursor<T: DeserializeOwned>(
        &self,
        fingerprint: &[u8; 16],
        cursor: Option<&str>,
    ) -> Result<Option<T>, CatalogError> {
        let read = |text| {
            self.cursors
                .read(fingerprint, text)
                .ok_or(CatalogError::InvalidCursor)
        };
        cursor.map(read).transpose()
    }
}

/// Hashes everything that selects and orders the items of a list. A cursor is valid only for the
/// same hash.
pub(crate) fn fingerprint(filters: &impl Serialize) -> [u8; 16] {
    let mut fingerprint = [0; 16];
    fingerprint.copy_from_slice(&blake3::hash(json(filters).as_bytes()).as_bytes()[..16]);
    fingerprint
}

pub(crate) fn normalized(skus: &[String]) -> Vec<String> {
    skus.iter().cloned().map(normalize_sku).collect()
}

/// Checks the number of values in a filter.
pub(crate) fn check_count(filter: &str, count: usize) -> Result<(), CatalogError> {
    if count <= MAX_LIMIT as usize {
        return Ok(());
    }
    let message = format!("`{filter}` can have at most {MAX_LIMIT} values");
    Err(CatalogError::InvalidQuery(message))
}

/// Returns the number of items on a page.
pub(crate) fn check_limit(limit: Option<u32>) -> Result<u32, CatalogError> {
    match limit.unwrap_or(DEFAULT_LIMIT) {
        limit @ 1..=MAX_LIMIT => Ok(limit),
        _ => Err(CatalogError::InvalidQuery(
            "limit must be from 1 to 200".to_owned(),
        )),
    }
}

/// Returns the key for sorting by name, without case and accents.
///
/// It must not change: the database and the cursors of clients contain such keys.
pub fn sort_key(name: &str) -> String {
    if name.is_ascii() {
        return name[..name.len().min(MAX_SORT_KEY)].to_ascii_lowercase();
    }
    // The decomposition of some lower-case letters contains upper-case letters, for example of `İ`.
    let lower = name.to_lowercase();
    let letters = lower.nfkd().filter(|c| !is_combining_mark(*c));
    letters
        .flat_map(char::to_lowercase)
        .take(MAX_SORT_KEY)
        .collect()
}
