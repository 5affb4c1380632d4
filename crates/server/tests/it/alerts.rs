//! Alerts. Each alert has an owner and a runbook, and uses existing metrics.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::json;
use stanchion_testkit::{id_of, in_repository, patiently};

use crate::dashboard::{metrics_of_dashboard, metrics_of_expressions};
use crate::jobs::JobsClient;
use crate::process::{DEADLINE, terminate};
use crate::server::Server;
use crate::site::Site;
use crate::work::{metrics_at, work};

/// Rule files of `deploy/prometheus`, each with the chapter that contains its runbook.
pub(crate) const FILES: [(&str, &str); 3] = [
    ("events", "operations"),
    ("jobs", "job-operations"),
    ("service", "operations"),
];

#[derive(Debug, Deserialize)]
struct Rules {
    groups: Vec<Group>,
}

#[derive(Debug, Deserialize)]
struct Group {
    rules: Vec<Alert>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Alert {
    pub(crate) alert: String,
    pub(crate) expr: String,
    labels: Labels,
    annotations: Annotations,
}

#[derive(Debug, Deserialize)]
struct Labels {
    severity: String,
    owner: String,
}

#[derive(Debug, Deserialize)]
struct Annotations {
    summary: String,
    runbook_url: String,
}

pub(crate) fn read(path: &str) -> String {
    std::fs::read_to_string(in_repository(path)).expect("a file of the repository")
}

pub(crate) fn alerts(file: &str) -> Vec<Alert> {
    let rules = read(&format!("deploy/prometheus/{file}.rules.yml"));
    let rules: Rules = serde_saphyr::from_str(&rules).expect("rules");
    rules
        .groups
        .into_iter()
        .flat_map(|group| group.rules)
        .collect()
}

/// Checks that the alerts of a file use only metrics of this `/metrics` response, and that every
/// metric there has a description.
fn assert_metrics_exist(file: &str, exposition: &str) {
    for rest in exposition.split("# TYPE ").skip(1) {
        let (name, _) = rest.split_once(' ').expect("a name");
        assert!(
            exposition.contains(&format!("# HELP {name} ")),
            "{name} has no HELP"
        );
    }
    let alerts = alerts(file);
    let expressions = alerts.iter().map(|alert| alert.expr.as_str());
    assert!(metrics_of_expressions(expressions, exposition) >= alerts.len());
}

/// Anchors of the headings of a page.
fn anchors(page: &str) -> BTreeSet<String> {
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let anchor = |line: &str| {
        let title = line.trim_start_matches('#').trim().to_lowercase();
        let kept = title
            .chars()
            .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
        kept.collect::<String>().replace(' ', "-")
    };
    headings.map(anchor).collect()
}

#[test]
fn every_alert_has_an_owner_and_a_runbook() {
    let mut names = BTreeSet::new();
    for (file, chapter) in FILES {
        let alerts = alerts(file);
        assert!(alerts.len() >= 5, "{file}: {}", alerts.len());
        each_has_an_owner_and_a_runbook(&alerts, chapter);
        for Alert { alert, .. } in alerts {
            assert!(!names.contains(&alert), "two alerts are called {alert}");
            names.insert(alert);
        }
    }
}

fn each_has_an_owner_and_a_runbook(alerts: &[Alert], chapter: &str) {
    let page = read(&format!("docs/{chapter}.md"));
    let anchors = anchors(&page);
    for alert in alerts {
        let labels = &alert.labels;
        let annotations = &alert.annotations;
        assert!(!labels.owner.is_empty(), "{alert:?}");
        assert!(["page", "ticket"].contains(&&*labels.severity), "{alert:?}");
        // An absent metric has neither labels nor a value.
        let has_value = !alert.expr.starts_with("absent(");
        assert_eq!(annotations.summary.contains("{{ $"), has_value, "{alert:?}");
        let place = annotations
            .runbook_url
            .split_once(&format!("/{chapter}.html#"));
        let (start, anchor) = place.expect("a section of the chapter");
        assert!(start.starts_with("https://"), "{alert:?}");
        assert!(anchors.contains(anchor), "no heading is #{anchor}");
        let listed = format!("| `{}` |", alert.alert);
        assert!(page.contains(&listed), "{listed} is not in the chapter");
    }
}

/// Creates jobs with all outcomes: completed, retried, dead and with a lost lease.
async fn create_all_outcomes(client: &JobsClient) {
    for n in 0..5 {
        client.enqueue("greet", json!({ "n": n })).await;
    }
    let claim = json!({"worker": "w", "max": 4, "lease_seconds": 1});
    let claimed = client.post("/v1/queues/mail/claim", claim).await;
    let jobs = claimed["jobs"].as_array().expect("jobs");
    assert_eq!(jobs.len(), 4);
    let ends = [
        ("complete", json!({})),
        ("fail", json!({"reason": "error", "message": "later"})),
        ("fail", json!({"reason": "permanent", "message": "never"})),
    ];
    for (job, (report, body)) in jobs.iter().zip(ends) {
        client.report(job, report, body).await;
    }
    client.job_in_state(id_of(&jobs[3]), "waiting").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dashboard_and_alerts_use_only_metrics_that_exist() {
    let client = JobsClient::open().await;
    create_all_outcomes(&client).await;
    let lanes = [
        "stanchion_jobs_backlog",
        "stanchion_jobs_oldest_age_seconds",
        "stanchion_jobs_in_flight",
        "stanchion_jobs_wait_seconds_bucket",
        "stanchion_jobs_run_seconds_bucket",
        "stanchion_jobs_end_to_end_seconds_bucket",
    ];
    let lanes = lanes.map(|name| format!(r#"{name}{{queue="mail",priority="4""#));
    let others = [
        r#"stanchion_jobs_retries_total{reason="error"} 1"#,
        r#"stanchion_jobs_dead_total{queue="mail",reason="permanent"} 1"#,
        r#"stanchion_jobs_lease_losses_total{queue="mail",seen_by="rescuer"} 1"#,
        "stanchion_jobs_claim_seconds_bucket{",
    ];
    for line in lanes.iter().map(String::as_str).chain(others) {
        client.wait_for_metric(&format!("\n{line}")).await;
    }
    let mut shown = client.server.scrape().await;
    client.server.stop().await;

    let site = Site::on_sqlite().await;
    let supervisor = work(site.path()).args(["--min", "0", "--max", "1"]).start();
    let line = supervisor.wait_for_line("metrics    http", DEADLINE).await;
    let counts = "stanchion_jobs_workers{";
    patiently("the supervisor has metrics", DEADLINE, || async {
        metrics_at(&line).await.contains(counts)
    })
    .await;
    shown.push_str(&metrics_at(&line).await);
    terminate(&supervisor).await;
    let count = metrics_of_dashboard("stanchion-jobs", &shown);
    assert!(count >= 22, "the dashboard uses only {count} metrics");
    assert_metrics_exist("jobs", &shown);
}

#[tokio::test]
async fn the_alerts_on_the_service_use_only_metrics_that_exist() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    server
        .wait_for_metric(r#"stanchion_disk_available_bytes{directory="database"}"#)
        .await;
    server
        .wait_for_metric("\nstanchion_last_backup_timestamp_seconds 0\n")
        .await;
    let shown = server.scrape().await;
    server.stop().await;
    assert_metrics_exist("service", &shown);
}

/// A webhook sends an event to a queue, from which a source turns it into a job.
#[cfg(feature = "sqs")]
#[tokio::test]
#[ignore = "needs ElasticMQ"]
async fn the_alerts_and_panels_on_events_use_only_metrics_that_exist() {
    use crate::dashboard::metrics_of_events_row;
    use crate::deployment::Deployment;
    use stanchion_testkit::{Broker, BrokerKind, BrokerOptions};

    let broker = Broker::start(BrokerKind::ElasticMq, BrokerOptions::default()).await;
    let url = broker.create("events").await;
    let config = format!(
        "webhooks.out = {{ url = '{url}', types = ['product.*'] }}\n[sources.in]\nurl = '{url}'\nformat = 'json'\nkind = 'copy'\nqueue = 'copies'"
    );
    let shop = Deployment::with_variables(&config, broker.variables()).await;
    shop.product("A-1").await;
    let claim = json!({"worker": "w", "wait_seconds": 20});
    let claimed = shop.post("/v1/queues/copies/claim", claim).await;
    let job = &claimed["jobs"][0];
    shop.report(job, "complete", json!({})).await;
    for line in [
        r#"stanchion_source_connected{source="in"} 1"#,
        r#"stanchion_source_messages_total{source="in",outcome="invalid"} 0"#,
        r#"stanchion_webhook_lag_seconds{webhook="out"} 0"#,
        r#"stanchion_webhook_delivery_seconds_bucket{webhook="out",le="1800"} 1"#,
        r#"stanchion_jobs_publish_to_completion_seconds_bucket{queue="copies",priority="4",le="1800"} 1"#,
    ] {
        shop.wait_for_metric(line).await;
    }
    let shown = shop.scrape().await;
    assert_metrics_exist("events", &shown);
    assert!(metrics_of_events_row(&shown) >= 10);
}
