//! Load by clients that send the next request immediately after each response (closed loop).

use std::fmt::Display;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};

use crate::latencies::Latencies;

/// Duration of a load.
#[derive(Clone, Copy)]
pub(crate) struct Window {
    pub warm_up: Duration,
    pub seconds: u32,
}

/// Result of a load.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Loaded {
    /// Number of successful calls.
    pub calls: u64,
    /// Number of failed calls.
    pub failures: u64,
    /// Measured time in seconds.
    pub took: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
}

impl Loaded {
    /// Successful calls per second.
    pub(crate) fn per_second(&self) -> f64 {
        number(self.calls) / self.took
    }

    /// Failed calls per second.
    pub(crate) fn failures_per_second(&self) -> f64 {
        number(self.failures) / self.took
    }
}

impl Window {
    /// Creates a window of `seconds`, after half a second that fills connections and caches.
    pub(crate) fn of(seconds: u32) -> Self {
        let warm_up = Duration::from_millis(500);
        Self { warm_up, seconds }
    }
}

/// Returns the duration of some work in seconds, and its result.
pub(crate) async fn timed<T>(
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<(f64, T)> {
    let clock = Clock::system();
    let began = clock.monotonic();
    let result = work.await?;
    Ok(((clock.monotonic() - began).as_secs_f64(), result))
}

const WARM: u8 = 0;
const COUNTED: u8 = 1;
const ENDED: u8 = 2;

/// State that all clients share.
struct Shared {
    phase: AtomicU8,
    tally: Mutex<Tally>,
    clock: Clock,
}

struct Tally {
    latencies: Latencies,
    failures: u64,
    /// Error of the first failed call.
    first_error: Option<String>,
}

/// Runs `clients` concurrent clients. Each call gets a random number from 0 to 1.
pub(crate) async fn run<F, R, E>(clients: usize, window: Window, call: F) -> anyhow::Result<Loaded>
where
    F: Fn(f64) -> R + Clone + Send + 'static,
    R: Future<Output = Result<(), E>> + Send + 'static,
    E: Display + Send + 'static,
{
    let (loaded, _) = run_counting(clients, window, || 0.0, call).await?;
    Ok(loaded)
}

/// Like [`run`], and also returns the increase of a counter during the measured time.
pub(crate) async fn run_counting<F, R, E>(
    clients: usize,
    window: Window,
    count: impl Fn() -> f64,
    call: F,
) -> anyhow::Result<(Loaded, f64)>
where
    F: Fn(f64) -> R + Clone + Send + 'static,
    R: Future<Output = Result<(), E>> + Send + 'static,
    E: Display + Send + 'static,
{
    let shared = Arc::new(Shared::new());
    let client = |seed: usize| tokio::spawn(client(Arc::clone(&shared), seed, call.clone()));
    let clients: Vec<_> = (0..clients).map(client).collect();
    tokio::time::sleep(window.warm_up).await;
    let began = shared.enter(COUNTED);
    let before = count();
    tokio::time::sleep(Duration::from_secs(window.seconds.into())).await;
    let took = (shared.enter(ENDED) - began).as_secs_f64();
    let grown = count() - before;
    for client in clients {
        client.await?;
    }
    Ok((shared.loaded(took), grown))
}

async fn client<F, R, E>(shared: Arc<Shared>, seed: usize, call: F)
where
    F: Fn(f64) -> R,
    R: Future<Output = Result<(), E>>,
    E: Display,
{
    let random = Entropy::seeded(u64::try_from(seed).unwrap_or_default());
    while shared.phase.load(Ordering::Relaxed) != ENDED {
        let share = f64::from(u32::from_le_bytes(random.bytes())) / f64::from(u32::MAX);
        let began = shared.clock.monotonic();
        let response = call(share).await;
        shared.record(shared.clock.monotonic() - began, response);
    }
}

impl Shared {
    fn new() -> Self {
        let tally = Tally {
            latencies: Latencies::new(),
            failures: 0,
            first_error: None,
        };
        Self {
            phase: AtomicU8::new(WARM),
            tally: Mutex::new(tally),
            clock: Clock::system(),
        }
    }

    /// Begins a phase and returns the time.
    fn enter(&self, phase: u8) -> Duration {
        self.phase.store(phase, Ordering::Relaxed);
        self.clock.monotonic()
    }

    /// Counts a call if it ended during the measured time.
    fn record<E: Display>(&self, took: Duration, response: Result<(), E>) {
        if self.phase.load(Ordering::Relaxed) != COUNTED {
            return;
        }
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        match response {
            Ok(()) => tally.latencies.record(took),
            Err(error) => {
                tally.failures += 1;
                tally.first_error.get_or_insert_with(|| error.to_string());
            }
        }
    }

    fn loaded(&self, took: f64) -> Loaded {
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(error) = &tally.first_error {
            eprintln!("{} calls failed; first error: {error}", tally.failures);
        }
        Loaded {
            calls: tally.latencies.count(),
            failures: tally.failures,
            took,
            p50_ms: tally.latencies.ms(0.5),
            p99_ms: tally.latencies.ms(0.99),
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "all counts are less than 2^52")]
pub(crate) fn number(count: u64) -> f64 {
    count as f64
}
