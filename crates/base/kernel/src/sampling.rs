//! A sample of the requests of this process. The middleware fills it, and the incident investigator
//! drains it.
//!
//! Each request is counted in its latency bucket, and a few of each bucket are kept. One slow
//! request among thousands is thus never missed, while most requests cost one atomic addition.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::Timestamp;
use crate::calls::Calls;

/// Number of latency buckets for each doubling of the duration. A bucket is 19 % wide.
pub const PER_OCTAVE: f64 = 4.0;
/// Number of buckets. They cover durations from 1 µs to 71 minutes.
const BUCKETS: usize = 128;
/// Number of sampled requests for each latency bucket and outcome between two drains.
const SAMPLES: usize = 2;
const OUTCOMES: [Outcome; 3] = [Outcome::Success, Outcome::Failure, Outcome::Rejection];

/// Returns the latency bucket of a duration, from 0 to 127.
pub fn bucket(micros: i64) -> usize {
    (((micros as f64).log2() * PER_OCTAVE) as usize).min(BUCKETS - 1)
}

/// How a request has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The server has done its part, even if the request was invalid.
    Success,
    /// Error of the server.
    Failure,
    /// Rejection by load shedding or a mitigation.
    Rejection,
}

/// The requests of all routes. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Sampler(Arc<Mutex<Vec<Arc<RouteSampler>>>>);

/// The requests of one route.
#[derive(Debug)]
pub struct RouteSampler {
    name: Arc<str>,
    counts: Box<[AtomicU32]>,
    samples: Mutex<BTreeMap<usize, Vec<(Duration, SampledRequest)>>>,
}

/// Details of a request.
#[derive(Debug)]
pub struct SampledRequest {
    /// Id of the trace.
    pub trace: u128,
    /// Id of the span.
    pub span: u64,
    /// Span of the caller; 0 if there is none.
    pub parent: u64,
    /// Time of the response.
    pub end: Timestamp,
    /// Address of the client.
    pub client: IpAddr,
    /// Statements, waits and properties; `None` if the request was not processed.
    pub calls: Option<Calls>,
}

/// A request that stands for others with the same route and outcome, and a similar duration.
#[derive(Debug)]
pub struct Sample {
    /// Name of the route.
    pub route: Arc<str>,
    /// Time until the response.
    pub took: Duration,
    /// How it has ended.
    pub outcome: Outcome,
    /// Number of requests that it stands for, at least 1.
    pub weight: f32,
    /// Its details.
    pub request: SampledRequest,
}

impl Sampler {
    /// Registers a route, for example `GET /v1/products`.
    pub fn route(&self, name: &str) -> Arc<RouteSampler> {
        let counts = (0..BUCKETS * OUTCOMES.len())
            .map(|_| AtomicU32::new(0))
            .collect();
        let route = Arc::new(RouteSampler {
            name: name.into(),
            counts,
            samples: Mutex::default(),
        });
        lock(&self.0).push(Arc::clone(&route));
        route
    }

    /// Takes the samples since the last call.
    pub fn drain(&self) -> Vec<Sample> {
        let mut drained = Vec::new();
        for route in lock(&self.0).iter() {
            let buckets = std::mem::take(&mut *lock(&route.samples));
            for (place, samples) in buckets {
                let count = route.counts[place].swap(0, Ordering::Relaxed);
                let weight = (count as f32 / samples.len() as f32).max(1.0);
                drained.extend(samples.into_iter().map(|(took, request)| Sample {
                    route: Arc::clone(&route.name),
                    took,
                    outcome: OUTCOMES[place / BUCKETS],
                    weight,
                    request,
                }));
            }
        }
        drained
    }
}

impl RouteSampler {
    /// Counts a request. `details` is called only if the request enters the sample (reservoir
    /// sampling with the number `random`).
    pub fn record(
        &self,
        took: Duration,
        outcome: Outcome,
        random: u32,
        details: impl FnOnce() -> SampledRequest,
    ) {
        let place = outcome as usize * BUCKETS + bucket(took.as_micros() as i64);
        let earlier = self.counts[place].fetch_add(1, Ordering::Relaxed);
        let replaced = (random % earlier.saturating_add(1)) as usize;
        if replaced < SAMPLES {
            let mut samples = lock(&self.samples);
            let samples = samples.entry(place).or_default();
            samples.push((took, details()));
            if samples.len() > SAMPLES {
                samples.swap_remove(replaced);
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
