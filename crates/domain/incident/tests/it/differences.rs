//! Faults for which no rule exists. The report must show their facts.

use serde_json::json;
use stanchion_incident::CauseKind::*;
use stanchion_incident::*;
use stanchion_testkit::{assert_contains, assert_lacks};

use crate::symptoms::{CLIENT, SERVER, Trace, assert_found, attribute};

fn number(trace: &Trace) -> i64 {
    (trace.at * 5.0).round() as i64
}

#[track_caller]
fn row<'a>(incident: &'a Incident, property: &str) -> [&'a RequestCount; 3] {
    let mut rows = incident.differences.iter();
    match rows.find(|row| row.property == property) {
        Some(row) => [&row.affected, &row.others, &row.before],
        None => panic!("no row {property}:\n{}", report::plain(incident)),
    }
}

#[track_caller]
fn medians<'a>(incident: &'a Incident, property: &str) -> [Option<&'a str>; 3] {
    row(incident, property).map(|count| count.median.as_deref())
}

/// Slows down two of five requests in `api`, and lets `describe` add attributes. Its second
/// argument says whether a request is slow.
fn partial_fault(describe: impl Fn(&mut Trace, bool)) -> Incident {
    let build = |trace: &mut Trace| {
        let is_slow = trace.is_faulty() && number(trace) % 5 < 2;
        trace.times[2] += if is_slow { 300.0 } else { 0.0 };
        trace.request();
        describe(trace, is_slow);
    };
    assert_found(build, Slowdown, "api")
}

#[test]
fn flags_sizes_and_one_of_many_values_are_shown_with_counts() {
    let incident = partial_fault(|trace, is_slow| {
        let number = number(trace);
        let (variant, size, item) = if is_slow {
            ("on", 9_000, 4_711)
        } else {
            ("off", 100, number)
        };
        trace.spans[0].1["attributes"] = json!([
            attribute("url.path", &format!("/items/{item}")),
            attribute("http.request.body.size", &(size + number % 7).to_string()),
            attribute("region", ["eu", "us"][number as usize % 2]),
        ]);
        let flag = [
            attribute("feature_flag.key", "tax"),
            attribute("feature_flag.result.variant", variant),
        ];
        trace.spans[2].1["events"] =
            json!([{"name": "feature_flag.evaluation", "attributes": flag}]);
    });
    for property in [
        "feature_flag.tax = on in api",
        "url.path = /items/4711 in web",
    ] {
        let counts = row(&incident, property).map(|count| (count.matching, count.total));
        // The last request ends after the recording.
        assert_eq!(counts, [(100, 100), (0, 149), (0, 300)]);
        assert_contains(&report::html(&incident), property);
    }
    assert_eq!(
        medians(&incident, "http.request.body.size in web"),
        [Some("9003"), Some("103"), Some("103")]
    );
    assert_lacks(&report::plain(&incident), "region");
}

#[test]
fn attributes_are_redacted_escaped_bounded_and_not_in_the_verdict() {
    let incident = partial_fault(|trace, is_slow| {
        let mut all = vec![
            attribute("a.tenant", "<b>|acme"),
            attribute("a.note", "Bearer hunter2"),
            attribute("enduser.id", "hunter2"),
            attribute("a.password", "hunter2"),
            attribute("a.contact", "hunter2@example.com"),
            attribute("a.number", "4111111111111111"),
        ];
        all.extend((0..40).map(|index| attribute(&format!("z{index}"), "x")));
        if is_slow {
            trace.spans[2].1["attributes"] = all.into();
        }
    });
    assert_eq!(row(&incident, "enduser.id = … in api")[0].matching, 100);
    assert!(incident.differences.len() <= 15);
    assert_contains(&report::markdown(&incident), r"a.tenant = \<b>\|acme");
    assert_contains(&report::html(&incident), "a.tenant = &lt;b&gt;|acme");
    assert_lacks(&report::verdict(&incident), "acme");
    for secret in ["hunter2", "4111111111111111"] {
        assert_lacks(&json!(incident).to_string(), secret);
    }
}

#[test]
fn a_person_gets_one_row_without_a_name() {
    let incident = partial_fault(|trace, is_slow| {
        let name = if is_slow { "Ann Lee" } else { "Bob Lee" };
        let keys = ["app.buyer", "app.firstName", "app.user_id", "homeAddress"];
        trace.spans[2].1["attributes"] = json!(keys.map(|key| attribute(key, name)));
    });
    let text = json!(incident).to_string();
    assert_lacks(&text, " Lee");
    assert_eq!(text.matches("app.buyer = … in api").count(), 1);
}

#[test]
fn an_attribute_needs_many_traces_to_be_a_change_at_the_onset() {
    let incident = partial_fault(|trace, _| {
        if (275..295).contains(&number(trace)) {
            trace.spans[2].1["attributes"] = json!([attribute("mode", "draining")]);
        }
        if (295..300).contains(&number(trace)) {
            for _ in 0..25 {
                let span = trace.span("backup", ("dump", CLIENT), 0, (0.0, 5.0));
                span["attributes"] = json!([attribute("run.id", "r7")]);
            }
        }
    });
    let text = incident.coincidences.join("\n");
    assert_contains(&text, "Span dump in backup");
    assert_contains(&text, "mode = draining in api");
    assert_lacks(&text, "run.id");
}

#[test]
fn lost_parallelism_belongs_to_the_caller_and_slower_parallel_calls_to_the_callee() {
    for (fault, service, property, before, after) in [
        (
            (60.0, 60.0),
            "web",
            "Parallel calls of GET /page in web",
            "6",
            "1",
        ),
        (
            (0.0, 300.0),
            "api",
            "Self time of GET /items in api, longest per request",
            "60 ms",
            "300 ms",
        ),
    ] {
        let build = |trace: &mut Trace| {
            let (step, took) = if trace.is_faulty() {
                fault
            } else {
                (0.0, 60.0)
            };
            trace.span("web", ("GET /page", SERVER), 0, (0.0, 5.0 * step + took));
            for call in 0..6 {
                let times = (f64::from(call) * step, took);
                trace.span("web", ("GET", CLIENT), 1, times);
                trace.span("api", ("GET /items", SERVER), trace.spans.len(), times);
            }
        };
        let incident = assert_found(build, Slowdown, service);
        let [affected, _, earlier] = medians(&incident, property);
        assert_eq!([earlier, affected], [Some(before), Some(after)]);
        assert_eq!(incident.causes.len(), 1);
    }
}

#[test]
fn a_timeout_belongs_to_the_caller_unless_the_callee_is_slower() {
    for (timeout, delay, kind, service) in
        [(8.0, 0.0, Errors, "web"), (100.0, 900.0, Slowdown, "api")]
    {
        let build = |trace: &mut Trace| {
            trace.times[2] += if trace.is_faulty() { delay } else { 0.0 };
            trace.request();
            let port = (8_000 + number(trace) % 2).to_string();
            trace.spans[1].1["attributes"] = json!([
                attribute("server.address", "api"),
                attribute("server.port", &port)
            ]);
            for index in 0..if trace.is_faulty() { 2 } else { 0 } {
                trace.fail(index, "aborted");
                let span = &mut trace.spans[index].1;
                let start = span["startTimeUnixNano"].as_u64().unwrap();
                span["endTimeUnixNano"] = (start + (timeout * 1e6) as u64).into();
            }
        };
        let text = report::plain(&assert_found(build, kind, service));
        assert_contains(&text, "Call GET api from web failed");
        assert_lacks(&text, "api:800");
    }
}

#[test]
fn a_job_and_a_log_line_that_begin_at_the_onset_are_listed() {
    let incident = partial_fault(|trace, _| {
        if number(trace) == 295 {
            trace.span("backup", ("dump", CLIENT), 0, (0.0, 5.0));
            trace.logs.push(("api", "settings reloaded".to_owned()));
        }
    });
    let [job, line] = &incident.coincidences[..] else {
        panic!("{:?}", incident.coincidences);
    };
    assert_contains(job, "Span dump in backup: 0 in the");
    assert_contains(line, "settings reloaded");
}

#[test]
fn a_slow_link_is_shown_although_each_of_its_ends_also_has_fast_calls() {
    let build = |trace: &mut Trace| {
        let [from, to] = [1, 2].map(|step| ["a", "b"][(number(trace) / step % 2) as usize]);
        if trace.is_faulty() && from != to {
            trace.times[1] += 300.0;
        }
        trace.request();
        trace.spans[0].1["attributes"] = json!([attribute("service.instance.id", from)]);
        trace.spans[1].1["attributes"] = json!([
            attribute("peer.service", "api"),
            attribute("server.address", to)
        ]);
    };
    let incident = assert_found(build, Slowdown, "api");
    assert_eq!(row(&incident, "Call from a to b")[1].matching, 0);
}
