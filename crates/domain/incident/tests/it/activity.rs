use stanchion_incident::Outcome::*;
use stanchion_incident::*;

use crate::shop::point;

/// Returns the activity of `shop` in an idle interval, and in the one with the telemetry.
fn activity(batch: Batch) -> Vec<Activity> {
    let mut window = Window::new(WindowConfig::default());
    window.add(batch);
    window.activity(&"shop".into(), 403 * SECOND).split_off(73)
}

fn request(trace: u128, name: &str, duration: Micros) -> Span {
    Span::request(trace, Operation::new("shop", name), 397 * SECOND, duration)
}

#[test]
fn requests_are_counted_by_outcome_and_a_queue_once_for_all_servers() {
    let mut batch = Batch::default();
    for (trace, outcome) in (1..).zip([Success, Failure, Rejection, Rejection]) {
        let span = request(trace, "GET /", 10_000);
        batch.spans.push(Span { outcome, ..span });
    }
    for (instance, queue) in [("a", "mail"), ("b", "mail"), ("a", "images")] {
        let mut jobs = point("shop", "waiting_jobs", 398, 7.0);
        jobs.key.instance = instance.into();
        jobs.key.labels = queue.into();
        batch.points.push(jobs);
    }
    let [idle, last] = activity(batch).try_into().unwrap();
    assert_eq!(
        [last.requests_per_second, last.errors_per_second],
        [1.0, 0.25]
    );
    assert_eq!((last.shed_per_second, last.queue_depth), (0.5, Some(14.0)));
    assert!((8.0..12.0).contains(&last.p95_ms.unwrap()));
    assert_eq!((idle.queue_depth, idle.p95_ms), (None, None));
}

#[test]
fn a_slow_route_is_not_hidden_by_a_busy_one() {
    let cached = (2..100).map(|trace| request(trace, "GET /cached", 100));
    let batch = cached.chain([request(1, "GET /slow", 300_000)]).collect();
    assert!(activity(batch)[1].p95_ms.unwrap() > 200.0);
}

#[test]
fn resources_are_those_of_the_busiest_server_and_the_slowest_statement() {
    let mut batch = Batch::default();
    for (metric, values) in [
        ("cpu_used_share", [0.25, 0.75]),
        ("memory_used_bytes", [2e8, 1e8]),
        ("statement_seconds", [0.001, 0.25]),
    ] {
        for (name, value) in ["a", "b"].into_iter().zip(values) {
            let mut point = point("shop", metric, 398, value);
            point.key.labels = name.into();
            batch.points.push(point);
        }
    }
    let resources = |at: Activity| [at.cpu_used_ratio, at.memory_bytes, at.statement_ms];
    let [idle, last] = activity(batch).try_into().unwrap();
    assert_eq!(resources(idle), [None; 3]);
    assert_eq!(resources(last), [0.75, 2e8, 250.0].map(Some));
}
