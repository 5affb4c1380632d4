//! Servers that are suspended while they have leases, or while they wait for a response.
//!
//! Each server is a process: this test binary, which runs only the test `a_server`. In a normal run
//! that test does nothing.

use std::io::Write as _;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::backend::{Backend, Leased, LeasedConfig, RedisAddress, RedisConfig};
use stanchion_limiter::conformance::{Admission, History};
use stanchion_limiter::lease::Terms;
use stanchion_limiter::{Check, Limit, Rate, ServerCount};
use stanchion_testkit::{Process, Proxy, Redis as Server, RedisOptions, Running, eventually, hold};

use super::fleet::DEADLINE;

const URL: &str = "STANCHION_TEST_REDIS";
const IS_LEASED: &str = "STANCHION_TEST_LEASED";
const IS_PATIENT: &str = "STANCHION_TEST_PATIENT";
const REPLY_WITHIN: Duration = Duration::from_millis(300);
const LIFETIME: Duration = Duration::from_millis(400);
const SUSPENSIONS: usize = 6;

fn limit() -> Limit {
    Limit::new("held", Rate::per_second(500), 1_000).expect("a limit")
}

fn config(url: String) -> RedisConfig {
    let is_patient = std::env::var(IS_PATIENT).is_ok();
    RedisConfig {
        reply_within: if is_patient { DEADLINE } else { REPLY_WITHIN },
        quarantine: Some(Duration::from_millis(900)),
        longest_lease: LIFETIME,
        ..RedisConfig::new(RedisAddress::Single(url))
    }
}

async fn backend(url: String, is_leased: bool, clock: &Clock) -> Arc<dyn Backend> {
    let redis = crate::redis::connect(config(url)).await;
    if !is_leased {
        return Arc::new(redis);
    }
    let terms = Terms {
        servers: ServerCount::new(NonZeroU16::new(2).expect("not zero")),
        horizon: LIFETIME / 4,
        lifetime: LIFETIME,
        pause: Duration::from_millis(10),
    };
    let config = LeasedConfig {
        terms,
        ..LeasedConfig::default()
    };
    let ids = Ids::new(clock.clone(), Entropy::system());
    let leased = Leased::new(Arc::new(redis), config, clock.clone(), ids);
    Arc::new(leased.expect("terms within their bounds"))
}

/// Takes tokens until the process is killed. Prints the times of each admission since boot.
#[tokio::test]
async fn a_server() {
    let Ok(url) = std::env::var(URL) else {
        return;
    };
    let clock = Clock::system();
    let mut out = std::io::stdout();
    let backend = backend(url, std::env::var(IS_LEASED).is_ok(), &clock).await;
    let limit = limit();
    let check = Check::new(&limit, "key", 1).expect("a check");
    let mut pace = tokio::time::interval(Duration::from_millis(1));
    loop {
        pace.tick().await;
        for _ in 0..2 {
            let sent = clock.boot().as_micros();
            let response = backend.check(&[check]).await;
            let decided = clock.boot().as_micros();
            if response.is_ok_and(|decisions| decisions[0].allowed) {
                writeln!(out, "admitted {sent} {decided}").expect("the output is read");
            }
        }
    }
}

fn start(port: u16, flag: Option<&str>) -> Running {
    let this = std::env::current_exe().expect("the test binary");
    let test = "redis::failover::paused::a_server";
    Process::new(this)
        .args(["--exact", test, "--nocapture"])
        .env(URL, format!("redis://127.0.0.1:{port}/"))
        .envs(flag.map(|flag| (flag, "1")))
        .start()
}

fn admissions(running: &Running) -> Vec<Admission> {
    let printed = running.stdout();
    let admission = |line: &str| {
        let (sent, decided) = line.strip_prefix("admitted ")?.split_once(' ')?;
        Some(Admission {
            sent: Duration::from_micros(sent.parse().ok()?),
            decided: Duration::from_micros(decided.parse().ok()?),
            cost: 1,
        })
    };
    printed.lines().filter_map(admission).collect()
}

async fn admits(running: &Running, more: usize) {
    let before = admissions(running).len();
    eventually("it admits", DEADLINE, || async {
        admissions(running).len() >= before + more
    })
    .await;
}

/// Suspends one of two servers repeatedly, for longer than a lease and a response are valid.
/// Returns the admissions of both when `is_done` accepts the number of suspensions and the
/// admissions of the suspended server.
async fn suspend(
    flag: Option<&str>,
    is_done: impl Fn(usize, &[Admission]) -> bool,
) -> (Vec<Admission>, Vec<Admission>) {
    let server = Server::start(RedisOptions::default()).await;
    // Because of the delay, there is nearly always a call in progress.
    let proxy = Proxy::start(("127.0.0.1", server.port()));
    proxy.delay(Duration::from_millis(10));
    let port = proxy.addr().port();
    let suspended = start(port, flag);
    let other = start(port, flag);
    admits(&suspended, 300).await;
    for suspensions in 1.. {
        suspended.pause().await;
        hold("a server is suspended", 2 * LIFETIME).await;
        suspended.resume();
        admits(&suspended, 20).await;
        admits(&other, 20).await;
        if is_done(suspensions, &admissions(&suspended)) {
            break;
        }
    }
    let all = (admissions(&suspended), admissions(&other));
    suspended.sigkill();
    other.sigkill();
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_suspended_server_spends_nothing_of_an_expired_lease() {
    let is_done = |suspensions, _: &[Admission]| suspensions == SUSPENSIONS;
    let (suspended, other) = suspend(Some(IS_LEASED), is_done).await;
    let history = History::default();
    for admission in suspended.into_iter().chain(other) {
        history.add(admission);
    }
    let excess = history.excess(&limit());
    assert_eq!(excess.tokens, 0, "{excess:?}");
}

/// Number of calls that were admitted long after the time limit for their responses.
fn late(admissions: &[Admission]) -> usize {
    let bound = REPLY_WITHIN + Duration::from_millis(100);
    let late = admissions.iter();
    late.filter(|one| one.decided - one.sent > bound).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_response_that_arrives_during_a_suspension_admits_nothing() {
    let is_done = |suspensions, _: &[Admission]| suspensions == SUSPENSIONS;
    let (suspended, _) = suspend(None, is_done).await;
    // A suspension can also happen just before the call or after the check of the response, which
    // is rare.
    assert!(late(&suspended) < SUSPENSIONS / 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn with_a_long_timeout_a_response_is_accepted_after_a_suspension() {
    let is_done = |suspensions, admissions: &[Admission]| {
        assert!(suspensions < 10 * SUSPENSIONS, "no response was late");
        late(admissions) >= SUSPENSIONS / 2
    };
    suspend(Some(IS_PATIENT), is_done).await;
}
