//! What SQS does according to its documentation, and ElasticMQ does not.

use std::collections::HashSet;
use std::sync::{Arc, Mutex};

use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use stanchion_brokers::{BrokerError, Endpoint, Settings};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::{assert_contains, assert_matches};

use crate::conformance::events;

/// Starts a FIFO queue. `respond` gets each action but `GetQueueAttributes` with its request.
async fn imitate(
    respond: impl Fn(&str, &Value) -> Value + Clone + Send + Sync + 'static,
) -> Endpoint {
    let handler = move |headers: HeaderMap, body: String| {
        let target = headers["x-amz-target"].to_str().expect("an action");
        let response = match target.trim_start_matches("AmazonSQS.") {
            "GetQueueAttributes" => json!({"Attributes": {"ApproximateNumberOfMessages": "0"}}),
            action => respond(action, &serde_json::from_str(&body).expect("JSON")),
        };
        let status = match response.get("__type") {
            Some(_) => StatusCode::BAD_REQUEST,
            None => StatusCode::OK,
        };
        std::future::ready((status, response.to_string()))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    Endpoint::parse(&format!("sqs://{address}/1/events.fifo?tls=false")).expect("a URL")
}

fn settings() -> Settings {
    let names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_REGION"];
    Settings {
        name: "events".to_owned(),
        variables: names.map(|name| (name.into(), "test".into())).into(),
        signing_keys: Vec::new(),
        replayed_at: None,
        clock: Clock::system(),
    }
}

async fn send_one(queue: &Endpoint, settings: &Settings) -> Result<(), BrokerError> {
    let mut sender = queue.sender(settings).await?;
    sender.send(&events("order", 1)).await.remove(0)
}

#[tokio::test]
async fn a_fifo_queue_drops_a_retry_but_not_a_replay() {
    let known = Arc::new(Mutex::new(HashSet::new()));
    let delivered = Arc::clone(&known);
    let queue = imitate(move |_, request| {
        let id = request["Entries"][0]["MessageDeduplicationId"].to_string();
        known.lock().unwrap().insert(id);
        json!({"Successful": [{"Id": "0"}]})
    });
    let queue = queue.await;
    for (replayed_at_us, expected) in [
        (None, 1),
        (None, 1),
        (Some(1), 2),
        (Some(1), 2),
        (Some(2), 3),
    ] {
        let settings = Settings {
            replayed_at: replayed_at_us.map(Timestamp::from_micros),
            ..settings()
        };
        assert_eq!(send_one(&queue, &settings).await, Ok(()));
        assert_eq!(delivered.lock().unwrap().len(), expected);
    }
}

#[tokio::test]
async fn an_event_is_blamed_only_for_its_content() {
    let fail_with = async |code: &'static str| {
        let failed = json!({"Failed": [{"Id": "0", "SenderFault": true, "Code": code}]});
        send_one(&imitate(move |_, _| failed.clone()).await, &settings()).await
    };
    assert_matches!(
        fail_with("RequestThrottled").await,
        Err(BrokerError::Unavailable(_))
    );
    assert_matches!(
        fail_with("KMS.AccessDeniedException").await,
        Err(BrokerError::Config(_))
    );
    assert_matches!(
        fail_with("InvalidMessageContents").await,
        Err(BrokerError::Rejected(_))
    );
}

#[tokio::test]
async fn a_check_fails_without_the_permission_to_receive_or_send() {
    for denied in [
        "ReceiveMessage",
        "DeleteMessageBatch",
        "SendMessageBatch",
        "PurgeQueue",
    ] {
        let queue = imitate(move |action, _| {
            let code = if action == denied {
                "AccessDeniedException"
            } else {
                "InvalidParameterValue"
            };
            json!({"__type": format!("com.amazon.coral.service#{code}")})
        });
        let queue = queue.await;
        let source = queue.try_source(&settings()).await;
        match source.and(queue.check_destination(&settings()).await) {
            Ok(()) => assert_eq!(denied, "PurgeQueue"),
            Err(error) => assert_contains(&error.to_string(), denied),
        }
    }
}
