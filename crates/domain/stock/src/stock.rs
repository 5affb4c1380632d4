use std::sync::Arc;

use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Backend, Migration, Migrations, Store, StoreError, Transaction};

mod counts;
mod identity;
mod lists;
mod replay;
mod upkeep;

use crate::backend::postgres::PostgresLedger;
use crate::backend::sqlite::SqliteLedger;
use crate::backend::{StickyConnection, StockStore, corrupt};
use crate::command::{Action, Command, End, IMPLICIT_ROUTE};
use crate::config::StockConfig;
use crate::decide::decide;
use crate::engine::{Engine, only};
use crate::error::StockError;
use crate::model::{Lines, Outcome, Refusal, Reservation, Short, StockRow};
use crate::observe;
use crate::request::{
    Adjust, Amend, Configure, Reserve, Transfer, check_key, check_locations, check_reference,
    check_ttl,
};
use crate::strategy::batched::{self, Queue};
use crate::strategy::{Strategy, atomic, optimistic, pessimistic};

pub use counts::{COUNT_CHUNK, Counted, Hold, MAX_HOLDS};
pub use lists::{Page, ReservationCursor};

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

/// The stock in a database. Cheap to clone; all clones share their batch queue.
///
/// Every change is acknowledged after its commit, happens once per idempotency key, raises the versions of its rows and appends
/// its movements. If the caller stops waiting, its command may still be decided.
///
/// Each change can also run in the caller's [`Transaction`] `tx`, and is then committed or rolled back together with the
/// caller's own writes. It locks its rows until the transaction ends, so the transaction should be short, and touch SKUs in
/// order. The transaction stays usable after a refusal. After [`StoreError::Conflict`]
/// it has to be repeated from its beginning.
#[derive(Clone, Debug)]
pub struct Stock {
    engine: Arc<Engine>,
    queue: Arc<Queue>,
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
            Backend::Sqlite(sqlite) => {
                Arc::new(SqliteLedger::new(store.clone(), sqlite.clone(), &config))
            }
            Backend::Postgres(postgres) => Arc::new(PostgresLedger::new(
                store.clone(),
                postgres.clone(),
                &config,
            )),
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
        let queue = Arc::new(Queue::new(&config));
        let engine = Arc::new(Engine::new(backend, ids, clock, entropy, config));
        Self {
            engine,
            queue,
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
    /// [`StockError::Invalid`]; [`StockError::Refused`] with [`Refusal::Insufficient`], [`Refusal::UnknownLocations`],
    /// [`Refusal::TooManyUnits`], [`Refusal::TooManySkus`] or [`Refusal::KeyReused`]; [`StockError::Contended`], [`StockError::Busy`] or [`StockError::Store`].
    pub async fn reserve(
        &self,
        reserve: Reserve,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let ttl = reserve.ttl.unwrap_or(self.config().default_ttl);
        check_ttl(Some(ttl), self.config())?;
        check_reference(reserve.reference.as_deref())?;
        check_locations(&reserve.locations)?;
        let action = Action::Reserve {
            id: self.engine.ids.next(),
            lines: reserve.lines,
            locations: reserve.locations,
            ttl,
            reference: reserve.reference,
        };
        reservation(self.decide(action, reserve.key, tx).await?)
    }

    /// Returns the lines that a reservation from these `locations`, or an amendment of the `held` one, would lack now. It takes no
    /// locks and changes nothing, so it is only good for a message to the customer.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn shortages(
        &self,
        lines: Lines,
        locations: Vec<String>,
        held: Option<Reservation>,
    ) -> Result<Vec<Short>, StockError> {
        let ttl = self.config().default_ttl;
        let longest = self.config().longest_ttl;
        let action = match held {
            Some(seen) => Action::Amend {
                seen,
                lines: Some(lines),
                ttl: None,
                longest,
                if_version: None,
            },
            None => Action::Reserve {
                id: Uuid::nil(),
                lines,
                locations,
                ttl,
                reference: None,
            },
        };
        let mut command = Command::new(action, None);
        for _ in 0..2 {
            let batch = self.engine.batch([command.clone()]);
            let (outcomes, _unused_plan) = decide(self.engine.backend.view(&batch).await?, &batch);
            match only(outcomes)? {
                Outcome::Unexpanded(bundles) => {
                    command.components = self.engine.bundles.learn(bundles);
                }
                Outcome::Refused(Refusal::Insufficient { lines }) => return Ok(lines),
                _ => break,
            }
        }
        Ok(Vec::new())
    }

    /// Changes the lines or the lifetime of a held reservation. Only the difference is reserved or released, and a refusal leaves the
    /// reservation as it was.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::Settled`] or [`Refusal::ReservationChanged`]; otherwise as
    /// for [`Stock::reserve`].
    pub async fn amend(
        &self,
        id: Uuid,
        amend: Amend,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let Amend {
            lines,
            ttl,
            if_version,
            key,
        } = amend;
        check_ttl(ttl, self.config())?;
        // Without a key, a retry after a lost commit could undo a later amendment.
        let key = key.or_else(|| tx.is_none().then(|| self.new_key()));
        let action = |seen| Action::Amend {
            seen,
            lines: lines.clone(),
            ttl,
            longest: self.config().longest_ttl,
            if_version,
        };
        self.decide_held(id, action, key, tx).await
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
        self.settle(id, End::Commit(lines), None, key, tx).await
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
        self.settle(id, End::Release, None, key, tx).await
    }

    /// Ends a reservation like [`Stock::commit`] or [`Stock::release`], but with `if_version` only if it still has that version. A
    /// repeated call gets the same result, although the first one has raised the version.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::ReservationChanged`]; otherwise as for [`Stock::commit`].
    pub async fn settle(
        &self,
        id: Uuid,
        end: End,
        if_version: Option<i64>,
        key: Option<IdempotencyKey>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let action = |seen| Action::Settle {
            seen,
            end: end.clone(),
            if_version,
        };
        self.decide_held(id, action, key, tx).await
    }

    /// Changes the quantity on hand: a receipt, a loss or a correction.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::VersionConflict`], [`Refusal::OutOfBounds`], [`Refusal::UnknownLocations`],
    /// [`Refusal::IsBundle`] or [`Refusal::KeyReused`]; otherwise as for [`Stock::reserve`].
    pub async fn adjust(
        &self,
        mut adjust: Adjust,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        adjust.check()?;
        let key = adjust.key.take();
        row(self.decide(Action::Adjust(adjust), key, tx).await?)
    }

    /// Moves available units from one location to another, as two movements.
    ///
    /// # Errors
    /// As for [`Stock::adjust`].
    pub async fn transfer(
        &self,
        mut transfer: Transfer,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        transfer.check()?;
        let key = transfer.key.take();
        row(self.decide(Action::Transfer(transfer), key, tx).await?)
    }

    /// Sets the low-stock threshold and the backorder limit of a SKU. Values that it has already cause no movement.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::VersionConflict`], [`Refusal::IsBundle`] or [`Refusal::KeyReused`]; otherwise as for
    /// [`Stock::reserve`].
    pub async fn configure(
        &self,
        mut configure: Configure,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        configure.check()?;
        let key = configure.key.take();
        row(self.decide(Action::Configure(configure), key, tx).await?)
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
    pub async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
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

    /// Creates the idempotency key of an [`Amend`] that has a required version but no key, from a hash of the whole request.
    ///
    /// Each version is amended only once, so an equal request is a retry. Only a success is stored under this key, because the caller
    /// could not choose another key to try again after a refusal.
    #[must_use]
    pub fn implicit_key(caller: String, fingerprint: [u8; 32]) -> IdempotencyKey {
        let half = std::array::from_fn(|index| fingerprint[index]);
        IdempotencyKey {
            caller,
            route: IMPLICIT_ROUTE.to_owned(),
            key: Uuid::from_bytes(half).to_string(),
            fingerprint,
        }
    }

    /// Number of commands that wait for the next batch.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.queue.depth()
    }

    /// Reads a reservation to learn its rows, and decides an action on it. Starts again if it was amended in between.
    async fn decide_held(
        &self,
        id: Uuid,
        action: impl Fn(Reservation) -> Action + Send,
        key: Option<IdempotencyKey>,
        mut tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_key(key.as_ref())?;
        let until = self.engine.until();
        for _ in 0..self.config().attempts.max(1) {
            let seen = self
                .engine
                .backend
                .reservation(reborrow(&mut tx), id)
                .await?;
            let seen = seen.ok_or_else(|| refused(Refusal::NoReservation { id }))?;
            let action = action(seen.checked().map_err(corrupt)?);
            match self.decide(action, key.clone(), reborrow(&mut tx)).await? {
                Outcome::Stale if self.engine.clock.monotonic() >= until => break,
                Outcome::Stale => {}
                outcome => return reservation(outcome),
            }
        }
        Err(self.engine.busy())
    }

    /// Decides an action. Starts again with more rows if it names a bundle whose components were not known.
    async fn decide(
        &self,
        action: Action,
        mut key: Option<IdempotencyKey>,
        mut tx: Option<&mut dyn Transaction>,
    ) -> Result<Outcome, StockError> {
        check_key(key.as_ref())?;
        // A retry finds an effect without an id by its key.
        let has_id = matches!(
            action,
            Action::Reserve { .. } | Action::Amend { .. } | Action::Settle { .. }
        );
        if tx.is_none() && !has_id {
            key.get_or_insert_with(|| self.new_key());
        }
        let hints = &self.engine.bundles;
        let mut components = hints.components(&action);
        for _ in 0..self.config().attempts.max(2) {
            let expects_bundles = !components.is_empty();
            let command = Command {
                action: action.clone(),
                key: key.clone(),
                components,
            };
            match self.decide_once(command, reborrow(&mut tx)).await? {
                Outcome::Unexpanded(bundles) => components = hints.learn(bundles),
                Outcome::Reserved(made) if expects_bundles => {
                    hints.verify(&made.lines);
                    return Ok(Outcome::Reserved(made));
                }
                outcome => return Ok(outcome),
            }
        }
        Err(self.engine.busy())
    }

    async fn decide_once(
        &self,
        command: Command,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Outcome, StockError> {
        if tx.is_some() {
            let mut batch = self.engine.batch([command]);
            // This is the only attempt, so it must look for a known key.
            batch.is_retry = true;
            return only(self.engine.backend.decide(tx, batch).await?);
        }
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
            Strategy::Batched => batched::run(engine, &self.queue, command).await,
        }
    }
}

fn reborrow<'a>(tx: &'a mut Option<&mut dyn Transaction>) -> Option<&'a mut dyn Transaction> {
    Some(&mut **tx.as_mut()?)
}

fn reservation(outcome: Outcome) -> Result<Reservation, StockError> {
    match outcome {
        Outcome::Reserved(found) | Outcome::Amended(found) | Outcome::Settled(found) => Ok(found),
        other => Err(failure(other)),
    }
}

fn row(outcome: Outcome) -> Result<StockRow, StockError> {
    match outcome {
        Outcome::Changed(row) => Ok(row),
        other => Err(failure(other)),
    }
}

fn failure(outcome: Outcome) -> StockError {
    match outcome {
        Outcome::Refused(refusal) => refused(refusal),
        Outcome::InDoubt => {
            StoreError::CommitUnknown("an earlier attempt may still succeed".to_owned()).into()
        }
        // The first request of the key was of another kind.
        _ => refused(Refusal::KeyReused),
    }
}

fn refused(refusal: Refusal) -> StockError {
    observe::refused(&refusal);
    refusal.into()
}
