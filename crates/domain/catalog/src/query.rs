use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::CatalogError;
use crate::model::{ATTRIBUTE_NAME_RULE, Product, Scalar, Status, is_attribute_name};
use crate::terms::{Language, RULES, Search};

/// Largest number of products on a page.
pub const MAX_LIMIT: u32 = 200;
/// Size after which a page ends, in bytes of JSON. A page contains at least one product.
pub const MAX_PAGE_BYTES: usize = 1_000_000;
/// Default number of products on a page.
pub const DEFAULT_LIMIT: u32 = 50;
/// Largest number of attribute filters in a query.
const MAX_FILTERS: usize = 8;

/// Sort order of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Sort {
    /// By name, ignoring case and accents.
    #[serde(rename = "name")]
    Name,
    /// By name, descending.
    #[serde(rename = "-name")]
    NameDescending,
    /// By currency and price.
    #[serde(rename = "price")]
    Price,
    /// By currency and price, both descending.
    #[serde(rename = "-price")]
    PriceDescending,
    /// Newest products first.
    #[default]
    #[serde(rename = "newest")]
    Newest,
    /// Matches in name, SKU or barcode before other matches, and whole words before prefixes. Equal matches by age, newest first.
    #[serde(rename = "relevance")]
    Relevance,
    /// Most viewed products of the last 30 days first.
    #[serde(rename = "popular")]
    Popular,
}

impl Sort {
    /// All sort orders with their names.
    pub const ALL: [(&'static str, Self); 7] = [
        ("name", Self::Name),
        ("-name", Self::NameDescending),
        ("price", Self::Price),
        ("-price", Self::PriceDescending),
        ("newest", Self::Newest),
        ("relevance", Self::Relevance),
        ("popular", Self::Popular),
    ];

    /// Finds a sort order by its name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let found = Self::ALL.iter().find(|(known, _)| *known == name);
        found.map(|(_, sort)| *sort)
    }

    /// Condition that selects the lines of this order in the SQL files. Each relevance tier is sorted by age.
    pub(crate) fn feature(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::NameDescending => "-name",
            Self::Price => "price",
            Self::PriceDescending => "-price",
            Self::Newest | Self::Relevance => "newest",
            Self::Popular => "popular",
        }
    }
}

/// Filters, sort order and page of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ListQuery {
    /// Words that products must contain.
    pub search: Option<String>,
    /// Exact SKU of the product.
    pub sku: Option<String>,
    /// Category of the products.
    pub category: Option<String>,
    /// Accepted statuses; empty for all.
    pub statuses: Vec<Status>,
    /// Required attributes by name. A value can be a string, or the text form of a number or of `true` and `false`.
    pub attributes: BTreeMap<String, String>,
    /// Sort order. The default is relevance for a search, and the newest products first for other lists.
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
    /// Words that products must contain.
    pub search: Option<Search>,
    /// Exact SKU of the product.
    pub sku: Option<String>,
    /// Category of the products.
    pub category: Option<String>,
    /// Accepted statuses, at least one, without duplicates.
    pub statuses: Vec<Status>,
    /// Name and accepted values of each attribute filter.
    pub attributes: Vec<(String, Vec<Scalar>)>,
    /// Sort order.
    pub sort: Sort,
    /// Number of products on the page.
    pub limit: u32,
}

impl ListQuery {
    /// Returns the search text, unless it is blank.
    #[must_use]
    pub fn search_text(&self) -> Option<&str> {
        self.search
            .as_deref()
            .filter(|text| !text.trim().is_empty())
    }

    pub(crate) fn check(&self, language: Language) -> Result<CheckedQuery, CatalogError> {
        let invalid = |reason: &str| CatalogError::InvalidQuery(reason.to_owned());
        let limit = self.limit.unwrap_or(DEFAULT_LIMIT);
        if !(1..=MAX_LIMIT).contains(&limit) {
            return Err(invalid("limit must be from 1 to 200"));
        }
        if self.attributes.len() > MAX_FILTERS {
            return Err(invalid("at most 8 attribute filters are allowed"));
        }
        if !self.attributes.keys().all(|name| is_attribute_name(name)) {
            return Err(invalid(&format!("an attribute {ATTRIBUTE_NAME_RULE}")));
        }
        let search = self.search_text().map(|text| Search::parse(text, language));
        let sort = match (self.sort, &search) {
            (Some(Sort::Relevance), None) if self.search.is_some() => Sort::Newest,
            (Some(Sort::Relevance), None) => return Err(invalid("sort=relevance needs q")),
            (Some(sort), _) => sort,
            (None, Some(_)) => Sort::Relevance,
            (None, None) => Sort::Newest,
        };
        let accepts = |status: &Status| self.statuses.is_empty() || self.statuses.contains(status);
        let attributes = self.attributes.iter();
        Ok(CheckedQuery {
            search,
            sku: self.sku.clone(),
            category: self.category.clone(),
            statuses: Status::ALL.into_iter().filter(accepts).collect(),
            attributes: attributes
                .map(|(name, text)| (name.clone(), Scalar::meanings(text)))
                .collect(),
            sort,
            limit,
        })
    }

    /// Hash of everything that selects and orders the products. A cursor is valid only for the same hash.
    pub(crate) fn fingerprint(&self, sort: Sort) -> [u8; 16] {
        let Self {
            search,
            sku,
            category,
            statuses,
            attributes,
            sort: _,
            limit: _,
            cursor: _,
        } = self;
        let filters = serde_json::to_vec(&(search, category, statuses, attributes, sort));
        let mut filters = filters.expect("strings and names can be written as JSON");
        if sort == Sort::Relevance {
            // A tier has another meaning with other rules.
            filters.extend(RULES.to_le_bytes());
        }
        filters.extend(sku.iter().flat_map(|sku| sku.bytes().chain([0])));
        let mut fingerprint = [0; 16];
        fingerprint.copy_from_slice(&blake3::hash(&filters).as_bytes()[..16]);
        fingerprint
    }
}
