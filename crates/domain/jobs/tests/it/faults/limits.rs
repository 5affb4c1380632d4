//! The concurrency keys and the rate of the jobs under test, and the checks that no fault has let a
//! job pass them.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_jobs::{Concurrency, JobRow, NewJob, QueueName, Rate};
use stanchion_kernel::Timestamp;

use super::WORKERS;
use super::process::SLOTS;

const PER_SECOND: u32 = 50;
const BURST: u32 = 5;
/// Number of the first jobs, half of which are in the queue with the rate.
pub(super) const FIRST_JOBS: u64 = 400;

/// Returns the queue that has a rate.
pub(super) fn paced_queue() -> QueueName {
    QueueName::new("paced").expect("a name")
}

pub(super) fn rate() -> Rate {
    Rate::new(PER_SECOND, Duration::from_secs(1), BURST).expect("a rate")
}

/// Gives every seventh job a key, and puts 200 of the first jobs into the queue with the rate.
pub(super) fn limited(mut job: NewJob, number: u64) -> NewJob {
    if number.is_multiple_of(7) {
        let key = number % 11;
        let max = if key < 8 { 1 } else { 3 };
        job.concurrency = Some(Concurrency::new(key.to_string(), max).expect("a limit"));
    }
    if number < FIRST_JOBS && number.is_multiple_of(2) {
        job.queue = paced_queue();
    }
    job
}

pub(super) fn starts(job: &JobRow) -> impl Iterator<Item = Timestamp> {
    let earlier = job
        .attempts
        .iter()
        .filter(|attempt| attempt.number < job.attempt);
    earlier
        .filter_map(|attempt| attempt.started_at)
        .chain(job.started_at)
}

/// A job has a slot at least from its first start to its end.
pub(super) fn check_keys(jobs: &[JobRow]) {
    let mut changes: BTreeMap<_, Vec<(Timestamp, i32)>> = BTreeMap::new();
    for job in jobs {
        if let (Some(limit), Some(start), Some(end)) =
            (&job.concurrency, starts(job).min(), job.finished_at)
        {
            let key = (&job.queue, limit.key(), limit.max());
            changes
                .entry(key)
                .or_default()
                .extend([(start, 1), (end, -1)]);
        }
    }
    assert!(!changes.is_empty(), "no job had a key");
    for ((queue, key, max), mut changes) in changes {
        changes.sort();
        let mut running = 0;
        for (at, change) in changes {
            running += change;
            assert!(
                running <= i32::from(max),
                "{running} jobs of {key} in {queue} at {at}"
            );
        }
    }
}

/// A suspect starts some time after its claim, so each slot of a worker can add one start to an
/// interval.
pub(super) fn check_rate(jobs: &[JobRow]) {
    let paced = jobs.iter().filter(|job| job.queue == paced_queue());
    let mut starts: Vec<Timestamp> = paced.flat_map(starts).collect();
    starts.sort();
    let at_once = f64::from(BURST) + (WORKERS * SLOTS) as f64;
    assert!(starts.len() as f64 > at_once, "too few jobs had a rate");
    for (first, began) in starts.iter().enumerate() {
        for (count, ended) in (1..).zip(&starts[first..]) {
            let earned = ended.since(*began).as_secs_f64() * f64::from(PER_SECOND);
            assert!(
                f64::from(count) <= at_once + earned,
                "{count} starts from {began} to {ended}"
            );
        }
    }
}
