//! Number of workers that the load of a queue requires, for autoscalers outside of this server.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::QueueName;
use stanchion_jobs::autoscale::{Autoscaler, Rules};
use stanchion_jobs::backend::JobStore;
use stanchion_jobs::load::{LoadMonitor, QueueLoads};
use stanchion_kernel::Clock;
use stanchion_store::StoreError;
use tokio::sync::Mutex;

/// Minimum time between two measurements of the load.
const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// Measurements and averages that were not requested for this time are dropped.
const FORGET_AFTER: Duration = Duration::from_mins(10);
/// Maximum number of different targets. A new one replaces the one that was not requested for the
/// longest time.
const MAX_TARGETS: usize = 256;

/// Settings that the number of workers depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Target {
    /// Queues that the workers process; `None` for all queues.
    pub(crate) queues: Option<Vec<QueueName>>,
    /// Time in which a backlog is processed.
    pub(crate) drain: Duration,
}

/// Measures the load on request, and averages it for each target.
pub(crate) struct WorkerDemand {
    job_store: Arc<dyn JobStore>,
    clock: Clock,
    measured: Mutex<Option<(LoadMonitor, Averages)>>,
}

impl WorkerDemand {
    pub(crate) fn new(job_store: Arc<dyn JobStore>, clock: Clock) -> Self {
        Self {
            job_store,
            clock,
            measured: Mutex::default(),
        }
    }

    /// Number of jobs that have to run at the same time.
    pub(crate) async fn concurrent_jobs(&self, target: Target) -> Result<f64, StoreError> {
        let mut measured = self.measured.lock().await;
        let now = self.clock.monotonic();
        measured.take_if(|(_, averages)| averages.age(now) >= FORGET_AFTER);
        let averages = match &mut *measured {
            Some((monitor, averages)) => {
                if averages.age(now) >= MIN_INTERVAL {
                    averages.observe(monitor.measure().await?);
                }
                averages
            }
            None => {
                let mut monitor = LoadMonitor::new(Arc::clone(&self.job_store), self.clock.clone());
                let loads = monitor.measure().await?;
                &mut measured.insert((monitor, Averages::new(loads))).1
            }
        };
        Ok(averages.concurrent_jobs(target))
    }
}

/// Last measurement, and an average for each target.
struct Averages {
    loads: QueueLoads,
    targets: HashMap<Target, Average>,
}

struct Average {
    autoscaler: Autoscaler,
    requested_at: Duration,
}

impl Averages {
    fn new(loads: QueueLoads) -> Self {
        Self {
            loads,
            targets: HashMap::new(),
        }
    }

    fn age(&self, now: Duration) -> Duration {
        now.saturating_sub(self.loads.at)
    }

    fn observe(&mut self, loads: QueueLoads) {
        let at = loads.at;
        self.targets
            .retain(|_, average| at.saturating_sub(average.requested_at) < FORGET_AFTER);
        for (target, average) in &mut self.targets {
            let queues = target.queues.as_deref();
            average.autoscaler.observe_queues(&loads, queues);
        }
        self.loads = loads;
    }

    fn concurrent_jobs(&mut self, target: Target) -> f64 {
        let at = self.loads.at;
        if self.targets.len() >= MAX_TARGETS && !self.targets.contains_key(&target) {
            let oldest = self
                .targets
                .iter()
                .min_by_key(|(_, demand)| demand.requested_at);
            if let Some(oldest) = oldest.map(|(target, _)| target.clone()) {
                self.targets.remove(&oldest);
            }
        }
        let rules = Rules {
            min: 0,
            max: u32::MAX,
            drain: target.drain,
            ..Rules::default()
        };
        let average = self.targets.entry(target).or_insert_with_key(|target| {
            let mut autoscaler = Autoscaler::new(rules);
            autoscaler.observe_queues(&self.loads, target.queues.as_deref());
            Average {
                autoscaler,
                requested_at: at,
            }
        });
        average.requested_at = at;
        average.autoscaler.demand()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use stanchion_jobs::load::Load;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn target(queue: Option<&str>) -> Target {
        Target {
            queues: queue.map(|name| vec![QueueName::new(name).unwrap()]),
            drain: 10 * SECOND,
        }
    }

    fn loads(at: Duration, loads: &[(&str, Load)]) -> QueueLoads {
        let queues = loads.iter();
        let queues: BTreeMap<_, _> = queues
            .map(|(name, load)| (QueueName::new(name).unwrap(), *load))
            .collect();
        let rates = BTreeMap::new();
        QueueLoads { at, queues, rates }
    }

    /// Ten jobs of two seconds were completed.
    fn backlog(backlog: u64) -> Load {
        Load {
            served: 10,
            service: 20 * SECOND,
            backlog,
            ..Load::default()
        }
    }

    #[test]
    fn a_backlog_requires_the_workers_that_process_it_in_the_drain_time() {
        let queues = [("mail", backlog(100)), ("renditions", backlog(0))];
        let mut averages = Averages::new(loads(SECOND, &queues));
        // 100 jobs of about 2 s each, within 10 s.
        let mail = averages.concurrent_jobs(target(Some("mail")));
        assert!((18.0..=20.0).contains(&mail), "{mail}");
        assert_eq!(averages.concurrent_jobs(target(Some("renditions"))), 0.0);
        let all = averages.concurrent_jobs(target(None));
        assert!((18.0..=20.0).contains(&all), "{all}");
    }

    #[test]
    fn a_queue_with_a_rate_requires_no_workers_that_would_wait_for_tokens() {
        let flood = Load {
            arrived: 500,
            ..backlog(10_000)
        };
        let loads = |second| {
            let mut loads = loads(second * SECOND, &[("erp", flood), ("mail", backlog(100))]);
            let rate = stanchion_jobs::Rate::new(3, SECOND, 3).unwrap();
            loads.rates.insert(QueueName::new("erp").unwrap(), rate);
            loads
        };
        let mut averages = Averages::new(loads(1));
        for second in 2..100 {
            // Three jobs per second, of about 2 s each. The other queue needs its 20 workers as
            // before.
            let erp = averages.concurrent_jobs(target(Some("erp")));
            assert!((5.0..=6.0).contains(&erp), "{erp}");
            let all = averages.concurrent_jobs(target(None));
            assert!((23.0..=26.0).contains(&all), "{all}");
            averages.observe(loads(second));
        }
    }

    #[test]
    fn an_idle_queue_needs_no_worker() {
        let mut averages = Averages::new(loads(SECOND, &[]));
        assert_eq!(averages.concurrent_jobs(target(None)), 0.0);
        let busy = Load {
            arrived: 30,
            ..backlog(0)
        };
        averages.observe(loads(31 * SECOND, &[("mail", busy)]));
        let need = averages.concurrent_jobs(target(None));
        assert!(need > 0.0, "no job is waiting, but more will arrive");
        for second in 32..61 {
            averages.observe(loads(second * SECOND, &[]));
            let need = averages.concurrent_jobs(target(None));
            assert!(need > 0.0, "the last job arrived less than 30 s ago");
        }
        averages.observe(loads(61 * SECOND, &[]));
        assert_eq!(averages.concurrent_jobs(target(None)), 0.0);
    }

    #[test]
    fn running_jobs_keep_their_workers() {
        let running = |in_flight| Load {
            in_flight,
            ..Load::default()
        };
        let mut averages = Averages::new(loads(SECOND, &[("mail", running(7))]));
        assert_eq!(averages.concurrent_jobs(target(Some("mail"))), 7.0);
        averages.observe(loads(500 * SECOND, &[("mail", running(2))]));
        assert_eq!(averages.concurrent_jobs(target(Some("mail"))), 2.0);
    }

    #[test]
    fn the_number_of_targets_is_bounded() {
        let mut averages = Averages::new(loads(SECOND, &[]));
        for drain in 0..2 * MAX_TARGETS as u64 {
            averages.concurrent_jobs(Target {
                queues: None,
                drain: Duration::from_secs(drain),
            });
        }
        assert_eq!(averages.targets.len(), MAX_TARGETS);
        averages.observe(loads(FORGET_AFTER + 2 * SECOND, &[]));
        assert!(averages.targets.is_empty(), "unused targets are dropped");
    }
}
