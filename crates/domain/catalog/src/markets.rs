//! The stored markets. A shop has so few that they are always read together.

mod previous;
mod put;

use std::sync::Arc;

use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError, Tx};

pub use self::put::{MarketEdit, SavedMarket};
use crate::sql::statement;
use crate::{Catalog, Market, MarketFields, MarketStatus, Rounding};

/// Largest number of markets in a shop.
pub const MAX_MARKETS: usize = 32;

pub(crate) static ALL: Statement = statement(
    "markets_read",
    "SELECT key, currency, status, rate, rounding_step, rounding_ending, follows_sales, version, updated_at
    FROM stanchion_catalog.markets ORDER BY key",
);

/// All markets of a shop at one moment. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Markets(Arc<[Arc<Market>]>);

impl Markets {
    /// Finds a market, whatever its status.
    pub fn get(&self, key: &str) -> Option<&Arc<Market>> {
        self.iter().find(|market| market.key == key)
    }

    /// Iterates over the markets in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Market>> {
        self.0.iter()
    }

    /// Whether the shop has no markets.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<Market> for Markets {
    fn from_iter<I: IntoIterator<Item = Market>>(markets: I) -> Self {
        Self(markets.into_iter().map(Arc::new).collect())
    }
}

impl Catalog {
    /// Reads all markets, including drafts.
    pub async fn markets(&self) -> Result<Markets, StoreError> {
        let markets = ALL.query().read(&self.store, read_market).await?;
        Ok(markets.into_iter().collect())
    }

    /// Like [`Catalog::markets`], within a transaction. It locks nothing.
    pub async fn markets_in(&self, tx: &mut Tx) -> Result<Markets, StoreError> {
        let markets = ALL.query().run_in(tx, read_market).await?;
        Ok(markets.into_iter().collect())
    }
}

pub(crate) fn read_market(row: &Row<'_>) -> Result<Market, StoreError> {
    Ok(Market {
        key: row.get("key")?,
        fields: read_fields(row)?,
        version: row.get("version")?,
        updated_at: row.time("updated_at")?,
        previous: Vec::new(),
    })
}

/// A rate that was damaged by hand counts as missing. That shows no wrong price, spares the other
/// markets, and a `PUT` repairs it.
pub(crate) fn read_fields(row: &Row<'_>) -> Result<MarketFields, StoreError> {
    let rate = row.get::<Option<String>>("rate")?.and_then(|text| {
        text.parse()
            .inspect_err(|error| tracing::warn!(text, "a market's stored rate {error}"))
            .ok()
    });
    let number = |column| -> Result<Option<u32>, StoreError> {
        let stored: Option<i64> = row.get(column)?;
        Ok(stored.and_then(|number| number.try_into().ok()))
    };
    let rounding = number("rounding_step")?.zip(number("rounding_ending")?);
    Ok(MarketFields {
        currency: row.get("currency")?,
        status: match row.get::<String>("status")?.as_str() {
            "public" => MarketStatus::Public,
            "private" => MarketStatus::Private,
            _ => MarketStatus::Draft,
        },
        rate,
        rounding: rounding.map(|(step, ending)| Rounding { step, ending }),
        follows_sales: row.get("follows_sales")?,
    })
}

/// Reads the market that is joined to a variant, if there is one. The columns that a variant has
/// too start with `market_`.
pub(crate) fn read_joined_market(row: &Row<'_>) -> Result<Option<Market>, StoreError> {
    let Some(key) = row.get::<Option<String>>("market_key")? else {
        return Ok(None);
    };
    Ok(Some(Market {
        key,
        fields: MarketFields {
            currency: row.get("market_currency")?,
            ..read_fields(row)?
        },
        version: row.get("market_version")?,
        updated_at: row.time("market_updated_at")?,
        previous: Vec::new(),
    }))
}
