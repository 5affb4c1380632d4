//! Documents, queries and results.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use foldhash::HashMap;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

use crate::markets::{Market, OwnPrice};
use crate::rules::Rule;
use crate::units::Units;

/// Largest number of attributes that a query filters by.
pub const MAX_FILTERS: usize = 8;
/// Largest number of facets of a query.
pub const MAX_FACETS: usize = 16;
/// Largest number of values of a facet, not counting selected ones.
pub const MAX_FACET_VALUES: usize = 100;

/// A product, as the index needs it. Each of its variants becomes a document.
#[derive(Clone, Debug, Default)]
pub struct Product {
    /// Id. If two products match equally well, the one with the higher id comes first.
    pub id: Uuid,
    /// Name for URLs.
    pub slug: String,
    /// Name.
    pub name: String,
    /// The untranslated name, if `name` is a translation. It is searched too, in case the
    /// translation omits the brand, but its words count only as much as a marketing tag.
    pub original_name: Option<String>,
    /// Sort key for [`Sort::Name`], usually from [`alphabetical_key`](crate::alphabetical_key).
    pub name_key: String,
    /// Description, as plain text or HTML.
    pub description: String,
    /// Keys of its categories, without their ancestors. The first is the main one.
    pub categories: Vec<String>,
    /// Attribute values that all its variants share. An attribute with several values is listed
    /// once for each.
    pub attributes: Vec<Attribute>,
    /// Whether it has an image to show in a product list.
    pub has_image: bool,
    /// The first part of [`Hit::item`], such as the product's fields as JSON. The index stores it
    /// once for all variants, and does not search it.
    pub item: String,
    /// Variants in order. Of several that match equally well, the first one represents the product.
    pub variants: Vec<Variant>,
}

/// A variant of a [`Product`].
#[derive(Clone, Debug, Default)]
pub struct Variant {
    /// Stock keeping unit.
    pub sku: String,
    /// Barcode.
    pub barcode: Option<String>,
    /// Description that is searched in addition to the product's.
    pub description: String,
    /// Attribute values that it has in addition to the product's.
    pub attributes: Vec<Attribute>,
    /// Price in minor units.
    pub price: i64,
    /// Whether a sale is in effect.
    pub is_on_sale: bool,
    /// Price without a sale, from which a market can derive its own.
    pub regular_price: i64,
    /// Overrides for individual markets, by market key.
    pub own_prices: BTreeMap<String, OwnPrice>,
    /// Whether it is excluded from every [`Market`], regardless of its status.
    pub is_disabled: bool,
    /// Whether it has an image to show, its own or the product's. In a market, a product has an
    /// image if any variant that is sold there has one.
    pub has_image: bool,
    /// Status, such as `active`, to filter by with [`Query::statuses`].
    pub status: String,
    /// Whether it is always in stock, like a download. Its availability is then [`u8::MAX`],
    /// regardless of the value set for its SKU.
    pub is_always_available: bool,
    /// The second part of [`Hit::item`], which follows [`Product::item`].
    pub item: String,
}

/// One value of an attribute.
#[derive(Clone, Debug)]
pub struct Attribute {
    /// Name, not empty and without a colon.
    pub name: String,
    /// Value as a string.
    pub value: String,
    /// Whether the words of the value can be searched. Numbers and booleans can only be filtered.
    pub is_text: bool,
}

/// Order of the hits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub enum Sort {
    /// Best match first. Without a text, it is the same as `Newest`.
    #[default]
    Relevance,
    /// Highest id first.
    Newest,
    /// Highest popularity first.
    Popular,
    /// The products in [`Query::featured`] first, and then the others as for `Newest`.
    Featured,
    /// By [`Product::name_key`].
    Name,
    /// By [`Product::name_key`], descending.
    NameDescending,
    /// Lowest price first.
    Price,
    /// Highest price first.
    PriceDescending,
    /// Lowest stock first, by the sum of [`Query::units`] over a product's variants. Products whose
    /// stock is not tracked come last.
    Stock,
    /// Highest stock first. Products whose stock is not tracked come last here too.
    StockDescending,
}

/// A search request.
///
/// A product matches only if a single variant meets all filters. A shirt that comes in red S and
/// blue M does not match "red and M".
#[derive(Clone, Debug, Default, Serialize)]
pub struct Query {
    /// The search text. If it is blank, all products match.
    pub text: String,
    /// Whether weak matches, such as words found only in a description, always count as hits. By
    /// default, they go to [`Results::similar`] if there are better matches.
    pub includes_weak_matches: bool,
    /// Whether to leave out the products that would be hits without `includes_weak_matches`. Set
    /// both to get only the weak matches.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub excludes_strong_matches: bool,
    /// The status of variants that shoppers can see, such as `active`. If it is set, a category's
    /// rule adds only variants with this status, unless `includes_weak_matches` is set too.
    #[serde(skip)]
    pub public_status: Option<String>,
    /// Statuses of the variants that the caller may see. Other variants have no effect on the
    /// results.
    pub statuses: Vec<String>,
    /// Only variants with one of these SKUs match. An empty set does not filter.
    pub skus: BTreeSet<String>,
    /// Only products with one of these slugs match. An empty set does not filter.
    pub slugs: BTreeSet<String>,
    /// Only products in one of these categories match. An empty set does not filter.
    ///
    /// A category contains the products that are assigned to it or to its subcategories, and those
    /// that match its own [`Rule`]. The rules of subcategories do not count: if `sale` is a
    /// subcategory of `men`, a product that only matches the rule of `sale` is not in `men`.
    pub categories: BTreeSet<String>,
    /// Whether `categories` ignores their rules, and matches only assigned products.
    #[serde(skip)]
    pub ignores_category_rules: bool,
    /// Filters on up to [`MAX_FILTERS`] attributes, such as `color` to `red` and `blue`. A variant
    /// needs one of the values of each attribute. Names and values are case-insensitive.
    pub attributes: BTreeMap<String, BTreeSet<String>>,
    /// Lowest price, inclusive.
    pub price_min: Option<i64>,
    /// Highest price, inclusive.
    pub price_max: Option<i64>,
    /// `true` for variants whose availability is above 0, and `false` for sold-out ones.
    pub in_stock: Option<bool>,
    /// Required value of [`Product::has_image`].
    pub has_image: Option<bool>,
    /// Required value of [`Variant::is_on_sale`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_sale: Option<bool>,
    /// Filters on numeric attributes, such as a `width` from 80 to 120. They count toward
    /// [`MAX_FILTERS`].
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ranges: BTreeMap<String, NumberRange>,
    /// An additional filter. Unlike the filters in `attributes`, it also narrows the counts of a
    /// facet on the same attribute.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<Rule>,
    /// The market whose prices and sales apply. Variants that it does not sell are hidden. Price
    /// conditions in rules still compare with [`Variant::price`], in the base currency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub market: Option<Market>,
    /// The language of the search, in any notation. It only goes into the
    /// [fingerprint](Query::fingerprint) and does not affect matching, because each language has
    /// its own index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// Order of the hits.
    pub sort: Sort,
    /// The products that [`Sort::Featured`] puts first.
    #[serde(skip)]
    pub featured: Featured,
    /// The stock quantities for [`Sort::Stock`] and [`Sort::StockDescending`].
    #[serde(skip)]
    pub units: Units,
    /// Attributes whose values to count, up to [`MAX_FACETS`]. The name `category` counts
    /// categories, and `*` adds the attributes that are most common among the matches.
    #[serde(skip)]
    pub facets: Vec<String>,
    /// The previous page's [`Results::next`], to continue after it.
    #[serde(skip)]
    pub after: Option<Cursor>,
    /// Number of hits that are skipped.
    #[serde(skip)]
    pub offset: usize,
    /// Largest number of hits.
    #[serde(skip)]
    pub limit: usize,
}

/// A hand-picked order of products for [`Sort::Featured`]. It is not stored in the index, so a new
/// order takes effect at once. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Featured(Arc<HashMap<u128, i64>>);

impl Featured {
    /// Creates an order that lists these products as given.
    pub fn new(ids: &[Uuid]) -> Self {
        let last_first = ids.iter().rev().map(Uuid::as_u128);
        Self(Arc::new(last_first.zip(1..).collect()))
    }

    /// Returns a number that is highest for the first product, and 0 for those that are not listed.
    pub(crate) fn rank(&self, id: u128) -> i64 {
        self.0.get(&id).copied().unwrap_or(0)
    }
}

impl Query {
    /// Iterates over the names of the attributes that it filters by. A name can occur several
    /// times.
    pub(crate) fn filtered_attributes(&self) -> impl Iterator<Item = &str> {
        self.attributes
            .keys()
            .chain(self.ranges.keys())
            .map(String::as_str)
    }

    /// Hashes everything that selects and orders the hits. A [`Cursor`] is valid only for a query
    /// with the same hash.
    ///
    /// When you add a field to [`Query`], skip it in the serialization while it has its default
    /// value. Otherwise an upgrade would invalidate all cursors.
    pub fn fingerprint(&self) -> [u8; 16] {
        let mut fingerprint = [0; 16];
        let hash = blake3::hash(&serde_json::to_vec(self).unwrap_or_default());
        fingerprint.copy_from_slice(&hash.as_bytes()[..16]);
        fingerprint
    }
}

/// The position after a page of hits, for pagination. It does not depend on the layout of an index,
/// so any server can continue from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    pub(crate) plan: Plan,
    pub(crate) last: Key<String>,
}

/// The decisions about a text that depend on the catalog. Later pages repeat them, even if the
/// catalog has changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) corrected: BTreeMap<String, String>,
    /// A bit for each word that a product need not contain.
    pub(crate) dropped: u16,
    pub(crate) scope: Scope,
    /// Index of the word that names a type of product.
    pub(crate) type_word: Option<usize>,
    pub(crate) type_rule: TypeRule,
    /// Index of the word for which marketing tags do not count as labels.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ignores_tags_for: Option<usize>,
}

/// Where a hit must contain the words. Labels are categories, options and attributes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Scope {
    /// Whole words in the name or the labels.
    Labels,
    /// Whole words or prefixes in the name or the labels.
    LabelPrefixes,
    /// Whole words in any field.
    Descriptions,
    /// Whole words or prefixes in any field.
    #[default]
    Everything,
}

impl Scope {
    /// A search uses the first of these that has a match.
    pub(crate) const ALL: [Self; 4] = [
        Self::Labels,
        Self::LabelPrefixes,
        Self::Descriptions,
        Self::Everything,
    ];
}

/// Where a hit must contain the word that names a type of product.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TypeRule {
    /// Like any other word.
    #[default]
    Anywhere,
    /// In the name or the labels, even if other words need the description.
    Label,
    /// Like `Label`. If it is in the name, it must also be the head of that name, or of a product
    /// whose main category lists the hit.
    Head,
}

/// Place of a hit in a sort order. The fields that the order does not use are empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Key<Name> {
    pub(crate) number: i64,
    pub(crate) name: Name,
    pub(crate) id: u128,
}

/// One page of search results.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Results {
    /// Hits in order.
    pub hits: Vec<Hit>,
    /// Number of hits on all pages.
    pub total: usize,
    /// Near misses, best first: products that pass the filters, but match only weakly or lack one
    /// of the words. They fill up the first page if it has too few hits, and are not counted in the
    /// total or the facets.
    pub similar: Vec<Hit>,
    /// Filter values that no visible product has at all, such as a misspelled color. The text and
    /// the other filters do not affect this.
    pub unmatched: BTreeSet<FilterValue>,
    /// Whether the text alone, without the filters, matches no visible product.
    pub is_text_unmatched: bool,
    /// The requested facets, in order. A facet is empty if no match has its attribute.
    pub facets: Vec<Facet>,
    /// Price range of all matches, ignoring the price filter; `None` if there are no matches.
    pub prices: Option<PriceRange>,
    /// Corrected typos, such as `hodie` to `hoodie`.
    pub corrected: BTreeMap<String, String>,
    /// Words that the search ignored because no product has all the words. Stop words such as `for`
    /// are always optional, and are not listed.
    pub dropped: Vec<String>,
    /// [`Query::after`] of the next page; `None` on the last page.
    pub next: Option<Cursor>,
}

/// One of the values that a filter accepts, spelled as in the [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum FilterValue {
    /// One of [`Query::skus`].
    Sku(String),
    /// One of [`Query::slugs`].
    Slug(String),
    /// One of [`Query::categories`].
    Category(String),
    /// A name in [`Query::attributes`], and one of its values.
    Attribute(String, String),
    /// The name of an attribute in [`Query::ranges`]. It stands for any numeric value of that
    /// attribute.
    AnyNumber(String),
}

/// A product with its best matching variant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hit {
    /// Id of the product.
    pub id: Uuid,
    /// [`Product::item`], followed by the [`Variant::item`] of the best match.
    pub item: String,
    /// Prices of the matching variants.
    pub prices: PriceRange,
    /// Highest availability among the matching variants.
    pub availability: u8,
    /// The variants that [`Query::market`] sells, as ascending indexes into [`Product::variants`].
    /// It is empty without a market.
    pub for_sale: Vec<usize>,
}

/// Lowest and highest price, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PriceRange {
    /// Lowest price.
    pub min: i64,
    /// Highest price.
    pub max: i64,
}

impl PriceRange {
    /// The range that contains no price.
    pub(crate) const EMPTY: Self = Self {
        min: i64::MAX,
        max: i64::MIN,
    };

    pub(crate) fn of(price: i64) -> Self {
        Self {
            min: price,
            max: price,
        }
    }

    pub(crate) fn including(self, price: i64) -> Self {
        Self {
            min: self.min.min(price),
            max: self.max.max(price),
        }
    }
}

/// A range of an attribute's numbers, including both ends.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct NumberRange {
    /// Lowest number.
    pub min: f64,
    /// Highest number.
    pub max: f64,
}

impl NumberRange {
    /// The range of all numbers.
    pub const ALL: Self = Self {
        min: f64::MIN,
        max: f64::MAX,
    };

    /// Creates a range without an upper end.
    pub fn at_least(min: f64) -> Self {
        Self { min, ..Self::ALL }
    }

    /// Creates a range without a lower end.
    pub fn at_most(max: f64) -> Self {
        Self { max, ..Self::ALL }
    }

    /// Narrows this range to its intersection with `other`.
    pub fn narrow(&mut self, other: Self) {
        self.min = self.min.max(other.min);
        self.max = self.max.min(other.max);
    }

    pub(crate) fn contains(self, number: f64) -> bool {
        (self.min..=self.max).contains(&number)
    }
}

/// An attribute's values among the matches, with a count for each.
///
/// The query's filter on this attribute is ignored, so a shopper who has selected red still sees
/// how many products come in blue.
#[derive(Clone, Debug, PartialEq)]
pub struct Facet {
    /// Name of the attribute, or `category`.
    pub name: String,
    /// The values. Sizes and numbers are in their natural order, such as S, M, L. Other values are
    /// sorted with the most common first.
    pub values: Vec<FacetValue>,
    /// Whether there are more than [`MAX_FACET_VALUES`] values.
    pub is_truncated: bool,
    /// The lowest and highest number, including values that were truncated; `None` unless most
    /// values are numbers.
    pub range: Option<NumberRange>,
}

/// A value of a facet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FacetValue {
    /// The value, in its most common spelling among the matches.
    pub value: String,
    /// Number of hits that the query would have with only this value selected for the attribute.
    pub count: usize,
    /// Whether the query filters by it, in any spelling.
    pub is_selected: bool,
}

/// Error of a search or of a change of the index.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The query is invalid for this reason.
    #[error("{0}")]
    InvalidQuery(String),
    /// The index cannot be read or written, and must be built again.
    #[error(transparent)]
    Index(#[from] tantivy::TantivyError),
}

impl From<std::io::Error> for SearchError {
    fn from(error: std::io::Error) -> Self {
        Self::Index(error.into())
    }
}
