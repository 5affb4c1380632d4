//! The OTLP receiver, the routes and the commands for incidents.

use std::io::Write as _;
use std::ops::Deref;

use reqwest::{Body, Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_incident::ingest::otlp::{Signal, encode};
use stanchion_incident::{Batch, Operation, SECOND, Span, Tag};
use stanchion_kernel::Clock;
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, Process, assert_contains, eventually, http_builder,
    http_client, patiently,
};

use crate::process::{Arguments as _, DEADLINE, fail, new_key, succeed};
use crate::server::{Server, status};
use crate::site::Site;
use crate::webhook::{SECRET, Webhook};

pub(crate) const PROTOBUF: &str = "application/x-protobuf";

pub(crate) struct Receiver {
    server: Server,
    url: String,
    pub(crate) site: Site,
}

impl Deref for Receiver {
    type Target = Server;

    fn deref(&self) -> &Server {
        &self.server
    }
}

impl Receiver {
    pub(crate) async fn start(variables: &[(&str, &str)]) -> Self {
        Self::start_on("sqlite:shop.db", variables).await
    }

    async fn start_on(database: &str, variables: &[(&str, &str)]) -> Self {
        let site = Site::on_sqlite().await;
        // The key is older than the server, because the change feed removes a new key from the
        // cache for a moment.
        let command = || {
            site.command(&[])
                .on_database(database)
                .envs(variables.iter().copied())
        };

        let key = new_key(command(), "ops,telemetry:write,metrics:read").await;
        let process = command().env("STANCHION_TELEMETRY__OTLP_LISTEN_HTTP", "127.0.0.1:0");
        let server = Server::start(process.serving()).await.using(&key);
        let line = server.logs("  OTLP ").await;
        let url = line.rsplit(' ').next().expect("a URL").to_owned();
        Self { server, url, site }
    }

    pub(crate) fn export(
        &self,
        key: &str,
        media_type: &str,
        body: impl Into<Body>,
    ) -> RequestBuilder {
        let request = http_client().post(format!("{}/v1/traces", self.url));
        let request = request.header("content-type", media_type);
        request.bearer_auth(key).body(body)
    }

    async fn read(&self, path: &str) -> String {
        let response = self.request(Method::GET, path).fetch().await;
        let status = response.status();
        let text = response.text().await.expect("a body");
        assert_eq!(status, 200, "{path}: {text}");
        text
    }

    /// Returns a command line that calls this server.
    pub(crate) fn command(&self, line: &str) -> Process {
        let command = self.site.command(&[]).args(line.split(' '));
        command.args(["--server", &self.base, "--key", &self.key])
    }

    async fn wait_for(&self, path: &str, text: &str) {
        let is_shown = async || self.read(path).await.contains(text);
        patiently(text, DEADLINE, is_shown).await;
    }
}

/// Returns requests that became slow `seconds` ago. They continue into the future, so that the
/// shift lasts on a slow machine.
pub(crate) fn shift(seconds: i64) -> Vec<u8> {
    let now = Clock::system().now().as_micros();
    let operation = Operation {
        service: "web".into(),
        name: "GET /cart".into(),
    };
    let span = |n: i64| {
        let id = (n + 1_000) as u128;
        let start = now + n * SECOND / 10;
        let duration = if n < -10 * seconds { 2_000 } else { 90_000 };
        Span::request(id, operation.clone(), start, duration)
    };
    let batch = Batch {
        spans: (-900..500).map(span).collect(),
        ..Batch::default()
    };
    encode(Signal::Traces, &batch)
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).expect("written");
    encoder.finish().expect("compressed")
}

#[tokio::test]
async fn spans_over_grpc_become_an_incident_with_reports() {
    let pager = Webhook::start().await;
    let chat = Webhook::start().await;
    let receiver = Receiver::start(&[
        ("STANCHION_WEBHOOKS__PAGER__URL", &pager.url),
        ("STANCHION_WEBHOOKS__PAGER__SECRETS", SECRET),
        ("STANCHION_WEBHOOKS__CHAT__URL", &chat.url),
        ("STANCHION_WEBHOOKS__CHAT__FORMAT", "slack"),
        ("STANCHION_WEBHOOKS__CHAT__TYPES", "incident.*"),
        ("STANCHION_INCIDENT__CONSOLE_URL", "https://shop.example/"),
    ])
    .await;
    assert_contains(
        &succeed(receiver.command("investigate")).await,
        "no incident",
    );
    let message = gzip(&shift(30));
    let frame = [&[1][..], &(message.len() as u32).to_be_bytes(), &message].concat();
    let client = http_builder().http2_prior_knowledge().build().unwrap();
    let call = |key: &str| {
        let request = client
            .post(format!("{}{}", receiver.url, Signal::Traces.grpc_path()))
            .bearer_auth(key);
        request
            .header("content-type", "application/grpc")
            .header("grpc-encoding", "gzip")
            .body(frame.clone())
            .send()
    };
    assert_eq!(call("wrong").await.unwrap().headers()["grpc-status"], "16");
    assert_eq!(
        call(&receiver.key).await.unwrap().bytes().await.unwrap()[..],
        [0; 5]
    );

    receiver.wait_for("/v1/incidents", "GET /cart").await;
    let incident: Value =
        serde_json::from_str(&succeed(receiver.command("investigate --json")).await).unwrap();
    assert_eq!(incident["cause"]["service"], "web");
    let id = incident["id"].as_str().unwrap();
    let opened = pager.event("incident.opened", id).await;
    assert_eq!(opened["data"]["finding"]["cause"]["service"], "web");
    let link = format!("https://shop.example/#/incidents/{id}");
    assert_eq!(opened["data"]["url"], link);
    assert_chat_message(&chat, &link).await;
    let report = format!("/v1/incidents/{id}/report");
    let markdown = receiver.read(&report).await;
    assert!(markdown.starts_with("# The p95 of GET /cart in web rose"));
    assert_contains(
        &receiver.read(&format!("{report}?format=html")).await,
        "<svg",
    );
    assert_eq!(receiver.server.status(&report).await, 401);
}

/// Returns the requests of a peer, to which one address has sent slow searches for 40 seconds.
fn flood() -> Vec<u8> {
    let now = Clock::system().now().as_micros();
    let span = |n: i64| {
        let is_slow = n >= -2_000 && n % 2 == 0;
        let client = if is_slow {
            "192.0.2.1".to_owned()
        } else {
            format!("10.0.0.{}", n.rem_euclid(200))
        };
        let operation = Operation::new("stanchion", "GET /v1/products");
        let duration = if is_slow { 400_000 } else { 2_000 };
        Span {
            id: (n + 10_000) as u64,
            tags: vec![(Tag::Client, client.into())],
            ..Span::request(
                (n + 10_000) as u128,
                operation,
                now + n * SECOND / 50,
                duration,
            )
        }
    };
    // The flood adds to the usual requests.
    let numbers = (-5_000..2_500).filter(|n| *n >= -2_000 || n % 2 != 0);
    encode(Signal::Traces, &numbers.map(span).collect())
}

#[tokio::test]
async fn the_start_and_the_end_of_an_automatic_mitigation_are_announced() {
    let pager = Webhook::start().await;
    let chat = Webhook::start().await;
    let receiver = Receiver::start(&[
        ("STANCHION_INCIDENT__AUTO", "limit"),
        ("STANCHION_WEBHOOKS__PAGER__URL", &pager.url),
        ("STANCHION_WEBHOOKS__PAGER__SECRETS", SECRET),
        ("STANCHION_WEBHOOKS__CHAT__URL", &chat.url),
        ("STANCHION_WEBHOOKS__CHAT__FORMAT", "slack"),
        ("STANCHION_WEBHOOKS__CHAT__TYPES", "incident.*"),
    ])
    .await;
    let peer = new_key(receiver.site.command(&[]), "telemetry:peer").await;
    assert_eq!(status(receiver.export(&peer, PROTOBUF, flood())).await, 200);
    receiver.wait_for("/v1/mitigations", "automatic").await;
    let incident: Value =
        serde_json::from_str(&succeed(receiver.command("investigate --json")).await).unwrap();
    let id = incident["id"].as_str().unwrap();
    let started = pager.event("incident.mitigation_started", id).await;
    assert_eq!(started["data"]["mitigation"]["name"], "automatic");
    assert_eq!(started["data"]["finding"]["suggestion"]["ttl_seconds"], 300);

    succeed(receiver.command("mitigate end automatic")).await;
    let ended = pager.event("incident.mitigation_ended", id).await;
    assert_eq!(ended["data"]["mitigation"]["end_reason"], "operator");
    eventually("three messages", DEADLINE, async || {
        chat.accepted().len() >= 3
    })
    .await;
    let messages = chat.accepted();
    assert_eq!(messages.len(), 3);
    for (message, part) in
        messages
            .iter()
            .zip(["*Incident*", "started. It limits", "because an operator"])
    {
        assert_contains(message["text"].as_str().unwrap(), part);
    }
}

async fn assert_chat_message(chat: &Webhook, link: &str) {
    eventually("a message", DEADLINE, async || !chat.accepted().is_empty()).await;
    let message = chat.requests().remove(0);
    assert_eq!(message.headers["content-type"], "application/json");
    for part in ["GET /cart", "Cause: `", &format!("<{link}|")] {
        assert_contains(message.event["text"].as_str().expect("a text"), part);
    }
}

#[tokio::test]
async fn the_receiver_checks_key_type_size_and_rate() {
    let receiver =
        Receiver::start(&[("STANCHION_TELEMETRY__OTLP_BYTES_PER_SECOND", "10000")]).await;
    let key = &receiver.key;
    let other = new_key(receiver.site.command(&[]), "ops").await;
    let without_ids = r#"{"resourceSpans":[{"scopeSpans":[{"spans":[{}]}]}]}"#;
    let without_ids = receiver.export(key, "application/json", without_ids);
    let partial = &without_ids.read_json().await["partialSuccess"];
    assert_eq!(partial["rejectedSpans"], "1");
    let bomb = receiver.export(key, PROTOBUF, gzip(&vec![0; 17 << 20]));
    for (request, expected) in [
        (receiver.export("wrong", PROTOBUF, ""), 401),
        (receiver.export(&other, PROTOBUF, ""), 403),
        (receiver.export(key, "text/plain", ""), 415),
        (receiver.export(key, PROTOBUF, "damaged"), 400),
        (bomb.header("content-encoding", "gzip"), 413),
    ] {
        assert_eq!(status(request).await, expected);
    }
    let anonymous = receiver.export("wrong", PROTOBUF, "").fetch().await;
    assert_eq!(anonymous.headers()["www-authenticate"], "Bearer");
    let limited = receiver.export(key, PROTOBUF, "").fetch().await;
    assert!(limited.status() == 503 && limited.headers().contains_key("retry-after"));
    assert_contains(
        &receiver.read("/metrics").await,
        "stanchion_incident_dropped_total{reason=\"invalid\"} 1",
    );
}

#[tokio::test]
async fn the_receiver_takes_a_default_batch_of_the_collector() {
    let receiver = Receiver::start(&[]).await;
    // Protobuf, with lengths of up to four bytes.
    let field = |number: u8, content: &[u8]| {
        let length = |shift: usize| ((content.len() >> shift) & 0x7f) as u8;
        let head = [
            (number << 3) | 2,
            length(0) | 0x80,
            length(7) | 0x80,
            length(14) | 0x80,
            length(21),
        ];
        [&head[..], content].concat()
    };
    let attribute = [
        field(1, b"http.url"),
        field(2, &field(1, b"https://shop/cart")),
    ]
    .concat();
    let span = field(2, &field(9, &attribute).repeat(14));
    let request = field(1, &field(2, &span.repeat(8_192)));
    assert!(request.len() > 5_000_000);
    assert_eq!(
        status(receiver.export(&receiver.key, PROTOBUF, request)).await,
        200
    );
}

#[tokio::test]
async fn only_a_peer_can_send_telemetry_in_the_name_of_the_server() {
    let receiver = Receiver::start(&[]).await;
    let peer = new_key(receiver.site.command(&[]), "telemetry:peer").await;
    let send = |key: &str, services: &[&str]| {
        let now = Clock::system().now().as_micros();
        let span =
            |service: &&str| Span::request(now as u128, Operation::new(service, "GET /"), now, 1);
        let batch = services.iter().map(span).collect();
        status(receiver.export(key, PROTOBUF, encode(Signal::Traces, &batch)))
    };
    assert_eq!(send(&receiver.key, &["stanchion"]).await, 403);
    assert_eq!(send(&receiver.key, &["stanchion", "web"]).await, 200);
    assert_eq!(send(&peer, &["stanchion"]).await, 200);
    let dropped = "stanchion_incident_dropped_total{reason=\"impersonation\"} 2";
    assert_contains(&receiver.read("/metrics").await, dropped);
}

#[tokio::test]
async fn requests_without_permission_are_no_traffic_of_a_route() {
    let receiver = Receiver::start(&[]).await;
    for _ in 0..200 {
        let sale = receiver.post_as(&receiver.key, "/v1/reservations");
        assert_eq!(status(sale).await, 403);
    }
    // This rejection is recorded after them, and is the only bad request.
    succeed(receiver.command("mitigate start test --disable search --ttl 5m --reason test")).await;
    assert_eq!(receiver.status("/v1/search?q=lamp").await, 503);
    let rate = async || {
        let list: Value = receiver.get("/v1/incidents").await;
        list["burn_rates"][0]["long_rate"].as_f64().unwrap_or(0.0)
    };
    eventually("a burn rate", DEADLINE, async || rate().await > 0.0).await;
    // One bad request in 200 would burn the budget of 0.1 % at a rate of 5.
    assert!(rate().await > 100.0, "{}", rate().await);
}

#[tokio::test]
async fn a_server_forwards_its_requests_to_another() {
    // Every request of the sender is rejected, so that it appears in the burn rate of the receiver.
    let receiver = Receiver::start(&[("STANCHION_INCIDENT__AUTO", "limit")]).await;
    let key = new_key(receiver.site.command(&[]), "telemetry:peer").await;
    let sender = Receiver::start(&[
        ("STANCHION_INCIDENT__FORWARD_TO", &receiver.url),
        ("STANCHION_INCIDENT__FORWARD_KEY", &key),
    ])
    .await;
    succeed(sender.command("mitigate start test --disable search --ttl 5m --reason test")).await;
    eventually("an alert", DEADLINE, async || {
        assert_eq!(sender.server.status("/v1/search?q=lamp").await, 503);
        receiver
            .read("/v1/incidents")
            .await
            .contains("\"alerting\":true")
    })
    .await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_incident_is_detected_while_postgres_is_stopped_and_stored_afterwards() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;

    // Like the key of the receiver, this one must be older than the server to stay in its cache.
    let site = Site::new();
    succeed(site.command(&["migrate"]).on_database(database.url())).await;
    let key = new_key(
        site.command(&[]).on_database(database.url()),
        "telemetry:write",
    )
    .await;
    let receiver = Receiver::start_on(database.url(), &[]).await;
    let alert = |status, name, job| json!({"status": status, "labels": {"alertname": name, "job": job}, "startsAt": Clock::system().now()});
    let alerts = json!({"alerts": [alert("firing", "A", "web"), alert("resolved", "A", "a"), alert("firing", "IncidentOpen", "b")]});
    let notify = async || {
        receiver
            .post_as(&key, "/v1/alerts")
            .json(&alerts)
            .read_json()
            .await["items"]
            .take()
    };
    assert_eq!(
        notify().await,
        json!([{"service": "web", "outcome": "unknown-service", "incident": null}])
    );
    receiver
        .wait_for("/metrics", "stanchion_db_lock_waiters 0")
        .await;
    assert_eq!(
        status(receiver.export(&receiver.key, PROTOBUF, shift(18))).await,
        200
    );
    postgres.stop().await;
    receiver.wait_for("/v1/incidents", "GET /cart").await;
    assert_contains(&receiver.read("/v1/incidents").await, "\"complete\":false");
    assert_contains(
        &succeed(receiver.command("investigate")).await,
        "Cause: Added time in web",
    );
    assert_eq!(notify().await[0]["outcome"], "duplicate");
    postgres.start_again().await;
    let count = "SELECT count(*) FROM stanchion_incident.incidents";
    eventually("a stored incident", DEADLINE, async || {
        database.psql(count).await.trim() == "1"
    })
    .await;
}

#[tokio::test]
async fn drills_need_a_demo_server() {
    assert_contains(
        &fail(Receiver::start(&[]).await.command("drill hot-sku")).await,
        "`--demo`",
    );
}

#[tokio::test]
async fn files_are_investigated_without_a_database() {
    let site = Site::new();
    let investigate = || site.command(&["investigate", "--json", "."]);
    assert_contains(&fail(investigate()).await, "no telemetry");
    site.write("normal.csv", "time,carts_cpu\n1,5\n2,6\n3,5\n");
    for (cpu, cause) in [
        (5, r#""cause":null"#),
        (
            90,
            r#""cause":{"kind":"related-change","title":"Related change","service":"carts""#,
        ),
    ] {
        site.write(
            "anomalous.csv",
            format!("time,carts_cpu\n4,{cpu}\n5,{cpu}\n"),
        );
        assert_contains(&succeed(investigate()).await, cause);
    }
    assert!(!site.has("shop.db"));
}

#[cfg(feature = "otlp")]
#[tokio::test]
async fn applications_with_the_rust_sdk_can_export_their_spans() {
    let receiver = Receiver::start(&[]).await;
    let header = format!("authorization=Bearer%20{}", receiver.key);
    let variables = [
        ("STANCHION_TELEMETRY__OTLP_EXPORT", &*receiver.url),
        ("OTEL_EXPORTER_OTLP_HEADERS", &header),
        ("STANCHION_TELEMETRY__SERVICE_NAME", "web"),
    ];
    let sender = Receiver::start(&variables).await;
    sender.read("/v1/products").await;
    sender.server.stop().await;
    eventually("a trace", DEADLINE, async || {
        let metrics = receiver.read("/metrics").await;
        let bytes = metrics
            .lines()
            .find_map(|line| line.strip_prefix("stanchion_incident_trace_bytes "));
        bytes.is_some_and(|bytes| bytes != "0")
    })
    .await;
}
