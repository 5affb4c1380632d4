use std::sync::Arc;

use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::{Author, Clock, Entropy, Ids, Timestamp, Uuid};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::postgres::PgQuery;
use stanchion_store::{Backend, Migrations, Store, StoreError, Transaction, Tx, migrations};

mod counts;
mod identity;
mod lists;
mod replay;
mod steps;
mod upkeep;

use crate::backend::StockStore;
use crate::backend::postgres::PostgresLedger;
use crate::backend::sqlite::SqliteLedger;
use crate::command::{Action, Command, IMPLICIT_ROUTE, Step};
use crate::config::StockConfig;
use crate::decide::decide;
use crate::engine::{Engine, only};
use crate::error::StockError;
use crate::history::Purpose;
use crate::model::{Lines, Outcome, Refusal, Reservation, Short, StockRow};
use crate::observe;
use crate::request::{
    Adjust, Configure, Reserve, Transfer, check_key, check_locations, check_reference, check_ttl,
};
use crate::strategy::batched::{self, Queue};
use crate::strategy::{Strategy, atomic, optimistic, pessimistic};

pub use counts::{COUNT_CHUNK, Counted, RowChange};
pub use lists::{Page, ReservationCursor, ReservationFilter};
pub(crate) use replay::outcome_of;

/// The tables of this crate. They need the tables of `stanchion-store`.
pub const MIGRATIONS: Migrations = migrations! {
    component: "stock",
    steps: [
        "0001_init",
        "0002_authors",
        "0003_safety_stock",
        "0004_late_reports",
        "0005_sales",
        "0006_untallied_orders",
        "0007_deleted_skus",
        "0008_returns",
        "0009_ordered_lines",
        "0010_backfill",
        "0011_availability",
        "0012_compact_outcomes",
        "0013_removed_carts",
    ],
};

/// The main entry point, which reserves, sells and adjusts the stock in a database. Cheap to clone;
/// all clones share one batch queue.
///
/// A call that changes stock returns only after its commit, and takes effect at most once for each
/// idempotency key. It raises the versions of the affected rows, and adds movements to the ledger.
/// If you drop the future, the change may still happen.
///
/// To commit or roll back a change together with your own writes, pass your [`Transaction`] as
/// `tx`. The rows then stay locked until it ends, so keep it short, and change SKUs in sorted order
/// to avoid deadlocks. The transaction stays usable after a refusal. After
/// [`StoreError::Conflict`], repeat it from the beginning.
#[derive(Clone, Debug)]
pub struct Stock {
    engine: Arc<Engine>,
    queue: Arc<Queue>,
    strategy: Strategy,
    author: Option<Arc<Author>>,
    /// A reservation that the caller has just read.
    seen: Option<Arc<Reservation>>,
}

impl Stock {
    /// Creates a `Stock` on a store that has the tables of [`MIGRATIONS`].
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

    /// Creates a `Stock` on any implementation of [`StockStore`].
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
            author: None,
            seen: None,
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

    /// Returns a handle that records `author` in its movements. Do not use it to reserve, because
    /// the fast paths for carts store no author.
    #[must_use]
    pub fn with_author(&self, author: Author) -> Self {
        Self {
            author: Some(Arc::new(author)),
            ..self.clone()
        }
    }

    /// Returns a handle for one request that has just read this reservation. A change through this
    /// handle knows which rows to lock, so it saves one read of the reservation.
    #[doc(hidden)]
    #[must_use]
    pub fn with_seen(&self, reservation: Reservation) -> Self {
        Self {
            seen: Some(Arc::new(reservation)),
            ..self.clone()
        }
    }

    /// Creates a command of this stock's author.
    fn command(&self, action: Action, key: Option<IdempotencyKey>) -> Command {
        // Our own keys have no caller.
        let of_caller = key.as_ref().filter(|key| !key.caller.is_empty());
        Command {
            shared_keys: of_caller.map_or_else(Vec::new, |key| action.shared_keys(key)),
            author: self.author.clone(),
            ..Command::new(action, key)
        }
    }

    /// Returns the storage backend, for example to wrap it and pass it to [`Stock::over`].
    #[must_use]
    pub fn backend(&self) -> Arc<dyn StockStore> {
        Arc::clone(&self.engine.backend)
    }

    /// The settings.
    #[must_use]
    pub fn config(&self) -> &StockConfig {
        &self.engine.config
    }

    /// Reserves units, all lines or none, until the reservation is confirmed, released or expired.
    ///
    /// # Errors
    /// [`StockError::Invalid`]; [`StockError::Refused`] with [`Refusal::Insufficient`],
    /// [`Refusal::UnknownLocations`], [`Refusal::UnsellableLocations`], [`Refusal::TooManyUnits`],
    /// [`Refusal::TooManySkus`] or [`Refusal::KeyReused`]; [`StockError::Contended`],
    /// [`StockError::Busy`] or [`StockError::Store`].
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
            use_safety_stock: reserve.use_safety_stock,
        };
        reservation(self.decide(action, reserve.key, tx).await?)
    }

    /// Returns the lines that could not be reserved right now: for a new reservation from
    /// `locations`, or for an amendment of `held`.
    ///
    /// It takes no locks and changes nothing, so the answer may be outdated at once. Use it only to
    /// inform the customer.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn shortages(
        &self,
        lines: Lines,
        locations: Vec<String>,
        held: Option<Reservation>,
        use_safety_stock: bool,
    ) -> Result<Vec<Short>, StockError> {
        let ttl = self.config().default_ttl;
        let longest = self.config().longest_ttl;
        let action = match held {
            Some(seen) => Action::Update {
                seen,
                step: Step::Amend {
                    lines: Some(lines),
                    locations: None,
                    ttl: None,
                    longest,
                    use_safety_stock,
                },
                if_version: None,
            },
            None => Action::Reserve {
                id: Uuid::nil(),
                lines,
                locations,
                ttl,
                reference: None,
                use_safety_stock,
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

    /// Changes the quantity on hand: a receipt, a loss or a correction. A loss is accepted even if
    /// its units are promised.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::VersionConflict`], [`Refusal::OutOfBounds`],
    /// [`Refusal::UnknownLocations`], [`Refusal::IsBundle`], [`Refusal::FutureTime`],
    /// [`Refusal::AlreadyApplied`] or [`Refusal::KeyReused`]; otherwise as for [`Stock::reserve`].
    pub async fn adjust(
        &self,
        mut adjust: Adjust,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        adjust.check()?;
        let key = adjust.key.take();
        row(self.decide(Action::Adjust(adjust), key, tx).await?)
    }

    /// Moves units from one location to another, as two movements. Reservations keep their
    /// locations, even if that leaves them short.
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

    /// Changes a SKU's settings, such as its backorder limit. Setting a value that it already has
    /// records no movement.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::VersionConflict`], [`Refusal::IsBundle`] or
    /// [`Refusal::KeyReused`]; otherwise as for [`Stock::reserve`].
    pub async fn configure(
        &self,
        mut configure: Configure,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        configure.check()?;
        let key = configure.key.take();
        row(self.decide(Action::Configure(configure), key, tx).await?)
    }

    /// Adjusts, transfers or configures a SKU on PostgreSQL, provided that the caller's statement
    /// `lock` returns a row.
    ///
    /// That statement is sent first in the pipeline that locks the stock, and the writes are sent
    /// with the commit of `tx`, so the whole transaction takes two round trips. The result is valid
    /// only if that commit succeeds. After a conflict or a duplicate, repeat the transaction.
    ///
    /// # Errors
    /// As for [`Stock::adjust`].
    #[doc(hidden)]
    pub async fn change_behind(
        &self,
        tx: &mut Tx,
        lock: PgQuery,
        action: Action,
        key: IdempotencyKey,
    ) -> Result<Option<StockRow>, StockError> {
        match &action {
            Action::Adjust(adjust) => adjust.check()?,
            Action::Transfer(transfer) => transfer.check()?,
            Action::Configure(configure) => configure.check()?,
            _ => return Err(StoreError::Config("not a change of one SKU".to_owned()).into()),
        }
        check_key(Some(&key))?;
        let mut batch = self.engine.batch([self.command(action, Some(key))]);
        batch.is_retry = true;
        let outcomes = self.engine.backend.decide_behind(tx, lock, batch).await?;
        outcomes.map(|outcomes| row(only(outcomes)?)).transpose()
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

    /// Reads a reservation. One that is past its expiry can still show as `held` until
    /// [`Stock::expire_due`] or another call on it ends it.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn reservation(&self, id: Uuid) -> Result<Option<Reservation>, StockError> {
        Ok(self.engine.backend.reservation(None, id).await?)
    }

    /// Reads the database's clock, by which reservations expire and counts are ordered.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn now(&self) -> Result<Timestamp, StockError> {
        Ok(self.engine.backend.view(&self.engine.batch([])).await?.now)
    }

    /// Returns whether an earlier request with this idempotency key has a stored outcome.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn has_outcome(&self, key: &IdempotencyKey) -> Result<bool, StockError> {
        Ok(self.outcomes(std::slice::from_ref(key)).await? != [None])
    }

    /// Generates an idempotency key for a request that has none, so that it can be retried safely
    /// if the response to its commit is lost.
    #[must_use]
    pub fn new_key(&self) -> IdempotencyKey {
        IdempotencyKey {
            caller: String::new(),
            route: "internal".to_owned(),
            key: self.engine.ids.next().to_string(),
            fingerprint: [0; 32],
        }
    }

    /// Derives an idempotency key from the hash of an [`Amend`](crate::Amend) request that has
    /// `if_version` but no key of its own.
    ///
    /// A version can be amended only once, so an identical request must be a retry. Refusals are
    /// not stored under this key, because the caller could not pick a new key to try again.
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

    /// Decides an action. Starts again with more rows if it names a bundle whose components were
    /// not known.
    async fn decide(
        &self,
        action: Action,
        mut key: Option<IdempotencyKey>,
        mut tx: Option<&mut dyn Transaction>,
    ) -> Result<Outcome, StockError> {
        check_key(key.as_ref())?;
        // A retry finds an effect without an id by its key.
        let has_id = matches!(action, Action::Reserve { .. } | Action::Update { .. });
        if tx.is_none() && !has_id {
            key.get_or_insert_with(|| self.new_key());
        }
        let hints = &self.engine.bundles;
        let mut components = hints.components(&action);
        for _ in 0..self.config().attempts.max(2) {
            let expects_bundles = !components.is_empty();
            let command = Command {
                components,
                ..self.command(action.clone(), key.clone())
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
            // A count that changes nothing keeps the row's version, so only the lock orders it with
            // a late report.
            Strategy::Optimistic if Purpose::of(&command.action).is_some() => {
                pessimistic::run(engine, engine.batch([command])).await
            }
            Strategy::Optimistic => optimistic::run(engine, engine.batch([command])).await,
            Strategy::Pessimistic => pessimistic::run(engine, engine.batch([command])).await,
            Strategy::Atomic => atomic::run(engine, engine.batch([command]), engine.until()).await,
            Strategy::Batched => batched::run(engine, &self.queue, command).await,
        }
    }
}

fn reborrow<'a>(tx: &'a mut Option<&mut dyn Transaction>) -> Option<&'a mut dyn Transaction> {
    Some(&mut **tx.as_mut()?)
}

fn reservation(outcome: Outcome) -> Result<Reservation, StockError> {
    match outcome {
        Outcome::Reserved(found) | Outcome::Updated(found) => Ok(found),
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
    // The caller goes on after this one.
    if !matches!(refusal, Refusal::Expired { .. }) {
        observe::refused(&refusal);
    }
    refusal.into()
}
