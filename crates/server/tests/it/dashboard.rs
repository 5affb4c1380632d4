use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;
use stanchion_testkit::{assert_contains, patiently};

use crate::alerts::read;
use crate::server::Server;
use crate::site::Site;

/// The dashboards of `deploy/grafana`.
const ALL: [&str; 2] = ["stanchion", "stanchion-jobs"];

/// The last row of the dashboard of jobs. Its metrics exist only with a source and a webhook.
const EVENTS_ROW: &str = "Sources and webhooks";

fn dashboard(name: &str) -> Value {
    serde_json::from_str(&read(&format!("deploy/grafana/{name}.json"))).expect("JSON")
}

fn panels(dashboard: &Value) -> impl Iterator<Item = &Value> {
    dashboard["panels"].as_array().expect("panels").iter()
}

/// Titles of all panels.
pub(crate) fn titles() -> Vec<String> {
    let dashboards = ALL.map(dashboard);
    let panels = dashboards.iter().flat_map(panels);
    panels
        .filter_map(|panel| Some(panel["title"].as_str()?.to_owned()))
        .collect()
}

/// Names of the server and process metrics in a PromQL expression.
fn metrics_of(expression: &str) -> impl Iterator<Item = &str> {
    let words = expression.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    words.filter(|word| word.starts_with("stanchion_") || word.starts_with("process_"))
}

/// Checks that the server dashboard uses only metrics of this `/metrics` response.
pub(crate) fn assert_server_dashboard_matches(exposition: &str) {
    let count = metrics_of_dashboard("stanchion", exposition);
    assert!(count >= 35, "the dashboard uses only {count} metrics");
}

/// Checks that a dashboard uses only metrics of this `/metrics` response, and returns their number.
pub(crate) fn metrics_of_dashboard(name: &str, exposition: &str) -> usize {
    let dashboard = dashboard(name);
    let panels = panels(&dashboard).take_while(|panel| panel["title"] != EVENTS_ROW);
    metrics_of_panels(panels, exposition)
}

/// Like [`metrics_of_dashboard`], for the row that it leaves out.
#[cfg(feature = "sqs")]
pub(crate) fn metrics_of_events_row(exposition: &str) -> usize {
    let dashboard = dashboard("stanchion-jobs");
    let panels = panels(&dashboard).skip_while(|panel| panel["title"] != EVENTS_ROW);
    metrics_of_panels(panels, exposition)
}

fn metrics_of_panels<'a>(panels: impl Iterator<Item = &'a Value>, exposition: &str) -> usize {
    let targets = panels.flat_map(|panel| panel["targets"].as_array().into_iter().flatten());
    let expressions = targets.map(|target| target["expr"].as_str().expect("an expression"));
    metrics_of_expressions(expressions, exposition)
}

/// Checks that expressions use only metrics of this `/metrics` response, and returns their number.
pub(crate) fn metrics_of_expressions<'a>(
    expressions: impl Iterator<Item = &'a str>,
    exposition: &str,
) -> usize {
    let known: BTreeSet<_> = exposition
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split(['{', ' ']).next())
        .collect();
    let mut count = 0;
    for expression in expressions {
        for name in metrics_of(expression) {
            // Only servers on SQLite, with TLS or with a Redis for the cache have these metrics.
            let optional = [
                "stanchion_db_write_queue_depth",
                "stanchion_db_group_commit_writes_",
                "stanchion_tls_certificate_expiry_timestamp_seconds",
                "stanchion_cache_redis_reads_total",
            ];
            let is_optional = optional.iter().any(|start| name.starts_with(start));
            assert!(
                is_optional || known.contains(name),
                "{name} is missing in /metrics: {expression}"
            );
            count += 1;
        }
    }
    count
}

#[test]
fn dashboard_rows_follow_the_steps_of_an_investigation() {
    let dashboard = dashboard("stanchion");
    let rows = panels(&dashboard).filter(|panel| panel["type"] == "row");
    let titles: Vec<_> = rows.filter_map(|row| row["title"].as_str()).collect();
    assert_eq!(
        titles,
        [
            "Traffic and latency",
            "Saturation",
            "Database",
            "Stock",
            "Cache",
            "Queues",
            "Dependencies",
            "Limits",
            "Overload"
        ]
    );
}

#[test]
fn every_panel_has_a_unit_a_description_and_a_unique_position() {
    for name in ALL {
        each_panel_is_complete(&dashboard(name));
    }
}

fn each_panel_is_complete(dashboard: &Value) {
    let mut places = BTreeSet::new();
    let mut ids = BTreeSet::new();
    for panel in panels(dashboard) {
        let place = &panel["gridPos"];
        let corner = (place["y"].as_u64(), place["x"].as_u64());
        assert!(places.insert(corner), "two panels at {corner:?}");
        let id = &panel["id"];
        let title = &panel["title"];
        assert!(ids.insert(id.as_u64()), "two panels with the id {id}");
        if panel["type"] != "row" {
            let unit = &panel["fieldConfig"]["defaults"]["unit"];
            let description = panel["description"].as_str().unwrap_or_default();
            assert!(unit.is_string() && !description.is_empty(), "{title}");
        }
    }
}

#[tokio::test]
async fn a_server_on_sqlite_has_metrics_of_its_writer() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    let exposition = server.scrape().await;
    assert_contains(&exposition, "\nstanchion_db_write_queue_depth ");
    assert_contains(&exposition, "\nstanchion_db_group_commit_writes_bucket{");
    patiently("the log is measured", Duration::from_secs(30), || async {
        let exposition = server.scrape().await;
        let mut lines = exposition.lines();
        let bytes = lines.find_map(|line| line.strip_prefix("stanchion_db_wal_bytes "));
        bytes.is_some_and(|bytes| bytes != "0")
    })
    .await;
    server.stop().await;
}
