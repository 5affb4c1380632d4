use proptest::prelude::*;
use stanchion_incident::*;

use crate::shop::*;

fn slow(request: &mut Request) {
    request.statement = 80;
}

#[test]
fn defects_lower_the_confidence_and_keep_the_cause() {
    let clean = assert_cause(
        &explain(&window(slow, |_, _| {})),
        CauseKind::SlowStatement,
        "shop",
    );
    let defects: [fn(i64, &mut Batch); 4] = [
        |_, batch| {
            batch
                .spans
                .iter_mut()
                .filter(|span| span.id >= 3)
                .for_each(|span| span.start -= 3 * SECOND);
        },
        |_, batch| {
            batch
                .spans
                .retain(|span| span.id != 3 || span.trace % 5 != 0);
        },
        |_, batch| (batch.points, batch.logs) = (Vec::new(), Vec::new()),
        |_, batch| {
            batch
                .spans
                .iter_mut()
                .filter(|span| span.trace % 4 == 0)
                .for_each(|span| span.duration = -1);
        },
    ];
    for defect in defects {
        let incident = explain(&window(slow, defect));
        assert!(assert_cause(&incident, CauseKind::SlowStatement, "shop") < clean - 0.05);
        assert!(!incident.limitations.is_empty());
    }
}

#[test]
fn duplicates_and_the_order_of_spans_change_nothing() {
    let repeat = |_, batch: &mut Batch| {
        batch.spans.extend_from_within(..);
        batch.spans.reverse();
    };
    assert_eq!(
        explain(&window(slow, repeat)),
        explain(&window(slow, |_, _| {}))
    );
}

#[test]
fn a_service_can_call_itself() {
    let recurse = |_, batch: &mut Batch| {
        for span in batch.spans.iter_mut().filter(|span| span.id >= 3) {
            span.operation = operation("web", if span.id == 3 { "GET /page" } else { "find" });
        }
    };
    assert_cause(
        &explain(&window(slow, recurse)),
        CauseKind::SlowStatement,
        "web",
    );
}

#[test]
fn wrong_times_and_endless_names_are_counted_and_do_not_displace_the_own_process() {
    let mut window = Window::new(WindowConfig::default());
    window.advance(10_000 * SECOND);
    for at in [1, 20_000] {
        assert_eq!(window.add(second(at, |_| {}))[&Defect::WrongTime], 241);
    }
    let spans = (1..=2_000).map(|n| {
        Span::request(
            n,
            operation(&format!("s{}", n % 9), &format!("/{n}")),
            10_000 * SECOND,
            1,
        )
    });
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
fn sampling_keeps_the_memory_limit_the_counts_and_rare_slow_requests() {
    let mut window = Window::new(WindowConfig {
        max_bytes: 1 << 20,
        ..WindowConfig::default()
    });
    for at in 0..END {
        assert!(
            window
                .add(second(
                    at,
                    |request| request.statement = if at >= ONSET && request.number < 2 {
                        500
                    } else {
                        3
                    }
                ))
                .is_empty()
        );
        assert!(window.trace_bytes() <= 1 << 19);
    }
    let incident = explain(&window);
    assert_cause(&incident, CauseKind::SlowStatement, "shop");
    assert_eq!(
        (incident.impact.requests, incident.impact.bad_requests),
        (1_200, 60)
    );
}

#[test]
fn a_window_that_cannot_sample_is_full_until_traces_expire() {
    let mut window = Window::new(WindowConfig {
        max_bytes: 1 << 20,
        ..WindowConfig::default()
    });
    let spans = (1..9_000).map(|n| Span {
        kind: SpanKind::Internal,
        ..Span::request(n, operation("s", &n.to_string()), 0, 1)
    });
    window.add(Batch {
        spans: spans.collect(),
        ..Batch::default()
    });
    assert!(window.is_full() && window.trace_bytes() < 530_000);
    window.advance(2_000 * SECOND);
    assert!(!window.is_full());
}

#[test]
fn reports_escape_the_strings_of_telemetry() {
    let hostile = operation("shop", "<script>\n\u{1b}[a](b)");
    let incident = explain(&window(slow, |_, batch| {
        batch
            .spans
            .iter_mut()
            .filter(|span| span.id == 4)
            .for_each(|span| span.operation = hostile.clone());
    }));
    let (html, markdown) = (report::html(&incident), report::markdown(&incident));
    assert!(
        html.contains("&lt;script&gt;") && !html.contains("<script") && html.contains("<polyline")
    );
    assert!(
        markdown.contains(r"shop: \<script>  \[a\](b)"),
        "{markdown}"
    );
}

proptest! {
    #[test]
    fn any_telemetry_gives_an_incident_that_can_be_stored(
        spans in prop::collection::vec((0..4_u128, 0..5_u64, 0..5_u64, prop_oneof![0..END * SECOND, any::<i64>()], prop_oneof![0..SECOND, any::<i64>()]), 0..40),
        values in prop::collection::vec(prop::num::f64::ANY, 90),
    ) {
        let span = |(trace, id, parent, start, took)| Span { id, parent, ..Span::request(trace, operation("web", "GET /page"), start, took) };
        let points = (0..).zip(values).map(|(at, value)| point("web", "cpu", at, value)).collect();
        let mut window = Window::new(WindowConfig::default());
        window.add(Batch { spans: spans.into_iter().map(span).collect(), points, logs: Vec::new() });
        let incident: Incident = serde_json::from_str(&serde_json::to_string(&explain(&window))?)?;
        prop_assert!(!report::html(&incident).contains("NaN"));
    }
}

#[test]
fn one_service_cannot_use_all_series_and_log_templates() {
    let (mut window, mut flood) = (Window::new(WindowConfig::default()), second(1, |_| {}));
    let (line, words) = (
        flood.logs[0].clone(),
        ('a'..='z').flat_map(|one| ('a'..='z').map(move |other| format!("{one}{other}"))),
    );
    flood.logs = words
        .map(|word| LogLine {
            service: "noisy".into(),
            text: word.into(),
            ..line.clone()
        })
        .collect();
    flood.points = (0..2_000)
        .map(|n| point("noisy", &format!("m{n}"), 1, 1.0))
        .collect();
    assert!(!window.add(flood).is_empty());
    assert!(window.add(second(2, |_| {})).is_empty());
}

#[test]
fn a_name_cannot_start_a_markdown_block() {
    for (metric, item) in [
        ("- cpu", r"* \- cpu"),
        ("# cpu", r"* \# cpu"),
        ("12) cpu", r"* 12\) cpu"),
    ] {
        let add = |at, batch: &mut Batch| batch.points.push(point("<img>", metric, at, 1.0));
        let markdown = report::markdown(&explain(&window(slow, add)));
        assert!(markdown.contains(item), "{markdown}");
    }
}

#[test]
fn a_caller_is_not_blamed_with_confidence_if_its_callee_is_cut_off() {
    type Edit = fn(i64, &mut Batch);
    let defects: [(Edit, _); 3] = [
        (
            |_, batch| batch.spans.iter_mut().for_each(|span| span.parent = 0),
            "missing parent",
        ),
        (
            |_, batch| {
                batch
                    .spans
                    .retain(|span| span.id < 3 || span.trace % 5 == 0);
            },
            "spans of the callee",
        ),
        (
            |at, batch| batch.spans.retain(|span| span.id < 3 || at < ONSET),
            "spans of the callee",
        ),
    ];
    for (defect, limitation) in defects {
        let incident = explain(&window(slow, defect));
        let text = report::plain(&incident);
        assert!(
            incident.cause.is_none_or(|cause| cause.confidence < 0.7),
            "{text}"
        );
        assert!(incident.limitations.concat().contains(limitation), "{text}");
    }
}

#[test]
fn the_clock_of_a_callee_does_not_move_traces_out_of_the_incident() {
    let lead = |_, batch: &mut Batch| {
        for span in batch.spans.iter_mut().filter(|span| span.id >= 3) {
            span.start += 3_600 * SECOND;
        }
    };
    assert_cause(
        &explain(&window(slow, lead)),
        CauseKind::SlowStatement,
        "shop",
    );
}

#[test]
fn queries_keep_combining_marks_and_escape_quotes() {
    let add = |at, batch: &mut Batch| {
        batch
            .points
            .push(point("cafe\u{301} \"a\"", "cpu", at, 1.0));
    };
    let text = report::plain(&explain(&window(slow, add)));
    assert!(text.contains("job=\"cafe\u{301} \\\"a\\\"\"}"), "{text}");
}
