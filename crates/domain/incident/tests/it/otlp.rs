use proptest::prelude::*;
use serde_json::json;
use stanchion_incident::ingest::otlp::{Encoding, Signal, encode};
use stanchion_incident::*;

use crate::shop::*;

fn decode(json: &[u8]) -> Batch {
    Encoding::Json.decode(Signal::Traces, json).unwrap()
}

#[test]
fn forwarded_telemetry_arrives_unchanged() {
    let mut batch = second(5, |request| {
        request.weight = 2.5;
        request.tags = vec![(Tag::Sku, "A".into())];
        request.outcome =
            [Outcome::Success, Outcome::Failure, Outcome::Rejection][request.number as usize % 3];
    });
    batch.points.extend(
        [Value::Counter(3.0), Value::Mean(0.5, 2.0)].map(|value| Point {
            value,
            ..point("shop", "m", 5, 0.0)
        }),
    );
    let waits = [
        SpanKind::PoolWait,
        SpanKind::QueueWait,
        SpanKind::JobWait,
        SpanKind::Internal,
    ];
    batch.spans.extend(waits.map(|kind| Span {
        kind,
        ..Span::request(1, Operation::new("shop", "wait"), 1, 1)
    }));
    let decode = |signal| Encoding::Protobuf.decode(signal, &encode(signal, &batch));
    assert_eq!(decode(Signal::Traces).unwrap().spans, batch.spans);
    assert_eq!(decode(Signal::Metrics).unwrap().points, batch.points);
    assert_eq!(decode(Signal::Logs).unwrap().logs, batch.logs);
}

#[test]
fn json_has_hexadecimal_ids_and_numbers_with_or_without_quotes() {
    let json = br#"{
        "resourceSpans": [{"scopeSpans": [{"scope": {}, "spans": [{"traceId": "000000000000000000000000000000Ff",
            "spanId": "0000000000000001", "parentSpanId": "", "name": "GET /", "kind": "SPAN_KIND_SERVER",
            "startTimeUnixNano": "1000", "endTimeUnixNano": 3000, "status": {}, "events": []}]}]}],
        "resourceMetrics": [{"scopeMetrics": [{"metrics": [
            {"name": "a", "sum": {"isMonotonic": true, "aggregationTemporality": 1, "dataPoints": [{"timeUnixNano": "2000000000", "asInt": "6"}]}},
            {"name": "jvm.gc.duration", "histogram": {"aggregationTemporality": 2, "dataPoints": [{"count": "4", "sum": 0.5}]}}]}]}],
        "resourceLogs": [{"scopeLogs": [{"logRecords": [{"observedTimeUnixNano": "7000", "severityNumber": 17, "body": {"stringValue": "failed"}}]}]}]
    }"#;
    let batch = decode(json);
    let operation = Operation::new("unknown_service", "GET /");
    assert_eq!(batch.spans, [Span::request(255, operation, 1, 2)]);
    assert_eq!(batch.points[0].value, Value::Gauge(3.0));
    assert_eq!(batch.points[1].value, Value::Counter(0.5));
    assert!(batch.logs[0].is_error && batch.logs[0].at == 7);
}

#[test]
fn a_route_names_an_endpoint_and_a_wait_for_messages_is_none() {
    let json = br#"{"resourceSpans": [{"scopeSpans": [{"spans": [
        {"name": "/users/ann", "kind": 2, "attributes": [
            {"key": "http.route", "value": {"stringValue": "/users/:name"}}, {"key": "http.method", "value": {"stringValue": "PUT"}}]},
        {"name": "poll", "kind": 5, "attributes": [{"key": "messaging.operation.type", "value": {"stringValue": "receive"}}]},
        {"name": "orders receive", "kind": 5}, {"name": "orders process", "kind": 5}]}]}]}"#;
    let mut spans = decode(json).spans;
    spans.retain(|span| span.kind == SpanKind::Request);
    let names: Vec<_> = spans.iter().map(|span| &*span.operation.name).collect();
    assert_eq!(names, ["PUT /users/:name", "orders process"]);
}

#[test]
fn spans_keep_sql_peers_and_plain_attributes_but_no_secrets() {
    let span = |attributes: &[(&str, &str)]| {
        let attributes = attributes
            .iter()
            .map(|(key, value)| json!({"key": key, "value": {"stringValue": value}}));
        let span = json!({"name": "get", "kind": 3, "attributes": attributes.collect::<Vec<_>>()});
        let request = json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}).to_string();
        decode(request.as_bytes()).spans.remove(0)
    };
    for (system, text, name) in [
        ("mysql", "SELECT a WHERE b = 'x'", "SELECT a WHERE b = ?"),
        ("redis", "get session:x", "get"),
    ] {
        let statement = span(&[("db.system", system), ("db.statement", text)]);
        assert_eq!(&*statement.operation.name, name);
    }
    let call = span(&[
        ("http.url", "http://me:x@bank:81/?x"),
        ("app.authToken", "x"),
        ("note", "x@y.z"),
        ("tenant", "acme"),
    ]);
    assert_eq!(&*call.operation.name, "get bank");
    assert_eq!(
        call.tags,
        [
            (Tag::Peer, "bank:81".into()),
            (Tag::Other, "tenant=acme".into())
        ]
    );
}

#[test]
fn a_call_keeps_its_error_status_but_no_ids_and_a_request_has_the_attributes_of_its_resource() {
    let json = br#"{"resourceSpans": [{"resource": {"attributes": [{"key": "zone", "value": {"stringValue": "a"}}]}, "scopeSpans": [{"spans": [
        {"kind": 2}, {"kind": 3, "name": "GET /7?token=x", "attributes": [{"key": "http.status_code", "value": {"intValue": 500}},
            {"key": "server.address", "value": {"stringValue": "10.0.0.1"}}]}]}]}]}"#;
    let spans = decode(json).spans;
    assert_eq!(spans[0].tags, [(Tag::Other, "zone=a".into())]);
    assert_eq!(
        spans[1].tags,
        [(Tag::Peer, "10.0.0.1".into()), (Tag::Status, "500".into())]
    );
    assert_eq!(&*spans[1].operation.name, "GET /{id}");
}

#[test]
fn every_version_of_the_conventions_gives_the_status_and_the_service_of_a_call() {
    let span = |kind: u8, key: &str, value: &str| {
        let attribute = json!({"key": key, "value": {"stringValue": value}});
        let span = json!({"name": "Pay", "kind": kind, "attributes": [attribute]});
        let request = json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]});
        decode(request.to_string().as_bytes()).spans.remove(0)
    };
    for (key, success, error) in [
        ("rpc.status_code", "OK", "NOT_FOUND"),
        ("rpc.response.status_code", "OK", "NOT_FOUND"),
        ("rpc.grpc.status_code", "0", "5"),
    ] {
        assert_eq!(span(2, key, success).outcome, Outcome::Success, "{key}");
        assert_eq!(span(2, key, error).outcome, Outcome::ClientError, "{key}");
    }
    for key in ["server.service.name", "service.peer.name", "peer.service"] {
        assert_eq!(&*span(3, key, "bank").operation.name, "Pay bank", "{key}");
    }
}

#[test]
fn null_in_json_is_the_default_value() {
    let json = br#"{"resourceLogs": null, "resourceSpans": [{"resource": {"attributes": null}, "scopeSpans": [{"spans": null},
        {"spans": [{"traceId": "00000000000000000000000000000001", "spanId": "0000000000000001", "name": null, "attributes": null}]}]}]}"#;
    assert_eq!(decode(json).spans.len(), 1);
}

#[test]
fn an_empty_interval_of_a_delta_histogram_has_no_mean() {
    let json = br#"{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "duration", "histogram": {"aggregationTemporality": 1,
        "dataPoints": [{"timeUnixNano": 1000}, {"timeUnixNano": 2000, "count": 2, "sum": 1}, {"timeUnixNano": 3000}]}}]}]}]}"#;
    let mut window = Window::new(WindowConfig::default());
    assert!(window.add(decode(json)).is_empty());
    assert_eq!(window.values(&(0..SECOND)).next().unwrap().1, [0.5]);
}

#[test]
fn a_small_request_cannot_expand_to_much_memory() {
    let json = format!(r#"{{"resourceSpans":[{}{{}}]}}"#, "{},".repeat(1_000_000));
    for (encoding, bytes) in [
        (Encoding::Protobuf, [0x0a, 0].repeat(1_000_001)),
        (Encoding::Json, json.into_bytes()),
    ] {
        let error = encoding.decode(Signal::Traces, &bytes).unwrap_err();
        assert!(error.to_string().contains("smaller batches"));
    }
}

proptest! {
    #[test]
    fn a_damaged_request_causes_no_panic(signal in 0..3_usize, place: prop::sample::Index, byte: u8) {
        let mut bytes = encode(Signal::ALL[signal], &second(1, |_| {}));
        *place.get_mut(&mut bytes) = byte;
        if let Ok(batch) = Encoding::Protobuf.decode(Signal::ALL[signal], &bytes) {
            Window::new(WindowConfig::default()).add(batch);
        }
    }
}
