//! `cargo sim jobs`: retries with and without jitter, on a fixed and an autoscaled fleet.

use clap::value_parser;
use stanchion_jobs::{Jitter, Priority};

use super::simulation::{BULK, OUTAGE, Outcome, Simulation};
use super::worker::SLOTS;
use crate::report::{Cell, Report, Table, counted, percentile};

/// Largest number of workers in the autoscaled fleet.
const MAX_WORKERS: u32 = 16;

/// Options of the comparison of retries and fleets.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Comparison {
    /// Number of workers in the fixed fleet, and the autoscaler's minimum, 1 to 16
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u32).range(1..=i64::from(MAX_WORKERS)))]
    workers: u32,
    /// Number of jobs in the import, 1 to 10000
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(1..=10_000))]
    burst: u32,
}

impl Comparison {
    /// Runs the simulations.
    pub fn run(self, seed: u64) -> Report {
        let run = |jitter, max_workers| {
            let simulation = Simulation {
                seed,
                imported_jobs: self.burst,
                jitter,
                min_workers: self.workers,
                max_workers,
            };
            simulation.run()
        };
        let plain = run(Jitter::None, self.workers);
        let fixed = run(Jitter::Full, self.workers);
        let autoscaled = run(Jitter::Full, MAX_WORKERS);
        Report {
            tables: vec![self.retries(&plain, &fixed), fleets(&fixed, &autoscaled)],
            real: "the backoff, the priority shares, the rule for poison jobs, and the autoscaler",
            models: "the queue, the workers and the storage",
        }
    }

    fn retries(self, plain: &Outcome, jittered: &Outcome) -> Table {
        let cells = |outcome: &Outcome| {
            vec![
                Cell::count(outcome.peak_retries).with_bar(),
                Cell::count(outcome.peak_backlog).with_bar(),
                Cell::count(outcome.failed_attempts),
                Cell::count(outcome.dead_letters),
            ]
        };
        let lesson = if jittered.peak_retries < plain.peak_retries {
            "Without jitter, jobs that failed together return together. Jitter spreads them out. It also halves the \
             average delay, so a job may need more attempts."
        } else {
            "Too few jobs failed at the same moment for jitter to lower the peak. Try a larger `--burst`."
        };
        Table {
            scenario: format!(
                "Urgent and normal uploads go to {}, {SLOTS} at a time per worker. An import adds {} just as the storage fails for \
                 {} s, and then a poison job kills every worker that runs it. Peaks and waits count from the end of the outage.",
                counted(self.workers, "worker"),
                counted(self.burst, "bulk job"),
                (OUTAGE.end - OUTAGE.start).as_secs(),
            ),
            columns: &[
                "peak retries\nper second",
                "peak\nbacklog",
                "failed\nattempts",
                "dead\nletters",
            ],
            rows: vec![
                ("no jitter", cells(plain)),
                ("full jitter", cells(jittered)),
            ],
            lesson,
        }
    }
}

fn fleets(fixed: &Outcome, autoscaled: &Outcome) -> Table {
    let cells = |outcome: &Outcome| {
        let wait = |priority| {
            let waits = outcome.waits.get(&priority).cloned().unwrap_or_default();
            Cell::seconds(percentile(waits, 95))
        };
        vec![
            Cell::count(outcome.peak_workers),
            Cell::count(outcome.peak_backlog),
            wait(Priority::MOST_URGENT),
            wait(Priority::NORMAL),
            wait(BULK).with_bar(),
            Cell::count(outcome.dead_letters),
        ]
    };
    let lesson = if autoscaled.peak_workers > fixed.peak_workers {
        "Priorities let uploads overtake the import, but only more workers finish it sooner. The poison job ends as a dead \
         letter, and the jobs that crashed with it complete. Any other dead letter has used up its attempts in the outage."
    } else {
        "The autoscaler added no worker, so the fleets are the same. Try a larger `--burst` or fewer `--workers`."
    };
    Table {
        scenario: format!(
            "The same jobs, with jitter. The autoscaler may run up to {MAX_WORKERS} workers."
        ),
        columns: &[
            "peak\nworkers",
            "peak\nbacklog",
            "urgent\np95 wait",
            "normal\np95 wait",
            "bulk\np95 wait",
            "dead\nletters",
        ],
        rows: vec![("fixed", cells(fixed)), ("autoscaled", cells(autoscaled))],
        lesson,
    }
}
