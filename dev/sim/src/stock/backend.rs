//! A server's stock backend, which reaches the database over a slow and lossy network.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Clock, Uuid};
use stanchion_stock::backend::{DueSearch, RowLock, StockStore};
use stanchion_stock::command::{Action, Batch};
use stanchion_stock::decide::{Plan, View};
use stanchion_stock::{Finding, Outcome, Reservation, State, StockRow};
use stanchion_store::{StoreError, Transaction};
use tokio_util::sync::CancellationToken;

use crate::lock;
use crate::stock::Wrong;
use crate::stock::database::{Database, Held, Seen};
use crate::stock::fault_rates::FaultRates;
use crate::stock::history::{Decision, Event};
use crate::stock::shipped::decide_with;

#[derive(Debug)]
pub(crate) struct SimStore {
    pub(crate) database: Arc<Database>,
    pub(crate) faults: Arc<FaultRates>,
    pub(crate) server: usize,
    /// The clock of the server. Only a wrong backend uses it.
    pub(crate) clock: Clock,
    /// Cancelled when the server crashes.
    pub(crate) life: CancellationToken,
    /// The decisions of each task that are not applied yet.
    pub(crate) undecided: Mutex<BTreeMap<tokio::task::Id, Vec<Decision>>>,
}

impl SimStore {
    /// Runs `work` while the server lives, and never returns after a crash.
    async fn alive<T>(&self, work: impl Future<Output = T>) -> T {
        match self.life.run_until_cancelled(work).await {
            Some(done) => done,
            None => std::future::pending().await,
        }
    }

    /// The travel time of a message.
    async fn network_delay(&self) {
        let random = &self.database.random;
        let slow = self.faults.happens(random, self.faults.slow);
        let delay = if slow {
            random.millis(20, 600)
        } else {
            random.millis(0, 4)
        };
        self.database.time.pass(delay).await;
    }

    fn fault(&self, permille: u64, what: &'static str) -> bool {
        let happens = self.faults.happens(&self.database.random, permille);
        if happens {
            self.database.record_fault(self.server, what);
        }
        happens
    }

    /// A request to the database, which may fail.
    async fn arrive(&self) -> Result<(), StoreError> {
        self.network_delay().await;
        if self.fault(self.faults.unreachable, "unreachable") {
            return Err(StoreError::Unavailable("a fault".to_owned()));
        }
        if self.fault(self.faults.busy, "busy") {
            return Err(StoreError::Busy("a fault"));
        }
        Ok(())
    }

    /// Sends one statement that takes no lock, and waits for its result.
    async fn query<T>(&self, statement: impl FnOnce(&Database) -> T) -> Result<T, StoreError> {
        self.alive(self.arrive()).await?;
        let result = statement(&self.database);
        self.alive(self.network_delay()).await;
        Ok(result)
    }

    fn distorted(&self, batch: &Batch) -> Batch {
        let mut batch = batch.clone();
        match self.database.wrong {
            Some(Wrong::TakesUnknownForFailed) => batch.is_retry = false,
            Some(Wrong::KeepsKeysOutside) => batch.is_retry = true,
            _ => {}
        }
        batch
    }

    fn decided(&self, mut seen: Seen, batch: &Batch) -> (Vec<Outcome>, Plan, Vec<Decision>) {
        if self.database.is(Wrong::AsksTheServersClock) {
            seen.view.now = self.clock.now();
        }
        for found in &mut seen.view.reservations {
            for command in batch.commands.iter() {
                let Action::Update { seen: read, .. } = &command.action else {
                    continue;
                };
                if read.id != found.id || found.state != State::Held {
                    continue;
                }
                if self.database.is(Wrong::SettlesStaleLines) {
                    found.lines.clone_from(&read.lines);
                } else if self.database.is(Wrong::AsksTheCurrentSwitch) {
                    let lines = found.lines.iter_mut();
                    for line in lines.filter(|line| seen.uncounted.contains(&line.sku)) {
                        line.counted = false;
                        line.allocations.clear();
                    }
                }
            }
        }
        let (outcomes, plan) = decide_with(self.database.wrong, seen.view.clone(), batch);
        let decisions = seen.decisions(self.server, batch, &outcomes, &plan);
        (outcomes, plan, decisions)
    }

    fn record(&self, decisions: Vec<Decision>) {
        for decision in decisions {
            self.database.recorder.record(Event::Decided(decision));
        }
    }

    async fn see(&self, batch: &Batch) -> Result<View, StoreError> {
        self.arrive().await?;
        let batch = self.distorted(batch);
        let seen = self.database.view(&batch).await;
        let view = seen.view.clone();
        let (_, plan, decisions) = self.decided(seen, &batch);
        if plan.is_empty() {
            self.record(decisions);
        } else if let Some(task) = tokio::task::try_id() {
            lock(&self.undecided).insert(task, decisions);
        }
        self.network_delay().await;
        Ok(view)
    }

    async fn write(&self, plan: Plan) -> Result<(), StoreError> {
        let task = tokio::task::try_id();
        let decisions = task.and_then(|task| lock(&self.undecided).remove(&task));
        self.arrive().await?;
        let mut held = Held::default();
        let skus: Vec<String> = plan.rows.iter().map(|(_, row)| row.sku.clone()).collect();
        self.database.lock_rows(&mut held, &skus, None).await?;
        self.database.prepare(&mut held, &plan).await?;
        self.network_delay().await;
        let decisions = decisions.unwrap_or_default();
        self.commit(plan, held, decisions).await
    }

    async fn settle(&self, batch: &Batch) -> Result<Vec<Outcome>, StoreError> {
        self.arrive().await?;
        let batch = self.distorted(batch);
        let mut held = Held::default();
        let seen = self.database.lock(&mut held, &batch).await?;
        let (outcomes, plan, decisions) = self.decided(seen, &batch);
        if plan.is_empty() {
            self.record(decisions);
        } else {
            self.network_delay().await;
            self.database.prepare(&mut held, &plan).await?;
            self.network_delay().await;
            self.commit(plan, held, decisions).await?;
        }
        self.network_delay().await;
        Ok(outcomes)
    }

    /// Sends a commit and waits for its response. The database finishes the commit even if the
    /// caller goes away.
    async fn commit(
        &self,
        plan: Plan,
        held: Held,
        decisions: Vec<Decision>,
    ) -> Result<(), StoreError> {
        if self.fault(self.faults.conflict, "conflict") {
            return Err(StoreError::Conflict("a fault".to_owned()));
        }
        if self.fault(self.faults.lost_request, "lost commit") {
            return Err(lost());
        }
        let late = self.fault(self.faults.late_commit, "late commit");
        let hasty = self.database.is(Wrong::RespondsBeforeCommit);
        let random = &self.database.random;
        if hasty && random.permille(100) {
            return Ok(());
        }
        let delay = if late {
            random.millis(5, 300)
        } else {
            random.millis(0, 4)
        };
        let database = Arc::clone(&self.database);
        let commit = tokio::spawn(async move {
            database.time.pass(delay).await;
            database.commit(plan, held, decisions);
        });
        if late {
            return Err(lost());
        }
        if !hasty {
            self.respond(commit).await?;
        }
        Ok(())
    }

    /// Waits for the response from the database, which may get lost.
    async fn respond<T>(&self, work: tokio::task::JoinHandle<T>) -> Result<T, StoreError> {
        let done = work.await.map_err(|_| lost())?;
        self.database.time.catch_up();
        self.network_delay().await;
        if self.fault(self.faults.lost_response, "lost response") {
            return Err(lost());
        }
        Ok(done)
    }

    async fn take_one(&self, batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        self.arrive().await?;
        if self.fault(self.faults.lost_request, "lost statement") {
            return Err(lost());
        }
        if self.fault(self.faults.conflict, "conflict") {
            return Err(StoreError::Conflict("a fault".to_owned()));
        }
        let late = self.fault(self.faults.late_commit, "late statement");
        let random = &self.database.random;
        let delay = if late {
            random.millis(5, 300)
        } else {
            Duration::ZERO
        };
        let database = Arc::clone(&self.database);
        let server = self.server;
        let batch = batch.clone();
        let statement = tokio::spawn(async move {
            database.time.pass(delay).await;
            database.take(server, batch).await
        });
        if late {
            return Err(lost());
        }
        self.respond(statement).await?
    }

    async fn read_locked(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        self.arrive().await?;
        let mut held = Held::default();
        let there = self.database.rows_of(&skus);
        let there: Vec<String> = there.into_iter().map(|row| row.sku).collect();
        self.database.lock_rows(&mut held, &there, None).await?;
        let rows = self.database.rows_of(&there);
        self.database.recorder.record(Event::Read {
            skus,
            rows: rows.clone(),
        });
        drop(held);
        self.network_delay().await;
        Ok(rows)
    }
}

fn lost() -> StoreError {
    StoreError::CommitUnknown("a fault".to_owned())
}

#[async_trait]
impl StockStore for SimStore {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        self.alive(self.see(batch)).await
    }

    async fn apply(&self, plan: Plan) -> Result<(), StoreError> {
        self.alive(self.write(plan)).await
    }

    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        if tx.is_some() {
            return Err(StoreError::Config(
                "the simulation has no shared transactions".to_owned(),
            ));
        }
        self.alive(self.settle(&batch)).await
    }

    async fn take(&self, batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        self.alive(self.take_one(batch)).await
    }

    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError> {
        let rows = self.read_locked(vec![sku.to_owned()]);
        Ok(self.alive(rows).await?.pop())
    }

    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        self.alive(self.read_locked(skus)).await
    }

    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError> {
        self.query(|database| {
            let locked = database.locked(skus);
            if !locked.is_empty() {
                database.record_fault(self.server, "locked row");
            }
            locked
        })
        .await
    }

    async fn reservation(
        &self,
        _tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError> {
        self.query(|database| database.reservation(id)).await
    }

    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError> {
        self.query(|database| database.due(&search)).await
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        self.alive(self.arrive()).await?;
        Ok(self.database.prune())
    }

    /// The oracle does the audit.
    async fn audit(&self, _limit: u32) -> Result<Vec<Finding>, StoreError> {
        Ok(Vec::new())
    }
}
