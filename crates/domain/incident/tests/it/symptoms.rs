//! Incidents other than plain latency, from OTLP: `web` calls `api`, which runs a statement, at
//! five requests per second.

use serde_json::{Value, json};
use stanchion_incident::CauseKind::*;
use stanchion_incident::ingest::otlp::read_json;
use stanchion_incident::*;
use stanchion_kernel::Entropy;
use stanchion_testkit::assert_contains;

use crate::detection::Arrivals;
use crate::files::{explain_recording, recording};
use crate::shop::assert_cause;

const ONSET: f64 = 60.0;
const SECONDS: i64 = 110;
pub(crate) const SERVER: i64 = 2;
pub(crate) const CLIENT: i64 = 3;
const PRODUCER: i64 = 4;
const CONSUMER: i64 = 5;
const TIMEOUT: &str = "canceling statement due to statement timeout";

/// The telemetry of one request. Times are in milliseconds.
pub(crate) struct Trace {
    id: u128,
    /// Seconds since the start of the recording.
    pub(crate) at: f64,
    /// Self time of `web`, gap, self time of `api`, and statement.
    pub(crate) times: [f64; 4],
    pub(crate) spans: Vec<(&'static str, Value)>,
    pub(crate) logs: Vec<(&'static str, String)>,
}

pub(crate) fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

impl Trace {
    pub(crate) fn is_faulty(&self) -> bool {
        self.at >= ONSET
    }

    fn nanos(&self, offset: f64) -> u64 {
        1_700_000_000_000_000_000 + (self.at * 1e9 + offset * 1e6) as u64
    }

    pub(crate) fn span(
        &mut self,
        service: &'static str,
        (name, kind): (&str, i64),
        parent: usize,
        (start, took): (f64, f64),
    ) -> &mut Value {
        let span = json!({
            "traceId": format!("{:032x}", self.id), "spanId": format!("{:016x}", self.spans.len() + 1),
            "parentSpanId": format!("{parent:016x}"), "name": name, "kind": kind, "attributes": [],
            "startTimeUnixNano": self.nanos(start), "endTimeUnixNano": self.nanos(start + took),
        });
        self.spans.push((service, span));
        &mut self.spans.last_mut().expect("the new span").1
    }

    /// Adds the four spans of the request, from the outermost to the statement.
    pub(crate) fn request(&mut self) {
        let [web, gap, api, sql] = self.times;
        self.span(
            "web",
            ("GET /page", SERVER),
            0,
            (0.0, web + gap + api + sql),
        );
        self.span("web", ("GET", CLIENT), 1, (web / 2.0, gap + api + sql));
        self.span(
            "api",
            ("GET /items", SERVER),
            2,
            ((web + gap) / 2.0, api + sql),
        );
        let statement = self.span("api", ("SELECT", CLIENT), 3, ((web + gap + api) / 2.0, sql));
        statement["attributes"] = json!([
            attribute("db.system", "postgresql"),
            attribute("db.statement", "SELECT a FROM b")
        ]);
    }

    pub(crate) fn fail(&mut self, index: usize, message: &str) {
        self.spans[index].1["status"] = json!({"code": 2, "message": message});
    }

    /// Adds a message, and its processing after `lag`. The consumer refers to the publisher as its
    /// parent, or through a link.
    fn message(&mut self, lag: Option<f64>, has_link: bool) {
        let queue = json!([attribute("messaging.destination.name", "orders")]);
        self.span("api", ("orders publish", PRODUCER), 3, (4.0, 1.0))["attributes"] = queue.clone();
        let Some(lag) = lag.filter(|lag| self.at + lag / 1e3 < SECONDS as f64) else {
            return;
        };
        let publisher = self.spans.len();
        let other = format!("{:032x}", !self.id);
        let link = json!([{"traceId": format!("{:032x}", self.id), "spanId": format!("{publisher:016x}")}]);
        let consumer = self.span(
            "worker",
            ("orders process", CONSUMER),
            publisher,
            (5.0 + lag, 20.0),
        );
        consumer["attributes"] = queue;
        if has_link {
            consumer["traceId"] = other.into();
            consumer["parentSpanId"] = "".into();
            consumer["links"] = link;
        }
    }
}

fn telemetry(build: impl Fn(&mut Trace)) -> Batch {
    let entropy = Entropy::seeded(3);
    let mut text = String::new();
    for number in 0..5 * SECONDS {
        let noisy = |usual: f64| usual * (0.8 + entropy.below(400) as f64 / 1e3);
        let mut trace = Trace {
            id: u128::from_le_bytes(entropy.bytes()),
            at: number as f64 / 5.0,
            times: [3.0, 2.0, 5.0, 8.0].map(noisy),
            spans: Vec::new(),
            logs: Vec::new(),
        };
        build(&mut trace);
        let resource = |service| json!({"attributes": [attribute("service.name", service)]});
        let spans = trace.spans.iter().map(|(service, span)| json!({"resource": resource(service), "scopeSpans": [{"spans": [span]}]}));
        let logs = trace.logs.iter().map(|(service, text)| {
            let line = json!({"timeUnixNano": trace.nanos(1.0), "severityNumber": 17, "traceId": format!("{:032x}", trace.id), "body": {"stringValue": text}});
            json!({"resource": resource(service), "scopeLogs": [{"logRecords": [line]}]})
        });
        let up = json!({"name": "up", "gauge": {"dataPoints": [{"timeUnixNano": trace.nanos(0.0), "asDouble": 1}]}});
        let metrics = [json!({"resource": resource("web"), "scopeMetrics": [{"metrics": [up]}]})];
        text += &json!({"resourceSpans": spans.collect::<Vec<_>>(), "resourceLogs": logs.collect::<Vec<_>>(), "resourceMetrics": metrics}).to_string();
    }
    let mut batch = Batch::default();
    assert!(read_json(text.as_bytes(), &mut batch).unwrap());
    batch
}

/// Returns the finding for the file, and the incidents of a server that receives each span a second
/// after its end.
fn investigate_both(batch: &Batch) -> (Incident, Vec<Incident>) {
    let mut arrivals = Arrivals::default();
    for span in &batch.spans {
        // The publisher's spans can arrive after those of its consumer.
        let delay = if &*span.operation.service == "api" {
            3
        } else {
            1
        };
        arrivals.add((span.start + span.duration) / SECOND + delay, span.clone());
    }
    let live = arrivals.replay(&[]).0.incidents().cloned().collect();
    (explain_recording(&recording(batch.clone()).unwrap()), live)
}

/// Checks that the file and the one incident of a server have the same cause.
#[track_caller]
pub(crate) fn assert_found(build: impl Fn(&mut Trace), kind: CauseKind, service: &str) -> Incident {
    let (file, live) = investigate_both(&telemetry(build));
    assert_cause(&file, kind, service);
    assert_eq!(
        live.len(),
        1,
        "{:?}",
        live.iter()
            .map(|incident| &incident.title)
            .collect::<Vec<_>>()
    );
    assert_cause(&live[0], kind, service);
    file
}

#[track_caller]
fn assert_healthy(build: impl Fn(&mut Trace)) -> Incident {
    let batch = telemetry(build);
    let (file, live) = investigate_both(&batch);
    assert_eq!((&file.cause, &live[..]), (&None, &[][..]));
    let mut recording = recording(batch).unwrap();
    for second in (20..SECONDS - 2).step_by(8) {
        recording.onset = Some(recording.period.start + second * SECOND);
        assert_eq!(
            explain_recording(&recording).cause,
            None,
            "onset at {second} s"
        );
    }
    file
}

#[test]
fn a_database_that_times_out_is_failing_and_not_slow() {
    let build = |trace: &mut Trace| {
        if !trace.is_faulty() {
            return trace.request();
        }
        trace.times[3] = 3_000.0;
        trace.request();
        (0..3).for_each(|index| trace.fail(index, ""));
        trace.fail(3, &format!("{TIMEOUT} on postgres://shop:hunter2@db/shop"));
        trace.logs.push((
            "api",
            format!("order {} failed for ann@example.com", trace.id % 1_000),
        ));
    };
    let incident = assert_found(build, Errors, "api");
    let text = report::plain(&incident);
    let top = text.lines().take(3).collect::<Vec<_>>().join("\n");
    assert_contains(
        &top,
        "Cause: Errors in api: SELECT a FROM b (medium confidence)",
    );
    assert_contains(
        &top,
        &format!("Most common new error: {TIMEOUT} on postgres://db/shop"),
    );
    for absent in ["EXPLAIN", "hunter2", "ann@"] {
        assert!(!json!(incident).to_string().contains(absent), "{text}");
    }
    assert!(
        !report::verdict(&incident).contains(TIMEOUT),
        "events have no messages"
    );
    let exemplar = incident.exemplar.unwrap();
    assert_eq!(exemplar.kind, ExemplarKind::Failed);
    assert_contains(exemplar.spans[3].error.as_ref().unwrap(), TIMEOUT);
    let order = u128::from_str_radix(&exemplar.trace_id, 16).unwrap() % 1_000;
    assert_eq!(exemplar.logs, [format!("api: order {order} failed for …")]);
}

#[test]
fn the_most_common_new_message_comes_before_a_more_common_old_one() {
    let build = |trace: &mut Trace| {
        trace.request();
        let message = match (trace.at * 5.0).round() as i64 % 5 {
            0 | 1 => "the usual trouble".to_owned(),
            2 if trace.is_faulty() => format!("no price for item {}", trace.id % 1_000),
            _ => return,
        };
        let exception = [
            attribute("exception.type", "ShopError"),
            attribute("exception.message", &message),
        ];
        trace.spans[2].1["events"] = json!([{"name": "exception", "attributes": exception}]);
        (0..3).for_each(|index| trace.fail(index, ""));
    };
    let mut recording = recording(telemetry(build)).unwrap();
    recording.onset = Some(recording.period.start + 60 * SECOND);
    let incident = explain_recording(&recording);
    let [new, old] = &incident.failures[..] else {
        panic!("{:?}", incident.failures);
    };
    assert!(new.is_new && new.message.starts_with("ShopError: no price for item"));
    assert_eq!(
        (new.before, new.after, old.is_new, old.after),
        (0, 50, false, 100)
    );
}

#[test]
fn short_spikes_have_no_cause() {
    for (spikes, title) in [
        (&[60.0][..], "A short spike that is over"),
        (&[40.0, 90.0], "2 short spikes"),
        (&[106.0], "too short to tell"),
    ] {
        let incident = assert_healthy(|trace| {
            if spikes
                .iter()
                .any(|start| (*start..start + 4.0).contains(&trace.at))
            {
                trace.times[3] += 500.0;
            }
            trace.request();
        });
        assert_contains(&incident.title, title);
    }
}

#[test]
fn the_wait_of_a_message_is_a_symptom_through_parents_and_links() {
    for has_link in [false, true] {
        let build = |trace: &mut Trace| {
            trace.request();
            trace.message(Some(10.0 + (trace.at - ONSET).max(0.0) * 1e3), has_link);
        };
        let incident = assert_found(build, QueueBacklog, "worker");
        assert_contains(
            &incident.title,
            "The wait in the queue orders in worker rose",
        );
        let exemplar = incident.exemplar.unwrap();
        let names: Vec<_> = exemplar.spans.iter().map(|span| &span.name).collect();
        assert_eq!(
            names,
            ["worker: wait in the queue orders", "worker: orders process"]
        );
    }
}

#[test]
fn a_consumer_that_stops_while_messages_are_published_has_stalled() {
    let build = |trace: &mut Trace| {
        trace.request();
        trace.message((!trace.is_faulty()).then_some(10.0), true);
    };
    assert_found(build, StalledConsumer, "worker");
}

#[test]
fn the_blocking_reads_of_an_idle_consumer_are_not_latency() {
    for is_nested in [false, true] {
        assert_healthy(|trace| {
            trace.request();
            let wait = if trace.is_faulty() { 5_000.0 } else { 150.0 };
            if !trace.is_faulty() {
                trace.message(Some(10.0), false);
            }
            let parent = if is_nested { trace.spans.len() + 1 } else { 0 };
            if is_nested {
                trace.span(
                    "worker",
                    ("next job", CONSUMER),
                    0,
                    (-wait + 6_000.0, wait + 1.0),
                );
            }
            let read = trace.span("worker", ("BRPOP", CLIENT), parent, (-wait + 6_000.0, wait));
            read["attributes"] = json!([attribute("db.system", "redis")]);
        });
    }
}

#[test]
fn a_statement_is_no_proven_cause_if_everything_is_slower() {
    let build = |trace: &mut Trace| {
        if trace.is_faulty() {
            trace.times = trace.times.map(|time| 5.0 * time);
        }
        trace.request();
    };
    let incident = assert_found(build, SlowStatement, "api");
    assert_eq!(incident.causes[0].confidence_level, ConfidenceLevel::Medium);
}

#[test]
fn a_rise_of_4xx_responses_is_an_incident() {
    let build = |trace: &mut Trace| {
        trace.request();
        // The caller passes the status on, and only its client span is marked as an error.
        if trace.is_faulty() {
            for (_, span) in &mut trace.spans[..3] {
                span["attributes"] = json!([attribute("http.response.status_code", "401")]);
            }
            trace.fail(1, "");
        }
    };
    let incident = assert_found(build, ClientErrors, "api");
    assert_eq!(incident.failures[0].message, "HTTP status 401");
}

#[test]
fn a_failure_behind_a_successful_response_is_an_incident() {
    let build = |trace: &mut Trace| {
        trace.request();
        if trace.is_faulty() {
            trace.fail(3, "permission denied for table b");
        }
    };
    let incident = assert_found(build, Errors, "api");
    assert_contains(&incident.title, "succeed despite an error");
}

#[test]
fn a_route_that_loses_its_traffic_is_an_incident_unless_it_was_a_batch() {
    let build = |first: f64| {
        move |trace: &mut Trace| {
            trace.request();
            if (first..ONSET).contains(&trace.at) {
                trace.span("web", ("POST /checkout", SERVER), 0, (0.0, 5.0));
            }
        }
    };
    assert_contains(
        &assert_found(build(0.0), TrafficDrop, "web").title,
        "POST /checkout",
    );
    assert_healthy(build(25.0));
}

#[test]
fn the_service_graph_of_the_collector_clears_the_caller() {
    for (client, server) in [("site", "search"), ("search", "site")] {
        let mut batch = Batch::default();
        for minute in 1..=20_u64 {
            let point = |client: &str, server: &str, mean: f64| {
                let slow = minute.saturating_sub(14) as f64;
                json!({
                    "timeUnixNano": minute * 60_000_000_000, "attributes": [attribute("client", client), attribute("server", server)],
                    "asInt": minute * 100, "count": minute * 100, "sum": 100.0 * (minute as f64 * mean + slow * 0.2),
                })
            };
            // The caller has the larger relative change.
            let points = [point("user", client, 0.01), point(client, server, 0.05)];
            let metrics = json!([
                {"name": "traces_service_graph_request_total", "sum": {"isMonotonic": true, "dataPoints": points}},
                {"name": "traces_service_graph_request_server", "histogram": {"dataPoints": points}},
            ]);
            let request = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
            read_json(request.to_string().as_bytes(), &mut batch).unwrap();
        }
        let incident = explain_recording(&recording(batch).unwrap());
        assert_eq!(incident.services[0], server);
        assert_eq!(incident.onset.as_micros(), (14 * 60 + 30) * SECOND);
    }
}

#[test]
fn four_spikes_are_flapping_but_have_no_cause() {
    let batch = telemetry(|trace| {
        if trace.at >= 40.0 && trace.at % 20.0 < 4.0 {
            trace.times[3] += 500.0;
        }
        trace.request();
    });
    assert_eq!(explain_recording(&recording(batch).unwrap()).cause, None);
}

#[test]
fn the_link_of_a_message_can_be_on_the_span_of_its_receipt() {
    let build = |trace: &mut Trace| {
        trace.request();
        trace.message(Some(if trace.is_faulty() { 9_000.0 } else { 10.0 }), true);
        if let Some((_, process)) = trace.spans.get_mut(5) {
            let mut receive = process.clone();
            receive["name"] = "orders receive".into();
            receive["spanId"] = "00000000000000ff".into();
            process["parentSpanId"] = receive["spanId"].clone();
            process["links"] = json!([]);
            trace.spans.push(("worker", receive));
        }
    };
    assert_found(build, QueueBacklog, "worker");
}

#[test]
fn a_rare_slow_call_does_not_explain_a_hanging_service() {
    let build = |trace: &mut Trace| {
        // Each 25th request still gets through `api`, and then waits for a service behind it.
        let is_rare = (trace.at * 5.0).round() % 25.0 == 0.0;
        if trace.is_faulty() {
            if is_rare {
                trace.times[3] += 300.0;
            } else {
                trace.times[1] += 2_000.0;
            }
        }
        trace.request();
        let [web, gap, api, call] = trace.times;
        trace.spans[3].1["attributes"] = json!([]);
        let times = ((web + gap + api) / 2.0, call);
        trace.span("stock", ("GET /stock", SERVER), 4, times);
        if trace.is_faulty() && !is_rare {
            trace.spans.truncate(2);
            (0..2).for_each(|index| trace.fail(index, "timeout"));
        }
    };
    assert_found(build, FailedCalls, "api");
}

#[test]
fn an_onset_that_is_given_too_late_keeps_the_fault_out_of_the_baseline() {
    let batch = telemetry(|trace| {
        trace.times[3] += if trace.is_faulty() { 500.0 } else { 0.0 };
        trace.request();
    });
    let mut recording = recording(batch).unwrap();
    recording.onset = Some(recording.period.start + 90 * SECOND);
    assert_cause(&explain_recording(&recording), SlowStatement, "api");
}

#[test]
fn a_file_from_the_middle_of_an_outage_is_not_reported_as_healthy() {
    let incident = assert_healthy(|trace| {
        trace.request();
        (0..4).for_each(|index| trace.fail(index, TIMEOUT));
    });
    assert_contains(
        &incident.title,
        "100 % of the requests to web fail throughout",
    );
}
