mod claim;
mod convert;
mod dependencies;
mod depth;
mod enqueue;
mod prune;
mod rates;
mod read;
mod requeue;
mod reschedule;
mod scan_ranges;
mod settle;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Timestamp;
use stanchion_store::idempotency::{store_responses_postgres, with_responses_postgres};
use stanchion_store::postgres::{Connection, InTransaction as _, Pipeline, query, query_scalar};
use stanchion_store::{Listener, Postgres, Store, StoreError, Transaction, Tx};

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
use convert::committed;
use enqueue::Wait;
use scan_ranges::{End, Index, Position, ScanRanges};
use settle::Settled;

const FIRE: &str = "UPDATE stanchion_jobs.schedules SET fired = $2 WHERE name = $1 AND fired < $2";
const PUT_SCHEDULE: &str = include_str!("postgres/put_schedule.sql");
const SCHEDULES: &str = "SELECT name, definition, producer, fired FROM stanchion_jobs.schedules WHERE producer IS NOT NULL ORDER BY name";
const DELETE_SCHEDULE: &str =
    "DELETE FROM stanchion_jobs.schedules WHERE name = $1 AND producer = coalesce($2, producer)";
const LOCK_SCHEDULES: &str = include_str!("postgres/lock_schedules.sql");

/// Jobs in a PostgreSQL database.
#[derive(Debug)]
pub(super) struct PostgresJobs {
    store: Store,
    postgres: Postgres,
    ranges: ScanRanges,
}

impl PostgresJobs {
    pub(super) fn new(store: Store, postgres: Postgres) -> Self {
        Self {
            ranges: ScanRanges::new(store.clock().clone()),
            store,
            postgres,
        }
    }

    async fn read<T, F>(
        &self,
        name: &'static str,
        run: impl FnOnce(Connection) -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let connection = self.postgres.acquire().await?;
        self.postgres.timed(name, run(connection)).await
    }

    /// Runs a single statement, which is its own transaction.
    async fn write<T, F>(
        &self,
        name: &'static str,
        run: impl FnOnce(Connection) -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let write = async { run(self.postgres.acquire_for_writes().await?).await };
        self.commit(name, write).await
    }

    /// Runs statements that end with a commit.
    async fn commit<T>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        self.postgres.timed_commit(name, run).await
    }

    /// Implements [`JobStore::claim_batch`], and with `kinds` [`JobStore::try_claim`].
    async fn claim_from_cursors(
        &self,
        claim: &Claim,
        kinds: Option<&[Kind]>,
    ) -> Result<Option<Batch>, StoreError> {
        let run = |starts: Vec<Position>| {
            self.write("jobs_claim", async move |mut connection| {
                let statement = claim::statement(claim, kinds, &starts);
                let rows = committed(statement.fetch_all(&mut connection).await)?;
                Ok(claim::read(&rows, claim)?.unzip())
            })
        };
        self.ranges.scan(claim::indexes(claim), run).await
    }

    /// Completes jobs. If it has completed all of them, it claims others in the same commit.
    async fn complete_and_claim(
        &self,
        reports: Vec<CompletionReport>,
        claim: &Claim,
        kinds: &[Kind],
    ) -> Result<(Settled<RunningAttempt>, Option<Batch>), StoreError> {
        let run = |starts: Vec<Position>| {
            self.commit("jobs_settle", async move {
                let count = reports.len();
                let mut tx = self.postgres.begin().await?;
                let completed = settle::complete(&mut tx, reports).await?;
                if completed.results.len() < count {
                    tx.commit().await?;
                    return Ok(((completed, None), None));
                }
                let mut last = Pipeline::new();
                let rows = last.add(claim::statement(claim, Some(kinds), &starts));
                let rows = tx.commit_with(last).await?.all(rows)?;
                let (batch, ends) = claim::read(&rows, claim)?.unzip();
                Ok(((completed, batch), ends))
            })
        };
        self.ranges.scan(claim::indexes(claim), run).await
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

/// Start of a scan of a single index.
fn start_time(starts: &[Position]) -> Timestamp {
    starts
        .first()
        .map_or_else(Timestamp::default, |start| start.time)
}

#[async_trait]
impl JobStore for PostgresJobs {
    fn listen(&self, queues: &[QueueName]) -> Listener {
        self.store.listen_for_jobs(names(queues))
    }

    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        let hint = hint_later(&self.store, &jobs);
        let enqueue = || async {
            if let Some((insert, enqueued)) = enqueue::as_one_statement(&jobs) {
                let connection = self.postgres.acquire_for_writes().await?;
                committed(insert.execute(connection).await)?;
                return Ok(enqueued);
            }
            let mut tx = self.postgres.begin().await?;
            let enqueued = enqueue::enqueue_and_admit(&mut tx, &jobs, Wait::Brief).await?;
            tx.commit().await?;
            Ok(enqueued)
        };
        // An application's transaction can hold a unique key for long. Duplicates that waited for
        // it in the database would take all connections, so they wait here.
        let clock = self.store.clock();
        let mut pause = Duration::from_millis(100);
        let end = clock.monotonic() + self.store.config().lock_timeout;
        let enqueued = loop {
            match self.commit("jobs_enqueue", enqueue()).await {
                Err(StoreError::Busy(_)) if clock.monotonic() < end => {
                    tokio::time::sleep(pause.min(end.saturating_sub(clock.monotonic()))).await;
                    pause *= 3;
                }
                result => break result?,
            }
        };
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
        let enqueue = async {
            if let Some((insert, enqueued)) = enqueue::as_one_statement(&jobs) {
                let insert = with_responses_postgres(insert, &responses(&enqueued), keep);
                let connection = self.postgres.acquire_for_writes().await?;
                committed(insert.execute(connection).await)?;
                return Ok(enqueued);
            }
            let mut tx = self.postgres.begin().await?;
            tx.defer(Tx::short_lock_timeout().into()).await?;
            let enqueued = enqueue::enqueue_and_admit(&mut tx, &jobs, Wait::Usual).await?;
            let store = store_responses_postgres(&responses(&enqueued), keep);
            tx.defer(store.into()).await?;
            tx.commit().await?;
            Ok(enqueued)
        };
        let enqueued = self.commit("jobs_enqueue", enqueue).await?;
        hint();
        Ok(enqueued)
    }

    async fn claim_batch(&self, claim: Claim) -> Result<Batch, StoreError> {
        Ok(self
            .claim_from_cursors(&claim, None)
            .await?
            .unwrap_or_default())
    }

    async fn try_claim(&self, claim: Claim, kinds: &[Kind]) -> Result<Option<Batch>, StoreError> {
        self.claim_from_cursors(&claim, Some(kinds)).await
    }

    async fn renew(
        &self,
        heartbeats: Vec<Heartbeat>,
        lease: Duration,
    ) -> Result<Vec<LeaseStatus>, StoreError> {
        self.write("jobs_renew", async |mut connection| {
            claim::renew(&mut connection, &heartbeats, lease).await
        })
        .await
    }

    async fn settle(&self, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError> {
        let needs_hint = needs_hint(&settlements);
        let settle =
            async |mut connection: Connection| settle::settle(&mut connection, settlements).await;
        let settled = self.write("jobs_settle", settle).await?;
        self.hint_if(needs_hint || settled.needs_hint, settled.queues);
        Ok(settled.results)
    }

    async fn try_settle(
        &self,
        settlements: Vec<Settlement>,
    ) -> Result<Vec<Option<Verdict>>, StoreError> {
        let needs_hint = needs_hint(&settlements);
        let settle = async |mut connection: Connection| {
            settle::try_settle(&mut connection, settlements).await
        };
        let settled = self.write("jobs_settle", settle).await?;
        let has_ended = settled.results.contains(&Some(Verdict::Held));
        let is_needed = (needs_hint && has_ended) || settled.needs_hint;
        self.hint_if(is_needed, settled.queues);
        Ok(settled.results)
    }

    async fn try_complete(
        &self,
        reports: Vec<CompletionReport>,
        next: Option<(Claim, &[Kind])>,
    ) -> Result<(Vec<RunningAttempt>, Option<Batch>), StoreError> {
        let (completed, batch) = if let Some((claim, kinds)) = next {
            self.complete_and_claim(reports, &claim, kinds).await?
        } else {
            let complete =
                async |mut connection: Connection| settle::complete(&mut connection, reports).await;
            (self.write("jobs_settle", complete).await?, None)
        };
        self.hint_if(completed.needs_hint, completed.queues);
        Ok((completed.results, batch))
    }

    async fn depth(&self, count_to: u32) -> Result<Vec<QueueDepth>, StoreError> {
        let known = &self.ranges.queues();
        let count = |starts: Vec<Position>| {
            self.read("jobs_depth", async move |mut connection| {
                let (depths, ends) =
                    depth::depth(&mut connection, known, start_time(&starts), count_to).await?;
                Ok((depths, Some(ends)))
            })
        };
        self.ranges.scan(vec![Index::Running], count).await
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
        enqueue::enqueue_with_spares(tx.postgres()?, &jobs).await
    }

    async fn settle_in(
        &self,
        tx: &mut dyn Transaction,
        settlements: Vec<Settlement>,
    ) -> Result<Vec<Verdict>, StoreError> {
        let settled = settle::settle(tx.postgres()?, settlements).await?;
        tx.hint_jobs_on_commit(settled.queues);
        Ok(settled.results)
    }

    async fn hold(&self, tx: &mut dyn Transaction, fence: Fence) -> Result<Verdict, StoreError> {
        claim::hold(tx.postgres()?, fence).await
    }

    async fn start(&self, fences: Vec<Fence>) -> Result<Vec<Verdict>, StoreError> {
        self.write("jobs_start", async |mut connection| {
            claim::start(&mut connection, &fences).await
        })
        .await
    }

    async fn running(&self, fences: Vec<Fence>) -> Result<Vec<RunningAttempt>, StoreError> {
        self.read("jobs_running", async |mut connection| {
            read::running(&mut connection, &fences).await
        })
        .await
    }

    async fn has_suspected(
        &self,
        queues: Vec<QueueName>,
        aging: Duration,
    ) -> Result<bool, StoreError> {
        self.read("jobs_has_suspected", async |mut connection| {
            claim::has_suspected(&mut connection, &queues, aging).await
        })
        .await
    }

    async fn claim_suspected(
        &self,
        queues: Vec<QueueName>,
        holder: Holder,
    ) -> Result<Option<Claimed>, StoreError> {
        self.write("jobs_claim_suspected", async |mut connection| {
            claim::claim_suspected(&mut connection, &queues, &holder).await
        })
        .await
    }

    async fn rescue_within(
        &self,
        scope: RescueScope,
        rules: RescueRules,
        limit: u32,
    ) -> Result<Vec<Rescued>, JobsError> {
        let clock = self.store.clock();
        let began = clock.monotonic();
        let run = |starts: Vec<Position>| {
            self.commit("jobs_rescue", async move {
                let mut tx = self.postgres.begin().await?;
                let from = start_time(&starts);
                let (searched_at, lost) =
                    settle::expired(&mut tx, &scope, rules, from, limit).await?;
                if !rules.is_in_time(began, clock.monotonic()) {
                    // A dropped transaction would keep its locks for a moment, and the next rescue
                    // would skip the jobs.
                    tx.rollback().await?;
                    return Ok((None, Some(Vec::new())));
                }
                let end = (lost.len() < limit as usize).then_some(End {
                    index: Index::Expired,
                    position: Position::at(searched_at),
                    is_complete: true,
                });
                let rescued = settle::rescue(&mut tx, clock, lost).await?;
                tx.commit().await?;
                Ok((Some(rescued), Some(end.into_iter().collect())))
            })
        };
        let rescued = self.ranges.scan(vec![Index::Expired], run).await?;
        let rescued = rescued.ok_or(JobsError::SlowRescue)?;
        self.hint_all_if(!rescued.is_empty());
        Ok(rescued)
    }

    async fn rewind(
        &self,
        queues: Vec<(QueueName, Priority)>,
        limit: u32,
    ) -> Result<u64, StoreError> {
        let now = self.now().await?;
        self.ranges.rewind(now);
        let rewind = async |mut connection: Connection| {
            reschedule::rewind(&mut connection, now, &queues, limit).await
        };
        let rewound = self.write("jobs_rewind", rewind).await?;
        self.hint_all_if(rewound > 0);
        Ok(rewound)
    }

    async fn sweep(&self, limit: u32) -> Result<u64, StoreError> {
        let sweep =
            async |mut connection: Connection| reschedule::sweep(&mut connection, limit).await;
        let requests = self.write("jobs_sweep", sweep).await?;
        self.hint_all_if(requests > 0);
        Ok(requests)
    }

    async fn resolve_dependencies(&self, limit: u32) -> Result<u64, StoreError> {
        let name = "jobs_resolve_dependencies";
        let is_any_due =
            async |mut connection: Connection| dependencies::is_any_due(&mut connection).await;
        if !self.read(name, is_any_due).await? {
            return Ok(0);
        }
        let resolve = async {
            let mut tx = self.postgres.begin_with_reads().await?;
            let resolved = dependencies::resolve(&mut tx, limit).await?;
            tx.commit().await?;
            Ok(resolved)
        };
        let (checked, mut queues) = self.commit(name, resolve).await?;
        // Other jobs may wait for those that were cancelled, and other servers have left theirs.
        queues.insert(super::dependencies::HINT.to_owned());
        self.hint_if(checked > 0, queues);
        Ok(checked)
    }

    async fn put_rate(&self, queue: QueueName, rate: Rate) -> Result<bool, StoreError> {
        let put = rates::put(&self.postgres, &queue, rate);
        let is_stored = self.commit("jobs_put_rate", put).await?;
        self.hint_if(is_stored, names([&queue]));
        Ok(is_stored)
    }

    async fn delete_rate(&self, queue: QueueName) -> Result<bool, StoreError> {
        let delete = rates::delete(&self.postgres, &queue);
        let is_deleted = self.commit("jobs_delete_rate", delete).await?;
        self.hint_if(is_deleted, names([&queue]));
        Ok(is_deleted)
    }

    async fn rates(&self) -> Result<Vec<(QueueName, Rate)>, StoreError> {
        self.read("jobs_rates", async |mut connection| {
            rates::list(&mut connection).await
        })
        .await
    }

    async fn run_now(&self, id: JobId) -> Result<bool, StoreError> {
        let run_now =
            async |mut connection: Connection| reschedule::run_now(&mut connection, id).await;
        let is_due = self.write("jobs_run_now", run_now).await?;
        self.hint_all_if(is_due);
        Ok(is_due)
    }

    async fn parked_kinds(&self, queue: QueueName, limit: u32) -> Result<Vec<Kind>, StoreError> {
        self.read("jobs_parked_kinds", async |mut connection| {
            reschedule::parked_kinds(&mut connection, &queue, limit).await
        })
        .await
    }

    async fn prolong(&self, lease: Duration, limit: u32) -> Result<u64, StoreError> {
        let run = |starts: Vec<Position>| {
            self.write("jobs_prolong", async move |mut connection| {
                let from = start_time(&starts);
                let prolonged = settle::prolong(&mut connection, from, lease, limit).await?;
                Ok((prolonged, Some(Vec::new())))
            })
        };
        self.ranges.scan(vec![Index::Expired], run).await
    }

    async fn requeue_skipped(&self, limit: u32) -> Result<u64, StoreError> {
        let search = |range| {
            self.write("jobs_requeue_skipped", async move |mut connection| {
                claim::requeue_skipped(&mut connection, &range, limit).await
            })
        };
        let requeued = self.ranges.search_skipped(limit, search).await?;
        self.hint_all_if(requeued > 0);
        Ok(requeued)
    }

    async fn unpark(
        &self,
        queues: Vec<QueueName>,
        kinds: Vec<Kind>,
        limit: u32,
    ) -> Result<u64, StoreError> {
        let unpark = async |mut connection: Connection| {
            settle::unpark(&mut connection, &queues, &kinds, limit).await
        };
        let unparked = self.write("jobs_unpark", unpark).await?;
        self.hint_if(unparked > 0, names(&queues));
        Ok(unparked)
    }

    async fn cancel(&self, id: JobId) -> Result<Cancelled, StoreError> {
        let cancel = async |mut connection: Connection| settle::cancel(&mut connection, id).await;
        let cancelled = self.write("jobs_cancel", cancel).await?;
        // The job may have had a slot.
        self.hint_all_if(cancelled == Cancelled::Now);
        Ok(cancelled)
    }

    async fn cancel_all(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError> {
        let cancel =
            async |mut connection: Connection| settle::cancel_all(&mut connection, &ids).await;
        let cancelled = self.write("jobs_cancel", cancel).await?;
        self.hint_all_if(!cancelled.is_empty());
        Ok(cancelled)
    }

    async fn discard(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError> {
        let discard =
            async |mut connection: Connection| settle::discard(&mut connection, &ids).await;
        let discarded = self.write("jobs_discard", discard).await?;
        self.hint_all_if(!discarded.is_empty());
        Ok(discarded)
    }

    async fn summaries(&self, scan: Scan) -> Result<Vec<Summary>, StoreError> {
        self.read("jobs_summaries", async |mut connection| {
            read::summaries(&mut connection, &scan).await
        })
        .await
    }

    async fn standings(&self, ids: Vec<JobId>) -> Result<Vec<Standing>, StoreError> {
        self.read("jobs_standings", async |mut connection| {
            read::standings(&mut connection, &ids).await
        })
        .await
    }

    async fn job(&self, id: JobId) -> Result<Option<JobRow>, StoreError> {
        self.read("jobs_job", async |mut connection| {
            read::job(&mut connection, id).await
        })
        .await
    }

    async fn jobs(
        &self,
        filter: Filter,
        before: Option<JobId>,
        limit: u32,
    ) -> Result<Page, StoreError> {
        self.read("jobs_list", async |mut connection| {
            read::page(&mut connection, &filter, before, limit).await
        })
        .await
    }

    async fn recent(&self, limit: u32) -> Result<Vec<Sample>, StoreError> {
        self.read("jobs_recent", async |mut connection| {
            read::recent(&mut connection, limit).await
        })
        .await
    }

    async fn throughput(
        &self,
        since: Timestamp,
        until: Timestamp,
        count_to: u32,
    ) -> Result<Vec<Throughput>, StoreError> {
        self.read("jobs_throughput", async |mut connection| {
            read::throughput(&mut connection, since, until, count_to).await
        })
        .await
    }

    async fn holders(&self) -> Result<Vec<(Worker, u64)>, StoreError> {
        self.read("jobs_holders", async |mut connection| {
            read::holders(&mut connection).await
        })
        .await
    }

    async fn requeue(&self, requeue: Requeue) -> Result<Changed, StoreError> {
        let run = async {
            let mut tx = self.postgres.begin_with_reads().await?;
            let requeued = requeue::requeue(&mut tx, &requeue).await?;
            tx.commit().await?;
            Ok(requeued)
        };
        let requeued = self.commit("jobs_requeue", run).await?;
        self.hint_all_if(!requeue.dry_run && !requeued.jobs.is_empty());
        Ok(requeued)
    }

    async fn prune(&self, keep: Retention, limit: u32) -> Result<u64, StoreError> {
        self.write("jobs_prune", async |mut connection| {
            prune::prune(&mut connection, keep, limit).await
        })
        .await
    }

    async fn fire(
        &self,
        schedule: &str,
        tick: Timestamp,
        job: NewJob,
    ) -> Result<Option<Enqueued>, StoreError> {
        let run = async {
            let mut tx = self.postgres.begin().await?;
            let fire = query(FIRE).bind(schedule).bind(tick.to_datetime());
            if fire.execute(&mut tx).await? == 0 {
                return Ok(None);
            }
            let enqueued =
                enqueue::enqueue_and_admit(&mut tx, std::slice::from_ref(&job), Wait::Usual)
                    .await?;
            tx.commit().await?;
            Ok(enqueued.first().copied())
        };
        let fired = self.commit("jobs_fire", run).await?;
        self.hint_if(fired.is_some(), names([&job.queue]));
        Ok(fired)
    }

    async fn put_schedule(
        &self,
        row: ScheduleRow,
        replaces: Option<String>,
    ) -> Result<Option<Timestamp>, StoreError> {
        self.commit("jobs_put_schedule", async {
            let mut tx = self.postgres.begin_with_reads().await?;
            query(LOCK_SCHEDULES).execute(&mut tx).await?;
            let put = query_scalar(PUT_SCHEDULE)
                .bind(row.name)
                .bind(row.definition)
                .bind(row.producer)
                .bind(row.fired.to_datetime())
                .bind(i64::from(MAX_SCHEDULES))
                .bind(i64::from(MAX_SCHEDULES_PER_PRODUCER))
                .bind(replaces);
            let mut writes = Pipeline::new();
            let fired = writes.add(put);
            let fired = tx.commit_with(writes).await?.optional(fired)?;
            Ok(fired.map(Timestamp::from_datetime))
        })
        .await
    }

    async fn schedules(&self) -> Result<Vec<ScheduleRow>, StoreError> {
        self.read("jobs_schedules", async |mut connection| {
            let rows = query(SCHEDULES).fetch_all(&mut connection).await?;
            rows.iter().map(row::schedule).collect()
        })
        .await
    }

    async fn delete_schedule(&self, name: String, of: Option<String>) -> Result<bool, StoreError> {
        self.write("jobs_delete_schedule", async |mut connection| {
            let delete = query(DELETE_SCHEDULE).bind(name).bind(of);
            Ok(committed(delete.execute(&mut connection).await)? > 0)
        })
        .await
    }

    async fn now(&self) -> Result<Timestamp, StoreError> {
        self.read("jobs_now", async |mut connection| {
            read::now(&mut connection).await
        })
        .await
    }
}
