use std::collections::BTreeSet;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Row};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

use super::rates;
use crate::backend::bucket::Bucket;
use crate::backend::row::Columns;
use crate::backend::{Batch, Claim, Heartbeat, Holder, LeaseStatus, Quota, Verdict, micros};
use crate::error::corrupt;
use crate::model::{Claimed, Fence, InputHash, JobId, Kind, QueueName, UniqueScope};

pub(super) const READY: &str = include_str!("ready.sql");
pub(super) const SUSPECTED: &str = include_str!("suspected.sql");
pub(super) const HAS_SUSPECTED: &str = include_str!("has_suspected.sql");
pub(super) const PARKED: &str =
    "SELECT 1 FROM stanchion_jobs_jobs WHERE state = 'parked' AND kind = ?1 AND queue = ?2";
pub(super) const ROOM: &str = include_str!("room.sql");
pub(super) const RESERVE: &str = include_str!("reserve.sql");
pub(super) const RESERVED: &str =
    "SELECT 1 FROM stanchion_jobs_jobs WHERE reserved_worker = ?1 AND reserved_until_us > ?2";
pub(super) const CRASHES: &str = "SELECT crashes FROM stanchion_jobs_suspects WHERE input = ?1";
const HAS_SUSPECTED_INPUTS: &str = "SELECT 1 FROM stanchion_jobs_suspects LIMIT 1";
pub(super) const SET_ASIDE: &str =
    "UPDATE stanchion_jobs_jobs SET alone = 1, group_limit = 1 WHERE id = ?1";
pub(super) const CLAIM: &str = include_str!("claim.sql");
pub(super) const CLAIMED: &str = include_str!("claimed.sql");
pub(super) const START: &str = "UPDATE stanchion_jobs_jobs SET started_at_us = ?4
    WHERE id = ?1 AND attempt = ?2 AND lease = ?3";
pub(super) const RENEW: &str = include_str!("renew.sql");
pub(super) const HOLD: &str =
    "SELECT 1 FROM stanchion_jobs_jobs WHERE id = ?1 AND attempt = ?2 AND lease = ?3";
pub(super) const FREE_KEY: &str = "DELETE FROM stanchion_jobs_uniques WHERE key = ?1 AND job = ?2";

/// Priority, `run_at`, id, input and group limit of a suspect.
type Suspect = (u8, i64, [u8; 16], [u8; 32], u32);

/// Claims due jobs, unless the queues have a due suspect or a parked job of one of these kinds.
pub(super) fn try_claim(
    connection: &Connection,
    now: Timestamp,
    request: &Claim,
    kinds: &[Kind],
) -> Result<Option<Batch>, StoreError> {
    let queues: BTreeSet<&QueueName> = request.quotas.iter().map(|quota| &quota.queue).collect();
    for queue in queues {
        let mut suspected = connection.prepare_cached(SUSPECTED)?;
        if suspected.exists((queue.as_str(), now.as_micros()))? {
            return Ok(None);
        }
        let mut parked = connection.prepare_cached(PARKED)?;
        for kind in kinds {
            if parked.exists((kind.as_str(), queue.as_str()))? {
                return Ok(None);
            }
        }
    }
    claim(connection, now, request).map(Some)
}

/// Claims due jobs. Jobs with a suspected input are set aside.
pub(super) fn claim(
    connection: &Connection,
    now: Timestamp,
    claim: &Claim,
) -> Result<Batch, StoreError> {
    let mut reserved = connection.prepare_cached(RESERVED)?;
    if reserved.exists((claim.holder.worker.as_str(), now.as_micros()))? {
        return Ok(Batch {
            is_worker_full: true,
            ..Batch::default()
        });
    }
    // Usually there are none, and the inputs need not be looked up.
    let has_suspected = connection
        .prepare_cached(HAS_SUSPECTED_INPUTS)?
        .exists([])?;
    let max_jobs = claim.max_jobs.min(room(connection, &claim.holder, None)?);
    let queues: BTreeSet<&QueueName> = claim.quotas.iter().map(|quota| &quota.queue).collect();
    let mut buckets = Vec::new();
    for queue in queues {
        buckets.extend(rates::bucket(connection, now, queue)?);
    }
    let mut jobs = Vec::new();
    for quota in &claim.quotas {
        let bucket = buckets.iter_mut().find(|one| one.queue == quota.queue);
        let tokens = bucket.as_deref().map_or(u32::MAX, Bucket::tokens);
        let earlier = jobs.len();
        let room = max_jobs.saturating_sub(u32::try_from(earlier).unwrap_or(u32::MAX));
        if room == 0 {
            break;
        }
        for (id, input) in ready(connection, now, quota, room.min(tokens))? {
            if has_suspected && crashes(connection, input)?.is_some() {
                connection
                    .prepare_cached(SET_ASIDE)?
                    .execute([id.as_bytes()])?;
            } else {
                let started = claim.starts.then_some(now);
                jobs.push(take(connection, now, &claim.holder, started, (id, 0))?);
            }
        }
        if let Some(bucket) = bucket {
            rates::spend(connection, now, bucket, jobs.len() - earlier)?;
        }
    }
    let throttled = buckets.into_iter().filter_map(Bucket::throttled).collect();
    Ok(Batch {
        jobs,
        throttled,
        is_worker_full: max_jobs == 0,
    })
}

/// Returns the number of further leases that a worker may get: suspects with this group limit, or
/// other jobs.
fn room(connection: &Connection, holder: &Holder, limit: Option<u32>) -> Result<u32, StoreError> {
    let mut room = connection.prepare_cached(ROOM)?;
    let found = room.query_row((holder.worker.as_str(), limit), |row| row.get(0));
    Ok(found.optional()?.unwrap_or(u32::MAX))
}

fn ready(
    connection: &Connection,
    now: Timestamp,
    quota: &Quota,
    room: u32,
) -> Result<Vec<(Uuid, InputHash)>, StoreError> {
    let mut ready = connection.prepare_cached(READY)?;
    let parameters = (
        quota.queue.as_str(),
        quota.priority.level(),
        now.as_micros(),
        quota.jobs.min(room),
    );
    let found = ready.query_map(parameters, |row| Ok((row.get(0)?, row.get(1)?)))?;
    let found = found.map(|row| {
        let (id, input) = row?;
        Ok((Uuid::from_bytes(id), InputHash(input)))
    });
    found.collect()
}

pub(super) fn has_suspected(
    connection: &Connection,
    now: Timestamp,
    queues: &[QueueName],
    aging: Duration,
) -> Result<bool, StoreError> {
    let mut suspected = connection.prepare_cached(HAS_SUSPECTED)?;
    for queue in queues {
        if suspected.exists((queue.as_str(), now.as_micros(), micros(aging)))? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Claims the most urgent suspect, if the worker has room for it. Otherwise the suspect reserves
/// the worker.
pub(super) fn claim_suspected(
    connection: &Connection,
    now: Timestamp,
    queues: &[QueueName],
    holder: &Holder,
) -> Result<Option<Claimed>, StoreError> {
    let mut firsts: Vec<Suspect> = Vec::new();
    for queue in queues {
        if rates::bucket(connection, now, queue)?.is_some_and(|bucket| bucket.tokens() == 0) {
            continue;
        }
        let mut suspected = connection.prepare_cached(SUSPECTED)?;
        let found = suspected.query_row((queue.as_str(), now.as_micros()), |row| {
            Suspect::try_from(row)
        });
        firsts.extend(found.optional()?);
    }
    let Some((_, _, id, input, group_limit)) = firsts.into_iter().min() else {
        return Ok(None);
    };
    if room(connection, holder, Some(group_limit))? == 0 {
        let worker = holder.worker.as_str();
        let lease = micros(holder.lease_for);
        let mut reserve = connection.prepare_cached(RESERVE)?;
        reserve.execute((id, worker, now.as_micros(), lease))?;
        return Ok(None);
    }
    let id = Uuid::from_bytes(id);
    let input = InputHash(input);
    let crashes = crashes(connection, input)?.unwrap_or_default();
    let claimed = take(connection, now, holder, None, (id, crashes))?;
    if let Some(mut bucket) = rates::bucket(connection, now, &claimed.queue)? {
        rates::spend(connection, now, &mut bucket, 1)?;
    }
    Ok(Some(claimed))
}

/// Returns the number of processes that died on an input; `None` if it is not suspected.
fn crashes(connection: &Connection, input: InputHash) -> Result<Option<u32>, StoreError> {
    let mut crashes = connection.prepare_cached(CRASHES)?;
    let found = crashes.query_row([input.0], |row| row.get(0));
    Ok(found.optional()?)
}

fn take(
    connection: &Connection,
    now: Timestamp,
    holder: &Holder,
    started: Option<Timestamp>,
    (id, crashes): (Uuid, u32),
) -> Result<Claimed, StoreError> {
    connection.prepare_cached(CLAIM)?.execute((
        id.as_bytes(),
        holder.worker.as_str(),
        holder.lease.0.as_bytes(),
        now.saturating_add(holder.lease_for).as_micros(),
        started.map(Timestamp::as_micros),
        now.as_micros(),
    ))?;
    let mut select = connection.prepare_cached(CLAIMED)?;
    let mut rows = select.query([id.as_bytes()])?;
    let row = rows
        .next()?
        .ok_or_else(|| corrupt("a job disappeared during its claim"))?;
    let (claimed, unique_key) = read(row, holder, JobId(id), now, crashes)?;
    // The statement must end before another one changes the table.
    drop(rows);
    if let Some(key) = unique_key {
        let mut free_key = connection.prepare_cached(FREE_KEY)?;
        free_key.execute((key, id.as_bytes()))?;
    }
    Ok(claimed)
}

/// Reads the job, and its unique key if the claim frees it.
fn read(
    row: &Row<'_>,
    holder: &Holder,
    job: JobId,
    claimed_at: Timestamp,
    crashes: u32,
) -> Result<(Claimed, Option<Vec<u8>>), StoreError> {
    let mut row = Columns::of(row);
    let fence = Fence {
        job,
        attempt: row.count()?,
        lease: holder.lease,
    };
    let claimed = Claimed {
        fence,
        queue: row.queue()?,
        kind: row.kind()?,
        priority: row.priority()?,
        args: row.args()?,
        input: row.input()?,
        policy: row.policy()?,
        failures: row.count()?,
        lost_leases: row.count()?,
        crashes,
        traceparent: row.traceparent()?,
        published_at: row.optional_time()?,
        created_at: row.time()?,
        run_at: row.time()?,
        waiting_since: row.time()?,
        claimed_at,
        has_concurrency_key: row.next()?,
    };
    let key: Option<Vec<u8>> = row.next()?;
    let scope: Option<i16> = row.next()?;
    let is_freed = scope == Some(UniqueScope::Unstarted.number());
    Ok((claimed, key.filter(|_| is_freed)))
}

pub(super) fn start(
    connection: &Connection,
    now: Timestamp,
    fences: &[Fence],
) -> Result<Vec<Verdict>, StoreError> {
    let mut start = connection.prepare_cached(START)?;
    let mut verdicts = Vec::with_capacity(fences.len());
    for fence in fences {
        let (id, attempt, lease) = columns(fence);
        let started = start.execute((id, attempt, lease, now.as_micros()))?;
        verdicts.push(if started == 1 {
            Verdict::Held
        } else {
            Verdict::Lost
        });
    }
    Ok(verdicts)
}

pub(super) fn renew(
    connection: &Connection,
    now: Timestamp,
    lease_for: Duration,
    heartbeats: &[Heartbeat],
) -> Result<Vec<LeaseStatus>, StoreError> {
    let until = now.saturating_add(lease_for).as_micros();
    let now = now.as_micros();
    let mut renew = connection.prepare_cached(RENEW)?;
    let mut statuses = Vec::with_capacity(heartbeats.len());
    for heartbeat in heartbeats {
        let (id, attempt, lease) = columns(&heartbeat.fence);
        let progress = heartbeat.progress.as_ref();
        let percent = progress.map(|progress| progress.percent);
        let message = progress.map(|progress| progress.message.as_str());
        let parameters = (id, attempt, lease, until, percent, message, now);
        let cancel_requested = renew.query_row(parameters, |row| row.get(0));
        statuses.push(match cancel_requested.optional()? {
            None => LeaseStatus::Lost,
            Some(true) => LeaseStatus::CancelRequested,
            Some(false) => LeaseStatus::Held,
        });
    }
    Ok(statuses)
}

pub(super) fn hold(connection: &Connection, fence: Fence) -> Result<Verdict, StoreError> {
    let mut hold = connection.prepare_cached(HOLD)?;
    let held = hold.exists(columns(&fence))?;
    Ok(if held { Verdict::Held } else { Verdict::Lost })
}

/// Returns a fence as parameters.
pub(super) fn columns(fence: &Fence) -> ([u8; 16], u32, [u8; 16]) {
    (
        *fence.job.0.as_bytes(),
        fence.attempt,
        *fence.lease.0.as_bytes(),
    )
}
