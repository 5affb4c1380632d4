//! A quota with receipts, on a database whose clock jumps in both directions.
//!
//! The database runs one transaction after another, so the seed decides the order of the calls
//! instead of the timing of a network.

mod database;
mod oracle;

use std::sync::Arc;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use stanchion_limiter::{Check, Limit, Limiter, Period, Quota, Receipt};

use self::database::Database;
use self::oracle::Oracle;
use crate::Breach;
use crate::random::Random;

pub use database::Wrong;

const STEPS: usize = 600;
const KEYS: [&str; 3] = ["ada", "bob", "eve"];
/// Daylight saving time skips or repeats midnight in Havana and Santiago, and is half an hour on
/// Lord Howe Island.
const ZONES: [&str; 5] = [
    "Europe/Berlin",
    "America/Havana",
    "America/Santiago",
    "Australia/Lord_Howe",
    "Pacific/Kiritimati",
];
/// Days shortly before the changes of these zones.
const STARTS: [&str; 6] = [
    "2025-03-06",
    "2025-03-27",
    "2025-04-02",
    "2025-09-04",
    "2025-10-02",
    "2025-10-25",
];
/// How far the clock can be behind the latest time that it has shown.
const MAX_SETBACK: SignedDuration = SignedDuration::from_hours(6 * 24);

/// A step of a run.
#[derive(Clone, Copy, Debug)]
enum Event {
    Clock(Timestamp),
    Allowance(u64),
    Checked {
        key: &'static str,
        cost: u64,
        allowed: bool,
        receipt: Option<Receipt>,
    },
    Returned {
        key: &'static str,
        receipt: Receipt,
        is_accepted: bool,
    },
}

struct Simulation {
    random: Random,
    zone: TimeZone,
    quota: Quota,
    limit: Arc<Limit>,
    database: Arc<Database>,
    limiter: Limiter,
    receipts: Vec<(&'static str, Receipt)>,
    now: Timestamp,
    latest: Timestamp,
    may_go_back: bool,
}

/// Runs a seed with the real database rules, or with wrong ones.
///
/// # Errors
/// If a key gets more than its quota or is denied what it has left, or if a receipt is wrongly
/// accepted or refused.
///
/// # Panics
/// If the limiter fails, which the simulated database never causes.
pub fn run(seed: u64, wrong: Option<Wrong>) -> Result<(), Breach> {
    let random = Random::new(seed);
    let zone = *random.pick(&ZONES);
    let period = *random.pick(&[Period::Day, Period::Day, Period::Month]);
    let overflows = random.permille(200);
    let start = format!("{}T12:00Z", random.pick(&STARTS));
    let now: Timestamp = start.parse().expect("a time");
    let quota = Quota::new(period, zone).expect("a zone");
    let zone = TimeZone::get(zone).expect("a zone");
    let database = Arc::new(Database::new(overflows, wrong));
    let mut oracle = Oracle::new(period, zone.clone(), !overflows);
    let mut simulation = Simulation {
        random,
        zone,
        limit: limit(&quota, 5),
        quota,
        limiter: Limiter::new(database.clone()),
        database,
        receipts: Vec::new(),
        now,
        latest: now,
        // A key would then pay from the later period of another key, which the oracle cannot tell.
        may_go_back: !overflows,
    };
    let mut events = vec![simulation.set_clock(now), Event::Allowance(5)];
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.expect("a runtime").block_on(async {
        for _ in 0..STEPS {
            events.push(simulation.step().await);
        }
    });
    for (at, event) in events.iter().enumerate() {
        let judged = oracle.judge(*event);
        judged.map_err(|what| Breach::after(seed, what.to_owned(), &events, at + 1))?;
    }
    Ok(())
}

fn limit(quota: &Quota, tokens: u64) -> Arc<Limit> {
    let limit = Limit::new("plan", quota.bucket_rate(tokens), tokens).expect("a limit");
    Arc::new(limit.with_quota(Some(quota.clone())))
}

impl Simulation {
    async fn step(&mut self) -> Event {
        match self.random.index(100) {
            0..15 => self.move_clock(),
            15..18 => {
                self.limit = limit(&self.quota, self.random.between(2, 9));
                Event::Allowance(self.limit.burst())
            }
            18..40 if !self.receipts.is_empty() => self.return_tokens().await,
            _ => self.check().await,
        }
    }

    fn move_clock(&mut self) -> Event {
        let seconds = |max| SignedDuration::from_secs(self.random.between(0, max) as i64);
        let now = match self.random.index(10) {
            0 if self.may_go_back => self.now - seconds(40),
            1 if self.may_go_back => self.now - seconds(3 * 86_400),
            2 => self.now + seconds(3 * 86_400),
            3..6 => {
                let today = self.now.to_zoned(self.zone.clone());
                let midnight = today.tomorrow().and_then(|day| day.start_of_day());
                self.now
                    .max(midnight.expect("a day").timestamp() - seconds(20))
            }
            _ => self.now + seconds(40),
        };
        self.set_clock(now.max(self.latest - MAX_SETBACK))
    }

    fn set_clock(&mut self, now: Timestamp) -> Event {
        self.now = now;
        self.latest = self.latest.max(now);
        self.database
            .set_clock_and_prune(now.as_microsecond() as u64);
        Event::Clock(now)
    }

    async fn check(&mut self) -> Event {
        let key = *self.random.pick(&KEYS);
        let cost = self.random.between(1, 2);
        let receipt = Some(Receipt::new(&self.random.fork())).filter(|_| self.random.permille(500));
        let check = Check::new(&self.limit, key, cost).expect("a check");
        let decisions = self.limiter.check(&[check.with_receipt(receipt)]).await;
        let decision = decisions.expect("a decision")[0];
        // Clients also try the receipts of denied checks.
        self.receipts.extend(receipt.map(|receipt| (key, receipt)));
        Event::Checked {
            key,
            cost,
            allowed: decision.allowed,
            receipt: receipt.filter(|_| decision.has_receipt),
        }
    }

    async fn return_tokens(&self) -> Event {
        let recent = &self.receipts[self.receipts.len().saturating_sub(6)..];
        let (mut key, receipt) = *self.random.pick(recent);
        if self.random.permille(100) {
            key = *self.random.pick(&KEYS);
        }
        let returned = self.limiter.return_tokens(&self.limit, key, receipt).await;
        Event::Returned {
            key,
            receipt,
            is_accepted: returned.is_ok(),
        }
    }
}
