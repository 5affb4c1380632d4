//! A database in memory with row locks, unique keys and atomic commits.
//!
//! It behaves like PostgreSQL under READ COMMITTED. A statement that waited for a lock sees the
//! latest version of the row, but no row that was added during the wait. An insert waits for
//! another transaction that inserts the same key.

mod locks;
mod seen;
mod tables;
mod taking;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_stock::backend::{DueSearch, RowLock};
use stanchion_stock::command::{Action, Batch};
use stanchion_stock::decide::{Plan, View};
use stanchion_stock::history::Histories;
use stanchion_stock::{Defaults, Location, Outcome, Reservation, StockRow};
use stanchion_store::StoreError;

use crate::lock;
use crate::random::Random;
use crate::recorder::Recorder;
use crate::stock::Wrong;
use crate::stock::history::{Decision, Event, Left};
use crate::stock::workload::{DAMAGED, LOCATIONS};
use crate::time::Time;
pub(crate) use locks::Held;
pub(crate) use seen::Seen;
use tables::{Tables, scope};

#[derive(Debug)]
pub(crate) struct Database {
    pub(crate) time: Time,
    pub(crate) random: Random,
    pub(crate) recorder: Recorder<Event>,
    pub(crate) wrong: Option<Wrong>,
    locks: locks::Locks,
    tables: Mutex<Tables>,
}

impl Database {
    pub(crate) fn new(random: Random, wrong: Option<Wrong>) -> Self {
        Self {
            time: Time::begin(),
            random,
            recorder: Recorder::new(),
            wrong,
            locks: locks::Locks::default(),
            tables: Mutex::default(),
        }
    }

    pub(crate) fn is(&self, wrong: Wrong) -> bool {
        self.wrong == Some(wrong)
    }

    pub(crate) fn record_fault(&self, server: usize, what: &'static str) {
        self.recorder.record(Event::Fault { server, what });
    }

    /// Reads the values of a batch without locks, in several statements.
    pub(crate) async fn view(&self, batch: &Batch) -> Seen {
        let mut seen = self.see(batch);
        self.time.pass(self.random.millis(0, 2)).await;
        if !batch.reservations(&seen.view.rows).is_empty() {
            seen.reservations = self.recorder.position();
            seen.at = self.time.now();
            seen.view.now = seen.at;
            seen.view.reservations = lock(&self.tables).reservations_of(batch);
        }
        self.time.pass(self.random.millis(0, 2)).await;
        seen.known = self.recorder.position();
        seen.view.known = lock(&self.tables).known(batch, self.time.now());
        seen
    }

    /// Locks the rows and reservations of a batch and reads its values. The switches are read
    /// before the wait.
    pub(crate) async fn lock(&self, held: &mut Held, batch: &Batch) -> Result<Seen, StoreError> {
        let before = self.see(batch);
        let skus: Vec<String> = before.view.rows.iter().map(|row| row.sku.clone()).collect();
        if !self.is(Wrong::LosesUpdates) {
            self.lock_rows(held, &skus, batch.lock_wait).await?;
            for found in self.see(batch).view.reservations {
                let name = format!("reservation {}", found.id);
                self.locks.lock(held, name, batch.lock_wait).await?;
            }
            self.time.catch_up();
        }
        let mut seen = self.see(batch);
        seen.view.rows.retain(|row| skus.contains(&row.sku));
        seen.absent = before.absent;
        seen.uncounted = before.uncounted;
        seen.view.uncounted = before.view.uncounted;
        if self.is(Wrong::DecidesOnAnOldSnapshot) {
            seen.view.rows = before.view.rows;
        } else if self.is(Wrong::EndsTwice) {
            seen.view.reservations = before.view.reservations;
        }
        Ok(seen)
    }

    /// Reads the values of a batch without locks, at one moment.
    pub(crate) fn see(&self, batch: &Batch) -> Seen {
        let at = self.time.now();
        let position = self.recorder.position();
        let tables = lock(&self.tables);
        let is_read = |sku: &String| batch.needs_uncounted() && tables.uncounted.contains(sku);
        let rows = tables.rows_of(&batch.skus());
        let locations = LOCATIONS.into_iter().chain([DAMAGED]).zip(0..);
        let locations = locations.map(|(code, priority)| Location {
            code: code.to_owned(),
            name: code.to_owned(),
            priority,
            sellable: code != DAMAGED,
            public: false,
        });
        let mut view = View {
            now: at,
            defaults: Defaults::default(),
            locations: locations.filter(|_| batch.needs_locations(&rows)).collect(),
            rows,
            histories: Histories::new(),
            uncounted: batch.skus().into_iter().filter(is_read).collect(),
            reservations: tables.reservations_of(batch),
            known: tables.known(batch, at),
        };
        view.histories = tables.histories(batch, &view);
        Seen {
            view,
            uncounted: tables.uncounted.clone(),
            at,
            absent: position,
            rows: position,
            known: position,
            reservations: position,
        }
    }

    /// Switches the counting of a SKU on or off. Like the update of a product, it takes no lock of
    /// the stock.
    pub(crate) fn switch(&self, sku: String, is_counted: bool) {
        let uncounted = &mut lock(&self.tables).uncounted;
        uncounted.remove(&sku);
        uncounted.extend((!is_counted).then_some(sku));
    }

    pub(crate) async fn lock_rows(
        &self,
        held: &mut Held,
        skus: &[String],
        timeout: Option<Duration>,
    ) -> Result<(), StoreError> {
        for sku in skus {
            self.locks.lock(held, format!("row {sku}"), timeout).await?;
        }
        self.time.catch_up();
        Ok(())
    }

    /// Finds the rows that any transaction has locked.
    pub(crate) fn locked(&self, skus: Vec<String>) -> Vec<RowLock> {
        let lock = |sku: String| {
            let holder = self.locks.holder(&format!("row {sku}"));
            holder.is_some().then_some(RowLock { sku, holder })
        };
        skus.into_iter().filter_map(lock).collect()
    }

    /// Locks the written reservations and the inserted keys, and checks the constraints.
    pub(crate) async fn prepare(&self, held: &mut Held, plan: &Plan) -> Result<(), StoreError> {
        let new = plan.rows.iter().filter(|(expected, _)| *expected == 0);
        let new: Vec<String> = new.map(|(_, row)| row.sku.clone()).collect();
        self.lock_rows(held, &new, None).await?;
        for written in plan.updated.iter().map(|(_, one)| one).chain(&plan.made) {
            let name = format!("reservation {}", written.id);
            self.locks.lock(held, name, None).await?;
        }
        let keys = plan.outcomes.iter().map(|known| scope(&known.key));
        let mut keys: Vec<String> = keys.collect();
        keys.sort_unstable();
        for key in keys {
            self.locks.lock(held, format!("key {key}"), None).await?;
        }
        self.time.catch_up();
        lock(&self.tables).check(plan, self.wrong)
    }

    /// Commits a transaction.
    pub(crate) fn commit(self: &Arc<Self>, mut plan: Plan, held: Held, decisions: Vec<Decision>) {
        if self.is(Wrong::KeepsKeysOutside) {
            self.keep_later(&mut plan);
        }
        let movements = plan.movements.clone();
        let rows = lock(&self.tables).write(plan, self.wrong);
        let now = self.time.now();
        for mut decision in decisions {
            decision.ended = now;
            if decision.is_commit {
                decision.position = self.recorder.position();
                decision.rows.clone_from(&rows);
                decision.movements.clone_from(&movements);
            }
            self.recorder.record(Event::Decided(decision));
        }
        drop(held);
    }

    fn keep_later(self: &Arc<Self>, plan: &mut Plan) {
        let outcomes = std::mem::take(&mut plan.outcomes);
        let until = plan.keep_until;
        let database = Arc::clone(self);
        tokio::spawn(async move {
            database.time.pass(database.random.millis(5, 40)).await;
            lock(&database.tables).keep(outcomes, until, None);
        });
    }

    /// Reserves a single line with one statement: locks the row, checks the condition and writes.
    pub(crate) async fn take(
        self: Arc<Self>,
        server: usize,
        batch: Batch,
    ) -> Result<Option<Reservation>, StoreError> {
        let [command] = &*batch.commands else {
            return Ok(None);
        };
        let keep = batch.keep;
        let Action::Reserve { lines, .. } = &command.action else {
            return Ok(None);
        };
        let Some(line) = lines.single() else {
            return Ok(None);
        };
        if self.row(&line.sku).is_none() || lock(&self.tables).uncounted.contains(&line.sku) {
            return Ok(None);
        }
        let mut held = Held::default();
        if !self.is(Wrong::LosesUpdates) {
            let sku = std::slice::from_ref(&line.sku);
            self.lock_rows(&mut held, sku, batch.lock_wait).await?;
        }
        let at = self.time.now();
        let row = self.row(&line.sku);
        let Some(row) = row.filter(|row| {
            row.available() - line.quantity > row.low_stock + row.safety_stock
                && row.available() - line.quantity >= row.max_per_bundle + row.safety_stock
                && row.elsewhere.is_empty()
        }) else {
            return Ok(None);
        };
        let made = taking::reservation(&command.action, line, at);
        let plan = taking::plan(command, row, &made, at.saturating_add(keep));
        self.prepare(&mut held, &plan).await?;
        // This statement fails on an expired key, too.
        let key = command.key.as_ref();
        if key.is_some_and(|key| lock(&self.tables).has_key(key)) {
            return Err(StoreError::Duplicate("the key exists".to_owned()));
        }
        let decision = Decision {
            server,
            position: 0,
            is_commit: true,
            at,
            ended: at,
            keep,
            uncounted: BTreeSet::new(),
            read: None,
            decided: vec![(command.clone(), Outcome::Reserved(made.clone()))],
            rows: Vec::new(),
            movements: Vec::new(),
        };
        self.time.pass(self.random.millis(0, 4)).await;
        self.commit(plan, held, vec![decision]);
        Ok(Some(made))
    }

    pub(crate) fn row(&self, sku: &str) -> Option<StockRow> {
        lock(&self.tables).rows.get(sku).cloned()
    }

    pub(crate) fn rows_of(&self, skus: &[String]) -> Vec<StockRow> {
        lock(&self.tables).rows_of(skus)
    }

    pub(crate) fn reservation(&self, id: Uuid) -> Option<Reservation> {
        lock(&self.tables).reservations.get(&id).cloned()
    }

    pub(crate) fn due(&self, search: &DueSearch) -> Vec<Reservation> {
        let now = self.time.now();
        lock(&self.tables).due(now, search)
    }

    pub(crate) fn prune(&self) -> u64 {
        let now = self.time.now();
        lock(&self.tables).prune(now)
    }

    pub(crate) fn left(&self) -> Left {
        let tables = lock(&self.tables);
        Left {
            rows: tables.rows.values().cloned().collect(),
            reservations: tables.reservations.values().cloned().collect(),
            movements: tables
                .movements
                .iter()
                .map(|(_, movement)| movement.clone())
                .collect(),
        }
    }
}
