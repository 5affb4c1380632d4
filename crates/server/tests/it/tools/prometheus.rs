//! Investigations with a real Prometheus and a real Alertmanager.

use std::fmt::Write as _;

use serde_json::json;
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::{
    Process, assert_contains, assert_lacks, eventually, free_address, http_client,
};

use crate::incidents::{PROTOBUF, Receiver, shift};
use crate::process::{DEADLINE, fail, new_key, succeed};
use crate::server::status;
use crate::site::Site;

const START: i64 = 1_700_000_000;

/// Metric, labels, and value or increase per second before and during a fault.
#[rustfmt::skip]
const SERIES: [(&str, &str, [f64; 2]); 8] = [
    ("container_cpu_usage_seconds_total", r#"job="kubelet",container="orders",pod="a""#, [0.1, 0.95]),
    ("container_cpu_usage_seconds_total", r#"job="kubelet",pod="a""#, [0.1, 2.0]),
    ("http_server_duration_milliseconds_count", r#"job="shop/orders",http_status_code="200""#, [10.0, 10.0]),
    ("http_server_duration_milliseconds_sum", r#"job="shop/orders",http_status_code="200""#, [100.0, 4_000.0]),
    ("stanchion_cache_reads_total", r#"job="stanchion",cache="products",result="hit""#, [9.0, 9.0]),
    ("stanchion_db_lock_waiters", r#"job="stanchion""#, [0.0, 0.0]),
    ("stanchion_http_request_duration_seconds_count", r#"job="stanchion",route="/v1/products""#, [5.0, 5.0]),
    ("stanchion_http_request_duration_seconds_sum", r#"job="stanchion",route="/v1/products""#, [0.1, 0.1]),
];

fn tool(site: &Site, name: &str, line: &str) -> Process {
    Process::new(name).cwd(site.path()).args(line.split(' '))
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn metrics_are_read_from_prometheus() {
    let (site, address, mut text) = (Site::new(), free_address(), String::new());
    for (name, labels, values) in SERIES {
        let mut value = 0.0;
        for step in 0..=60 {
            value += 30.0 * values[usize::from(step > 40)];
            writeln!(text, "{name}{{{labels}}} {value} {}", START + 30 * step).unwrap();
        }
    }
    site.write("metrics.txt", text + "# EOF\n");
    site.write("prometheus.yml", "");
    let backfill = "tsdb create-blocks-from openmetrics metrics.txt data";
    succeed(tool(&site, "promtool", backfill)).await;
    let files = "--config.file=prometheus.yml --storage.tsdb.path=data";
    let line = format!("{files} --web.listen-address={address}");
    let prometheus = tool(&site, "prometheus", &line).start();
    prometheus.wait_for_line("Server is ready", DEADLINE).await;

    let (url, end) = (format!("http://user:hunter2@{address}"), START + 1_800);
    let line = format!("investigate --json --prometheus {url} --since 30m --until {end}");
    let investigate = || site.command(&[]).args(line.split(' '));
    let output = succeed(investigate()).await;
    assert_contains(&output, r#""cause":{"kind":"cpu-load","service":"orders""#);
    assert_contains(&output, "0.01 before, 0.4 after");
    assert_contains(&output, "cache_miss_share");
    assert_lacks(&output, "kubelet");

    let rows = (0..60).map(|n| format!("{},{}\n", START + 30 * n, 1 + n / 41 * 90));
    site.write("a.csv", format!("time,db_cpu\n{}", String::from_iter(rows)));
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
    let (site, address) = (&receiver.site, free_address());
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
        post().await.is_ok_and(|it| it.status() == 200)
    })
    .await;
    assert_contains(&receiver.logs("an alert was received").await, "opened");
    let report = succeed(receiver.command("investigate --json")).await;
    assert_contains(&report, "The alert CartSlow started the investigation.");
}
