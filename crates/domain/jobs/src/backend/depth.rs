use std::collections::BTreeMap;
use std::time::Duration;

use super::QueueDepth;
use crate::model::{Priority, QueueName};

/// Number of jobs of a queue and priority in one state.
#[derive(Clone, Debug)]
pub(crate) struct Count {
    /// `ready`, `scheduled`, `retrying`, `running`, `parked`, `dead`, `blocked`, `dependent` or
    /// `blocking`.
    /// `scheduled` includes `retrying`, so that an index alone can count it. Both are therefore
    /// counted up to twice the limit.
    pub(crate) state: String,
    pub(crate) queue: QueueName,
    pub(crate) priority: Priority,
    pub(crate) jobs: i64,
    /// Time since the oldest job became due, or began to block another.
    pub(crate) age_us: Option<i64>,
}

/// Adds up the counts of each queue and priority. The limit applies to the sums, too.
pub(crate) fn merge(counts: Vec<Count>, count_to: u32) -> Vec<QueueDepth> {
    let mut merged: BTreeMap<(QueueName, Priority), QueueDepth> = BTreeMap::new();
    let limit = u64::from(count_to);
    for count in counts {
        let key = (count.queue.clone(), count.priority);
        let depth = merged
            .entry(key)
            .or_insert_with(|| QueueDepth::empty(count.queue, count.priority));
        let jobs = count.jobs.unsigned_abs();
        let age_us = count.age_us.unwrap_or_default();
        let age = Duration::from_micros(u64::try_from(age_us).unwrap_or_default());
        match count.state.as_str() {
            "ready" => {
                depth.backlog = (depth.backlog + jobs).min(limit);
                depth.oldest_age = depth.oldest_age.max(age);
            }
            state @ ("blocked" | "dependent") => {
                if state == "dependent" {
                    depth.dependent += jobs;
                }
                depth.blocked = (depth.blocked + jobs).min(limit);
                depth.oldest_blocked_age = depth.oldest_blocked_age.max(age);
            }
            "blocking" => {
                depth.contended_slots += jobs;
                depth.blocking_age = depth.blocking_age.max(age);
            }
            "scheduled" => depth.scheduled += jobs,
            "retrying" => depth.retrying += jobs,
            "dead" => depth.dead += jobs,
            "running" => depth.in_flight += jobs,
            _ => depth.parked = (depth.parked + jobs).min(limit),
        }
    }
    for depth in merged.values_mut() {
        depth.scheduled = depth.scheduled.saturating_sub(depth.retrying).min(limit);
        depth.retrying = depth.retrying.min(limit);
    }
    let is_used = |one: &QueueDepth| one.unfinished() + one.dead > 0;
    merged.into_values().filter(is_used).collect()
}
