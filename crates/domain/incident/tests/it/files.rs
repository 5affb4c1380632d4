use serde_json::json;
use stanchion_incident::ingest::files::{Recording, Sources};
use stanchion_incident::*;
use stanchion_testkit::{TempDir, assert_contains};

use crate::shop::*;

fn explain_files(files: &[(&str, &str)], onset: Option<i64>) -> Result<Incident, FileError> {
    let directory = TempDir::new().unwrap();
    for (name, text) in files {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let sources = Sources {
        paths: vec![directory.path().into()],
        baseline: Vec::new(),
        onset: onset.map(|at| at * SECOND),
    };
    Ok(explain_recording(&Recording::load(&sources, Vec::new())?))
}

pub(crate) fn recording(batch: Batch) -> Result<Recording, InvalidRecording> {
    Recording::new(batch, Batch::default(), None)
}

pub(crate) fn explain_recording(recording: &Recording) -> Incident {
    recording
        .investigate(Detector::default(), Slo::default())
        .unwrap()
}

#[test]
fn a_resource_in_a_table_outweighs_the_latency_of_its_callers() {
    let table = |start: i64, factor: i64| {
        let rows = (start..start + 300).map(|at| {
            let latency = (20 + at % 3) * factor * factor;
            let cpu = (5 + at % 2) * factor;
            format!("{at},{latency},{cpu},NaN,\n")
        });
        let header = "time,front-end_lat_90,carts-db_cpu,carts_mem,user_err";
        format!("{header}\n{}", rows.collect::<String>())
    };
    // The normal period can be later than the fault, and the onset can be late.
    for (normal, onset) in [(700, None), (5_000, None), (700, Some(1_060))] {
        let normal = table(normal, 1);
        let anomalous = table(1_000, 12);
        let files = [("normal.csv", &*normal), ("anomalous.csv", &anomalous)];
        let incident = explain_files(&files, onset).unwrap();
        assert_eq!(incident.services, ["carts", "front-end"]);
    }
}

#[test]
fn the_onset_in_otlp_lines_is_detected() {
    let line = |span: Span| {
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": *span.operation.service}}]});
        let span = json!({
            "traceId": format!("{:032x}", span.trace), "spanId": format!("{:016x}", span.id), "parentSpanId": format!("{:016x}", span.parent),
            "name": *span.operation.name, "kind": 3 - span.id % 2,
            "startTimeUnixNano": span.start * 1_000, "endTimeUnixNano": (span.start + span.duration) * 1_000,
        });
        json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]})
            .to_string()
            + "\n"
    };
    let text: String = batches(|request| request.code = 90)
        .flat_map(|batch| batch.spans)
        .map(line)
        .collect();
    let incident = explain_files(&[("traces.jsonl", &text)], None).unwrap();
    assert_cause(&incident, CauseKind::Slowdown, "shop");
    assert_eq!(incident.onset.as_micros(), ONSET * SECOND);

    // A byte order mark and an unfinished last request change nothing.
    let unfinished = format!("\u{feff}{text}{}", &text[..50]);
    let again = explain_files(&[("traces.jsonl", &unfinished)], None).unwrap();
    assert_eq!(again, incident);
}

#[test]
fn too_little_data_is_not_reported_as_healthy() {
    // Each second has 160 spans in 40 traces.
    for (seconds, spans, is_enough) in [(1, 4, false), (1, 160, false), (60, 4, true)] {
        let all = (1..=seconds).flat_map(|at| second(at, healthy).spans.into_iter().take(spans));
        let result = recording(all.collect())
            .unwrap()
            .investigate(Detector::default(), Slo::default());
        let expected = is_enough.then_some(None).ok_or(InvalidRecording::TooLittle);
        assert_eq!(result.map(|incident| incident.cause), expected);
    }
}

#[test]
fn a_small_step_before_the_fault_does_not_become_its_onset() {
    let points = (1..=100).flat_map(|at| {
        let fault = match at {
            ..=40 => 1.0,
            41..=60 => 1.0 + 0.05 * (at % 4) as f64,
            _ => 90.0,
        };
        let step = if at > 40 { 1.5 } else { 1.0 };
        [
            point("shop", "latency", at, fault),
            point("other", "latency", at, step),
        ]
    });
    let incident = explain_recording(&recording(points.collect()).unwrap());
    assert_eq!(incident.onset.as_micros() / SECOND, 60);
}

#[test]
fn an_onset_is_not_before_the_change_of_its_cause() {
    // The disk is slow for a moment, so the latency alone suggests an onset at second 53. The flood
    // begins at second 68, but no onset is placed in the last 20 seconds of a recording. Second 63
    // is therefore as close to the flood as the onset can get.
    let slow = [39.0, 61.0, 54.0, 30.0, 68.0, 78.0, 81.0, 72.0];
    let latencies = [31.0; 10].into_iter().chain(slow);
    let points = (0..).step_by(5).zip(latencies).flat_map(|(at, latency)| {
        let requests = if at < 70 { 5.0 } else { 2_100.0 };
        [
            point("shop", "latency", 1 + at, latency),
            point("shop", "requests_per_second", 1 + at, requests),
        ]
    });
    let incident = explain_recording(&recording(points.collect()).unwrap());
    assert_cause(&incident, CauseKind::TrafficSurge, "shop");
    assert_eq!(incident.onset.as_micros() / SECOND, 63);
}

#[test]
fn the_search_for_an_onset_does_not_select_a_short_spike_at_the_end() {
    for (seconds, has_cause) in [(4, false), (25, true)] {
        let latency = |at| {
            point(
                "shop",
                "latency",
                at,
                if at > 60 - seconds { 90.0 } else { 1.0 },
            )
        };
        let incident = explain_recording(&recording((1..=60).map(latency).collect()).unwrap());
        assert_eq!(incident.cause.is_some(), has_cause, "{seconds} s");
    }
}

#[test]
fn traces_of_jaeger_and_tempo_equal_those_of_otlp() {
    let read = |document: &serde_json::Value| {
        let mut batch = Batch::default();
        assert!(ingest::otlp::read_json(document.to_string().as_bytes(), &mut batch).unwrap());
        batch.spans
    };
    let resources = |scopes: &str, [trace, id, parent]: [&str; 3]| {
        let attribute = |key, value| json!({"key": key, "value": {"stringValue": value}});
        let span = json!({
            "traceId": trace, "spanId": id, "parentSpanId": parent, "name": "GET /", "kind": "SPAN_KIND_SERVER",
            "startTimeUnixNano": "5000", "endTimeUnixNano": "8000", "status": {"code": "STATUS_CODE_ERROR"},
            "attributes": [attribute("client.address", "10.0.0.1")],
        });
        json!([{"resource": {"attributes": [attribute("service.name", "web"), attribute("host.name", "a")]}, scopes: [{"spans": [span]}]}])
    };
    let hexadecimal = [
        "00000000000000000000000000000abc",
        "0000000000001234",
        "00000000000000ff",
    ];
    let expected = read(&json!({"resourceSpans": resources("scopeSpans", hexadecimal)}));
    assert_eq!((expected[0].trace, expected[0].parent), (0xabc, 0xff));
    let base64 = ["AAAAAAAAAAAAAAAAAAAKvA==", "AAAAAAAAEjQ=", "AAAAAAAAAP8="];
    let tag = |key, value| json!({"key": key, "type": "string", "value": value});
    let jaeger = json!({"processes": {"p1": {"serviceName": "web", "tags": [tag("host.name", "a")]}}, "spans": [{
        "traceID": "abc", "spanID": "1234", "processID": "p1", "operationName": "GET /", "startTime": 5, "duration": 3, "warnings": null,
        "references": [{"refType": "FOLLOWS_FROM", "traceID": "abc", "spanID": "1"}, {"refType": "CHILD_OF", "traceID": "abc", "spanID": "ff"}],
        "tags": [tag("span.kind", "server"), tag("client.address", "10.0.0.1"), {"key": "error", "type": "bool", "value": true}],
    }]});
    for document in [
        json!({"batches": resources("instrumentationLibrarySpans", base64)}),
        json!({"trace": {"resourceSpans": resources("scopeSpans", base64)}, "metrics": {}}),
        json!({"data": [jaeger], "total": 0, "errors": null}),
        jaeger,
    ] {
        assert_eq!(read(&document), expected, "{document}");
    }
}

#[test]
fn errors_name_the_file_and_the_reason() {
    let valid = "time,a_cpu\n1,1\n";
    #[rustfmt::skip]
    let cases = [
        ("a.json", "{\"resourceSpans\": [", None, "a.json: it is truncated"),
        ("a.jsonl", "{\"resourceSp\n{}\n", None, "a.jsonl: a line is truncated"),
        ("a.csv", "time,a_cpu\nnoon,1\n", None, "line 2: the time"),
        ("a.csv", "a_cpu, time\n1, noon\n", None, "line 2: the time"),
        ("anomalous.csv", valid, None, "normal.csv: No such file"),
        ("case/anomalous.csv", "", None, "pass the directory of a single case"),
        ("anomalous.csv", "time;a_cpu\n1;1\n", None, "anomalous.csv: unknown format"),
        ("a.json.gz", "", None, "a.json.gz: unknown format"),
        ("a.json", r#"{"traces": [{"traceID": "1"}]}"#, None, "a.json: unknown format"),
        ("a.json", r#"{"data": {"result": []}}"#, None, "a.json: unknown format"),
        ("a.json", r#"[{"traceId": "1"}]"#, None, "a.json: unknown format"),
        ("a.json", r#"{"data": []}"#, None, "no telemetry"),
        ("a.csv", valid, Some(9), "before and after the onset"),
    ];
    for (name, text, onset, reason) in cases {
        let error = explain_files(&[(name, text)], onset).unwrap_err();
        assert_contains(&error.to_string(), reason);
    }
}

#[test]
fn two_cases_are_not_merged() {
    let directories = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    let paths = directories
        .each_ref()
        .map(|directory| directory.path().to_owned());
    for path in &paths {
        std::fs::write(path.join("normal.csv"), "time,a_cpu\n1,1\n2,1\n").unwrap();
        std::fs::write(path.join("anomalous.csv"), "time,a_cpu\n3,9\n4,9\n").unwrap();
    }
    let sources = Sources {
        paths: paths.into(),
        ..Sources::default()
    };
    let error = Recording::load(&sources, Vec::new())
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("pass the directory of a single case"),
        "{error}"
    );
}

#[test]
fn tables_show_short_faults_and_silent_services_but_no_harmless_changes() {
    type Cells = fn(i64) -> &'static str;
    let table = |start: i64, cells: Cells| {
        let row = |n| format!("{},{}\n", start + n, cells(n));
        let newest_first: String = (0..300).rev().map(row).collect();
        format!("time,web_lat_90,carts_cpu,queue_cpu\n{newest_first}")
    };
    let cases: [(Cells, _); 3] = [
        (|n| if n < 65 { "40,99,0" } else { "20,5,0" }, Some("carts")),
        (|_| "40,,0", Some("carts")),
        (|_| "20,5,0.001", None),
    ];
    for (cells, service) in cases {
        let files = [
            ("normal.csv", &*table(700, |_| "20,5,0")),
            ("anomalous.csv", &table(1_000, cells)),
        ];
        let cause = explain_files(&files, None).unwrap().cause;
        assert_eq!(cause.map(|cause| cause.service).as_deref(), service);
    }
}
