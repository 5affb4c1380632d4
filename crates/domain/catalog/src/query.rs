use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use crate::CatalogError;
use crate::model::{Product, Status};

/// Largest number of products on a page.
pub const MAX_LIMIT: u32 = 200;
/// Size after which a page ends, in bytes of JSON. A page contains at least one product.
pub const MAX_PAGE_BYTES: usize = 1_000_000;
/// Default number of products on a page.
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
    /// By the price that a shopper pays.
    #[serde(rename = "price")]
    Price,
    /// By price, descending.
    #[serde(rename = "-price")]
    PriceDescending,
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
    pub const ALL: [Self; 6] = [
        Self::Name,
        Self::NameDescending,
        Self::Price,
        Self::PriceDescending,
        Self::Newest,
        Self::Popular,
    ];

    /// Condition that selects the lines of this order in the SQL files.
    pub(crate) fn feature(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::NameDescending => "-name",
            Self::Price => "price",
            Self::PriceDescending => "-price",
            Self::Newest => "newest",
            Self::Popular => "popular",
        }
    }
}

/// Filters, sort order and page of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ListQuery {
    /// Exact SKU of the product.
    pub sku: Option<String>,
    /// Name or slug of a category. It includes its descendants, and products that have one of them among their collections.
    pub category: Option<String>,
    /// Accepted statuses; empty for all.
    pub statuses: Vec<Status>,
    /// Sort order. The default is the newest products first.
    pub sort: Option<Sort>,
    /// Number of products on the page, 1 to [`MAX_LIMIT`]. The default is [`DEFAULT_LIMIT`].
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// A page of a list.
#[derive(Clone, Debug, PartialEq)]
pub struct Page {
    /// Products in order.
    pub items: Vec<Product>,
    /// Cursor for the next page; `None` on the last page.
    pub next_cursor: Option<String>,
}

/// Limit for the total size of products that are read together.
pub(crate) struct SizeLimit {
    left: usize,
}

impl SizeLimit {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self { left: max_bytes }
    }

    /// Counts a product. Returns whether the limit was already reached before it.
    pub(crate) fn is_reached_before(&mut self, product: &Product) -> bool {
        let is_reached = self.left == 0;
        self.left = self.left.saturating_sub(product.json_bytes());
        is_reached
    }

    /// Collects items up to the first one after the limit. The other items are not read.
    pub(crate) fn collect<T>(
        mut self,
        items: impl Iterator<Item = Result<T, CatalogError>>,
        product: impl Fn(&T) -> Option<&Product>,
    ) -> Result<Vec<T>, CatalogError> {
        let mut collected = Vec::new();
        for item in items {
            let item = item?;
            let is_last = product(&item).is_some_and(|product| self.is_reached_before(product));
            collected.push(item);
            if is_last {
                break;
            }
        }
        Ok(collected)
    }
}

/// A valid [`ListQuery`] for a database.
#[derive(Clone, Debug)]
pub struct CheckedQuery {
    /// Exact SKU of the product.
    pub sku: Option<String>,
    /// Name of a category. It includes its descendants, and products that have one of them among their collections.
    pub category: Option<String>,
    /// Accepted statuses, at least one, without duplicates.
    pub statuses: Vec<Status>,
    /// Sort order.
    pub sort: Sort,
    /// Number of products on the page.
    pub limit: u32,
}

impl ListQuery {
    pub(crate) fn check(&self) -> Result<CheckedQuery, CatalogError> {
        let limit = check_limit(self.limit)?;
        let accepts = |status: &Status| self.statuses.is_empty() || self.statuses.contains(status);
        Ok(CheckedQuery {
            sku: self.sku.clone().map(crate::normalize_sku),
            category: self.category.clone(),
            statuses: Status::ALL.into_iter().filter(accepts).collect(),
            sort: self.sort.unwrap_or_default(),
            limit,
        })
    }

    /// Hash of everything that selects and orders the products. A cursor is valid only for the same hash.
    pub(crate) fn fingerprint(&self, sort: Sort) -> [u8; 16] {
        let Self {
            sku,
            category,
            statuses,
            sort: _,
            limit: _,
            cursor: _,
        } = self;
        let filters = serde_json::to_vec(&(sku, category, statuses, sort));
        let filters = filters.expect("strings and names can be written as JSON");
        let mut fingerprint = [0; 16];
        fingerprint.copy_from_slice(&blake3::hash(&filters).as_bytes()[..16]);
        fingerprint
    }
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
/// It must not change: servers of all releases compute it for cursors, and compare it with stored keys.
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
