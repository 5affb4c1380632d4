use std::time::Duration;

use stanchion_incident::ingest::{Scraper, Tap};
use stanchion_incident::*;
use stanchion_kernel::calls::{self, CallKind, Calls};
use stanchion_kernel::sampling::{Outcome, SampledRequest};
use stanchion_kernel::{Clock, Entropy, Timestamp};

fn request(calls: Option<Calls>) -> SampledRequest {
    SampledRequest {
        trace: 1,
        span: 10,
        parent: 0,
        end: Timestamp::from_micros(SECOND),
        client: [127, 0, 0, 1].into(),
        calls,
    }
}

#[test]
fn the_sample_keeps_rare_requests_and_the_exact_count() {
    let tap = Tap::default();
    let route = tap.requests().route("GET /");
    for (count, milliseconds, outcome) in [
        (9_000, 1, Outcome::Success),
        (1, 900, Outcome::Success),
        (1, 1, Outcome::Failure),
    ] {
        (0..count).for_each(|n| {
            route.record(
                Duration::from_millis(milliseconds),
                outcome,
                n * 7_919,
                || request(None),
            );
        });
    }
    let weights: Vec<_> = tap
        .drain(&"shop".into(), &[])
        .spans
        .iter()
        .map(|span| span.weight)
        .collect();
    assert_eq!(weights, [4_500.0, 4_500.0, 1.0, 1.0]);
    assert_eq!(tap.drain(&"shop".into(), &[]), Batch::default());
}

#[tokio::test]
async fn calls_of_another_task_become_nested_spans() {
    let (clock, time) = Clock::manual(Timestamp::from_micros(0));
    let tap = Tap::default();
    let recorder = Calls::new(clock.clone(), clock.monotonic());
    let load = async move {
        let _statement = calls::begin(CallKind::Statement, "find");
        let wait = calls::begin(CallKind::Pool, "pool");
        time.advance(Duration::from_micros(3));
        drop(wait);
        time.advance(Duration::from_micros(2));
    };
    recorder
        .scope(async { tokio::spawn(calls::inherit(load)).await })
        .await
        .unwrap();
    tap.requests()
        .route("GET /")
        .record(Duration::from_micros(9), Outcome::Success, 0, || {
            request(Some(recorder))
        });
    let spans: Vec<_> = tap
        .drain(&"shop".into(), &[])
        .spans
        .iter()
        .map(|span| (span.id, span.parent, span.duration))
        .collect();
    assert_eq!(spans, [(10, 0, 9), (11, 10, 5), (12, 11, 3)]);
}

#[test]
fn counters_become_shares_and_survive_a_reset() {
    let mut scraper = Scraper::new("shop".into(), "a".into(), Entropy::seeded(1));
    let mut batch = Batch::default();
    for (at, hits, misses) in [(1, 10, 10), (2, 13, 11), (3, 0, 0), (4, 1, 1)] {
        let line = |result, count| {
            format!("stanchion_cache_reads_total{{cache=\"lists\",outcome=\"{result}\"}} {count}\n")
        };
        scraper.scrape(&(line("hit", hits) + &line("miss", misses)), at, &mut batch);
    }
    let mut window = Window::new(WindowConfig::default());
    window.add(batch);
    let (key, values) = window.values(&(0..9)).next().unwrap();
    assert_eq!(
        (&*key.metric, &*key.labels, &values[..]),
        ("cache_miss_share", "lists", &[0.25, 0.5][..])
    );
}

#[test]
fn log_lines_lose_their_secrets_before_they_can_be_forwarded() {
    let tap = Tap::default();
    for _ in 0..1_024 {
        let text = || r#"cannot sign in (user="ann@example.com", token="abc")"#.to_owned();
        tap.log(Timestamp::from_micros(SECOND), 0, true, text);
    }
    let lines = tap.drain(&"shop".into(), &[]).logs;
    assert_eq!(&*lines[0].text, r#"cannot sign in (user="…", token="…")"#);
    assert_eq!((lines.len(), lines[0].weight), (256, 4.0));
}
