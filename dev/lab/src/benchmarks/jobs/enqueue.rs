//! Rate of enqueued jobs.

use std::time::Duration;

use stanchion_kernel::Clock;

use super::Bench;
use super::setup::{Nothing, Setup, enqueue};
use crate::database::Database;
use crate::load::number;
use crate::summary::Summary;

/// Numbers of jobs in one call.
const BULKS: [u64; 2] = [1_000, 10_000];
const WINDOWS: usize = 3;
const TARGET: f64 = 50_000.0;

pub(super) async fn measure(bench: &mut Bench, database: Database) -> anyhow::Result<()> {
    if !bench.runs_on(database, "enqueue") {
        return Ok(());
    }
    for bulk in BULKS {
        let setup = Setup::open(bench, database).await?;
        let (mut rates, mut enqueued) = (Vec::with_capacity(WINDOWS), 0);
        let cost = setup.cost();
        for _ in 0..WINDOWS {
            let (rate, jobs) = rate(&setup, bulk, bench.seconds).await?;
            rates.push(rate);
            enqueued += jobs;
        }
        let has_target = database == Database::Postgresql && bulk == BULKS[1];
        let what = format!("{}, enqueue, {bulk} jobs in a call", database.title());
        let (rate, cost) = (Summary::of(&rates), cost.per_job(enqueued));
        bench.rate(&what, rate, cost, has_target.then_some(TARGET));
    }
    Ok(())
}

/// Returns jobs per second, and the number of jobs.
async fn rate(setup: &Setup, bulk: u64, seconds: u32) -> anyhow::Result<(f64, u64)> {
    let clock = Clock::system();
    let (began, mut enqueued) = (clock.monotonic(), 0);
    let mut took = Duration::ZERO;
    while took < Duration::from_secs(seconds.into()) {
        enqueue::<Nothing>(&setup.jobs, bulk).await?;
        enqueued += bulk;
        took = clock.monotonic() - began;
    }
    Ok((number(enqueued) / took.as_secs_f64(), enqueued))
}
