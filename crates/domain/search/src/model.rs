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
    /// Id. Of two equal matches, the one with the higher id comes first.
    pub id: Uuid,
    /// Name for URLs.
    pub slug: String,
    /// Name.
    pub name: String,
    /// The untranslated name, if `name` is a translation, which may have lost the brand. Its words count like those of a marketing tag.
    pub original_name: Option<String>,
    /// Key for [`Sort::Name`].
    pub name_key: String,
    /// Description, as plain text or HTML.
    pub description: String,
    /// Keys of its categories, without their ancestors. The first is the main one.
    pub categories: Vec<String>,
    /// Values of the attributes that all variants have. A name can occur several times.
    pub attributes: Vec<Attribute>,
    /// Whether a listing has an image for it.
    pub has_image: bool,
    /// Text that starts [`Hit::item`]. It is stored once, however many variants there are.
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
    /// Text that adds to the product's description.
    pub description: String,
    /// Values that add to the product's attributes.
    pub attributes: Vec<Attribute>,
    /// Price in minor units.
    pub price: i64,
    /// Whether a sale is in effect.
    pub is_on_sale: bool,
    /// Price without a sale, which a market can convert.
    pub regular_price: i64,
    /// What it has of its own in each market, by the market's key.
    pub own_prices: BTreeMap<String, OwnPrice>,
    /// Whether no market sells it, whatever its status.
    pub is_disabled: bool,
    /// Whether its product would have an image in a market that sells only this variant.
    pub has_image: bool,
    /// Status, which [`Query::statuses`] selects.
    pub status: String,
    /// Whether its availability is always [`u8::MAX`], whatever is set for its SKU.
    pub is_always_available: bool,
    /// Text that ends [`Hit::item`].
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
    /// The products of [`Query::featured`], and then like `Newest`.
    Featured,
    /// By [`Product::name_key`].
    Name,
    /// By [`Product::name_key`], descending.
    NameDescending,
    /// Lowest price first.
    Price,
    /// Highest price first.
    PriceDescending,
    /// Fewest [`Query::units`] first, added up over all variants. Products whose units are not counted come last.
    Stock,
    /// Most units first. Products whose units are not counted come last here too.
    StockDescending,
}

/// A search. One variant must meet all its filters.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Query {
    /// Any text. A blank one matches all products.
    pub text: String,
    /// Whether every product that contains the words is a hit. Otherwise weak matches, such as those in a description, are only
    /// [`Results::similar`] if there are better ones.
    pub includes_weak_matches: bool,
    /// Whether the products that are hits even without `includes_weak_matches` are left out.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub excludes_strong_matches: bool,
    /// Status of the variants that shoppers see. If a category's rule adds a variant with another one, that is a weak match.
    #[serde(skip)]
    pub public_status: Option<String>,
    /// Statuses of the variants that the caller may see. Other variants have no effect on the results.
    pub statuses: Vec<String>,
    /// Accepted SKUs; empty for all.
    pub skus: BTreeSet<String>,
    /// Accepted slugs; empty for all.
    pub slugs: BTreeSet<String>,
    /// Accepted categories, including their descendants; empty for all. Each adds the matches of its own rule, but not of theirs.
    pub categories: BTreeSet<String>,
    /// Whether `categories` accepts only their assigned products.
    #[serde(skip)]
    pub ignores_category_rules: bool,
    /// Accepted values of up to [`MAX_FILTERS`] attributes. The case of names and values is ignored.
    pub attributes: BTreeMap<String, BTreeSet<String>>,
    /// Lowest price, inclusive.
    pub price_min: Option<i64>,
    /// Highest price, inclusive.
    pub price_max: Option<i64>,
    /// Whether the availability must be above 0, or must be 0.
    pub in_stock: Option<bool>,
    /// Required value of [`Product::has_image`].
    pub has_image: Option<bool>,
    /// Required value of [`Variant::is_on_sale`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_sale: Option<bool>,
    /// The range in which each of these attributes must have a number. They count toward [`MAX_FILTERS`].
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ranges: BTreeMap<String, NumberRange>,
    /// A further filter, which no facet ignores.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<Rule>,
    /// The market whose prices and sales apply. Variants that it does not sell are invisible. Amounts in rules still mean
    /// [`Variant::price`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub market: Option<Market>,
    /// Any text that names the language. It only changes the [fingerprint](Query::fingerprint), because each language has its own index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// Order of the hits.
    pub sort: Sort,
    /// The products that [`Sort::Featured`] puts first.
    #[serde(skip)]
    pub featured: Featured,
    /// The stock by which [`Sort::Stock`] orders.
    #[serde(skip)]
    pub units: Units,
    /// Up to [`MAX_FACETS`] names of attributes. `category` counts categories, and `*` adds the most common attributes of the matches.
    #[serde(skip)]
    pub facets: Vec<String>,
    /// End of the previous page.
    #[serde(skip)]
    pub after: Option<Cursor>,
    /// Number of hits that are skipped.
    #[serde(skip)]
    pub offset: usize,
    /// Largest number of hits.
    #[serde(skip)]
    pub limit: usize,
}

/// An order of products. It is not stored in the index, so a new one takes effect at once. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Featured(Arc<HashMap<u128, i64>>);

impl Featured {
    /// Creates the order of these products.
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
    /// Iterates over the names of the attributes that it filters by. A name can occur several times.
    pub(crate) fn filtered_attributes(&self) -> impl Iterator<Item = &str> {
        self.attributes
            .keys()
            .chain(self.ranges.keys())
            .map(String::as_str)
    }

    /// Hashes everything that selects and orders the hits. A [`Cursor`] is valid only for a query with the same hash.
    ///
    /// A new field must be left out unless it is set, so that cursors stay valid during an upgrade.
    pub fn fingerprint(&self) -> [u8; 16] {
        let mut fingerprint = [0; 16];
        let hash = blake3::hash(&serde_json::to_vec(self).unwrap_or_default());
        fingerprint.copy_from_slice(&hash.as_bytes()[..16]);
        fingerprint
    }
}

/// The end of a page. It contains nothing that depends on the layout of an index, so it is valid on every server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    pub(crate) plan: Plan,
    pub(crate) last: Key<String>,
}

/// The decisions about a text that depend on the catalog. Later pages repeat them, even if the catalog has changed.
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
    /// Like `Label`. If it is in the name, it must also be the head of that name, or of a product whose main category lists the hit.
    Head,
}

/// Place of a hit in a sort order. The fields that the order does not use are empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Key<Name> {
    pub(crate) number: i64,
    pub(crate) name: Name,
    pub(crate) id: u128,
}

/// A page of a search.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Results {
    /// Hits in order.
    pub hits: Vec<Hit>,
    /// Number of hits on all pages.
    pub total: usize,
    /// Products that meet the filters but match weakly or lack a word, best first. They fill the remaining places of the first page, and
    /// count neither in the total nor in the facets.
    pub similar: Vec<Hit>,
    /// The values of filters that no visible product has, whatever the text and the other filters.
    pub unmatched: BTreeSet<FilterValue>,
    /// Whether no visible product matches the text, whatever the filters.
    pub is_text_unmatched: bool,
    /// Requested facets, in order. One for an attribute that no match has is empty.
    pub facets: Vec<Facet>,
    /// Prices of all matches without the price filter; `None` without a match.
    pub prices: Option<PriceRange>,
    /// Words of the text with their corrections.
    pub corrected: BTreeMap<String, String>,
    /// Words that were left out, because no product has all words. Stop words such as `for` are optional, and are not listed.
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
    /// Any number in an attribute of [`Query::ranges`].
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
    /// The indexes into [`Product::variants`] of all that [`Query::market`] sells, in ascending order; empty without a market.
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

    /// Keeps only the numbers that are also in `other`.
    pub fn narrow(&mut self, other: Self) {
        self.min = self.min.max(other.min);
        self.max = self.max.min(other.max);
    }

    pub(crate) fn contains(self, number: f64) -> bool {
        (self.min..=self.max).contains(&number)
    }
}

/// An attribute's values among the matches. The filter on this attribute is ignored, so that a shopper can select more values.
#[derive(Clone, Debug, PartialEq)]
pub struct Facet {
    /// Name of the attribute, or `category`.
    pub name: String,
    /// Sizes and numbers in their natural order, and other values with the most common one first.
    pub values: Vec<FacetValue>,
    /// Whether there are more than [`MAX_FACET_VALUES`] values.
    pub is_truncated: bool,
    /// Range of its numbers, including those that were cut off; `None` unless most of its values are numbers.
    pub range: Option<NumberRange>,
}

/// A value of a facet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FacetValue {
    /// Its most common spelling among the matches.
    pub value: String,
    /// The total that results from selecting only this value.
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
