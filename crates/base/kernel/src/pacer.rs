//! Makes bulk work yield to shoppers.
//!
//! An import can keep every core busy, in our process and in the database. A checkout then waits
//! for a core at each of its steps, and takes 400 ms instead of 15. A low priority of the operating
//! system does not reach the database, and would starve an import while it holds locks.
//!
//! So bulk work is divided into steps that hold no lock between them, such as the batches of an
//! import. While the shop is selling, the steps take turns on half of the cores. While its sales
//! are slower than usual, each turn also ends with a pause. Without sales, no step waits.

use std::future::poll_fn;
use std::num::NonZero;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::Clock;

/// Time after the last sale for which steps take turns. The pressure also fades within this time.
const MEMORY: Duration = Duration::from_secs(10);
/// Longest wait for a turn, so that no work starves behind a step that hangs. It must exceed an
/// ordinary step on a slow machine, or all steps would run at once there.
const MAX_WAIT: Duration = Duration::from_secs(5);
/// A sale is slow if it takes this much longer than twice the usual time.
const TOLERANCE: Duration = Duration::from_millis(10);
/// Rise of the pressure with each slow sale.
const PRESSURE_OF_SLOW_SALE: f64 = 0.25;
/// Number of cores that bulk work keeps at the highest pressure.
const MIN_CORES: f64 = 2.0 / 3.0;

/// Paces the bulk work of a process by the latency of its sales. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Pacer(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    clock: Clock,
    turns: Arc<Semaphore>,
    /// Ratio of a pause to its step at the highest pressure.
    max_pause: f64,
    sales: Mutex<Option<Sales>>,
}

#[derive(Clone, Copy, Debug)]
struct Sales {
    /// Monotonic time of the last one.
    last_at: Duration,
    /// Their latency without contention.
    usual: Duration,
    /// From 0 to 1, as of `last_at`.
    pressure: f64,
}

/// The right to run one step. Its pause begins when it is dropped.
#[derive(Debug)]
pub struct Turn {
    pacer: Pacer,
    began_at: Duration,
    /// `None` if the step runs without taking turns.
    permit: Option<OwnedSemaphorePermit>,
}

impl Sales {
    /// Returns the pressure at a later time; `None` once the sales are forgotten.
    fn pressure_at(self, now: Duration) -> Option<f64> {
        let faded = now.saturating_sub(self.last_at).div_duration_f64(MEMORY);
        (faded < 1.0).then(|| (self.pressure - faded).max(0.0))
    }

    fn add(&mut self, now: Duration, latency: Duration) {
        let slow = 2 * self.usual + TOLERANCE;
        self.pressure = self.pressure_at(now).unwrap_or(0.0);
        if latency > slow {
            self.pressure = (self.pressure + PRESSURE_OF_SLOW_SALE).min(1.0);
        }
        // It falls quickly and rises slowly, so that contention does not become the usual.
        let weight = if latency < self.usual { 8 } else { 256 };
        self.usual = (self.usual * (weight - 1) + latency.min(slow)) / weight;
        self.last_at = now;
    }
}

impl Pacer {
    /// Creates a pacer for the cores that this process may use.
    pub fn new(clock: Clock) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self::for_cores(clock, cores)
    }

    /// Creates a pacer for this number of cores.
    pub fn for_cores(clock: Clock, cores: usize) -> Self {
        let turns = (cores / 2).max(1);
        Self(Arc::new(Shared {
            clock,
            turns: Arc::new(Semaphore::new(turns)),
            max_pause: turns as f64 / MIN_CORES - 1.0,
            sales: Mutex::default(),
        }))
    }

    /// Records the latency of a request that has sold something.
    pub fn record_sale(&self, latency: Duration) {
        let now = self.0.clock.monotonic();
        let first = Sales {
            last_at: now,
            usual: latency,
            pressure: 0.0,
        };
        self.sales().get_or_insert(first).add(now, latency);
    }

    /// Waits for a turn, and runs a step [off the request threads](Self::off_request_threads). The
    /// caller must hold no lock, transaction or other turn.
    pub async fn step<F: Future>(&self, work: F) -> F::Output {
        self.turn().await.run(work).await
    }

    /// Waits for the turn of a step that runs in another task, for five seconds at most.
    pub async fn turn(&self) -> Turn {
        let mut permit = None;
        if self.pressure().is_some() {
            let turn = Arc::clone(&self.0.turns).acquire_owned();
            let turn = tokio::time::timeout(MAX_WAIT, turn).await;
            permit = turn.ok().and_then(Result::ok);
        }
        Turn {
            pacer: self.clone(),
            began_at: self.0.clock.monotonic(),
            permit,
        }
    }

    /// Runs work that computes for long between its waits. While the shop is selling, another
    /// thread takes over the requests of its thread meanwhile. That costs time and memory, so it
    /// does not happen otherwise.
    ///
    /// A second runtime would not do: a pooled connection is served by the runtime that opened it,
    /// so requests would wait for that one.
    pub async fn off_request_threads<F: Future>(&self, work: F) -> F::Output {
        let mut work = Box::pin(work);
        let has_threads = Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
        poll_fn(|context| {
            if has_threads && self.pressure().is_some() {
                tokio::task::block_in_place(|| work.as_mut().poll(context))
            } else {
                work.as_mut().poll(context)
            }
        })
        .await
    }

    fn pressure(&self) -> Option<f64> {
        let sales = *self.sales();
        sales?.pressure_at(self.0.clock.monotonic())
    }

    fn sales(&self) -> MutexGuard<'_, Option<Sales>> {
        self.0.sales.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Turn {
    /// Runs the step [off the request threads](Pacer::off_request_threads).
    pub async fn run<F: Future>(self, work: F) -> F::Output {
        self.pacer.off_request_threads(work).await
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let shared = &self.pacer.0;
        let took = shared.clock.monotonic().saturating_sub(self.began_at);
        let pause = took.mul_f64(shared.max_pause * self.pacer.pressure().unwrap_or(0.0));
        if let Some(permit) = self.permit.take()
            && !pause.is_zero()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async move {
                tokio::time::sleep(pause).await;
                drop(permit);
            });
        }
    }
}
