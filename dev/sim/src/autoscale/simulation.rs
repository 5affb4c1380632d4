use std::time::Duration;

use stanchion_jobs::autoscale::{Autoscaler, Rules};
use stanchion_jobs::load::Load;

use super::history::{History, Moment};
use super::profile::{Arrivals, END, Profile};
use super::workers::{RunTime, Workers};
use super::wrong::Wrong;
use crate::random::Random;

/// Seventeen minutes of an autoscaler with its workers.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    /// Seed of all random decisions.
    pub seed: u64,
    /// Course of the arrivals.
    pub profile: Profile,
    /// Fault of the autoscaler, for tests of the checks.
    pub wrong: Option<Wrong>,
}

const TICK: Duration = Duration::from_millis(100);
/// Number of ticks between two measurements.
const TICKS_PER_MEASUREMENT: u32 = 10;

/// State of a running simulation.
struct Run {
    random: Random,
    arrivals: Arrivals,
    run_time: RunTime,
    rules: Rules,
    workers: Workers,
    wrong: Option<Wrong>,
}

impl Simulation {
    /// Runs the simulation.
    pub fn run(self) -> History {
        let mut run = Run::new(self.seed, self.profile, self.wrong);
        let mut scaler = Autoscaler::new(run.rules);
        let mut load = Load::default();
        let mut moments = Vec::new();
        let ticks = u32::try_from(END.as_millis() / TICK.as_millis()).unwrap_or(u32::MAX);
        for tick in 0..ticks {
            let now = TICK * tick;
            load.arrived += run.arrive(now);
            if run.arrivals.kills_half(now) {
                run.workers.kill_half(now);
            }
            run.workers.work(now, &mut load);
            if tick % TICKS_PER_MEASUREMENT == 0 {
                let load = run.measured(std::mem::take(&mut load));
                let wanted = run.wanted(scaler.observe(now, &load));
                let interrupted = run.workers.scale(wanted, now);
                moments.push(run.moment(now, wanted, interrupted));
            }
        }
        History {
            seed: self.seed,
            moments,
            slots: run.rules.slots,
            drain: run.rules.drain,
        }
    }
}

impl Run {
    fn new(seed: u64, profile: Profile, wrong: Option<Wrong>) -> Self {
        let random = Random::new(seed);
        let (slots, mean) = match profile {
            Profile::Long => (1, random.millis(300_000, 600_000)),
            _ => (random.between(1, 4), random.millis(100, 2000)),
        };
        let slots = u32::try_from(slots).unwrap_or(1);
        let run_time = RunTime {
            mean,
            varies: random.permille(500),
        };
        let mut rules = Rules {
            max: 1000,
            slots,
            ..Rules::default()
        };
        if profile == Profile::Long {
            // An operator would set this, because the first of these jobs ends after minutes.
            rules.assumed_service = mean;
        }
        Self {
            arrivals: Arrivals::new(profile, &random),
            workers: Workers::new(random.clone(), slots, run_time),
            rules: wrong.map_or(rules, |wrong| wrong.rules(rules)),
            random,
            run_time,
            wrong,
        }
    }

    /// Enqueues the jobs that arrive in a tick and returns their number, which has a Poisson
    /// distribution.
    fn arrive(&mut self, now: Duration) -> u64 {
        let mut left = self.arrivals.per_s(now) * TICK.as_secs_f64();
        let mut jobs = self.arrivals.burst(now);
        loop {
            let chance = self.random.between(1, 1_000_000) as f64 / 1e6;
            left += chance.ln();
            if left <= 0.0 {
                break;
            }
            jobs += 1;
        }
        self.workers.waiting += jobs;
        jobs
    }

    /// Returns the load as the autoscaler sees it.
    fn measured(&self, load: Load) -> Load {
        let load = Load {
            backlog: self.workers.waiting,
            in_flight: self.workers.in_flight(),
            ..load
        };
        self.wrong.map_or(load, |wrong| wrong.load(load))
    }

    fn wanted(&self, said: u32) -> u32 {
        let running = u32::try_from(self.workers.wanted()).unwrap_or(u32::MAX);
        let backlog = self.workers.waiting;
        self.wrong
            .map_or(said, |wrong| wrong.wanted(said, running, backlog))
            .min(self.rules.max)
    }

    fn moment(&self, at: Duration, wanted: u32, interrupted: u64) -> Moment {
        let slots = f64::from(self.rules.slots);
        let service_s = self.run_time.mean.as_secs_f64();
        let backlog = self.workers.waiting;
        let drain_s = self.rules.drain.as_secs_f64();
        Moment {
            at,
            wanted,
            backlog,
            steady: self.arrivals.per_s(at) * service_s / slots,
            extra: backlog as f64 * service_s / drain_s / slots,
            busy: self.workers.in_flight() as f64 / slots,
            interrupted,
        }
    }
}
