use proptest::prelude::*;
use stanchion_incident::CauseKind::SlowStatement;
use stanchion_incident::*;
use stanchion_testkit::assert_contains;

use crate::shop::*;

type Edit<'a> = &'a dyn Fn(i64, &mut Batch);

/// Returns a different word without digits for each number.
fn word(number: u128) -> String {
    let digits = number.to_string();
    digits.bytes().map(|digit| char::from(digit + 49)).collect()
}

fn small_window() -> Window {
    Window::new(WindowConfig {
        max_bytes: 1 << 20,
        ..WindowConfig::default()
    })
}

#[test]
fn defects_are_reported_and_keep_the_cause() {
    let defects: [(Edit<'_>, _); 4] = [
        (
            &spans(|span| span.id >= 3, |span| span.start -= 3 * SECOND),
            ConfidenceLevel::Low,
        ),
        (
            &|_, batch| {
                batch
                    .spans
                    .retain(|span| span.id != 3 || span.trace % 5 != 0);
            },
            ConfidenceLevel::Low,
        ),
        (
            &|_, batch| {
                batch.points = Vec::new();
                batch.logs = Vec::new();
            },
            ConfidenceLevel::High,
        ),
        (
            &spans(|span| span.trace % 4 == 0, |span| span.duration = -1),
            ConfidenceLevel::High,
        ),
    ];
    for (defect, confidence) in defects {
        let incident = incident(slow, defect);
        assert_cause(&incident, SlowStatement, "shop");
        assert_eq!(incident.causes[0].confidence_level, confidence);
        assert!(!incident.limitations.is_empty());
    }
}

#[test]
fn duplicates_and_the_order_of_spans_change_nothing() {
    let repeat = |_, batch: &mut Batch| {
        batch.spans.extend_from_within(..);
        batch.spans.reverse();
    };
    assert_eq!(incident(slow, repeat), incident(slow, |_, _| {}));
}

#[test]
fn a_service_can_call_itself() {
    let name = |id| if id == 3 { "GET /page" } else { "find" };
    let recurse = spans(
        |span| span.id >= 3,
        |span| span.operation = Operation::new("web", name(span.id)),
    );
    assert_cause(&incident(slow, recurse), SlowStatement, "web");
}

#[test]
fn wrong_times_and_endless_names_are_counted_and_do_not_displace_the_own_process() {
    let mut window = Window::new(WindowConfig::default());
    window.advance(10_000 * SECOND);
    for at in [1, 20_000] {
        assert_eq!(window.add(second(at, |_| {}))[&Defect::WrongTime], 241);
    }
    let operation = |n| Operation::new(&format!("s{}", n % 9), &format!("/{}", word(n)));
    let spans = (1..=2_000).map(|n| Span::request(n, operation(n), 10_000 * SECOND, 1));
    let points = (0..2_000).map(|n| point("s", &format!("m{n}"), 10_000, 1.0));
    let dropped = window.add(Batch {
        spans: spans.collect(),
        points: points.collect(),
        logs: Vec::new(),
    });
    assert_eq!(dropped[&Defect::OverLimit], 4_000 - 128 - 512);
    assert!(window.add_own(second(10_000, |_| {})).is_empty());
    window.advance(20_000 * SECOND);
    assert_eq!(window.trace_bytes(), 0);
    assert!(window.add(second(20_000, |_| {})).is_empty());
}

#[test]
fn services_with_endless_names_displace_neither_other_services_nor_their_own_routes() {
    let mut window = Window::new(WindowConfig::default());
    for at in 0..END {
        let mut batch = second(at, |request| {
            request.statement = if at < ONSET { 3 } else { 80 }
        });
        // The real routes appear when the window is already full.
        batch.spans.retain(|_| at >= 5);
        batch.spans.extend((0..120).map(|n| {
            let id = 1 + n + 120 * at as u128;
            let service = ["web", "a", "b"][n as usize % 3];
            Span::request(id, Operation::new(service, &word(id)), at * SECOND, 1)
        }));
        window.add(batch);
    }
    let shifts = Detector::default().shifts(&window, &(0..END * SECOND));
    assert_eq!(shifts.len(), 2, "{shifts:?}");
    assert!(!explain(&window).limitations.concat().contains("a limit"));
}

#[test]
fn sampling_keeps_the_memory_limit_the_counts_and_rare_slow_requests() {
    let mut window = small_window();
    for batch in batches(|request| request.statement = if request.number < 2 { 500 } else { 3 }) {
        assert!(window.add(batch).is_empty());
        assert!(window.trace_bytes() <= 1 << 19);
    }
    let incident = explain(&window);
    assert_cause(&incident, SlowStatement, "shop");
    assert_eq!(
        (incident.impact.requests, incident.impact.bad_requests),
        (1_200, 60)
    );
}

#[test]
fn a_window_that_cannot_sample_is_full_until_traces_expire() {
    let mut window = small_window();
    let spans = (1..9_000).map(|n| Span {
        kind: SpanKind::Statement,
        ..Span::request(n, Operation::new("s", &n.to_string()), 0, 1)
    });
    window.add(spans.collect());
    assert!(window.is_full() && window.trace_bytes() < 530_000);
    window.advance(2_000 * SECOND);
    assert!(!window.is_full());
}

#[test]
fn reports_escape_the_strings_of_telemetry() {
    let hostile = Operation::new("shop", "<script>\n\u{1b}[a](b)");
    let rename = spans(|span| span.id == 4, |span| span.operation = hostile.clone());
    let incident = incident(slow, rename);
    let html = report::html(&incident);
    let markdown = report::markdown(&incident);
    assert!(
        html.contains("&lt;script&gt;") && !html.contains("<script") && html.contains("<polyline")
    );
    assert_contains(&markdown, r"shop: \<script>  \[a\](b)");
}

#[test]
fn the_html_report_has_units_a_legend_real_log_lines_and_collapsed_steps() {
    let line = |line: &mut LogLine| line.text = "order 4711 took 12 ms".into();
    let html = report::html(&incident(slow, |_, batch| {
        batch.logs.iter_mut().for_each(line);
    }));
    for part in [
        " ms</text>",
        " req/s</text>",
        "<ol class=\"legend\"><li>",
        "order 4711 took 12 ms",
        "<summary><h3>4. Cache",
    ] {
        assert_contains(&html, part);
    }
    assert!(!html.contains("<summary><h3>7. Traces") && !html.contains("&lt;*&gt;"));
}

proptest! {
    #[test]
    fn any_telemetry_gives_an_incident_that_can_be_stored(
        spans in prop::collection::vec((0..4_u128, 0..5_u64, 0..5_u64, prop_oneof![0..END * SECOND, any::<i64>()], prop_oneof![0..SECOND, any::<i64>()]), 0..40),
        values in prop::collection::vec(prop::num::f64::ANY, 90),
    ) {
        let span = |(trace, id, parent, start, took)| Span { id, parent, ..Span::request(trace, Operation::new("web", "GET /page"), start, took) };
        let points = (0..).zip(values).map(|(at, value)| point("web", "cpu", at, value)).collect();
        let mut window = Window::new(WindowConfig::default());
        window.add(Batch { spans: spans.into_iter().map(span).collect(), points, logs: Vec::new() });
        let incident: Incident = serde_json::from_str(&serde_json::to_string(&explain(&window))?)?;
        prop_assert!(!report::html(&incident).contains("NaN"));
    }
}

#[test]
fn one_service_cannot_use_all_series_and_log_templates() {
    let mut window = Window::new(WindowConfig::default());
    let line = &second(1, healthy).logs[0];
    let mut flood = Batch::default();
    for n in 0..2_000 {
        flood.points.push(point("noisy", &format!("m{n}"), 1, 1.0));
        flood.logs.push(LogLine {
            service: "noisy".into(),
            text: word(n).into(),
            ..line.clone()
        });
    }
    assert!(!window.add(flood).is_empty());
    assert!(window.add(second(2, |_| {})).is_empty());
}

#[test]
fn a_name_cannot_start_a_markdown_block() {
    for (name, item) in [
        ("- cpu", r"* \- cpu"),
        ("# cpu", r"* \# cpu"),
        ("12) cpu", r"* 12\) cpu"),
    ] {
        let incident = incident(slow, |at, batch| {
            batch.spans.clear();
            metric("shop", name, |at| (at / ONSET) as f64)(at, batch);
        });
        assert_contains(&report::markdown(&incident), item);
    }
}

#[test]
fn a_caller_is_not_blamed_with_confidence_if_its_callee_is_cut_off() {
    let parent = "missing parent";
    let callee = "spans of the callee";
    #[rustfmt::skip]
let defects: [(Edit<'_>, _); 3] = [
        (&spans(|_| true, |span| span.parent = 0), parent),
        (&|_, batch| batch.spans.retain(|span| span.id < 3 || span.trace % 5 == 0), callee),
        (&|at, batch| batch.spans.retain(|span| span.id < 3 || at < ONSET), callee),
    ];
    for (defect, limitation) in defects {
        let incident = incident(slow, defect);
        let text = report::plain(&incident);
        assert!(
            incident
                .cause
                .is_none_or(|cause| cause.confidence_level == ConfidenceLevel::Low),
            "{text}"
        );
        assert!(incident.limitations.concat().contains(limitation), "{text}");
    }
}

#[test]
fn the_clock_of_a_callee_does_not_move_traces_out_of_the_incident() {
    let lead = spans(|span| span.id >= 3, |span| span.start += 3_600 * SECOND);
    assert_cause(&incident(slow, lead), SlowStatement, "shop");
}

#[test]
fn the_name_of_a_service_cannot_end_the_string_of_a_query() {
    let add = metric("cafe\u{301} \"a\"", "process.cpu.time", |_| 1.0);
    let text = report::plain(&incident(slow, add));
    assert_contains(&text, r#"job=~"(.+/)?cafe. .a."}"#);
}

#[test]
fn known_and_fresh_series_displace_others_and_floods_are_no_losses() {
    let mut window = Window::new(WindowConfig::default());
    let cpu = "process.cpu.time";
    for (at, metric, pods) in [(0, "threads", 600), (1, cpu, 512), (200, "files", 600)] {
        let mut batch = Batch::default();
        for pod in 0..pods {
            batch.points.push(point("shop", metric, at, 1.0));
            batch.points[pod].key.instance = pod.to_string().into();
        }
        window.advance(at * SECOND);
        assert_eq!(window.add(batch).values().sum::<u64>(), pods as u64 - 512);
    }
    assert!(!explain(&window).limitations.concat().contains("a limit"));
}

#[test]
fn the_statements_of_a_server_fit_into_the_window() {
    let statement = |number: u32| {
        let mut point = point("shop", "statement_seconds", 1, 0.001);
        point.key.labels = number.to_string().into();
        point
    };
    let mut window = Window::new(WindowConfig::default());
    assert!(window.add_own((0..100).map(statement).collect()).is_empty());
}
