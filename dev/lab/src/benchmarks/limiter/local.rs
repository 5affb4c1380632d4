//! Duration of a check without a network call, compared with a keyed limiter of governor.

use std::hint::black_box;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use governor::{Quota, RateLimiter};
use serde::Serialize;
use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};
use stanchion_limiter::backend::{Backend, Leased, LeasedConfig, Memory, MemoryConfig};
use stanchion_limiter::{Check, Limit, Rate};
use tokio::runtime::Handle;

use super::Bench;
use crate::load::number;
use crate::summary::median;

/// Checks of one sample, so that the time for reading the clock is negligible.
const SAMPLE: usize = 1_000;
const SAMPLES: usize = 501;
/// Number of measurements of each, which alternate.
const ROUNDS: usize = 3;
const RUN: Duration = Duration::from_millis(500);
const KEYS: usize = 64;
/// Cost of the first checks, which makes the leases large enough for the measurement.
pub(super) const FIRST: u64 = 10_000_000;

/// Results of a limiter.
#[derive(Serialize)]
struct Measured {
    name: &'static str,
    ns: f64,
    /// Checks per second, in the order of [`Threads::ALL`].
    rates: [f64; 3],
}

/// Threads and their keys.
#[derive(Clone, Copy)]
enum Threads {
    One,
    /// Two threads with different keys.
    Separate,
    /// Two threads with the same keys, so that each bucket moves between the CPUs.
    Shared,
}

impl Threads {
    const ALL: [Self; 3] = [Self::One, Self::Separate, Self::Shared];

    fn count(self) -> usize {
        match self {
            Self::One => 1,
            Self::Separate | Self::Shared => 2,
        }
    }

    /// Index of the key for a check.
    fn key(self, thread: usize, n: usize) -> usize {
        match self {
            Self::One => n,
            Self::Separate => 2 * n + thread,
            Self::Shared => n + thread * KEYS / 2,
        }
    }
}

type Call<'a> = &'a (dyn Fn(usize) -> bool + Sync);

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("local") {
        return Ok(());
    }
    let clock = Clock::system();
    let limit = Limit::new("searches", Rate::per_second(1_000_000_000), 4_000_000_000)?;
    let keys: Vec<String> = (0..KEYS).map(|n| format!("203.0.113.{n}")).collect();
    let memory = full();
    let leased = leased(&clock)?;
    for key in &keys {
        // The first check shows the demand, and the second one gets a lease.
        for _ in 0..2 {
            leased.check(&[Check::new(&limit, key, FIRST)?]).await?;
        }
    }
    let quota = NonZeroU32::new(1_000_000_000).context("a quota")?;
    let peer = RateLimiter::dashmap(Quota::per_second(quota));
    let ours = |backend: &dyn Backend, n: usize| {
        let asked = Check::new(&limit, &keys[n % KEYS], 1).map(|ask| backend.check_now(&ask));
        matches!(asked, Ok(Some(Ok(decision))) if decision.allowed)
    };
    let all: [(&str, Call<'_>); 3] = [
        ("leased", &|n| ours(&leased, n)),
        ("memory", &|n| ours(&memory, n)),
        ("governor", &|n| peer.check_key(&keys[n % KEYS]).is_ok()),
    ];
    let measured = tokio::task::block_in_place(|| in_turns(&clock, &all));
    rows(bench, &measured);
    bench.report.data("local", &measured)
}

fn rows(bench: &mut Bench, [leased, memory, governor]: &[Measured; 3]) {
    let mut one = |of: &Measured, target: &str, met: Option<bool>| {
        bench.report.row(
            &format!("local check, {}, one thread", of.name),
            format!("{:.1} ns", of.ns),
            format!(
                "{:.2} × {:.1} ns of governor",
                of.ns / governor.ns,
                governor.ns
            ),
            target,
            met,
        );
    };
    let is_quick = leased.ns <= 2.0 * governor.ns && leased.ns <= 100.0;
    one(leased, "≤ 2 × and ≤ 100 ns", Some(is_quick));
    one(memory, "", None);
    for (threads, title) in [
        (1, "each with its own keys"),
        (2, "both with the same keys"),
    ] {
        let gain = |of: &Measured| of.rates[threads] / of.rates[0];
        for of in [leased, memory] {
            let is_judged = of.name == leased.name && threads == 1;
            bench.report.row(
                &format!(
                    "local check, {}, two threads compared with one, {title}",
                    of.name
                ),
                format!("{:.2} × {:.1} million/s", gain(of), of.rates[0] / 1e6),
                format!(
                    "governor {:.2} × {:.1} million/s",
                    gain(governor),
                    governor.rates[0] / 1e6
                ),
                if is_judged { "≥ 1.6 ×" } else { "" },
                is_judged.then(|| gain(of) >= 1.6),
            );
        }
    }
}

/// Full buckets, which were created an hour ago by their clock.
fn full() -> Memory {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let memory = Memory::new(MemoryConfig::default(), clock);
    hand.advance(Duration::from_hours(1));
    memory
}

pub(super) fn leased(clock: &Clock) -> anyhow::Result<Leased> {
    let mut config = LeasedConfig::default();
    config.terms.lifetime = Duration::from_secs(60);
    config.terms.horizon = Duration::from_secs(30);
    let ids = Ids::new(clock.clone(), Entropy::system());
    Ok(Leased::new(Arc::new(full()), config, clock.clone(), ids)?)
}

fn in_turns(clock: &Clock, all: &[(&'static str, Call<'_>); 3]) -> [Measured; 3] {
    let mut times = [const { Vec::new() }; 3];
    let mut rates = [const { [const { Vec::new() }; 3] }; 3];
    for _ in 0..ROUNDS {
        for (n, (_, check)) in all.iter().enumerate() {
            times[n].push(nanos(clock, check));
            for (at, threads) in Threads::ALL.into_iter().enumerate() {
                rates[n][at].push(throughput(clock, threads, check));
            }
        }
    }
    std::array::from_fn(|n| Measured {
        name: all[n].0,
        ns: median(&times[n]),
        rates: rates[n].each_ref().map(|rates| median(rates)),
    })
}

/// Returns the nanoseconds of a check. A sample with a denied check counts as infinite.
fn nanos(clock: &Clock, check: Call<'_>) -> f64 {
    let sample = || {
        let start = clock.monotonic();
        let allowed = (0..SAMPLE).all(|n| black_box(check(black_box(n))));
        let took = clock.monotonic() - start;
        if allowed {
            took.as_secs_f64() * 1e9 / number(SAMPLE as u64)
        } else {
            f64::INFINITY
        }
    };
    let times: Vec<f64> = (0..SAMPLES).map(|_| sample()).collect();
    median(&times)
}

/// Returns the allowed checks per second.
fn throughput(clock: &Clock, threads: Threads, check: Call<'_>) -> f64 {
    let (start, runtime) = (clock.monotonic(), Handle::current());
    let run = |thread: usize| {
        // Leases are renewed in its tasks.
        let _entered = runtime.enter();
        let mut done = 0;
        while clock.monotonic() - start < RUN {
            for n in 0..SAMPLE {
                done += u64::from(black_box(check(black_box(threads.key(thread, n)))));
            }
        }
        done
    };
    let total: u64 = std::thread::scope(|scope| {
        let runs: Vec<_> = (0..threads.count())
            .map(|thread| scope.spawn(move || run(thread)))
            .collect();
        let done = runs.into_iter().map(|run| run.join().unwrap_or_default());
        done.sum()
    });
    number(total) / RUN.as_secs_f64()
}
