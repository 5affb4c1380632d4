use serde_json::{Value, json};
use stanchion_jobs::RunAt;
use stanchion_jobs_api::OwnKind;
use stanchion_kernel::{Clock, Entropy};
use stanchion_web::auth::Scope;

use super::*;

fn decoder(section: Value) -> Result<Decoder, SettingsError> {
    Decoder::new(
        "uploads",
        &serde_json::from_value(section).unwrap(),
        Some("s3://shop/in"),
        [
            vec![OwnKind::public::<ImportImage>(Scope::CatalogWrite)],
            crate::job_kinds(),
        ]
        .into_iter()
        .flatten()
        .collect(),
    )
}

fn decode(
    decoder: &Decoder,
    id: Option<&str>,
    body: impl std::fmt::Display,
) -> Result<Vec<NewJob>, String> {
    let message = Message {
        id: id.map(str::to_owned),
        body: body.to_string().into(),
        ..Message::default()
    };
    decoder.decode(
        &message,
        &Ids::new(Clock::system(), Entropy::system()),
        Timestamp::default(),
    )
}

fn sns(inner: &Value) -> Value {
    let topic = "arn:aws:sns:eu-west-1:123456789012:orders";
    json!({"Type": "Notification", "MessageId": "m-1", "TopicArn": topic, "Message": inner.to_string()})
}

fn orders(id_field: Option<&str>) -> Decoder {
    decoder(json!({"queue": "mail", "format": "json", "kind": "mail", "id_field": id_field}))
        .unwrap()
}

fn mail() -> Decoder {
    decoder(json!({"queue": "mail", "kinds": ["mail"], "priority": 1})).unwrap()
}

#[test]
fn no_source_enqueues_internal_jobs_or_jobs_without_a_worker() {
    for section in [
        json!({"queue": "mail", "kinds": ["mail", "message.invalid"]}),
        json!({"queue": "mail", "format": "json", "kind": "message.invalid"}),
        json!({"queue": "stanchion.events", "kinds": ["mail"]}),
        json!({"queue": "mail", "format": "s3"}),
        json!({"queue": "mail"}),
        json!({"queue": "mail", "kinds": ["mail"], "id_field": "id"}),
    ] {
        assert!(decoder(section.clone()).is_err(), "{section}");
    }
}

#[test]
fn a_job_has_the_queue_and_priority_of_its_source() {
    let body = "\u{feff}{\"kind\": \"mail\", \"args\": [1.10], \"delay_seconds\": 46800, \"policy\": {\"max_attempts\": 2}}";
    let job = decode(&mail(), None, body).unwrap().remove(0);
    assert_eq!(
        (job.queue.as_str(), job.priority.level(), job.args.as_str()),
        ("mail", 1, "[1.10]")
    );
    assert_eq!(
        (job.run_at, job.policy.max_attempts),
        (RunAt::After(Duration::from_hours(13)), 2)
    );
    for (body, reason) in [
        (
            json!({"kind": "mail", "queue": "other"}),
            "unknown field `queue`",
        ),
        (
            json!({"kind": "message.invalid"}),
            "not in `sources.uploads.kinds`",
        ),
        (json!({"kind": "mail", "id": ""}), "`id` must be"),
        (json!([null, "mail"]), "not a JSON object"),
        (
            json!({"kind": "mail", "args": "x".repeat(70_000)}),
            "more than the maximum",
        ),
    ] {
        let error = decode(&mail(), None, body).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn arguments_that_would_crash_a_worker_are_invalid() {
    for args in [
        &("[".repeat(9_000) + &"]".repeat(9_000)),
        "1e999",
        r#""\ud800""#,
    ] {
        let decoded = decode(&mail(), None, format!(r#"{{"kind":"mail","args":{args}}}"#));
        assert!(decoded.unwrap_err().contains("not JSON"));
    }
}

#[test]
fn only_copies_of_a_message_share_a_unique_key() {
    let key = |id, body: &str| decode(&mail(), id, body).unwrap()[0].unique.unwrap();
    let plain = r#"{"kind":"mail"}"#;
    let other = r#"{"kind":"mail","args":2}"#;
    assert_eq!(key(Some("1"), plain), key(Some("1"), plain));
    assert_eq!(
        key(Some("1"), r#"{"kind":"mail","id":7}"#),
        key(Some("2"), r#"{"id":"7","kind":"mail"}"#)
    );
    assert_ne!(key(Some("1"), plain), key(Some("2"), plain));
    assert_ne!(key(Some("1"), plain), key(Some("1"), other));
    assert_ne!(key(None, plain), key(None, plain));
    assert_ne!(
        key(Some("7"), plain),
        key(None, r#"{"kind":"mail","id":7}"#)
    );
}

#[test]
fn the_named_field_identifies_a_json_message() {
    let orders = orders(Some("event.id"));
    let body = |id: &str| format!(r#"{{"id":1,"event":{{"id":{id}}}}}"#);
    let job = |broker_id, id| decode(&orders, broker_id, body(id)).map(|mut jobs| jobs.remove(0));
    let key = |broker_id, id| job(broker_id, id).unwrap().unique;
    assert_eq!(job(None, "7").unwrap().args.as_str(), body("7"));
    assert_eq!(key(None, "7"), key(Some("a"), r#""7""#));
    assert_ne!(key(Some("a"), "7"), key(Some("a"), "-7"));
    assert_ne!(
        key(None, "100000000000000000001"),
        key(None, "100000000000000000002")
    );
    for id in ["null", r#""""#, "1.5", "{}"] {
        assert!(job(None, id).unwrap_err().contains("`event.id` must be"));
    }
    for body in [r#"{"id":1}"#, r#"{"event":7}"#, "[]"] {
        let error = decode(&orders, None, body).unwrap_err();
        assert!(error.contains("`sources.uploads.id_field`"), "{error}");
    }
}

#[test]
fn envelopes_and_prefixes_of_common_producers_are_removed() {
    // Jackson and Go write the fields that have no value.
    let job = json!({"id": null, "kind": "mail", "args": 7, "run_at": null, "policy": null});
    let copies = ["a", "b"].map(|id| decode(&mail(), Some(id), sns(&job)).unwrap().remove(0));
    assert_eq!(copies[0].args.as_str(), "7");
    assert_eq!(copies[0].unique, copies[1].unique);

    let orders = orders(None);
    let args =
        |body: &str| decode(&orders, None, body).map(|jobs| jobs[0].args.as_str().to_owned());
    let lookalike = r#"{"Type":"Notification","Message":"7"}"#;
    assert_eq!(args(lookalike).unwrap(), lookalike);
    assert_eq!(args("\0\0\0\0\x07{\"a\":1}\n").unwrap(), r#"{"a":1}"#);
    assert!(args("\0\0\0\0\x072").unwrap_err().contains("Avro"));

    let tombstone = Message {
        is_tombstone: true,
        ..Message::default()
    };
    let ids = Ids::new(Clock::system(), Entropy::system());
    let decoded = orders.decode(&tombstone, &ids, Timestamp::default());
    assert_eq!(decoded, Ok(Vec::new()));
}

#[test]
fn every_form_of_an_s3_notification_imports_the_same_file() {
    let s3 = decoder(json!({"format": "s3"})).unwrap();
    let object = |bucket, key| json!({"bucket": {"name": bucket}, "object": {"key": key, "sequencer": "0A1B"}});
    let direct = |name, bucket, key| json!({"Records": [{"eventName": name, "eventTime": "t", "s3": object(bucket, key)}]});
    let bridge = |name, key| json!({"source": "aws.s3", "detail-type": name, "time": "t", "detail": object("shop", key)});
    let put = "ObjectCreated:Put";
    let key = "in/TS/M/gr%C3%BCn+%2B1.jpg";
    let minio = direct(
        "s3:ObjectCreated:Copy",
        "shop",
        "in%2FTS%2FM%2Fgr%C3%BCn+%2B1.jpg",
    );
    let first = decode(&s3, None, direct(put, "shop", key))
        .unwrap()
        .remove(0);
    assert_eq!(
        first.args.as_str(),
        r#"{"sku":"TS/M","key":"TS/M/grün +1.jpg"}"#
    );
    for form in [
        direct(put, "shop", key),
        minio,
        bridge("Object Created", "in/TS/M/grün +1.jpg"),
        bridge("Object Created", "in%2FTS%2FM%2Fgr%C3%BCn+%2B1.jpg"),
    ] {
        for body in [sns(&form), form] {
            let job = decode(&s3, Some(&body.to_string()), &body)
                .unwrap()
                .remove(0);
            assert_eq!(
                (&job.args, job.unique),
                (&first.args, first.unique),
                "{body}"
            );
        }
    }
    for form in [
        json!({"Service": "Amazon S3", "Event": "s3:TestEvent", "Bucket": "shop"}),
        direct("ObjectRemoved:Delete", "shop", key),
        direct(put, "shop", "in/TS/"),
        direct(put, "shop", "media/a/b.jpg"),
        direct(put, "shop", "in/.DS_Store"),
        direct(put, "shop", "in/TS/._front.jpg"),
        bridge("Object Deleted", key),
    ] {
        for body in [sns(&form), form] {
            assert_eq!(decode(&s3, None, &body), Ok(Vec::new()), "{body}");
        }
    }
    for body in [
        direct(put, "other", key),
        direct(put, "shop", "in/front.jpg"),
        json!({"Records": [{}]}),
        json!({}),
    ] {
        assert!(decode(&s3, None, &body).is_err(), "{body}");
    }
}

#[test]
fn a_key_from_eventbridge_may_be_encoded_or_not() {
    let s3 = decoder(json!({"format": "s3"})).unwrap();
    let args = |key: &str| {
        let detail = json!({"bucket": {"name": "shop"}, "object": {"key": key}});
        let event = json!({"source": "aws.s3", "detail-type": "Object Created", "detail": detail});
        let jobs = decode(&s3, None, event).unwrap().into_iter();
        jobs.map(|job| job.args.as_str().to_owned())
            .collect::<Vec<_>>()
    };
    let both = [
        r#"{"sku":"A+B","key":"A+B/front+back.jpg","if_exists":true}"#,
        r#"{"sku":"A B","key":"A B/front back.jpg","if_exists":true}"#,
    ];
    assert_eq!(args("in/A+B/front+back.jpg"), both);
    let maybe_ignored = r#"{"sku":"A","key":"A/%7E%24list.xlsx","if_exists":true}"#;
    assert_eq!(args("in/A/%7E%24list.xlsx"), [maybe_ignored]);
    assert_eq!(args("in/A/1.jpg"), [r#"{"sku":"A","key":"A/1.jpg"}"#]);
    assert_eq!(args("in/A/%ff.jpg"), [r#"{"sku":"A","key":"A/%ff.jpg"}"#]);
}
