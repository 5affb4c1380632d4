//! Lookup of idempotency keys before a change of stock.
//!
//! A retry must get its response even while its rows are locked, so the lookup has a round trip of
//! its own. On PostgreSQL, that pipeline also reads the reservation and the statuses of the
//! variants, which the change would otherwise wait for one by one.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use stanchion_catalog::Catalog;
use stanchion_kernel::Uuid;
use stanchion_shop::{Shop, ShopError};
use stanchion_stock::pipeline::Lookup;
use stanchion_stock::{Lines, Outcome, Reservation, StockError};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::postgres::{Executor as _, Pipeline};
use stanchion_store::{Backend, Postgres, Reserved, SharedReads, StoreError};
use tokio::sync::OwnedMutexGuard;

use super::Sales;

type KeyLock = tokio::sync::Mutex<()>;

/// The values to read before a change of stock.
#[derive(Clone, Debug)]
pub(crate) struct Wanted {
    pub(crate) key: Option<IdempotencyKey>,
    reservation: Option<Uuid>,
    /// The variants that have to be for sale.
    skus: Vec<String>,
}

impl Wanted {
    pub(crate) fn new(
        key: Option<IdempotencyKey>,
        reservation: Option<Uuid>,
        lines: Option<&Lines>,
    ) -> Self {
        let skus = lines
            .into_iter()
            .flat_map(Lines::skus)
            .map(str::to_owned)
            .collect();
        Self {
            key,
            reservation,
            skus,
        }
    }
}

/// Result of a lookup.
#[derive(Debug, Default)]
pub(crate) struct Found {
    /// Set if the request is a retry, or if its idempotency key belongs to another request.
    pub(crate) outcome: Option<Outcome>,
    /// The reservation for [`Sales::with_seen`], if it was read.
    pub(crate) reservation: Option<Reservation>,
    /// Makes other lookups of a new idempotency key on this server wait.
    guard: Option<OwnedMutexGuard<()>>,
}

#[derive(Debug)]
pub(super) struct Replays {
    lookups: SharedReads<Wanted, Found, StockError>,
    /// Locks of running requests by caller, route and key.
    locks: Mutex<HashMap<[String; 3], Weak<KeyLock>>>,
}

impl Replays {
    pub(super) fn new(shop: Shop) -> Self {
        let look_up = move |all| read(shop.clone(), all);
        Self {
            lookups: SharedReads::new("stock_view", look_up, |error| match error {
                StockError::Store(error) => Some(error),
                _ => None,
            }),
            locks: Mutex::default(),
        }
    }

    fn lock_of(&self, key: &IdempotencyKey) -> Arc<KeyLock> {
        let mut locks = self.locks.lock().unwrap_or_else(PoisonError::into_inner);
        // The table grows only if it is full of running requests.
        if locks.len() == locks.capacity() {
            locks.retain(|_, lock| lock.strong_count() > 0);
        }
        let entry = locks
            .entry([&key.caller, &key.route, &key.key].map(String::clone))
            .or_default();
        let lock = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&lock);
        lock
    }
}

async fn read(shop: Shop, all: Vec<Wanted>) -> Result<Vec<Found>, StockError> {
    let keys: Vec<_> = all.iter().filter_map(|wanted| wanted.key.clone()).collect();
    let (outcomes, reservations) = match shop.host().store.backend() {
        Backend::Sqlite(_) => (shop.stock().outcomes(&keys).await?, Vec::new()),
        Backend::Postgres(postgres) => read_in_one_pipeline(&shop, postgres, &keys, &all).await?,
    };
    let mut outcomes = outcomes.into_iter();
    let found = all.into_iter().map(|wanted| Found {
        outcome: wanted.key.and_then(|_| outcomes.next()?),
        reservation: reservations
            .iter()
            .find(|reservation| wanted.reservation == Some(reservation.id))
            .cloned(),
        guard: None,
    });
    Ok(found.collect())
}

/// Returns the outcomes and the reservations, and puts the statuses into their cache.
async fn read_in_one_pipeline(
    shop: &Shop,
    postgres: &Postgres,
    keys: &[IdempotencyKey],
    all: &[Wanted],
) -> Result<(Vec<Option<Outcome>>, Vec<Reservation>), StockError> {
    let cache = shop.status_cache();
    let ids: Vec<_> = all.iter().filter_map(|wanted| wanted.reservation).collect();
    let mut skus: Vec<_> = all.iter().flat_map(|wanted| wanted.skus.clone()).collect();
    skus.retain(|sku| cache.get(&[sku]).is_none());

    let sales = postgres.reserved(Reserved::Sales);
    let mut connection = sales.acquire().await?;
    let mut pipeline = Pipeline::new();
    let lookup = Lookup::start(&shop.host().store, &mut pipeline, keys, &ids)?;
    let statuses = (!skus.is_empty()).then(|| pipeline.add(Catalog::statuses_query(&skus)));
    let mut responses = connection.send(pipeline).await.map_err(StoreError::from)?;
    drop(connection);

    if let Some(statuses) = statuses {
        for (sku, status) in responses.all(statuses)? {
            cache.put(&[&sku], &[Some(status)]);
        }
    }
    Ok(lookup.finish(&sales, responses).await?)
}

impl Sales {
    /// Prepares a change of stock, within the deadline of the stock. Concurrent lookups share their
    /// statements. Keep the result until the change has ended.
    pub(crate) async fn look_up(&self, wanted: Wanted) -> Result<Found, ShopError> {
        let saves_round_trip =
            self.is_on_postgres() && wanted.reservation.is_some() && !wanted.skus.is_empty();
        if wanted.key.is_none() && !saves_round_trip {
            return Ok(Found::default());
        }
        self.shop.check_writable()?;
        let look_up = async {
            let guard = match &wanted.key {
                Some(key) => Some(self.replays.lock_of(key).lock_owned().await),
                None => None,
            };
            let mut found = self
                .replays
                .lookups
                .read(vec![wanted])
                .await?
                .pop()
                .unwrap_or_default();
            if found.outcome.is_none() {
                found.guard = guard;
            }
            Ok(found)
        };
        let found = tokio::time::timeout(self.stock.config().deadline, look_up).await;
        found
            .unwrap_or_else(|_| Err(StoreError::Busy("timed out waiting for other changes").into()))
    }

    /// Responds to the retry of a new or changed reservation with the first refusal, or with the
    /// reservation in its current state.
    pub async fn replay_reservation(&self, outcome: Outcome) -> Result<Reservation, ShopError> {
        let first = Reservation::try_from(outcome)?;
        Ok(self.stock.refresh(&first).await?)
    }
}
