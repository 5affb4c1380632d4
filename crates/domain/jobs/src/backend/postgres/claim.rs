use std::collections::HashSet;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, PgQuery, PgRow, query, query_scalar};
use time::OffsetDateTime;

use super::convert::{committed, level};
use super::scan_ranges::{End, Index, OVERLAP, Position, QueuePriority, SkippedRange};
use crate::backend::bucket::Bucket;
use crate::backend::ending::verdicts;
use crate::backend::row::{self, Columns};
use crate::backend::{
    Batch, Claim, Heartbeat, Holder, LeaseStatus, Quota, Throttled, Verdict, micros,
};
use crate::error::corrupt;
use crate::model::{Claimed, Fence, JobId, Kind, LeaseId, QueueName};

pub(super) const CLAIM: &str = include_str!("claim.sql");
pub(super) const HAS_SUSPECTED: &str = include_str!("has_suspected.sql");
pub(super) const CLAIM_SUSPECTED: &str = include_str!("claim_suspected.sql");
pub(super) const START: &str = include_str!("start.sql");
pub(super) const RENEW: &str = include_str!("renew.sql");
pub(super) const HOLD: &str = include_str!("hold.sql");
pub(super) const REQUEUE_SKIPPED: &str = include_str!("requeue_skipped.sql");

fn queue_priority(quota: &Quota) -> QueuePriority {
    (quota.queue.clone(), quota.priority)
}

/// Returns the indexes that a claim scans.
pub(super) fn indexes(claim: &Claim) -> Vec<Index> {
    let queues = claim.quotas.iter().map(queue_priority);
    queues.map(Index::Waiting).collect()
}

/// Returns the statement that claims jobs from one position for each quota. With `kinds`, it gives
/// way if the queues have a due suspect or a parked job of one of them.
pub(super) fn statement(claim: &Claim, kinds: Option<&[Kind]>, starts: &[Position]) -> PgQuery {
    let quotas = &claim.quotas;
    let queues: Vec<&str> = quotas.iter().map(|quota| quota.queue.as_str()).collect();
    let levels: Vec<i16> = quotas.iter().map(|quota| level(quota.priority)).collect();
    let jobs: Vec<i64> = quotas.iter().map(|quota| i64::from(quota.jobs)).collect();
    let (times, ids) = position_columns(starts.iter());
    let kinds: Option<Vec<&str>> = kinds.map(|kinds| kinds.iter().map(Kind::as_str).collect());
    let holder = &claim.holder;
    query(CLAIM)
        .bind(queues)
        .bind(levels)
        .bind(jobs)
        .bind(times)
        .bind(ids)
        .bind(holder.worker.as_str())
        .bind(holder.lease.0)
        .bind(micros(holder.lease_for))
        .bind(claim.starts)
        .bind(i64::from(claim.max_jobs))
        .bind(kinds)
}

/// Reads the result of [`statement`] with the ends of its scans; `None` if it has given way.
pub(super) fn read(rows: &[PgRow], claim: &Claim) -> Result<Option<(Batch, Vec<End>)>, StoreError> {
    if let Some(row) = rows.first()
        && row.try_get("gives_way")?
    {
        return Ok(None);
    }
    let found = Found::read(rows, claim)?;
    let ends = claim.quotas.iter().filter_map(|quota| found.end(quota));
    let ends = ends.collect();
    let batch = Batch {
        jobs: found.jobs,
        throttled: found.throttled,
        is_worker_full: found.is_worker_full,
    };
    Ok(Some((batch, ends)))
}

/// Result of a claim.
struct Found {
    jobs: Vec<Claimed>,
    throttled: Vec<Throttled>,
    is_worker_full: bool,
    /// Jobs from the index of returned jobs. They say nothing about the end of the scan.
    returned: HashSet<JobId>,
    /// Whether quotas may have been cut: by the limit of the claim, or by suspects in the queue or
    /// at the worker.
    is_cut: bool,
    searched_at: Timestamp,
}

impl Found {
    /// Reads one row for each job, or a single row without a job.
    fn read(rows: &[PgRow], claim: &Claim) -> Result<Self, StoreError> {
        let first = rows.first().ok_or_else(|| corrupt("a claim has no row"))?;
        let has_suspected: bool = first.try_get("has_suspected")?;
        let mut found = Self {
            jobs: Vec::with_capacity(rows.len()),
            throttled: Vec::new(),
            is_worker_full: first.try_get("is_worker_full")?,
            returned: HashSet::new(),
            is_cut: false,
            searched_at: Timestamp::from_datetime(first.try_get("searched_at")?),
        };
        for row in rows {
            let Some(returned) = row.try_get("returned")? else {
                break;
            };
            let job = read_claimed(row, claim.holder.lease)?;
            if returned {
                found.returned.insert(job.fence.job);
            }
            found.jobs.push(job);
        }
        for mut bucket in buckets(first)? {
            let jobs = found.jobs.iter().filter(|job| job.queue == bucket.queue);
            bucket.spend(jobs.count());
            found.throttled.extend(bucket.throttled());
        }
        found.is_cut = has_suspected || found.jobs.len() >= claim.max_jobs as usize;
        Ok(found)
    }

    /// Returns the end of the scan for a quota; `None` if it found nothing before a limit.
    fn end(&self, quota: &Quota) -> Option<End> {
        let is_of_quota =
            |job: &&Claimed| job.queue == quota.queue && job.priority == quota.priority;
        let mut jobs = 0;
        let mut position = None;
        for job in self.jobs.iter().filter(is_of_quota) {
            jobs += 1;
            if !self.returned.contains(&job.fence.job) {
                let time = job.run_at;
                let id = job.fence.job.0;
                position = position.max(Some(Position { time, id }));
            }
        }
        let is_throttled = self.throttled.iter().any(|one| one.queue == quota.queue);
        let is_complete = !self.is_cut && !is_throttled && jobs < quota.jobs;
        if is_complete {
            let checked = Position::at(self.searched_at.saturating_sub(OVERLAP));
            position = position.max(Some(checked));
        }
        position.map(|position| End {
            index: Index::Waiting(queue_priority(quota)),
            position,
            is_complete,
        })
    }
}

/// Reads the buckets of the queues that have a rate, as they were before the claim.
fn buckets(row: &PgRow) -> Result<Vec<Bucket>, StoreError> {
    let queues: Option<Vec<&str>> = row.try_get("rated_queues")?;
    let Some(queues) = queues else {
        return Ok(Vec::new());
    };
    let credits: Vec<i64> = row.try_get("credits_us")?;
    let intervals: Vec<i64> = row.try_get("intervals_us")?;
    let bucket = |((queue, credit_us), interval_us)| {
        Ok(Bucket {
            queue: QueueName::new(queue).map_err(corrupt)?,
            credit_us,
            interval_us,
        })
    };
    queues
        .into_iter()
        .zip(credits)
        .zip(intervals)
        .map(bucket)
        .collect()
}

/// Requeues up to `limit` jobs that claims and rescues have skipped, and returns their number.
pub(super) async fn requeue_skipped(
    connection: &mut dyn Executor,
    range: &SkippedRange,
    limit: u32,
) -> Result<u64, StoreError> {
    let (queues, levels) = queue_columns(range.queues.iter().map(|(queue, _)| queue));
    let (times, ids) = position_columns(range.queues.iter().map(|(_, end)| end));
    let query = query(REQUEUE_SKIPPED)
        .bind(queues)
        .bind(levels)
        .bind(times)
        .bind(ids)
        .bind(range.from.to_datetime())
        .bind(range.to.map(Timestamp::to_datetime))
        .bind(i64::from(limit));
    committed(query.execute(connection).await)
}

/// Columns for `unnest`.
pub(super) fn queue_columns<'a>(
    queues: impl Iterator<Item = &'a QueuePriority>,
) -> (Vec<&'a str>, Vec<i16>) {
    queues
        .map(|(queue, priority)| (queue.as_str(), level(*priority)))
        .unzip()
}

/// Columns for `unnest`.
fn position_columns<'a>(
    positions: impl Iterator<Item = &'a Position>,
) -> (Vec<OffsetDateTime>, Vec<Uuid>) {
    positions
        .map(|position| (position.time.to_datetime(), position.id))
        .unzip()
}

pub(super) async fn has_suspected(
    connection: &mut dyn Executor,
    queues: &[QueueName],
    aging: Duration,
) -> Result<bool, StoreError> {
    let queues: Vec<&str> = queues.iter().map(QueueName::as_str).collect();
    let query = query_scalar(HAS_SUSPECTED).bind(queues);
    Ok(query.bind(micros(aging)).fetch_one(connection).await?)
}

pub(super) async fn claim_suspected(
    connection: &mut dyn Executor,
    queues: &[QueueName],
    holder: &Holder,
) -> Result<Option<Claimed>, StoreError> {
    let queues: Vec<&str> = queues.iter().map(QueueName::as_str).collect();
    let query = query(CLAIM_SUSPECTED)
        .bind(queues)
        .bind(holder.worker.as_str())
        .bind(holder.lease.0)
        .bind(micros(holder.lease_for));
    let row = committed(query.fetch_optional(connection).await)?;
    row.map(|row| read_claimed(&row, holder.lease)).transpose()
}

pub(super) async fn start(
    connection: &mut dyn Executor,
    fences: &[Fence],
) -> Result<Vec<Verdict>, StoreError> {
    let (ids, attempts, leases) = columns(fences.iter().copied());
    let query = query(START).bind(ids).bind(attempts).bind(leases);
    let rows = committed(query.fetch_all(connection).await)?;
    let held: Result<Vec<Fence>, StoreError> = rows.iter().map(row::fence).collect();
    Ok(verdicts(fences, held?))
}

pub(super) async fn renew(
    connection: &mut dyn Executor,
    heartbeats: &[Heartbeat],
    lease: Duration,
) -> Result<Vec<LeaseStatus>, StoreError> {
    let (ids, attempts, leases) = columns(heartbeats.iter().map(|heartbeat| heartbeat.fence));
    let progress = heartbeats
        .iter()
        .map(|heartbeat| heartbeat.progress.as_ref());
    let percents = progress
        .clone()
        .map(|progress| progress.map(|progress| i16::from(progress.percent)));
    let messages = progress.map(|progress| progress.map(|progress| progress.message.as_str()));
    let query = query(RENEW)
        .bind(ids)
        .bind(attempts)
        .bind(leases)
        .bind(percents.collect::<Vec<Option<i16>>>())
        .bind(messages.collect::<Vec<Option<&str>>>())
        .bind(micros(lease));
    let rows = committed(query.fetch_all(connection).await)?;
    rows.iter().map(lease_status).collect()
}

fn lease_status(row: &PgRow) -> Result<LeaseStatus, StoreError> {
    Ok(match Columns::of(row).next::<Option<bool>>()? {
        None => LeaseStatus::Lost,
        Some(true) => LeaseStatus::CancelRequested,
        Some(false) => LeaseStatus::Held,
    })
}

pub(super) async fn hold(
    connection: &mut dyn Executor,
    fence: Fence,
) -> Result<Verdict, StoreError> {
    let query = query(HOLD)
        .bind(fence.job.0)
        .bind(number(fence.attempt))
        .bind(fence.lease.0);
    let found = query.fetch_optional(connection).await?;
    Ok(found.map_or(Verdict::Lost, |_| Verdict::Held))
}

/// Columns for `unnest`.
pub(super) fn columns(fences: impl Iterator<Item = Fence>) -> (Vec<Uuid>, Vec<i32>, Vec<Uuid>) {
    let mut ids = Vec::new();
    let mut attempts = Vec::new();
    let mut leases = Vec::new();
    for fence in fences {
        ids.push(fence.job.0);
        attempts.push(number(fence.attempt));
        leases.push(fence.lease.0);
    }
    (ids, attempts, leases)
}

fn number(count: u32) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}

fn read_claimed(row: &PgRow, lease: LeaseId) -> Result<Claimed, StoreError> {
    let mut columns = Columns::of(row);
    let fence = Fence {
        job: JobId(columns.id()?),
        attempt: columns.count()?,
        lease,
    };
    Ok(Claimed {
        fence,
        queue: columns.queue()?,
        kind: columns.kind()?,
        priority: columns.priority()?,
        args: columns.args()?,
        input: columns.input()?,
        policy: columns.policy()?,
        failures: columns.count()?,
        lost_leases: columns.count()?,
        crashes: columns.count()?,
        traceparent: columns.traceparent()?,
        published_at: columns.optional_time()?,
        created_at: columns.time()?,
        run_at: columns.time()?,
        waiting_since: columns.time()?,
        claimed_at: columns.time()?,
        has_concurrency_key: columns.next()?,
    })
}
