//! Detection by a live investigator, from generated telemetry.

use std::collections::BTreeMap;

use stanchion_incident::IncidentStatus::*;
use stanchion_incident::*;
use stanchion_testkit::assert_contains;

use crate::shop::*;

/// Second in which generated faults end.
const REPAIR: i64 = 150;

/// Exports by the second of their arrival.
#[derive(Default)]
pub(crate) struct Arrivals(BTreeMap<i64, Batch>);

impl Arrivals {
    pub(crate) fn add(&mut self, at: i64, span: Span) {
        self.0.entry(at).or_default().spans.push(span);
    }

    /// Generates ten requests per second. `arrival` gets a span with the second after its request;
    /// `None` drops the span.
    fn of_shop(
        fault: impl Fn(i64, &mut Request),
        arrival: impl Fn(i64, &mut Span) -> Option<i64>,
    ) -> Self {
        let mut arrivals = Self::default();
        for at in 0..REPAIR + 60 {
            let batch = second(at, |request| {
                if (ONSET..REPAIR).contains(&at) {
                    fault(at - ONSET, request);
                }
            });
            for mut span in batch.spans.into_iter().take(40) {
                if let Some(arrival) = arrival(at + 1, &mut span) {
                    arrivals.add(arrival, span);
                }
            }
        }
        arrivals
    }

    /// Runs an investigator. Returns it with the second in which each incident was opened.
    pub(crate) fn replay(mut self, excluded: &[&str]) -> (Investigator, Vec<i64>) {
        let mut window = Window::new(WindowConfig {
            excluded: excluded.iter().map(ToString::to_string).collect(),
            ..WindowConfig::default()
        });
        let mut investigator = investigator(InvestigatorConfig::new("web"));
        let seconds: Vec<_> = self.0.keys().copied().collect();
        let mut opened = Vec::new();
        for at in seconds[0] - 2..seconds[seconds.len() - 1] + 4 {
            window.add(self.0.remove(&at).unwrap_or_default());
            if at % 2 == 0 {
                window.advance(at * SECOND);
                investigator.tick(&window, at * SECOND, &[]);
                opened.resize(investigator.incidents().count(), at);
            }
        }
        (investigator, opened)
    }

    /// Checks that one incident opens within some seconds, and that it ends after the repair.
    #[track_caller]
    fn incident(self, within: i64) -> Incident {
        let (investigator, opened) = self.replay(&[]);
        let is_in_time = matches!(opened[..], [at] if at <= ONSET + within);
        assert!(is_in_time, "{opened:?}");
        let incident = investigator.incidents().next().unwrap().clone();
        let is_repaired = incident.updated_at.as_micros() >= REPAIR * SECOND;
        let text = report::plain(&incident);
        assert!(incident.status == Recovered && is_repaired, "{text}");
        assert_eq!(incident.onset.as_micros(), ONSET * SECOND);
        incident
    }
}

fn fail(_: i64, request: &mut Request) {
    if request.number < 2 {
        request.outcome = Outcome::Failure;
    }
}

fn slow(_: i64, request: &mut Request) {
    request.statement = 80;
}

fn is_shop(span: &Span) -> bool {
    &*span.operation.service == "shop"
}

/// Whether a second of arrival belongs to the fault.
fn is_faulty(at: i64) -> bool {
    (ONSET + 1..=REPAIR).contains(&at)
}

#[test]
fn errors_open_an_incident_and_use_the_budget_of_each_service() {
    let incident = Arrivals::of_shop(fail, |at, _| Some(at)).incident(30);
    assert_contains(&incident.title, "rose from 0 % to 20 %");
    assert_contains(&incident.charts[0].title, "Error ratio");
    let (investigator, _) = Arrivals::of_shop(fail, |at, _| Some(at + 200)).replay(&[]);
    let rates = investigator.burn_rates(410 * SECOND);
    assert_eq!([&rates[0].service, &rates[3].service], ["web", "shop"]);
    assert!((rates[3].long_rate - 180.0 / 2_100.0 / 0.001).abs() < 0.1);
}

#[test]
fn a_dead_service_opens_an_incident_also_if_its_caller_has_a_fallback() {
    for has_fallback in [false, true] {
        let dead = |at, span: &mut Span| {
            if is_faulty(at) && (span.id == 2 || !has_fallback) {
                span.outcome = Outcome::Failure;
            }
            (!is_faulty(at) || !is_shop(span)).then_some(at)
        };
        let incident = Arrivals::of_shop(|_, _| {}, dead).incident(30);
        let text = "The requests in shop fell from 10 per second to none";
        assert_contains(&report::plain(&incident), text);
        assert_eq!(incident.title.contains("despite an error"), has_fallback);
    }
}

#[test]
fn flapping_latency_is_one_incident_that_outlasts_its_pauses() {
    let flap = |at, request: &mut Request| {
        request.statement = if at % 40 < 6 { 200 } else { 3 };
    };
    Arrivals::of_shop(flap, |at, _| Some(at)).incident(96);
}

#[test]
fn late_spans_add_only_their_delay() {
    type Arrival = fn(i64, &mut Span) -> Option<i64>;
    let cases: [(i64, Arrival); 6] = [
        (12, |at, _| Some(at + 12)),
        (300, |at, _| Some(at + 300)),
        (0, |at, span| Some(at + 90 * i64::from(is_shop(span)))),
        (120, |at, _| Some(at + 120 - (at + 70) % 120)),
        (90, |at, _| Some(if is_faulty(at) { REPAIR } else { at })),
        // One instance dies before the onset.
        (0, |at, span| {
            span.tags
                .push((Tag::Instance, (span.trace % 2).to_string().into()));
            (at < 40 || span.trace % 2 == 0).then_some(at)
        }),
    ];
    for (delay, arrival) in cases {
        for fault in [fail, slow] {
            let (investigator, opened) = Arrivals::of_shop(fault, arrival).replay(&[]);
            let is_in_time = matches!(opened[..], [at] if at <= ONSET + 30 + delay);
            assert!(is_in_time, "{delay}: {opened:?}");
            let text = report::plain(investigator.incidents().next().unwrap());
            assert!(!text.contains("to none"), "late data is no silence: {text}");
        }
    }
}

#[test]
fn rejections_a_restart_and_lost_telemetry_open_no_incident() {
    let restart = |at, request: &mut Request| {
        if at < 12 {
            request.outcome = Outcome::Failure;
        }
    };
    let is_down = |at, span: &Span| is_shop(span) && is_faulty(at);
    for arrivals in [
        Arrivals::of_shop(
            |_, request| request.outcome = Outcome::Rejection,
            |at, _| Some(at),
        ),
        Arrivals::of_shop(restart, |at, request| {
            (at > ONSET + 12 || !is_down(at, request)).then_some(at)
        }),
        Arrivals::of_shop(
            |_, _| {},
            |at, request| (!is_down(at, request)).then_some(at),
        ),
    ] {
        assert_eq!(arrivals.replay(&[]).1, [0; 0]);
    }
}

#[test]
fn names_with_ids_form_one_endpoint_that_can_be_excluded() {
    let rename = |at, span: &mut Span| {
        if span.id == 3 {
            span.operation.name = format!("GET /v2/{at}/x{:032x}?page=a", span.trace).into();
        }
        Some(at)
    };
    let replay = |excluded| Arrivals::of_shop(slow, rename).replay(excluded).0;
    let investigator = replay(&["GET /page", "web:*"]);
    let title = &investigator.incidents().next().unwrap().title;
    assert_contains(title, "GET /v2/{id}/{id} in shop");
    let investigator = replay(&["GET /page", "shop:GET /v2/*"]);
    assert_eq!(investigator.incidents().count(), 0);
}
