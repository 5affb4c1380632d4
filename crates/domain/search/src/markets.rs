//! Searches with the prices and the assortment of a market.
//!
//! A new exchange rate changes every price, and indexing a million variants again would take a
//! minute. So documents hold only the inputs of a price. The first search in a new version of a
//! market derives its prices, and each segment keeps them for later searches.

use std::fmt;
use std::sync::Arc;

use fixedbitset::FixedBitSet;
use foldhash::HashMap;
use quick_cache::sync::Cache;
use serde::{Deserialize, Serialize};
use tantivy::columnar::StrColumn;

use crate::model::{PriceRange, SearchError};
use crate::postings::BITS;
use crate::schema::{MARKET_NUMBERS, OWN_PRICES};
use crate::snapshot::{Docs, Segment, Snapshot};

/// Number of markets whose prices a segment keeps. Each needs a little over 8 bytes for each
/// variant.
pub(crate) const CACHED_MARKETS: usize = 128;

/// A market's key and version.
pub(crate) type MarketId = (Arc<str>, i64);
pub(crate) type MarketCache = Cache<MarketId, Arc<MarketColumns>>;

/// A market to search in, such as a country with its own currency, prices and assortment.
///
/// A query's [fingerprint](crate::Query::fingerprint) includes only the market's key, so cursors
/// stay valid when its exchange rate changes.
#[derive(Clone, Serialize)]
pub struct Market {
    key: String,
    #[serde(skip)]
    version: i64,
    #[serde(skip)]
    offer: Arc<dyn Fn(PriceInputs) -> Option<Offer> + Send + Sync>,
}

/// A variant's overrides for one market. Amounts are in minor units of that market's currency, such
/// as cents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnPrice {
    /// Price without a sale.
    pub regular_price: Option<i64>,
    /// Price of a sale that has started and has not ended.
    pub sale_price: Option<i64>,
    /// Whether the variant was withdrawn from this market.
    pub is_disabled: bool,
}

/// Everything about a variant that its price in a market depends on.
#[derive(Clone, Copy, Debug)]
pub struct PriceInputs {
    /// [`Variant::price`](crate::Variant::price).
    pub price: i64,
    /// [`Variant::regular_price`](crate::Variant::regular_price).
    pub regular_price: i64,
    /// The variant's overrides for this market, or the default value if it has none.
    pub own: OwnPrice,
}

/// A variant's price in a market.
#[derive(Clone, Copy, Debug)]
pub struct Offer {
    /// What a shopper pays, in minor units.
    pub price: i64,
    /// Whether a sale is in effect.
    pub is_on_sale: bool,
}

impl Market {
    /// Creates a market. Its `key` must not contain a colon.
    ///
    /// `offer` computes a variant's price in this market, or returns `None` if it is not for sale
    /// there. The results are cached by `version`, so raise that whenever the function changes, for
    /// example with a new exchange rate.
    pub fn new(
        key: String,
        version: i64,
        offer: impl Fn(PriceInputs) -> Option<Offer> + Send + Sync + 'static,
    ) -> Self {
        Self {
            key,
            version,
            offer: Arc::new(offer),
        }
    }
}

impl fmt::Debug for Market {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "market {} in version {}", self.key, self.version)
    }
}

impl OwnPrice {
    /// Returns its text in the column [`OWN_PRICES`].
    pub(crate) fn encode(self, market: &str) -> String {
        let fields = serde_json::json!([self.regular_price, self.sale_price, self.is_disabled]);
        format!("{market}:{fields}")
    }

    /// Decodes the texts of one market, by their number in the column's dictionary.
    fn read_all(column: &StrColumn, market: &str) -> std::io::Result<HashMap<u64, Self>> {
        let prefix = format!("{market}:");
        let mut texts = column.dictionary().range().ge(&prefix).into_stream()?;
        let mut found = HashMap::default();
        while texts.advance()
            && let Some(fields) = texts.key().strip_prefix(prefix.as_bytes())
        {
            found.insert(texts.term_ord(), serde_json::from_slice(fields)?);
        }
        Ok(found)
    }
}

/// The rows of a segment in one version of a market.
pub(crate) struct MarketColumns {
    /// The price of each row; 0 if it is not for sale.
    pub(crate) prices: Vec<i64>,
    /// The lowest and highest price of each block of a set.
    pub(crate) block_prices: Vec<PriceRange>,
    pub(crate) for_sale: FixedBitSet,
    pub(crate) on_sale: FixedBitSet,
    /// The rows of the products that still have an image without the variants that are not for
    /// sale.
    pub(crate) with_image: FixedBitSet,
}

impl MarketColumns {
    fn derive(segment: &Segment, market: &Market) -> Result<Self, SearchError> {
        let fields = segment.reader.fast_fields();
        let numbers = MARKET_NUMBERS.iter().map(|name| fields.u64(name));
        let numbers = numbers.collect::<Result<Vec<_>, _>>()?;
        let own_column = fields.str(OWN_PRICES)?;
        let own_prices = match &own_column {
            Some(column) => OwnPrice::read_all(column, &market.key)?,
            None => HashMap::default(),
        };
        let rows = &segment.columns.rows;
        let mut columns = Self {
            prices: vec![0; rows.len()],
            block_prices: vec![PriceRange::EMPTY; rows.len().div_ceil(BITS)],
            for_sale: FixedBitSet::with_capacity(rows.len()),
            on_sale: FixedBitSet::with_capacity(rows.len()),
            with_image: FixedBitSet::with_capacity(rows.len()),
        };
        for (at, row) in rows.iter().enumerate() {
            let doc = at as u32;
            let [regular_price, is_disabled, has_image] =
                std::array::from_fn(|column| numbers[column].first(doc).unwrap_or_default());
            let own = own_column
                .iter()
                .flat_map(|column| column.term_ords(doc))
                .find_map(|text| own_prices.get(&text));
            let inputs = PriceInputs {
                price: row.price,
                regular_price: regular_price.cast_signed(),
                own: own.copied().unwrap_or_default(),
            };
            if is_disabled == 0
                && let Some(offer) = (market.offer)(inputs)
            {
                columns.add(at, offer);
                if has_image == 1 && !columns.with_image.contains(at) {
                    let variants = segment.doc(segment.base + at).variants();
                    columns
                        .with_image
                        .extend(variants.map(|doc| doc.number - segment.base));
                }
            }
        }
        Ok(columns)
    }

    fn add(&mut self, row: usize, offer: Offer) {
        self.prices[row] = offer.price;
        let block = &mut self.block_prices[row / BITS];
        *block = block.including(offer.price);
        self.for_sale.insert(row);
        self.on_sale.set(row, offer.is_on_sale);
    }
}

impl Snapshot {
    /// Returns a copy whose segments have the columns of a market. Simultaneous searches wait for
    /// the one that derives them.
    pub(crate) fn in_market(&self, market: &Market) -> Result<Self, SearchError> {
        let id: MarketId = (market.key.as_str().into(), market.version);
        let mut segments = self.segments.to_vec();
        for segment in &mut segments {
            let cache = &segment.market_cache;
            let columns = cache.get_or_insert_with(&id, || {
                cache.retain(|(key, version), _| **key != market.key || *version >= market.version);
                MarketColumns::derive(segment, market).map(Arc::new)
            })?;
            segment.market = Some(columns);
        }
        let mut copy = self.clone();
        copy.segments = segments.into();
        copy.market = Some(id);
        Ok(copy)
    }

    /// Returns those of the documents that are in one of the market's sets, or with
    /// `wanted == false` those that are not.
    pub(crate) fn in_market_set(
        &self,
        set: impl Fn(&MarketColumns) -> &FixedBitSet,
        wanted: bool,
        mut docs: Docs,
    ) -> Docs {
        for segment in self.segments.iter() {
            if let Some(market) = &segment.market {
                let blocks = segment.part_of(&mut docs).iter_mut();
                for (block, members) in blocks.zip(set(market).as_slice()) {
                    *block &= if wanted { *members } else { !*members };
                }
            }
        }
        docs
    }
}
