//! Clients with a varying demand, and the operator of the servers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::failover;
use super::history::{Outcome, Part, Purpose};
use super::server::Servers;
use super::setup::Setup;
use crate::random::Random;

/// Largest number of consecutive calls.
const MAX_CALLS: usize = 24;

/// Demand from a moment on.
#[derive(Clone, Copy, Debug)]
struct Phase {
    since: Duration,
    /// Demand on all servers in percent of the rate.
    percent: u64,
}

/// Course of the demand, which is the same on all servers.
#[derive(Debug)]
pub(super) struct Demand {
    phases: Vec<Phase>,
    pub(super) until: Duration,
}

impl Demand {
    /// Repeats three phases: a low demand, so that servers get leases; no demand, until buckets are
    /// full and leases are about to expire; and a high demand.
    pub(super) fn of(random: &Random, lifetime: Duration, now: Duration) -> Self {
        let until = now + random.millis(2500, 5000);
        let mut since = now;
        let mut phases = Vec::new();
        while since < until {
            let some = *random.pick(&[40, 70, 100]);
            let idle = lifetime * u32::try_from(random.between(40, 125)).unwrap_or(100) / 100;
            let lengths = [
                (some, random.millis(100, 500)),
                (0, *random.pick(&[idle, idle, Duration::ZERO])),
                (400, random.millis(5, 150)),
                (0, *random.pick(&[Duration::ZERO, random.millis(0, 600)])),
            ];
            for (percent, length) in lengths {
                phases.push(Phase { since, percent });
                since += length;
            }
        }
        Self { phases, until }
    }

    fn percent(&self, now: Duration) -> u64 {
        let begun = self.phases.iter().rev().find(|phase| phase.since <= now);
        begun.map_or(0, |phase| phase.percent)
    }

    /// Time until the next phase.
    fn next(&self, now: Duration) -> Duration {
        let next = self.phases.iter().find(|phase| phase.since > now);
        next.map_or(self.until, |phase| phase.since)
            .saturating_sub(now)
    }
}

/// Runs the clients of a server. All servers start a phase at the same time.
pub(super) async fn working(servers: Arc<Servers>, number: usize, demand: Arc<Demand>) {
    let world = Arc::clone(&servers.world);
    let random = &world.random;
    let pace = world.setup.pace;
    let pace_ms = u64::try_from(pace.as_millis()).unwrap_or(1);
    loop {
        let now = world.time.elapsed();
        if now >= demand.until {
            return;
        }
        let percent = demand.percent(now);
        let next = demand.next(now);
        if percent == 0 {
            let pause = random.millis(30, 150).min(next);
            world.time.pass(pause.max(Duration::from_millis(1))).await;
            if pause < next {
                let parts = vec![Part { bucket: 2, cost: 1 }];
                servers.call(number, Purpose::Work, parts).await;
            }
            continue;
        }
        let everything = percent > 100;
        let mut left = share(&world.setup, percent);
        for _ in 0..MAX_CALLS {
            let parts = choose(&world.setup, random, left);
            left = left.saturating_sub(parts[0].cost);
            let outcome = servers.call(number, Purpose::Work, parts).await;
            if outcome == Outcome::Denied || (left == 0 && !everything) {
                break;
            }
        }
        let pause = random.millis(1, 2 * pace_ms).min(next);
        world.time.pass(pause.max(Duration::from_millis(1))).await;
    }
}

/// Tokens that the clients of a server request at a time.
fn share(setup: &Setup, percent: u64) -> u64 {
    let per_second = setup.limit(0).rate().tokens() * percent / 100;
    let pace_us = u64::try_from(setup.pace.as_micros()).unwrap_or(1);
    (per_second * pace_us / 1_000_000 / setup.servers as u64).max(1)
}

/// Chooses the tokens of a call. Most calls need a part of a lease from one bucket.
fn choose(setup: &Setup, random: &Random, left: u64) -> Vec<Part> {
    let part = |bucket| {
        let burst = setup.limit(bucket).burst();
        let fraction = burst / (*random.pick(&[4, 12, 12, 40]) * setup.servers as u64);
        let maximum = if left == 0 {
            fraction
        } else {
            fraction.min(left)
        };
        let maximum = maximum.clamp(1, burst);
        let cost = random.between(maximum.div_ceil(2), maximum);
        Part { bucket, cost }
    };
    match random.between(0, 29) {
        0 => vec![part(0), part(2)],
        1 => vec![part(0), part(1)],
        2..=5 => vec![part(2)],
        6 | 7 => vec![part(1)],
        _ => vec![part(0)],
    }
}

/// Returns ending leases regularly. Only some servers do this.
pub(super) async fn maintenance_loop(servers: Arc<Servers>, number: usize, done: Arc<AtomicBool>) {
    let quarter = servers.world.setup.terms.lifetime / 4;
    while !done.load(Ordering::SeqCst) {
        servers.world.time.pass(quarter).await;
        servers.give_back(number, false).await;
    }
}

/// Suspends servers.
pub(super) async fn pausing(servers: Arc<Servers>, done: Arc<AtomicBool>) {
    let world = Arc::clone(&servers.world);
    let random = &world.random;
    while !done.load(Ordering::SeqCst) {
        world.time.pass(random.millis(20, 500)).await;
        let number = random.index(world.setup.servers);
        servers.pause(number, failover::pause(&world)).await;
    }
}

/// Crashes or stops servers, and starts new ones.
pub(super) async fn crashing(servers: Arc<Servers>, done: Arc<AtomicBool>) {
    let world = Arc::clone(&servers.world);
    let random = &world.random;
    while !done.load(Ordering::SeqCst) {
        world.time.pass(random.millis(100, 1500)).await;
        let number = random.index(world.setup.servers);
        if random.permille(400) {
            servers.give_back(number, true).await;
        }
        servers.crash(number);
        world.time.pass(random.millis(0, 200)).await;
        servers.start(number);
    }
}
