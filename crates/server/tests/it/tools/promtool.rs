//! The tests of the alert rules, which promtool runs.

use std::process::Command;

use stanchion_testkit::{Process, in_repository};

use super::{p95_chapter, run};
use crate::alerts::{Alert, FILES, alerts, read};
use crate::process::succeed;
use crate::site::Site;

/// Runs `deploy/prometheus/FILE.test.yml` with these rules. Returns whether the tests pass, and
/// their output.
fn test_rules(file: &str, rules: &str) -> (bool, String) {
    let site = Site::new();
    let tests = format!("{file}.test.yml");
    site.write(&format!("{file}.rules.yml"), rules);
    site.write(&tests, read(&format!("deploy/prometheus/{tests}")));
    let tests = site.path().join(tests);
    run(Command::new("promtool").args(["test", "rules"]).arg(tests))
}

#[tokio::test]
#[ignore = "needs promtool"]
async fn prometheus_accepts_its_configuration() {
    let path = in_repository("deploy/prometheus/prometheus.yml");
    succeed(Process::new("promtool").args(["check", "config"]).arg(path)).await;
}

#[test]
#[ignore = "needs promtool"]
fn the_tests_of_the_alerts_pass_and_fail_for_each_wrong_rule() {
    for (file, _) in FILES {
        let rules = read(&format!("deploy/prometheus/{file}.rules.yml"));
        let (passed, said) = test_rules(file, &rules);
        assert!(passed, "{said}");
        let alerts = alerts(file);
        // Alerts that never fire, and alerts that always fire.
        for wrong in ["vector(0) > 1", "vector(1)"] {
            let replace = |rules: String, alert: &Alert| rules.replace(&alert.expr, wrong);
            let (_, said) = test_rules(file, &alerts.iter().fold(rules.clone(), replace));
            for Alert { alert, .. } in &alerts {
                let found = said.contains(&format!("alertname: {alert},"));
                assert!(found, "{alert} as {wrong}: {said}");
            }
        }
        let slow = rules.replace("for: 5m", "for: 50m");
        assert!(!test_rules(file, &slow).0, "an alert that fires too late");
    }
}

#[tokio::test]
#[ignore = "needs promtool"]
async fn the_queries_of_the_runbook_are_valid_and_documented() {
    let chapter = read("docs/reference/incidents.md");
    let site = Site::new();
    let rules = stanchion_incident::ingest::Scraper::queries()
        .inspect(|query| assert!(chapter.contains(query), "{query} is not in the chapter"))
        .chain(p95_chapter::blocks("promql"))
        .enumerate()
        .map(|(number, query)| serde_json::json!({"record": format!("query_{number}"), "expr": query}));
    let file =
        serde_json::json!({"groups": [{"name": "runbook", "rules": rules.collect::<Vec<_>>()}]});
    let path = site.path().join("rules.yml");
    std::fs::write(&path, file.to_string()).expect("written");
    succeed(Process::new("promtool").args(["check", "rules"]).arg(path)).await;
}
