//! Compares the script with the bucket in Rust: both give the same results at any time and for any
//! limit.

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use redis::Value;
use stanchion_limiter::Rate;
use stanchion_limiter::bucket::{Bucket, Level, Shape};
use stanchion_testkit::{Redis as Server, RedisOptions, small_or_large};
use std::time::Duration;

use crate::properties::{rates, step_us};

const SCRIPT: &str = include_str!("../../../src/backend/redis/buckets.lua");
/// Replaces the clock by arguments, and removes the expiry, which depends on the clock of the
/// server.
const REPLACED: [(&str, &str); 3] = [
    ("redis.call('TIME')", "{ ARGV[#ARGV - 1], ARGV[#ARGV] }"),
    ("while at_word < #ARGV do", "while at_word < #ARGV - 2 do"),
    (", 'PX', lives)", ")"),
];
/// Start of the epoch.
const START_US: u64 = 1_700_000_000_000_000;

#[derive(Clone, Copy, Debug)]
enum Step {
    Check(u64),
    Charge(u64),
    Refund(u64),
    /// Changes the limit.
    Change(Rate, u64),
    /// Advances the clock by a multiple of the time for one token.
    Pass(f64),
    /// Sets the clock back.
    Back(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        5 => (0u64..6).prop_map(Step::Check),
        2 => prop_oneof![9 => 0u64..12, 1 => Just(1 << 53)].prop_map(Step::Charge),
        1 => (1u64..6).prop_map(Step::Refund),
        1 => (rates(), 5u64..50).prop_map(|(rate, burst)| Step::Change(rate, burst)),
        4 => (0.0..3.0f64).prop_map(Step::Pass),
        1 => (1u64..2_000_000).prop_map(Step::Back),
    ];
    proptest::collection::vec(step, 1..40)
}

/// The script with a given time.
struct TimedScript<'a> {
    connection: &'a mut redis::Connection,
    script: redis::Script,
}

impl TimedScript<'_> {
    fn call(&mut self, now_us: u64, shape: Shape, words: &[&str], cost: u64) -> Vec<u64> {
        let mut call = self.script.key(&["epoch", "node", "bucket"]);
        call.arg(("unprotected", 0, "primary", "")).arg(words);
        call.arg((1, shape.units_per_token(), shape.units_per_micro()));
        call.arg((shape.burst(), "auto", "", cost));
        call.arg((now_us / 1_000_000, now_us % 1_000_000));
        let response: Vec<Value> = call.invoke(self.connection).expect("the script runs");
        redis::from_redis_value(response[1].clone()).expect("integers")
    }
}

fn check_one(script: &mut TimedScript<'_>, steps: &[Step]) -> Result<(), TestCaseError> {
    let mut reset = redis::pipe();
    reset.cmd("FLUSHALL").set("epoch", format!("-{START_US}"));
    reset.exec(script.connection).expect("a new epoch");
    let mut rate = Rate::per_second(2);
    let mut now_us = START_US;
    let mut shape = Shape::new(rate, 7).expect("a limit");
    let mut model = Model(None);
    for step in steps {
        match step {
            Step::Pass(share) => now_us += step_us(rate, *share),
            Step::Back(us) => now_us = now_us.saturating_sub(*us).max(START_US),
            Step::Change(to, burst) => {
                if let Ok(to_shape) = Shape::new(*to, *burst) {
                    shape = to_shape;
                    rate = *to;
                }
            }
            Step::Refund(cost) if *cost <= shape.burst() => {
                script.call(now_us, shape, &["refund"], *cost);
                model.refund(shape, now_us, *cost);
            }
            Step::Check(cost) if *cost <= shape.burst() => {
                let response = script.call(now_us, shape, &["check", "1"], *cost);
                let level = model.debit(shape, now_us, *cost, false);
                prop_assert_eq!(response, numbers(level), "{:?} at {}", level, now_us);
            }
            Step::Charge(cost) => {
                let response = script.call(now_us, shape, &["charge"], *cost);
                let level = model.debit(shape, now_us, *cost, true);
                prop_assert_eq!(response, numbers(level), "{:?} at {}", level, now_us);
            }
            Step::Refund(_) | Step::Check(_) => {}
        }
    }
    Ok(())
}

/// The stored bucket with its shape and time. A call without an effect stores nothing.
struct Model(Option<(Bucket, Shape, u64)>);

impl Model {
    fn bucket(&self, shape: Shape, now_us: u64) -> Bucket {
        match self.0 {
            Some((bucket, held, _)) => bucket.in_shape(held, shape, now_us),
            None => Bucket::empty(START_US),
        }
    }

    fn debit(&mut self, shape: Shape, now_us: u64, cost: u64, is_postpaid: bool) -> Level {
        let mut bucket = self.bucket(shape, now_us);
        let debit = if is_postpaid {
            Bucket::charge
        } else {
            Bucket::take
        };
        let level = debit(&mut bucket, shape, now_us, cost);
        let is_outdated = |(_, held, at_us)| now_us < at_us || held != shape;
        if ((level.holds || is_postpaid) && cost > 0) || self.0.is_some_and(is_outdated) {
            self.0 = Some((bucket, shape, now_us));
        }
        level
    }

    fn refund(&mut self, shape: Shape, now_us: u64, cost: u64) {
        let mut bucket = self.bucket(shape, now_us);
        bucket.refund(shape, now_us, cost);
        if self.0.is_some() {
            self.0 = Some((bucket, shape, now_us));
        }
    }
}

fn numbers(level: Level) -> [u64; 5] {
    [
        level.holds.into(),
        level.tokens,
        us(level.until_held),
        us(level.until_full),
        level.owed,
    ]
}

fn us(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).expect("a time")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn the_script_gives_the_same_results_as_the_bucket() {
    let server = Server::start(RedisOptions::default()).await;
    let client = redis::Client::open(server.url()).expect("an address");
    let mut connection = client.get_connection().expect("a connection");
    let mut timed = SCRIPT.to_owned();
    for (from, to) in REPLACED {
        assert!(timed.contains(from), "{from}");
        timed = timed.replace(from, to);
    }
    let script = TimedScript {
        connection: &mut connection,
        script: redis::Script::new(&timed),
    };
    let mut runner = TestRunner::new(ProptestConfig::with_cases(small_or_large(50, 200)));
    // The runner needs an immutable function.
    let script = std::cell::RefCell::new(script);
    let results = runner.run(&steps(), |steps| {
        check_one(&mut script.borrow_mut(), &steps)
    });
    results.expect("equal results");
}
