//! Investigations with a real Prometheus and a real Alertmanager.

use std::fmt::Write as _;

use serde_json::{Value, json};
use stanchion_incident::Value::Gauge;
use stanchion_incident::ingest::prometheus::{Metrics, RangeSeries, queries};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::{
    Fetch as _, Process, Running, assert_contains, assert_lacks, eventually, free_address,
    http_client,
};

use crate::incidents::{PROTOBUF, Receiver, shift};
use crate::process::{DEADLINE, fail, new_key, succeed};
use crate::server::status;
use crate::site::Site;

const START: i64 = 1_700_000_000;

/// Metric, labels, and value or increase per second before and during a fault.
#[rustfmt::skip]
const SERIES: [(&str, &str, [f64; 2]); 16] = [
    ("container_cpu_usage_seconds_total", r#"job="kubelet",container="orders",pod="a""#, [0.1, 0.95]),
    ("container_cpu_usage_seconds_total", r#"job="kubelet",pod="a""#, [0.1, 2.0]),
    ("http_server_duration_milliseconds_count", r#"job="shop/orders",http_status_code="200""#, [10.0, 10.0]),
    ("http_server_duration_milliseconds_sum", r#"job="shop/orders",http_status_code="200""#, [100.0, 4_000.0]),
    ("stanchion_cache_reads_total", r#"job="stanchion",cache="products",outcome="hit""#, [9.0, 9.0]),
    ("stanchion_db_lock_waiters", r#"job="stanchion""#, [0.0, 0.0]),
    ("stanchion_http_request_duration_seconds_count", r#"job="stanchion",route="/v1/products""#, [5.0, 5.0]),
    ("stanchion_http_request_duration_seconds_sum", r#"job="stanchion",route="/v1/products""#, [0.1, 0.1]),
    ("stanchion_http_request_duration_seconds_count", r#"job="stanchion",method="GET",route="/v1/search""#, [2.0, 2.0]),
    ("stanchion_http_request_duration_seconds_sum", r#"job="stanchion",method="GET",route="/v1/search""#, [1.0, 1.0]),
    ("stanchion_http_request_duration_seconds_count", r#"job="stanchion",method="GET",route="/v1/unused""#, [0.0, 0.0]),
    ("traces_service_graph_request_total", r#"job="tempo",client="web",server="orders""#, [1.0, 1.0]),
    ("traces_service_graph_request_total", r#"job="tempo",client="orders",server="mail""#, [4.0, 4.0]),
    ("traces_service_graph_request_failed_total", r#"job="tempo",client="orders",server="mail""#, [1.0, 1.0]),
    ("traces_service_graph_request_server_seconds_count", r#"job="tempo",client="orders",server="mail""#, [4.0, 4.0]),
    ("traces_service_graph_request_server_seconds_sum", r#"job="tempo",client="orders",server="mail""#, [2.0, 2.0]),
];

fn tool(site: &Site, name: &str, line: &str) -> Process {
    Process::new(name).cwd(site.path()).args(line.split(' '))
}

/// Starts a Prometheus with half an hour of [`SERIES`], and returns its address.
async fn start_prometheus(site: &Site) -> (Running, String) {
    let address = free_address().to_string();
    let mut text = String::new();
    for (name, labels, values) in SERIES {
        let mut value = 0.0;
        for step in 0..=60 {
            value += 30.0 * values[usize::from(step > 40)];
            writeln!(text, "{name}{{{labels}}} {value} {}", START + 30 * step).expect("a string");
        }
    }
    site.write("metrics.txt", text + "# EOF\n");
    site.write("prometheus.yml", "");
    let backfill = "tsdb create-blocks-from openmetrics metrics.txt data";
    succeed(tool(site, "promtool", backfill)).await;
    let files = "--config.file=prometheus.yml --storage.tsdb.path=data";
    let line = format!("{files} --web.listen-address={address}");
    let prometheus = tool(site, "prometheus", &line).start();
    prometheus.wait_for_line("Server is ready", DEADLINE).await;
    (prometheus, address)
}

async fn query(address: &str, path: &str, promql: &str) -> Value {
    let end = START + 1_800;
    let url = format!("http://{address}/api/v1/{path}?start={end}&end={end}&time={end}&step=5");
    let url = reqwest::Url::parse_with_params(&url, [("query", promql)]).expect("a URL");
    let mut body = http_client().get(url).read_json().await;
    assert_eq!(body["status"], "success", "{promql}: {body}");
    body["data"]["result"].take()
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn routes_and_the_service_graph_become_series_whose_queries_return_their_values() {
    let site = Site::new();
    let (_prometheus, address) = start_prometheus(&site).await;
    let mut metrics = Metrics::default();
    for range in queries(&SERIES.iter().map(|series| series.0.to_owned()).collect()) {
        let result = query(&address, "query_range", &range.promql()).await;
        let result: Vec<RangeSeries> = serde_json::from_value(result).unwrap();
        metrics.add(&range, &result, 1);
    }
    let mut lines = String::new();
    for point in &metrics.points {
        let (key, Gauge(value)) = (&point.key, point.value) else {
            panic!("{point:?}");
        };
        writeln!(
            lines,
            "{} {} [{}] {value:.2}",
            key.service, key.metric, key.labels
        )
        .unwrap();
        let shown = query(&address, "query", &metrics.queries[key]).await;
        let shown: f64 = shown[0]["value"][1].as_str().unwrap().parse().unwrap();
        // One histogram is in milliseconds.
        assert!(
            [shown, shown / 1e3]
                .iter()
                .any(|candidate| (candidate - value).abs() < 1e-9),
            "{key:?}: {shown}"
        );
    }
    for line in [
        "stanchion latency_seconds [GET /v1/search] 0.50",
        "stanchion requests_per_second [GET /v1/search] 2.00",
        "orders traces_service_graph_request_total [mail] 4.00",
        "orders latency_seconds [] 0.40",
        "orders requests_per_second [] 10.00",
        "mail latency_seconds [] 0.50",
        "mail error_ratio [] 0.25",
    ] {
        assert_contains(&lines, line);
    }
    assert_lacks(&lines, "unused");
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn metrics_are_read_from_prometheus() {
    let site = Site::new();
    let (_prometheus, address) = start_prometheus(&site).await;
    let url = format!("http://user:hunter2@{address}");
    let end = START + 1_800;
    let line = format!("investigate --json --prometheus {url} --since 30m --until {end}");
    let investigate = || site.command(&[]).args(line.split(' '));
    let output = succeed(investigate()).await;
    assert_contains(
        &output,
        r#""cause":{"kind":"cpu-load","title":"CPU load","service":"orders""#,
    );
    assert_contains(&output, "10 ms before, 400 ms after");
    assert_contains(&output, "irate(stanchion_cache_reads_total{");
    // The job of the containers is no service. Queries contain it with escaped quotes.
    assert_lacks(&output, r#""kubelet""#);

    let rows = (0..60).map(|n| format!("{},{}\n", START + 30 * n, 1 + n / 41 * 90));
    site.write(
        "a.csv",
        format!("time,db_cpu\n{}", rows.collect::<String>()),
    );
    let output = succeed(investigate().arg("a.csv")).await;
    assert!(output.contains("\"db\"") && output.contains("\"orders\""));
    site.write("a.csv", "time,db_cpu\n5,1\n");
    assert_contains(&fail(investigate().arg("a.csv")).await, "another period");
    let closed = format!("http://hunter2@{}", free_address());
    for (url, reason) in [
        (url.clone(), "check --since and --until"),
        (format!("{url}/hunter2"), "is not from Prometheus"),
        (closed, "cannot read metrics from http://127.0.0.1:"),
        ("user:hunter2@host".to_owned(), "must be a URL"),
    ] {
        let error = site.fail(&["investigate", "--prometheus", &url]).await;
        assert_contains(&error, reason);
        assert_lacks(&error, "hunter2");
    }
}

#[tokio::test]
#[ignore = "needs Alertmanager"]
async fn an_alert_of_alertmanager_starts_an_investigation() {
    // The shift is too small for the detector.
    let receiver = Receiver::start(&[("STANCHION_INCIDENT__MIN_SHIFT_MS", "1000")]).await;
    assert_eq!(
        status(receiver.export(&receiver.key, PROTOBUF, shift(30))).await,
        200
    );
    let start = Timestamp::from_micros(Clock::system().now().as_micros() - 30_000_000);
    let site = &receiver.site;
    let address = free_address();
    let key = new_key(site.command(&[]), "telemetry:write").await;
    let webhook = json!({"url": format!("{}/v1/alerts", receiver.base), "http_config": {"authorization": {"credentials": key}}});
    let config = json!({"route": {"receiver": "a", "group_wait": "0s"}, "receivers": [{"name": "a", "webhook_configs": [webhook]}]});
    site.write("alerts.yml", config.to_string());
    let line = format!(
        "--config.file=alerts.yml --storage.path=alerts --cluster.listen-address= --web.listen-address={address}"
    );
    let _alertmanager = tool(site, "prometheus-alertmanager", &line).start();
    let alerts =
        json!([{"labels": {"alertname": "CartSlow", "job": "shop/web"}, "startsAt": start}]);
    let post = || {
        http_client()
            .post(format!("http://{address}/api/v2/alerts"))
            .json(&alerts)
            .send()
    };
    eventually("an accepted alert", DEADLINE, async || {
        post().await.is_ok_and(|response| response.status() == 200)
    })
    .await;
    assert_contains(&receiver.logs("an alert was received").await, "opened");
    let report = succeed(receiver.command("investigate --json")).await;
    assert_contains(&report, "The alert CartSlow started the investigation.");
}
