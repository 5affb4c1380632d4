//! Statistics of the queues: waiting jobs, and how long jobs waited and ran.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::backend::{QueueDepth, Sample};
use crate::error::JobsError;
use crate::jobs::Jobs;
use crate::model::{Priority, QueueName};

/// Statistics of a queue at one priority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueStats {
    /// Number of waiting, running and parked jobs.
    pub depth: QueueDepth,
    /// Number of completed jobs from which the times were taken.
    pub samples: u32,
    /// Wait before the last attempt; `None` without samples.
    pub wait: Option<Quantiles>,
    /// Duration of the last attempt; `None` without samples.
    pub run: Option<Quantiles>,
}

/// Quantiles of a duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quantiles {
    /// Median.
    pub p50: Duration,
    /// 95th percentile.
    pub p95: Duration,
    /// 99th percentile.
    pub p99: Duration,
}

impl Jobs {
    /// Returns the statistics by queue and priority, for those that have unfinished jobs or one of
    /// the last `samples` completed jobs. Backlogs are counted up to `count_to`.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn queue_stats(
        &self,
        count_to: u32,
        samples: u32,
    ) -> Result<Vec<QueueStats>, JobsError> {
        let depths = self.job_store().depth(count_to).await?;
        let recent = self.job_store().recent(samples).await?;
        Ok(queue_stats(depths, &recent))
    }
}

/// Waits and run times of the samples.
type Times = (Vec<Duration>, Vec<Duration>);

fn queue_stats(depths: Vec<QueueDepth>, recent: &[Sample]) -> Vec<QueueStats> {
    let mut all: BTreeMap<(QueueName, Priority), (QueueDepth, Times)> = BTreeMap::new();
    for depth in depths {
        let key = (depth.queue.clone(), depth.priority);
        all.insert(key, (depth, Times::default()));
    }
    for sample in recent {
        let key = (sample.queue.clone(), sample.priority);
        let (_, (waits, runs)) = all.entry(key).or_insert_with(|| {
            (
                QueueDepth::empty(sample.queue.clone(), sample.priority),
                Times::default(),
            )
        });
        let started_at = sample.started_at.unwrap_or(sample.finished_at);
        waits.push(started_at.since(sample.run_at));
        runs.push(sample.finished_at.since(started_at));
    }
    let stats = all.into_values().map(|(depth, (waits, runs))| QueueStats {
        depth,
        samples: u32::try_from(runs.len()).unwrap_or(u32::MAX),
        wait: quantiles(waits),
        run: quantiles(runs),
    });
    stats.collect()
}

/// Returns quantiles by the nearest rank, so each is the time of a job.
fn quantiles(mut times: Vec<Duration>) -> Option<Quantiles> {
    times.sort_unstable();
    let at = |percent: usize| {
        let rank = (times.len() * percent).div_ceil(100);
        times.get(rank.saturating_sub(1)).copied()
    };
    Some(Quantiles {
        p50: at(50)?,
        p95: at(95)?,
        p99: at(99)?,
    })
}

#[cfg(test)]
mod tests {
    use stanchion_kernel::Timestamp;

    use super::*;
    use crate::model::Kind;

    fn sample(queue: &str, wait_ms: i64, run_ms: i64) -> Sample {
        let at = |ms: i64| Timestamp::from_micros(ms * 1000);
        Sample {
            queue: QueueName::new(queue).unwrap(),
            kind: Kind::new("k").unwrap(),
            priority: Priority::NORMAL,
            created_at: at(0),
            run_at: at(0),
            started_at: Some(at(wait_ms)),
            finished_at: at(wait_ms + run_ms),
        }
    }

    #[test]
    fn quantiles_are_times_of_jobs() {
        let samples: Vec<_> = (1..=100).map(|n| sample("a", n, 2 * n)).collect();
        let stats = queue_stats(Vec::new(), &samples);
        let quantiles = |times: [u64; 3]| {
            let [p50, p95, p99] = times.map(Duration::from_millis);
            Some(Quantiles { p50, p95, p99 })
        };
        assert_eq!(stats[0].samples, 100);
        assert_eq!(stats[0].wait, quantiles([50, 95, 99]));
        assert_eq!(stats[0].run, quantiles([100, 190, 198]));
    }

    #[test]
    fn queues_with_waiting_or_completed_jobs_are_shown() {
        let waiting = QueueDepth {
            backlog: 3,
            ..QueueDepth::empty(QueueName::new("b").unwrap(), Priority::NORMAL)
        };
        let stats = queue_stats(vec![waiting], &[sample("a", 1, 1)]);
        let shown = stats
            .iter()
            .map(|one| (one.depth.queue.as_str(), one.depth.backlog, one.samples));
        assert_eq!(shown.collect::<Vec<_>>(), [("a", 0, 1), ("b", 3, 0)]);
        assert_eq!((stats[1].wait, stats[1].run), (None, None));
    }
}
