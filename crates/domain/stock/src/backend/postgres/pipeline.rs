//! Reads of the stock that can share a pipeline with the statements of other crates. Only
//! Stanchion's own modules use them.

use stanchion_kernel::Uuid;
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::postgres::{PgQuery, Pipeline, Responses, Slot, query};
use stanchion_store::{Barrier, Postgres, Store, StoreError};

use super::read::{self, FoundReservation};
use crate::backend::stored::Stored;
use crate::error::StockError;
use crate::model::{Outcome, Reservation, StockRow};
use crate::request::check_key;
use crate::stock::outcome_of;

/// Returns the statement of [`Stock::rows`](crate::Stock::rows).
pub fn levels(skus: &[String]) -> PgQuery<StockRow> {
    query(read::ROWS)
        .bind(skus)
        .map(|row| read::stock_row(&row))
        .named("stock_levels")
}

/// Like [`levels`], for the SKUs that a subquery finds. Keep it in a `static`.
#[derive(Debug)]
pub struct LevelsOf(String);

impl LevelsOf {
    /// Creates the statement from a query for SKUs.
    #[must_use]
    pub fn new(skus: &'static str) -> Self {
        Self(read::ROWS_OF.replace("{skus}", skus))
    }

    /// Starts a query. Its parameters are those of the subquery.
    pub fn query(&'static self) -> PgQuery<StockRow> {
        query(self.0.as_str())
            .map(|row| read::stock_row(&row))
            .named("stock_levels")
    }
}

/// The reads that precede a change: [`Stock::outcomes`](crate::Stock::outcomes), and the
/// reservations to change. They take no locks.
#[derive(Debug)]
pub struct Lookup<'a> {
    keys: &'a [IdempotencyKey],
    barrier: Barrier,
    requests: Option<Slot<(IdempotencyKey, Stored)>>,
    reservations: Option<Slot<FoundReservation>>,
}

impl<'a> Lookup<'a> {
    /// Adds the statements to a pipeline.
    ///
    /// # Errors
    /// [`StockError::Invalid`] for an invalid idempotency key.
    pub fn start(
        store: &Store,
        pipeline: &mut Pipeline,
        keys: &'a [IdempotencyKey],
        ids: &[Uuid],
    ) -> Result<Self, StockError> {
        keys.iter().try_for_each(|key| check_key(Some(key)))?;
        let wanted: Vec<_> = keys.iter().collect();
        Ok(Self {
            keys,
            barrier: store.barrier(),
            requests: (!keys.is_empty())
                .then(|| pipeline.add(read::requests(&wanted).named("stock_view"))),
            reservations: (!ids.is_empty())
                .then(|| pipeline.add(read::reservations(ids, false).named("stock_reservation"))),
        })
    }

    /// Returns the outcome of each idempotency key, and the reservations that exist. If there is an
    /// outcome, it waits for the standby, so the caller must not hold a connection.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn finish(
        self,
        postgres: &Postgres,
        mut responses: Responses,
    ) -> Result<(Vec<Option<Outcome>>, Vec<Reservation>), StoreError> {
        let mut pool = postgres.pool();
        let known = match self.requests {
            Some(slot) => read::outcomes(&mut pool, responses.all(slot)?).await?,
            None => Vec::new(),
        };
        let reservations = match self.reservations {
            Some(slot) => read::with_current_skus(&mut pool, responses.all(slot)?).await?,
            None => Vec::new(),
        };
        if !known.is_empty() {
            self.barrier.wait().await?;
        }
        let outcomes = self.keys.iter().map(|key| outcome_of(key, &known));
        Ok((outcomes.collect(), reservations))
    }
}
