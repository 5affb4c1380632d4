use std::fmt::Debug;
use std::num::NonZeroUsize;
use std::ops::Range;

use stanchion_sim::Breach;
use stanchion_testkit::small_or_large;

fn number(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{variable} must be a number, not {text}")),
    )
}

/// Returns a small or a large number of seeds. `STANCHION_SIM_SEEDS` sets another number, and
/// `STANCHION_SIM_SEED` selects one seed.
pub(crate) fn seeds(small: u64, large: u64) -> Range<u64> {
    let single = number("STANCHION_SIM_SEED");
    let count = number("STANCHION_SIM_SEEDS").unwrap_or(small_or_large(small, large));
    single.map_or(0..count, |seed| seed..seed + 1)
}

/// Returns the seeds below `count` for a search that ends with its first success, beginning with
/// those that are known to succeed.
///
/// A change of a simulation can give each seed another history. The search then takes longer, until
/// `known` is updated.
pub(crate) fn known_first(known: &[u64], count: u64) -> impl Iterator<Item = u64> + use<> {
    let mut seeds: Vec<_> = (0..count).collect();
    seeds.sort_by_key(|seed| !known.contains(seed));
    seeds.into_iter()
}

/// Runs `judge` for all seeds on all CPUs. Each thread stops after a failure.
pub(crate) fn on_each(seeds: Range<u64>, judge: impl Fn(u64) + Sync) {
    let threads = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    std::thread::scope(|scope| {
        for first in 0..threads {
            let seeds = seeds.clone().skip(first).step_by(threads);
            let judge = &judge;
            scope.spawn(move || seeds.for_each(judge));
        }
    });
}

/// Panics with a breach, and with the way to repeat it.
#[track_caller]
pub(crate) fn assert_no_breach(checked: Result<(), Breach>) {
    if let Err(breach) = checked {
        panic!(
            "{breach}\nSTANCHION_SIM_SEED={} runs only this seed",
            breach.seed
        );
    }
}

/// Asserts that each seed always has the same history, and another one than the seed before it.
pub(crate) fn assert_reproducible<T: Debug>(seeds: Range<u64>, run: impl Fn(u64) -> T) {
    let mut previous = String::new();
    for seed in seeds {
        let [first, second] = [run(seed), run(seed)].map(|history| format!("{history:?}"));
        assert_eq!(first, second);
        assert_ne!(first, previous);
        previous = first;
    }
}
