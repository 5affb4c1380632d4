//! Calculates how many workers are needed from measurements of the queues. It does no I/O.
//!
//! The demand, in jobs that run at the same time, is `λ·S + Q·S/T`. λ is the arrival rate in jobs
//! per second, S the mean run time of a job, Q the backlog, and T the time in which the backlog is
//! to be drained. λ and S are smoothed. A sudden burst of jobs is counted in Q but not in λ,
//! because counting it in both would start workers for it twice.
//!
//! * **Scaling up** is immediate.
//! * **Scaling down** waits until the demand plus some headroom was lower for a while. A short lull
//!   therefore stops no worker, and a demand that varies around an integer does not start and stop
//!   the same worker again and again.
//! * **Running jobs keep their workers.** Once all long jobs have started, the formula asks for no
//!   workers for them. The demand therefore never drops below the number of running jobs, because
//!   stopping their workers would interrupt them.
//! * **Idle queues need no worker.** The average arrival rate never reaches 0, so it is ignored
//!   once the queues have been unused for a while.
//! * **Blocked jobs** count like the backlog, but only as far as their concurrency keys let them
//!   run. 4,000 jobs of 40 keys with a limit of two each need up to 80 worker slots, and 4,000 jobs
//!   of one such key need two.
//! * **A queue with a rate** needs no more than `rate·S`, however long its backlog is. Further
//!   workers would wait for tokens.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::load::{Load, QueueLoads};
use crate::model::{QueueName, Rate};

/// Settings of an [`Autoscaler`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rules {
    /// Minimum number of workers.
    pub min: u32,
    /// Maximum number of workers; raised to `min` and to 1 if it is lower.
    pub max: u32,
    /// Number of jobs that a worker runs at the same time, at least 1.
    pub slots: u32,
    /// Time in which a backlog is to be drained.
    pub drain: Duration,
    /// Time constant of the average arrival rate and run time. Queues that have been unused for
    /// this time need no worker.
    pub smoothing: Duration,
    /// Time for which the demand must have been lower before workers are stopped.
    pub scale_down_after: Duration,
    /// Headroom that must remain after workers were stopped, as a fraction of the demand.
    pub headroom: f64,
    /// Run time that is assumed until the first job has ended.
    pub assumed_service: Duration,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            min: 1,
            max: 8,
            slots: 1,
            drain: Duration::from_mins(1),
            smoothing: Duration::from_secs(30),
            scale_down_after: Duration::from_mins(1),
            headroom: 0.15,
            assumed_service: Duration::from_secs(1),
        }
    }
}

/// Calculates the number of workers from successive measurements.
#[derive(Clone, Debug)]
pub struct Autoscaler {
    rules: Rules,
    measured_at: Option<Duration>,
    /// Time of the last measurement in which a job arrived, waited or ran.
    used_at: Option<Duration>,
    arrivals: ArrivalRate,
    /// Arrivals of the queues with a rate, which are not part of `arrivals`.
    rated_arrivals: BTreeMap<QueueName, ArrivalRate>,
    service: RunTime,
    /// Recent lower bounds with their times. An entry is removed when a later bound is as high.
    lower_bounds: VecDeque<(Duration, u32)>,
    demand: f64,
    workers: u32,
}

/// Load of a queue with a rate.
struct RatedLoad<'a> {
    queue: &'a QueueName,
    rate: Rate,
    load: Load,
}

/// Weight that a value keeps after `age`, from 1 down to 0.
fn weight(age: Duration, smoothing: Duration) -> f64 {
    (-age.as_secs_f64() / smoothing.as_secs_f64().max(1e-9)).exp()
}

/// Smoothed number of jobs that arrive per second.
#[derive(Clone, Debug, Default)]
struct ArrivalRate {
    per_s: f64,
    /// Arrivals of the last measurements, with the time that each covers.
    recent: VecDeque<(u64, Duration)>,
}

/// Number of measurements that a new rate must last before it is taken as it is.
const RECENT: usize = 5;
/// Largest number of arrivals in one measurement that is taken for chance and not for a burst.
const BY_CHANCE: f64 = 3.0;

impl ArrivalRate {
    fn add(&mut self, arrived: u64, over: Duration, smoothing: Duration) {
        if over.is_zero() {
            return;
        }
        let over_s = over.as_secs_f64();
        let jobs: f64 = self.recent.iter().map(|(jobs, _)| *jobs as f64).sum();
        let time: Duration = self.recent.iter().map(|(_, over)| *over).sum();
        let recent_per_s = jobs / time.as_secs_f64().max(over_s);
        let highest = 2.0 * recent_per_s + BY_CHANCE / over_s;
        let rate = (arrived as f64 / over_s).min(highest);
        self.per_s += (rate - self.per_s) * (1.0 - weight(over, smoothing));
        self.recent.push_back((arrived, over));
        if self.recent.len() > RECENT {
            self.recent.pop_front();
        }
    }
}

/// Mean run time of jobs; the weight of a job decreases with its age.
#[derive(Clone, Copy, Debug)]
struct RunTime {
    total_s: f64,
    jobs: f64,
}

/// Run times are smoothed over this many times the smoothing time, because they change less and
/// scatter more than rates.
const SERVICE_SMOOTHING: u32 = 4;
/// Number of jobs that the assumed run time counts as.
const ASSUMED_JOBS: f64 = 2.0;
/// Weight below which old jobs are not reduced further, so that an idle queue keeps its last mean.
const LEAST_JOBS: f64 = 1e-3;

impl RunTime {
    fn add(&mut self, load: &Load, over: Duration, smoothing: Duration) {
        let fade = weight(over, smoothing);
        if self.jobs * fade > LEAST_JOBS {
            self.total_s *= fade;
            self.jobs *= fade;
        }
        self.total_s += load.service.as_secs_f64();
        self.jobs += load.served as f64;
    }

    fn mean_s(self) -> f64 {
        self.total_s / self.jobs
    }
}

/// Number of jobs that have to run at the same time: `λ·S + Q·S/T`.
#[must_use]
pub fn need(arrivals_per_s: f64, service_s: f64, backlog: u64, drain: Duration) -> f64 {
    let drain_s = drain.as_secs_f64().max(1e-3);
    arrivals_per_s * service_s + backlog as f64 * service_s / drain_s
}

/// Like [`need`], plus the slots that the blocked jobs of a load need and can use.
fn need_with_blocked(arrivals_per_s: f64, service_s: f64, load: &Load, drain: Duration) -> f64 {
    let without_blocked = need(arrivals_per_s, service_s, load.backlog, drain);
    let for_blocked = need(0.0, service_s, load.blocked, drain).min(load.contended_slots as f64);
    // Arrivals may already fill the keys' slots. The sum would then count them twice, and ask for
    // more worker slots than there are jobs to run.
    let runnable = load.backlog as f64 + load.in_flight as f64;
    (without_blocked + for_blocked)
        .min(runnable)
        .max(without_blocked)
}

impl Autoscaler {
    /// Starts with the minimum number of workers.
    #[must_use]
    pub fn new(rules: Rules) -> Self {
        Self {
            rules: Rules {
                max: rules.max.max(rules.min).max(1),
                slots: rules.slots.max(1),
                ..rules
            },
            measured_at: None,
            used_at: None,
            arrivals: ArrivalRate::default(),
            rated_arrivals: BTreeMap::new(),
            service: RunTime {
                total_s: rules.assumed_service.as_secs_f64() * ASSUMED_JOBS,
                jobs: ASSUMED_JOBS,
            },
            lower_bounds: VecDeque::new(),
            demand: 0.0,
            workers: rules.min,
        }
    }

    /// Returns the number of workers as of the last measurement.
    #[must_use]
    pub fn workers(&self) -> u32 {
        self.workers
    }

    /// Returns the number of jobs that have to run at the same time, as of the last measurement. It
    /// is at least the number of running jobs, and at least 1 if a job is parked.
    #[must_use]
    pub fn demand(&self) -> f64 {
        self.demand
    }

    /// Adds the load since the previous measurement and returns the number of workers. `at` is
    /// monotonic; a measurement that is older than the previous one is ignored.
    pub fn observe(&mut self, at: Duration, load: &Load) -> u32 {
        self.observe_with(at, load, &[])
    }

    /// Like [`Autoscaler::observe`], but takes the load of each queue, and asks for no more workers
    /// than a queue's rate can keep busy. Only `queues` are counted; `None` counts all.
    pub fn observe_queues(&mut self, loads: &QueueLoads, queues: Option<&[QueueName]>) -> u32 {
        let is_served = |queue: &QueueName| queues.is_none_or(|queues| queues.contains(queue));
        let unrated: Load = loads
            .queues
            .iter()
            .filter(|(queue, _)| is_served(queue) && !loads.rates.contains_key(*queue))
            .map(|(_, load)| *load)
            .sum();
        let rated: Vec<RatedLoad<'_>> = loads
            .rates
            .iter()
            .filter(|(queue, _)| is_served(queue))
            .map(|(queue, rate)| RatedLoad {
                queue,
                rate: *rate,
                load: loads.queues.get(queue).copied().unwrap_or_default(),
            })
            .collect();
        self.rated_arrivals
            .retain(|queue, _| loads.rates.contains_key(queue));
        self.observe_with(loads.at, &unrated, &rated)
    }

    /// `unrated` is the total load of the queues without a rate.
    fn observe_with(&mut self, at: Duration, unrated: &Load, rated: &[RatedLoad<'_>]) -> u32 {
        let previous = *self.measured_at.get_or_insert(at);
        let Some(over) = at.checked_sub(previous) else {
            return self.workers;
        };
        self.measured_at = Some(at);
        let Rules {
            drain, smoothing, ..
        } = self.rules;
        let total: Load = rated.iter().map(|rated| rated.load).chain([*unrated]).sum();
        self.service
            .add(&total, over, smoothing * SERVICE_SMOOTHING);
        let service_s = self.service.mean_s();
        self.arrivals.add(unrated.arrived, over, smoothing);
        let mut needed = need_with_blocked(self.arrivals.per_s, service_s, unrated, drain);
        for RatedLoad { queue, rate, load } in rated {
            let arrivals = self.rated_arrivals.entry((*queue).clone()).or_default();
            arrivals.add(load.arrived, over, smoothing);
            let without_rate = need_with_blocked(arrivals.per_s, service_s, load, drain);
            needed += without_rate.min(rate.per_second() * service_s);
        }
        if !self.observe_use(at, &total) {
            needed = 0.0;
        }
        self.adjust(at, needed, &total)
    }

    /// Notes whether a job has arrived, waited or run, and returns whether one has done so within
    /// the smoothing time.
    fn observe_use(&mut self, at: Duration, load: &Load) -> bool {
        if load.arrived > 0 || load.backlog > 0 || load.in_flight > 0 {
            self.used_at = Some(at);
        }
        self.used_at
            .is_some_and(|used_at| at.saturating_sub(used_at) < self.rules.smoothing)
    }

    /// Sets the demand and the number of workers. `needed` is the result of the formula.
    fn adjust(&mut self, at: Duration, needed: f64, load: &Load) -> u32 {
        let for_parked = u32::from(load.parked > 0);
        self.demand = needed.max(load.in_flight as f64).max(for_parked.into());
        let bound = self.workers_for(needed * (1.0 + self.rules.headroom));
        let bound = self.highest_lower_bound(at, bound);
        // Running jobs keep the workers that they run on, but start none.
        let busy = self.workers_for(load.in_flight as f64);
        let kept = self.workers.min(bound.max(busy));
        self.workers = self.workers_for(needed).max(kept).max(for_parked);
        self.workers
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a cast from a float saturates"
    )]
    fn workers_for(&self, jobs_at_once: f64) -> u32 {
        let workers = (jobs_at_once / f64::from(self.rules.slots)).ceil() as u32;
        workers.clamp(self.rules.min, self.rules.max)
    }

    /// Adds a lower bound and returns the highest one of the last `scale_down_after`. Until that
    /// time has passed, it is the maximum number of workers, so that none is stopped.
    fn highest_lower_bound(&mut self, now: Duration, bound: u32) -> u32 {
        if self.lower_bounds.is_empty() {
            self.lower_bounds.push_back((now, self.rules.max));
        }
        while self
            .lower_bounds
            .pop_back_if(|(_, old)| *old <= bound)
            .is_some()
        {}
        self.lower_bounds.push_back((now, bound));
        let period = self.rules.scale_down_after;
        while self.lower_bounds.len() > 1
            && self
                .lower_bounds
                .pop_front_if(|(at, _)| now.saturating_sub(*at) > period)
                .is_some()
        {}
        self.lower_bounds.front().map_or(bound, |(_, bound)| *bound)
    }
}

#[cfg(test)]
mod tests;
