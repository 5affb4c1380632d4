use std::sync::Arc;

use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Backend, Migration, Migrations, Store, Transaction};

mod lists;
mod replay;
mod transfer;
mod upkeep;

use crate::backend::postgres::PostgresLedger;
use crate::backend::sqlite::SqliteLedger;
use crate::backend::{StickyConnection, StockStore, corrupt};
use crate::command::{Action, Command, End};
use crate::config::StockConfig;
use crate::engine::{Engine, only};
use crate::error::StockError;
use crate::model::{Lines, Outcome, Refusal, Reservation, StockRow};
use crate::observe;
use crate::request::{Adjust, Reserve, SetLowStock, check_key};
use crate::strategy::batched::{self, Queues};
use crate::strategy::{Strategy, atomic, optimistic, pessimistic};

pub use lists::Page;

/// The tables of this crate. They need the tables of `stanchion-store`.
pub const MIGRATIONS: Migrations = Migrations {
    component: "stock",
    sqlite: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../migrations/sqlite/0001_init.sql"),
    }],
    postgres: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../migrations/postgres/0001_init.sql"),
    }],
};

/// The stock in a database. Cheap to clone; all clones share their batch queues.
///
/// Every change is acknowledged after its commit, happens once per idempotency key, raises the versions of its rows and appends
/// its movements. If the caller stops waiting, its command may still be decided.
///
/// Each change can also run in the caller's [`Transaction`] `tx`, and is then committed or rolled back together with the
/// caller's own writes. It locks its rows until the transaction ends, so the transaction should be short, and touch SKUs in
/// order. The transaction stays usable after a refusal. After [`StoreError::Conflict`](stanchion_store::StoreError::Conflict)
/// it has to be repeated from its beginning.
#[derive(Clone, Debug)]
pub struct Stock {
    engine: Arc<Engine>,
    queues: Arc<Queues>,
    strategy: Strategy,
}

impl Stock {
    /// Creates the stock of a store with the tables of [`MIGRATIONS`].
    #[must_use]
    pub fn new(
        store: &Store,
        ids: Ids,
        clock: Clock,
        entropy: Entropy,
        config: StockConfig,
    ) -> Self {
        let backend: Arc<dyn StockStore> = match store.backend() {
            Backend::Sqlite(sqlite) => Arc::new(SqliteLedger::new(
                store.clone(),
                sqlite.clone(),
                config.deadline,
            )),
            Backend::Postgres(postgres) => {
                Arc::new(PostgresLedger::new(store.clone(), postgres.clone()))
            }
        };
        Self::over(backend, ids, clock, entropy, config)
    }

    /// Creates the stock of any database.
    #[must_use]
    pub fn over(
        backend: Arc<dyn StockStore>,
        ids: Ids,
        clock: Clock,
        entropy: Entropy,
        config: StockConfig,
    ) -> Self {
        let strategy = config.strategy;
        let queues = Arc::new(Queues::new(&config));
        let engine = Arc::new(Engine::new(backend, ids, clock, entropy, config));
        Self {
            engine,
            queues,
            strategy,
        }
    }

    /// The same stock with another strategy.
    #[must_use]
    pub fn with_strategy(&self, strategy: Strategy) -> Self {
        Self {
            strategy,
            ..self.clone()
        }
    }

    /// The database, for decorators.
    #[must_use]
    pub fn backend(&self) -> Arc<dyn StockStore> {
        Arc::clone(&self.engine.backend)
    }

    /// The settings.
    #[must_use]
    pub fn config(&self) -> &StockConfig {
        &self.engine.config
    }

    /// Reserves units, all lines or none, until the reservation is committed, released or expired.
    ///
    /// # Errors
    /// [`StockError::Invalid`]; [`StockError::Refused`] with [`Refusal::Insufficient`], [`Refusal::UnknownSkus`] or
    /// [`Refusal::KeyReused`]; [`StockError::Contended`], [`StockError::Busy`] or [`StockError::Store`].
    pub async fn reserve(
        &self,
        reserve: Reserve,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let ttl = reserve.checked_ttl(&self.engine.config)?;
        let action = Action::Reserve {
            id: self.engine.ids.next(),
            lines: reserve.lines,
            ttl,
        };
        reservation(self.decide(action, reserve.key, tx).await?)
    }

    /// Sells the units of a reservation: all of them, or the given lines, and releases the rest. A repeated call gets the
    /// same result.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::Settled`], [`Refusal::MoreThanReserved`] or
    /// [`Refusal::KeyReused`]; otherwise as for [`Stock::reserve`].
    pub async fn commit(
        &self,
        id: Uuid,
        lines: Option<Lines>,
        key: Option<IdempotencyKey>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        self.settle(id, End::Commit(lines), key, tx).await
    }

    /// Releases the units of a reservation. A repeated call gets the same result.
    ///
    /// # Errors
    /// As for [`Stock::commit`].
    pub async fn release(
        &self,
        id: Uuid,
        key: Option<IdempotencyKey>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        self.settle(id, End::Release, key, tx).await
    }

    /// Changes the quantity on hand: a receipt, a loss or a correction.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::VersionConflict`], [`Refusal::OutOfBounds`] or [`Refusal::KeyReused`];
    /// otherwise as for [`Stock::reserve`].
    pub async fn adjust(
        &self,
        adjust: Adjust,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        adjust.check()?;
        let action = Action::Adjust {
            sku: adjust.sku,
            delta: adjust.delta,
            reason: adjust.reason,
            if_version: adjust.if_version,
        };
        row(self.decide(action, adjust.key, tx).await?)
    }

    /// Sets the low-stock threshold of a SKU.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::UnknownSkus`] or [`Refusal::KeyReused`]; otherwise as for
    /// [`Stock::reserve`].
    pub async fn set_low_stock(
        &self,
        set: SetLowStock,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        set.check()?;
        let SetLowStock {
            sku,
            threshold,
            key,
        } = set;
        row(self
            .decide(Action::SetLowStock { sku, threshold }, key, tx)
            .await?)
    }

    /// Reads the stock of a SKU; `None` if it never had any.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn row(&self, sku: &str) -> Result<Option<StockRow>, StockError> {
        Ok(self.engine.backend.row(sku).await?)
    }

    /// Reads the stock of several SKUs in any order, without those that never had any.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn rows(
        &self,
        skus: Vec<String>,
    ) -> Result<Vec<StockRow>, stanchion_store::StoreError> {
        self.engine.backend.rows(skus).await
    }

    /// Reads a reservation. An expired one may be `held` until the sweeper or a commit ends it.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn reservation(&self, id: Uuid) -> Result<Option<Reservation>, StockError> {
        Ok(self.engine.backend.reservation(None, id).await?)
    }

    /// Returns whether an earlier request with this idempotency key has a stored outcome.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn has_outcome(&self, key: &IdempotencyKey) -> Result<bool, StockError> {
        Ok(self.outcomes(std::slice::from_ref(key)).await? != [None])
    }

    /// Creates an idempotency key for a change without one, so that the change can be repeated after a lost commit.
    #[must_use]
    pub fn new_key(&self) -> IdempotencyKey {
        IdempotencyKey {
            caller: String::new(),
            route: "internal".to_owned(),
            key: self.engine.ids.next().to_string(),
            fingerprint: [0; 32],
        }
    }

    /// Number of commands that wait for the next batch in the queue of a SKU.
    #[must_use]
    pub fn waiting(&self, sku: &str) -> usize {
        self.queues.depth(sku)
    }

    async fn settle(
        &self,
        id: Uuid,
        end: End,
        key: Option<IdempotencyKey>,
        mut tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_key(key.as_ref())?;
        let found = match &mut tx {
            Some(tx) => self.engine.backend.reservation(Some(&mut **tx), id).await?,
            None => self.engine.backend.reservation(None, id).await?,
        };
        let found = found.ok_or_else(|| refused(Refusal::NoReservation { id }))?;
        let reserved = found.reserved_lines().map_err(corrupt)?;
        let action = Action::Settle { id, reserved, end };
        reservation(self.decide(action, key, tx).await?)
    }

    async fn decide(
        &self,
        action: Action,
        mut key: Option<IdempotencyKey>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Outcome, StockError> {
        check_key(key.as_ref())?;
        if let Some(tx) = tx {
            let mut batch = self.engine.batch([Command { action, key }]);
            // This is the only attempt, so it must look for a known key.
            batch.is_retry = true;
            return only(self.engine.backend.decide(Some(tx), batch).await?);
        }
        // A retry finds an effect without an id by its key.
        if matches!(action, Action::Adjust { .. } | Action::SetLowStock { .. }) {
            key.get_or_insert_with(|| self.new_key());
        }
        let command = Command { action, key };
        let _wait = calls::begin(CallKind::Queue, "stock decision");
        self.run_strategy(command).await
    }

    async fn run_strategy(&self, command: Command) -> Result<Outcome, StockError> {
        let engine = &self.engine;
        match self.strategy {
            Strategy::Optimistic => optimistic::run(engine, engine.batch([command])).await,
            Strategy::Pessimistic => pessimistic::run(engine, engine.batch([command])).await,
            Strategy::Atomic => {
                let connection = &mut StickyConnection::default();
                atomic::run(engine, connection, engine.batch([command]), engine.until()).await
            }
            Strategy::Batched => batched::run(engine, &self.queues, command).await,
        }
    }
}

fn reservation(outcome: Outcome) -> Result<Reservation, StockError> {
    match outcome {
        Outcome::Reserved(reservation) | Outcome::Settled(reservation) => Ok(reservation),
        Outcome::Refused(refusal) => Err(refused(refusal)),
        // The first request of the key was of another kind.
        Outcome::Changed(_) => Err(refused(Refusal::KeyReused)),
    }
}

fn row(outcome: Outcome) -> Result<StockRow, StockError> {
    match outcome {
        Outcome::Changed(row) => Ok(row),
        Outcome::Refused(refusal) => Err(refused(refusal)),
        Outcome::Reserved(_) | Outcome::Settled(_) => Err(refused(Refusal::KeyReused)),
    }
}

fn refused(refusal: Refusal) -> StockError {
    observe::refused(&refusal);
    refusal.into()
}
