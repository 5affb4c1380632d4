//! Simulated telemetry: `web` calls `shop`, which runs a statement.

use stanchion_incident::*;
use stanchion_kernel::{Clock, Entropy, Ids};

/// Second in which faults start, and second in which they are investigated.
pub(crate) const ONSET: i64 = 60;
pub(crate) const END: i64 = 90;

/// Behavior of a request. Times are in milliseconds.
#[derive(Clone)]
pub(crate) struct Request {
    /// Number within its second, below 40.
    pub(crate) number: i64,
    pub(crate) network: i64,
    /// Wait for admission.
    pub(crate) queue: i64,
    pub(crate) code: i64,
    pub(crate) statement: i64,
    pub(crate) statements: i64,
    pub(crate) outcome: Outcome,
    pub(crate) weight: f32,
    pub(crate) tags: Vec<(Tag, Name)>,
    pub(crate) lines: Vec<&'static str>,
}

pub(crate) fn healthy(_: &mut Request) {}

pub(crate) fn slow(request: &mut Request) {
    request.statement = 80;
}

pub(crate) fn point(service: &str, metric: &str, second: i64, value: f64) -> Point {
    let key = SeriesKey {
        service: service.into(),
        metric: metric.into(),
        ..SeriesKey::default()
    };
    Point {
        key,
        at: second * SECOND,
        value: Value::Gauge(value),
    }
}

/// Returns the telemetry of one second.
pub(crate) fn second(second: i64, change: impl Fn(&mut Request)) -> Batch {
    let entropy = Entropy::seeded(second as u64);
    let mut batch = Batch::default();
    batch.points.push(point("shop", "threads", second, 8.0));
    for number in 0..40 {
        let mut request = Request {
            number,
            network: 1,
            queue: 0,
            code: 1,
            statement: 3,
            statements: 1,
            outcome: Outcome::Success,
            weight: 1.0,
            tags: Vec::new(),
            lines: vec!["checking the cart", "order was stored"],
        };
        change(&mut request);
        let start = second * SECOND + number * 25_000;
        add(&request, start, &entropy, &mut batch);
    }
    batch
}

fn add(request: &Request, start: Micros, entropy: &Entropy, batch: &mut Batch) {
    let noisy = |milliseconds: i64| milliseconds * (700 + entropy.below(600) as i64);
    let trace = u128::from_le_bytes(entropy.bytes());
    let statement = noisy(request.statement);
    let queue = request.queue * 1_000;
    let server = queue + noisy(request.code) + request.statements * statement;
    let gap = noisy(request.network);
    let mut span = |id: u64, service, name, kind, offset, took| {
        batch.spans.push(Span {
            id,
            parent: (id - 1).min(3),
            kind,
            outcome: request.outcome,
            weight: request.weight,
            tags: request.tags.iter().filter(|_| id == 3).cloned().collect(),
            ..Span::request(trace, Operation::new(service, name), start + offset, took)
        });
    };
    span(
        1,
        "web",
        "GET /page",
        SpanKind::Request,
        0,
        server + gap + 500,
    );
    span(2, "web", "GET", SpanKind::Dependency, 0, server + gap);
    span(3, "shop", "GET /orders", SpanKind::Request, gap / 2, server);
    if queue > 0 {
        span(
            1_000,
            "shop",
            "admission",
            SpanKind::QueueWait,
            gap / 2,
            queue,
        );
    }
    for (id, n) in (4..).zip(0..request.statements) {
        let offset = gap / 2 + queue + n * statement;
        span(id, "shop", "find", SpanKind::Statement, offset, statement);
    }
    let line = |(text, at): (&&str, _)| LogLine {
        service: "shop".into(),
        at,
        trace,
        span: 3,
        is_error: false,
        text: (*text).into(),
        weight: 1.0,
    };
    batch
        .logs
        .extend(request.lines.iter().zip(start..).map(line));
}

/// Lists the telemetry of each second, with a fault from [`ONSET`].
pub(crate) fn batches(fault: impl Fn(&mut Request)) -> impl Iterator<Item = Batch> {
    (0..END).map(move |at| {
        if at < ONSET {
            second(at, |_| {})
        } else {
            second(at, &fault)
        }
    })
}

/// Returns a window with [`batches`]. `edit` changes the batch of each second.
pub(crate) fn window(fault: impl Fn(&mut Request), edit: impl Fn(i64, &mut Batch)) -> Window {
    let mut window = Window::new(WindowConfig::default());
    for (at, mut batch) in (0..).zip(batches(fault)) {
        edit(at, &mut batch);
        window.add(batch);
    }
    window
}

/// Investigates a [`window`].
pub(crate) fn incident(fault: impl Fn(&mut Request), edit: impl Fn(i64, &mut Batch)) -> Incident {
    explain(&window(fault, edit))
}

/// Returns an edit that adds a metric with a value for each second.
pub(crate) fn metric(
    service: &str,
    name: &str,
    value: impl Fn(i64) -> f64,
) -> impl Fn(i64, &mut Batch) {
    move |at, batch| batch.points.push(point(service, name, at, value(at)))
}

/// Returns an edit that changes the matching spans.
pub(crate) fn spans(
    matches: impl Fn(&Span) -> bool,
    change: impl Fn(&mut Span),
) -> impl Fn(i64, &mut Batch) {
    move |_, batch| {
        let matching = batch.spans.iter_mut().filter(|span| matches(span));
        matching.for_each(&change);
    }
}

pub(crate) fn explain(window: &Window) -> Incident {
    explain_endpoint(window, "GET /page")
}

pub(crate) fn explain_endpoint(window: &Window, route: &str) -> Incident {
    let question = Question {
        endpoint: Some(Operation::new("web", route)),
        baseline: 0..ONSET * SECOND,
        incident: ONSET * SECOND..END * SECOND,
        is_searched: false,
    };
    investigate(window, &question, Slo::default())
}

pub(crate) fn investigator(config: InvestigatorConfig) -> Investigator {
    Investigator::new(config, Ids::new(Clock::system(), Entropy::seeded(1)))
}

#[track_caller]
pub(crate) fn assert_cause(incident: &Incident, kind: CauseKind, service: &str) {
    match &incident.cause {
        Some(cause) if cause.kind == kind && cause.service == service => {}
        _ => panic!(
            "expected {kind:?} in {service}:\n{}",
            report::plain(incident)
        ),
    }
}
