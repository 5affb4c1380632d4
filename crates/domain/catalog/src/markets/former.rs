//! The replaced versions of markets, with which past prices are converted.

use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use super::{Markets, read_fields};
use crate::sql::statement;
use crate::{Catalog, FormerMarket, Market};

/// Number of former versions that count. That is five years of daily rates, or 83 days of hourly ones.
const MAX_FORMER_VERSIONS: i64 = 2_000;

static FORMER: Statement = statement(
    "market_former_values",
    "SELECT m.currency, f.status, f.rate, f.rounding_step, f.rounding_ending, f.follows_sales, f.updated_at
    FROM stanchion_catalog.former_markets AS f JOIN stanchion_catalog.markets AS m ON m.key = f.key
    WHERE f.key = $1 AND f.version >= $2 AND f.version < $3 ORDER BY f.version",
);

impl Catalog {
    /// Like [`Catalog::markets`], with the [former values](Market::former) that prior prices need.
    pub async fn markets_with_former_values(&self) -> Result<Markets, StoreError> {
        let present = self.markets().await?;
        let mut markets = Vec::new();
        for market in present.0.iter() {
            markets.push(self.with_former_values(market).await?);
        }
        Ok(markets.into_iter().collect())
    }

    /// Returns a market with its [former values](Market::former). They never change, so they need no common snapshot with it.
    pub async fn with_former_values(&self, market: &Market) -> Result<Market, StoreError> {
        let mut market = market.clone();
        if market.version > 1 {
            market.former = FORMER
                .query()
                .bind(market.key.clone())
                .bind(market.version - MAX_FORMER_VERSIONS)
                .bind(market.version)
                .read(&self.store, read_former)
                .await?;
        }
        Ok(market)
    }
}

fn read_former(row: &Row<'_>) -> Result<FormerMarket, StoreError> {
    Ok(FormerMarket {
        fields: read_fields(row)?,
        since: row.time("updated_at")?,
    })
}
