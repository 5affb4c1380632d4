mod admission;
mod claim;
mod dependencies;
mod enqueue;
mod history;
mod rates;
mod read;
mod reschedule;
mod settle;
#[cfg(test)]
mod tests;

pub use settle::cancel as cancel_offline;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_store::idempotency::store_responses_sqlite;
use stanchion_store::{Listener, Sqlite, Store, StoreError, Transaction};

use super::ending::needs_hint;
use super::{
    Batch, Cancelled, Changed, Claim, CompletionReport, Filter, Heartbeat, Holder, JobStore,
    KeyedResponses, LeaseStatus, MAX_SCHEDULES, MAX_SCHEDULES_PER_PRODUCER, Page, QueueDepth,
    Requeue, RescueRules, RescueScope, Rescued, Retention, RunningAttempt, Sample, Scan,
    ScheduleRow, Standing, Summary, Throughput, Verdict, hint_later, names, queues_of, row,
};
use crate::error::JobsError;
use crate::model::{
    Claimed, Enqueued, Fence, JobId, JobRow, Kind, NewJob, Priority, QueueName, Rate, Settlement,
    Worker,
};

const FIRE: &str =
    "UPDATE stanchion_jobs_schedules SET fired_us = ?2 WHERE name = ?1 AND fired_us < ?2";
const PUT_SCHEDULE: &str = include_str!("sqlite/put_schedule.sql");
const SCHEDULES: &str = "SELECT name, definition, producer, fired_us FROM stanchion_jobs_schedules WHERE producer IS NOT NULL ORDER BY name";
const DELETE_SCHEDULE: &str =
    "DELETE FROM stanchion_jobs_schedules WHERE name = ?1 AND producer = coalesce(?2, producer)";

/// Jobs in a SQLite file. Only one transaction writes at a time, so no row locks are needed.
#[derive(Debug)]
pub(super) struct SqliteJobs {
    store: Store,
    sqlite: Sqlite,
    clock: Clock,
}

impl SqliteJobs {
    pub(super) fn new(store: Store, sqlite: Sqlite) -> Self {
        Self {
            clock: store.clock().clone(),
            store,
            sqlite,
        }
    }

    /// Runs a transaction that does not change the feed.
    async fn write<T, F>(&self, name: &'static str, write: F) -> Result<T, StoreError>
    where
        T: Send + 'static,
        F: FnOnce(&Connection, Timestamp) -> Result<T, StoreError> + Send + 'static,
    {
        let clock = self.clock.clone();
        let write = move |connection: &Connection| write(connection, clock.now());
        self.sqlite.write_unhinted(name, write).await
    }

    /// Runs statements in the caller's transaction.
    async fn write_in<T, F>(&self, tx: &mut dyn Transaction, write: F) -> Result<T, StoreError>
    where
        T: Send + 'static,
        F: FnOnce(&Connection, Timestamp) -> Result<T, StoreError> + Send + 'static,
    {
        let (tx, clock) = tx.sqlite()?;
        let clock = clock.clone();
        tx.run(move |connection: &Connection| write(connection, clock.now()))
            .await
    }

    /// Notifies the workers of these queues if there may be jobs to claim.
    fn hint_if(&self, is_needed: bool, queues: BTreeSet<String>) {
        if is_needed {
            self.store.hint_jobs(queues);
        }
    }

    /// Notifies the workers of all queues. Each of them then claims, so this is only for
    /// maintenance and for the actions of operators.
    fn hint_all_if(&self, is_needed: bool) {
        if is_needed {
            self.store.hint_all_queues();
        }
    }
}

#[async_trait]
impl JobStore for SqliteJobs {
    fn listen(&self, queues: &[QueueName]) -> Listener {
        self.store.listen_for_jobs(names(queues))
    }

    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        let hint = hint_later(&self.store, &jobs);
        let enqueue = move |connection: &Connection, now| enqueue::enqueue(connection, now, &jobs);
        let enqueued = self.write("jobs_enqueue", enqueue).await?;
        hint();
        Ok(enqueued)
    }

    async fn enqueue_with_keys(
        &self,
        jobs: Vec<NewJob>,
        responses: KeyedResponses,
        keep: Duration,
    ) -> Result<Vec<Enqueued>, StoreError> {
        let hint = hint_later(&self.store, &jobs);
        let enqueue = move |connection: &Connection, now| {
            let enqueued = enqueue::enqueue(connection, now, &jobs)?;
            store_responses_sqlite(connection, now, &responses(&enqueued), keep)?;
            Ok(enqueued)
        };
        let enqueued = self.write("jobs_enqueue", enqueue).await?;
        hint();
        Ok(enqueued)
    }

    async fn try_claim(&self, claim: Claim, kinds: &[Kind]) -> Result<Option<Batch>, StoreError> {
        let kinds = kinds.to_vec();
        self.write("jobs_claim", move |connection, now| {
            claim::try_claim(connection, now, &claim, &kinds)
        })
        .await
    }

    async fn try_complete(
        &self,
        reports: Vec<CompletionReport>,
        next: Option<(Claim, &[Kind])>,
    ) -> Result<(Vec<RunningAttempt>, Option<Batch>), StoreError> {
        let next = next.map(|(claim, kinds)| (claim, kinds.to_vec()));
        let complete = move |connection: &Connection, now| {
            let count = reports.len();
            let (attempts, effects) = settle::complete(connection, now, reports)?;
            let batch = match next.filter(|_| attempts.len() == count) {
                Some((claim, kinds)) => claim::try_claim(connection, now, &claim, &kinds)?,
                None => None,
            };
            Ok((attempts, batch, effects))
        };
        let (attempts, batch, effects) = self.write("jobs_settle", complete).await?;
        self.hint_if(effects.needs_hint, effects.queues);
        Ok((attempts, batch))
    }

    async fn claim_batch(&self, claim: Claim) -> Result<Batch, StoreError> {
        self.write("jobs_claim", move |connection, now| {
            claim::claim(connection, now, &claim)
        })
        .await
    }

    async fn renew(
        &self,
        heartbeats: Vec<Heartbeat>,
        lease: Duration,
    ) -> Result<Vec<LeaseStatus>, StoreError> {
        self.write("jobs_renew", move |connection, now| {
            claim::renew(connection, now, lease, &heartbeats)
        })
        .await
    }

    async fn settle(&self, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError> {
        let needs_hint = needs_hint(&settlements);
        let settle =
            move |connection: &Connection, now| settle::settle(connection, now, settlements);
        let (verdicts, effects) = self.write("jobs_settle", settle).await?;
        self.hint_if(needs_hint || effects.needs_hint, effects.queues);
        Ok(verdicts)
    }

    async fn depth(&self, count_to: u32) -> Result<Vec<QueueDepth>, StoreError> {
        let now = self.clock.now();
        let read = move |connection: &Connection| read::depth(connection, now, count_to);
        self.sqlite.read("jobs_depth", read).await
    }

    async fn reopen(&self, call_timeout: Duration) -> Result<Arc<dyn JobStore>, StoreError> {
        super::reopen(&self.store, call_timeout).await
    }

    async fn enqueue_in(
        &self,
        tx: &mut dyn Transaction,
        jobs: Vec<NewJob>,
    ) -> Result<Vec<Enqueued>, StoreError> {
        tx.hint_jobs_on_commit(queues_of(&jobs));
        self.write_in(tx, move |connection, now| {
            enqueue::enqueue(connection, now, &jobs)
        })
        .await
    }

    async fn settle_in(
        &self,
        tx: &mut dyn Transaction,
        settlements: Vec<Settlement>,
    ) -> Result<Vec<Verdict>, StoreError> {
        let settle =
            move |connection: &Connection, now| settle::settle(connection, now, settlements);
        let (verdicts, effects) = self.write_in(tx, settle).await?;
        tx.hint_jobs_on_commit(effects.queues);
        Ok(verdicts)
    }

    async fn running(&self, fences: Vec<Fence>) -> Result<Vec<RunningAttempt>, StoreError> {
        let read = move |connection: &Connection| read::running(connection, &fences);
        self.sqlite.read("jobs_running", read).await
    }

    async fn has_suspected(
        &self,
        queues: Vec<QueueName>,
        aging: Duration,
    ) -> Result<bool, StoreError> {
        let now = self.clock.now();
        let read =
            move |connection: &Connection| claim::has_suspected(connection, now, &queues, aging);
        self.sqlite.look_up("jobs_has_suspected", read).await
    }

    async fn claim_suspected(
        &self,
        queues: Vec<QueueName>,
        holder: Holder,
    ) -> Result<Option<Claimed>, StoreError> {
        self.write("jobs_claim_suspected", move |connection, now| {
            claim::claim_suspected(connection, now, &queues, &holder)
        })
        .await
    }

    async fn start(&self, fences: Vec<Fence>) -> Result<Vec<Verdict>, StoreError> {
        self.write("jobs_start", move |connection, now| {
            claim::start(connection, now, &fences)
        })
        .await
    }

    async fn hold(&self, tx: &mut dyn Transaction, fence: Fence) -> Result<Verdict, StoreError> {
        self.write_in(tx, move |connection, _| claim::hold(connection, fence))
            .await
    }

    async fn rescue_within(
        &self,
        scope: RescueScope,
        rules: RescueRules,
        limit: u32,
    ) -> Result<Vec<Rescued>, JobsError> {
        let clock = self.clock.clone();
        let began = self.clock.monotonic();
        let rescue = move |connection: &Connection, now| {
            if !rules.is_in_time(began, clock.monotonic()) {
                return Ok(None);
            }
            settle::rescue(connection, now, &scope, rules, limit).map(Some)
        };
        let rescued = self.write("jobs_rescue", rescue).await?;
        let rescued = rescued.ok_or(JobsError::SlowRescue)?;
        self.hint_all_if(!rescued.is_empty());
        Ok(rescued)
    }

    async fn rewind(
        &self,
        queues: Vec<(QueueName, Priority)>,
        limit: u32,
    ) -> Result<u64, StoreError> {
        let rewind =
            move |connection: &Connection, now| reschedule::rewind(connection, now, &queues, limit);
        let rewound = self.write("jobs_rewind", rewind).await?;
        self.hint_all_if(rewound > 0);
        Ok(rewound)
    }

    async fn sweep(&self, limit: u32) -> Result<u64, StoreError> {
        // There is rarely anything to do, and a read does not wait for the writer.
        let now = self.clock.now();
        let read = move |connection: &Connection| admission::requested_keys(connection, now, limit);
        let keys = self.sqlite.read("jobs_sweep", read).await?;
        if keys.is_empty() {
            return Ok(0);
        }
        let admit = move |connection: &Connection, now| {
            for (queue, key) in &keys {
                admission::admit(connection, now, queue, key)?;
            }
            Ok(keys.len() as u64)
        };
        let swept = self.write("jobs_sweep", admit).await?;
        self.store.hint_all_queues();
        Ok(swept)
    }

    async fn resolve_dependencies(&self, limit: u32) -> Result<u64, StoreError> {
        let name = "jobs_resolve_dependencies";
        if !self.sqlite.read(name, dependencies::is_any_due).await? {
            return Ok(0);
        }
        let resolve =
            move |connection: &Connection, now| dependencies::resolve(connection, now, limit);
        let (checked, mut queues) = self.write(name, resolve).await?;
        // Other jobs may wait for those that were cancelled.
        queues.insert(super::dependencies::HINT.to_owned());
        self.hint_if(checked > 0, queues);
        Ok(checked)
    }

    async fn put_rate(&self, queue: QueueName, rate: Rate) -> Result<bool, StoreError> {
        let queues = names([&queue]);
        let put = move |connection: &Connection, now| rates::put(connection, now, &queue, rate);
        let is_stored = self.write("jobs_put_rate", put).await?;
        self.hint_if(is_stored, queues);
        Ok(is_stored)
    }

    async fn delete_rate(&self, queue: QueueName) -> Result<bool, StoreError> {
        let queues = names([&queue]);
        let delete = move |connection: &Connection, _| rates::delete(connection, &queue);
        let is_deleted = self.write("jobs_delete_rate", delete).await?;
        self.hint_if(is_deleted, queues);
        Ok(is_deleted)
    }

    async fn rates(&self) -> Result<Vec<(QueueName, Rate)>, StoreError> {
        let read = |connection: &Connection| rates::list(connection);
        self.sqlite.read("jobs_rates", read).await
    }

    async fn run_now(&self, id: JobId) -> Result<bool, StoreError> {
        let run_now = move |connection: &Connection, now| reschedule::run_now(connection, now, id);
        let is_due = self.write("jobs_run_now", run_now).await?;
        self.hint_all_if(is_due);
        Ok(is_due)
    }

    async fn parked_kinds(&self, queue: QueueName, limit: u32) -> Result<Vec<Kind>, StoreError> {
        let read =
            move |connection: &Connection| reschedule::parked_kinds(connection, &queue, limit);
        self.sqlite.read("jobs_parked_kinds", read).await
    }

    async fn prolong(&self, lease: Duration, limit: u32) -> Result<u64, StoreError> {
        let prolong =
            move |connection: &Connection, now| settle::prolong(connection, now, lease, limit);
        self.write("jobs_prolong", prolong).await
    }

    async fn unpark(
        &self,
        queues: Vec<QueueName>,
        kinds: Vec<Kind>,
        limit: u32,
    ) -> Result<u64, StoreError> {
        let hinted = names(&queues);
        let unpark =
            move |connection: &Connection, _| settle::unpark(connection, &queues, &kinds, limit);
        let unparked = self.write("jobs_unpark", unpark).await?;
        self.hint_if(unparked > 0, hinted);
        Ok(unparked)
    }

    async fn cancel(&self, id: JobId) -> Result<Cancelled, StoreError> {
        let cancel = move |connection: &Connection, now| settle::cancel(connection, now, id);
        let cancelled = self.write("jobs_cancel", cancel).await?;
        // The job may have had a slot.
        self.hint_all_if(cancelled == Cancelled::Now);
        Ok(cancelled)
    }

    async fn cancel_all(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError> {
        let cancel = move |connection: &Connection, now| settle::cancel_all(connection, now, &ids);
        let cancelled = self.write("jobs_cancel", cancel).await?;
        self.hint_all_if(!cancelled.is_empty());
        Ok(cancelled)
    }

    async fn discard(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError> {
        let discard = move |connection: &Connection, now| history::discard(connection, now, &ids);
        let discarded = self.write("jobs_discard", discard).await?;
        self.hint_all_if(!discarded.is_empty());
        Ok(discarded)
    }

    async fn summaries(&self, scan: Scan) -> Result<Vec<Summary>, StoreError> {
        let read = move |connection: &Connection| read::summaries(connection, &scan);
        self.sqlite.read("jobs_summaries", read).await
    }

    async fn standings(&self, ids: Vec<JobId>) -> Result<Vec<Standing>, StoreError> {
        let read = move |connection: &Connection| read::standings(connection, &ids);
        self.sqlite.read("jobs_standings", read).await
    }

    async fn job(&self, id: JobId) -> Result<Option<JobRow>, StoreError> {
        let now = self.clock.now();
        let read = move |connection: &Connection| read::job(connection, now, id);
        self.sqlite.read("jobs_job", read).await
    }

    async fn jobs(
        &self,
        filter: Filter,
        before: Option<JobId>,
        limit: u32,
    ) -> Result<Page, StoreError> {
        let now = self.clock.now();
        let read =
            move |connection: &Connection| read::page(connection, now, &filter, before, limit);
        self.sqlite.read("jobs_list", read).await
    }

    async fn recent(&self, limit: u32) -> Result<Vec<Sample>, StoreError> {
        let read = move |connection: &Connection| read::recent(connection, limit);
        self.sqlite.read("jobs_recent", read).await
    }

    async fn throughput(
        &self,
        since: Timestamp,
        until: Timestamp,
        count_to: u32,
    ) -> Result<Vec<Throughput>, StoreError> {
        let read =
            move |connection: &Connection| read::throughput(connection, since, until, count_to);
        self.sqlite.read("jobs_throughput", read).await
    }

    async fn holders(&self) -> Result<Vec<(Worker, u64)>, StoreError> {
        let read = |connection: &Connection| read::holders(connection);
        self.sqlite.read("jobs_holders", read).await
    }

    async fn requeue(&self, requeue: Requeue) -> Result<Changed, StoreError> {
        let is_dry = requeue.dry_run;
        let requeue =
            move |connection: &Connection, now| history::requeue(connection, now, &requeue);
        let requeued = self.write("jobs_requeue", requeue).await?;
        self.hint_all_if(!is_dry && !requeued.jobs.is_empty());
        Ok(requeued)
    }

    async fn prune(&self, keep: Retention, limit: u32) -> Result<u64, StoreError> {
        let prune =
            move |connection: &Connection, now| history::prune(connection, now, keep, limit);
        self.write("jobs_prune", prune).await
    }

    async fn fire(
        &self,
        schedule: &str,
        tick: Timestamp,
        job: NewJob,
    ) -> Result<Option<Enqueued>, StoreError> {
        let schedule = schedule.to_owned();
        let hinted = names([&job.queue]);
        let fire = move |connection: &Connection, now| {
            let mut fire = connection.prepare_cached(FIRE)?;
            if fire.execute((&schedule, tick.as_micros()))? == 0 {
                return Ok(None);
            }
            let enqueued = enqueue::enqueue(connection, now, std::slice::from_ref(&job))?;
            Ok(enqueued.first().copied())
        };
        let fired = self.write("jobs_fire", fire).await?;
        self.hint_if(fired.is_some(), hinted);
        Ok(fired)
    }

    async fn put_schedule(
        &self,
        row: ScheduleRow,
        replaces: Option<String>,
    ) -> Result<Option<Timestamp>, StoreError> {
        self.write("jobs_put_schedule", move |connection, now| {
            let in_total = MAX_SCHEDULES;
            let own = MAX_SCHEDULES_PER_PRODUCER;
            let begin = row.fired.as_micros();
            let now = now.as_micros();
            let values = (
                row.name,
                row.definition,
                row.producer,
                begin,
                in_total,
                own,
                now,
                replaces,
            );
            let mut put = connection.prepare_cached(PUT_SCHEDULE)?;
            let fired = put.query_row(values, |row| row.get(0)).optional()?;
            Ok(fired.map(Timestamp::from_micros))
        })
        .await
    }

    async fn schedules(&self) -> Result<Vec<ScheduleRow>, StoreError> {
        let read = |connection: &Connection| {
            let mut all = connection.prepare_cached(SCHEDULES)?;
            all.query_and_then([], |row| row::schedule(row))?.collect()
        };
        self.sqlite.read("jobs_schedules", read).await
    }

    async fn delete_schedule(&self, name: String, of: Option<String>) -> Result<bool, StoreError> {
        self.write("jobs_delete_schedule", move |connection, _| {
            let mut delete = connection.prepare_cached(DELETE_SCHEDULE)?;
            Ok(delete.execute((name, of))? > 0)
        })
        .await
    }

    async fn now(&self) -> Result<Timestamp, StoreError> {
        Ok(self.clock.now())
    }
}
