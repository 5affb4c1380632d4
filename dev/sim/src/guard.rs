//! A concurrency limit in front of a backend with a fixed number of workers and an unbounded queue.
//!
//! The loop is closed: each client sends its next request as soon as the limit permits it. Each
//! case has a disturbance, time to adapt, and a judged period.

mod wrong;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use stanchion_guard::{Gradient, GradientConfig, Sample};

use crate::Breach;
use crate::random::Random;

pub use wrong::Wrong;

const BOUNDS: GradientConfig = GradientConfig {
    min: 2,
    initial: 20,
    max: 200,
};
/// Number of clients during an overload.
const CLIENTS: u64 = 500;
/// Numbers of completed requests at which the phases begin, and at which the run ends.
const DISTURBED: u64 = 3_000;
const ADAPTING: u64 = 8_000;
const JUDGED: u64 = 16_000;
const END: u64 = 22_000;
const TIMEOUT_US: u64 = 1_000_000;

/// Disturbance of a run. Each run ends with an overload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Case {
    /// The backend loses half of its workers, gets twice as many, or becomes three times slower.
    CapacityStep,
    /// All requests fail after the same timeout. Then the backend recovers.
    ConstantTimeout,
    /// The number of clients, and with it the latency, grows slowly.
    SlowCreep,
    /// There is one client for a long time.
    LowTraffic,
}

impl Case {
    /// All cases.
    pub const ALL: [Self; 4] = [
        Self::CapacityStep,
        Self::ConstantTimeout,
        Self::SlowCreep,
        Self::LowTraffic,
    ];
}

/// Figures of the judged period.
#[derive(Clone, Copy, Debug)]
pub struct Figures {
    /// Completed requests as a share of the capacity.
    pub goodput: f64,
    /// 95th percentile of the latency, as a multiple of the value without load.
    pub p95: f64,
    /// Ratio of the 85th to the 15th percentile of the limit. One is subtracted from the 85th,
    /// because the limit is rounded.
    pub swing: f64,
}

trait Limit {
    fn limit(&self) -> usize;
    fn record(&mut self, sample: Sample);
}

impl Limit for Gradient {
    fn limit(&self) -> usize {
        self.limit()
    }

    fn record(&mut self, sample: Sample) {
        self.record(sample);
    }
}

struct Backend {
    random: Random,
    /// State of a linear congruential generator, because `random` is too slow for 10^8 requests.
    state: u64,
    /// Time at which each worker is free.
    workers: BinaryHeap<Reverse<u64>>,
    mean_us: u64,
    /// End and latency of each request.
    running: BinaryHeap<Reverse<(u64, Option<u64>)>>,
}

impl Backend {
    fn new(seed: u64) -> Self {
        let random = Random::new(seed);
        Self {
            workers: vec![Reverse(0); random.between(2, 24) as usize].into(),
            mean_us: random.between(30_000, 60_000),
            running: BinaryHeap::new(),
            state: random.between(0, u64::MAX),
            random,
        }
    }

    /// Starts a request. Its work takes from half to one and a half of the mean.
    fn start(&mut self, now_us: u64) {
        self.state = self
            .state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let Reverse(free_us) = self.workers.pop().unwrap_or_default();
        let end_us = free_us.max(now_us) + self.mean_us / 2 + (self.state >> 32) % self.mean_us;
        self.workers.push(Reverse(end_us));
        self.running.push(Reverse((end_us, Some(end_us - now_us))));
    }

    fn step(&mut self) {
        let workers = self.workers.len();
        match self.random.index(3) {
            0 => self.workers = self.workers.drain().take((workers / 2).max(2)).collect(),
            1 => self.workers.extend(vec![Reverse(0); workers]),
            _ => self.mean_us *= 3,
        }
    }
}

/// Runs a case with the real limit, or with a wrong one.
///
/// # Errors
/// If the goodput is below 90 % of the capacity, the p95 is more than twice the value without load,
/// or the limit oscillates. Also if the limit grows without load, or does not fall during timeouts.
pub fn run(case: Case, seed: u64, wrong: Option<Wrong>) -> Result<Figures, Breach> {
    let mut limit = wrong::limit(wrong);
    let mut backend = Backend::new(seed);
    let mut now_us = 0;
    let mut judged_from_us = 0;
    let mut latencies = Vec::new();
    let mut limits = Vec::new();
    for done in 0..END {
        let clients = match case {
            Case::LowTraffic if done < ADAPTING => 1,
            Case::SlowCreep if done < JUDGED => {
                1 + done * 3 * backend.workers.len() as u64 / ADAPTING
            }
            _ => CLIENTS,
        };
        if case == Case::CapacityStep && done == ADAPTING {
            backend.step();
        }
        while backend.running.len() < limit.limit().min(clients as usize) {
            if case == Case::ConstantTimeout && (DISTURBED..ADAPTING).contains(&done) {
                backend.running.push(Reverse((now_us + TIMEOUT_US, None)));
            } else {
                backend.start(now_us);
            }
        }
        let running = backend.running.len();
        let Reverse((end_us, latency_us)) = backend.running.pop().unwrap_or_default();
        now_us = end_us;
        let at = Duration::from_micros(now_us);
        let latency = latency_us.map(Duration::from_micros);
        limit.record(Sample {
            at,
            latency,
            running,
        });
        limits.push(limit.limit() as u64);
        if done < JUDGED {
            judged_from_us = now_us;
        } else {
            latencies.push(latency_us.unwrap_or(TIMEOUT_US));
        }
    }
    let capacity =
        (backend.workers.len() as u64 * (now_us - judged_from_us)) as f64 / backend.mean_us as f64;
    let judged = &mut limits[JUDGED as usize..].to_vec();
    let figures = Figures {
        goodput: latencies.len() as f64 / capacity,
        p95: percentile(&mut latencies, 95) / (1.45 * backend.mean_us as f64),
        swing: (percentile(judged, 85) - 1.0) / percentile(judged, 15),
    };
    judge(case, figures, limits[ADAPTING as usize - 1]).map_err(|what| {
        let limits: Vec<_> = limits.iter().step_by(200).collect();
        let tail = format!(
            "{case:?}, {} workers, {figures:?}, limits {limits:?}",
            backend.workers.len()
        );
        Breach {
            seed,
            what: what.to_owned(),
            tail,
        }
    })
}

fn judge(case: Case, figures: Figures, disturbed_limit: u64) -> Result<Figures, &'static str> {
    match case {
        Case::LowTraffic if disturbed_limit > BOUNDS.initial as u64 => {
            Err("the limit grows without load")
        }
        Case::ConstantTimeout if disturbed_limit > BOUNDS.min as u64 => {
            Err("the limit does not fall during timeouts")
        }
        _ if figures.goodput < 0.9 => Err("the goodput is too low"),
        _ if figures.p95 > 2.0 => Err("the latency is too high"),
        _ if figures.swing > 1.5 => Err("the limit oscillates"),
        _ => Ok(figures),
    }
}

fn percentile(values: &mut [u64], percent: usize) -> f64 {
    *values.select_nth_unstable(values.len() * percent / 100).1 as f64
}
