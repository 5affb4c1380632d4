//! The replaced versions of markets, with which past prices are converted.

use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use super::{Markets, read_fields};
use crate::sql::statement;
use crate::{Catalog, Market, PreviousMarket};

/// Number of previous versions that count. That is five years of daily rates, or 83 days of hourly
/// ones.
const MAX_PREVIOUS_VERSIONS: i64 = 2_000;

static PREVIOUS: Statement = statement(
    "market_former_values",
    "SELECT m.currency, f.status, f.rate, f.rounding_step, f.rounding_ending, f.follows_sales, f.updated_at
    FROM stanchion_catalog.former_markets AS f JOIN stanchion_catalog.markets AS m ON m.key = f.key
    WHERE f.key = $1 AND f.version >= $2 AND f.version < $3 ORDER BY f.version",
);

impl Catalog {
    /// Like [`Catalog::markets`], with the [previous values](Market::previous) that prior prices
    /// need.
    pub async fn markets_with_previous_values(&self) -> Result<Markets, StoreError> {
        let current = self.markets().await?;
        let mut markets = Vec::new();
        for market in current.0.iter() {
            markets.push(self.with_previous_values(market).await?);
        }
        Ok(markets.into_iter().collect())
    }

    /// Returns a market with its [previous values](Market::previous). They never change, so they
    /// need no common snapshot with it.
    pub async fn with_previous_values(&self, market: &Market) -> Result<Market, StoreError> {
        let mut market = market.clone();
        if market.version > 1 {
            market.previous = PREVIOUS
                .query()
                .bind(market.key.clone())
                .bind(market.version - MAX_PREVIOUS_VERSIONS)
                .bind(market.version)
                .read(&self.store, read_previous)
                .await?;
        }
        Ok(market)
    }
}

fn read_previous(row: &Row<'_>) -> Result<PreviousMarket, StoreError> {
    Ok(PreviousMarket {
        fields: read_fields(row)?,
        since: row.time("updated_at")?,
    })
}
