//! Drills with the whole server. They have a test binary of their own, because other tests would
//! disturb their latencies.

use std::time::Duration;

use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{
    Process, Running, Server, TempDir, eventually, free_address, free_port, http_client,
    server_binary,
};

const DEADLINE: Duration = Duration::from_mins(4);
/// An ordinary alert on slow requests and on waiting jobs.
const SLOW: &str = r#"
    histogram_quantile(0.95, sum by (job, method, route, le) (
        rate(stanchion_http_request_duration_seconds_bucket{route=~"/v1/(products|search|reservations)"}[15s]))) > 0.2
    or max by (job) (stanchion_jobs_oldest_age_seconds{queue="drill"}) > 3"#;

struct Demo {
    directory: TempDir,
    listen: String,
    key: String,
}

impl Demo {
    async fn start(variables: &[(&str, &str)]) -> (Self, Server) {
        let mut demo = Self {
            directory: TempDir::new().expect("a directory"),
            listen: format!("127.0.0.1:{}", free_port()),
            key: String::new(),
        };
        let server = demo.serve(variables).await;
        (demo, server)
    }

    async fn serve(&mut self, variables: &[(&str, &str)]) -> Server {
        let command = self.command("stanchion serve --demo");
        let server = Server::start(command.envs(variables.iter().copied())).await;
        self.key = server.demo_key().await;
        server
    }

    /// Creates a shell command, so that the suggested command runs as it is printed.
    fn command(&self, line: &str) -> Process {
        Process::new("sh")
            .args([
                "-c",
                &line.replacen("stanchion", "exec \"$0\"", 1),
                server_binary(env!("CARGO_BIN_EXE_stanchion")),
            ])
            .cwd(self.directory.path())
            .envs([
                ("STANCHION_SERVER__LISTEN", &self.listen),
                ("STANCHION_KEY", &self.key),
            ])
            // The server rejects the demo images, because their rendering would disturb the
            // baseline.
            .env("STANCHION_MEDIA__MAX_PIXELS", "1")
            // The binary is not optimized, and shares the machine.
            .envs([
                ("STANCHION_INCIDENT__MIN_SHIFT_MS", "100"),
                ("STANCHION_SERVER__SHUTDOWN_DELAY_MS", "0"),
            ])
    }

    async fn run(&self, line: &str) -> Value {
        let running = self.command(&format!("{line} --json")).start();
        assert!(
            running.wait(DEADLINE).await.success(),
            "{line}: {}",
            running.stderr()
        );
        serde_json::from_str(&running.stdout()).expect("JSON")
    }

    async fn get(&self, path: &str) -> Value {
        let request = http_client().get(format!("http://{}/v1/{path}", self.listen));
        let response = request.bearer_auth(&self.key).send().await;
        response.expect("a response").json().await.expect("JSON")
    }

    /// Injects a fault, and returns the incident.
    async fn find(&self, fault: &str) -> Value {
        let incident = self.run(&format!("stanchion drill {fault}")).await;
        assert_eq!(incident["cause"]["kind"], fault, "{incident}");
        incident
    }

    /// Verifies the mitigation while the fault lasts, and the recovery after the end of both.
    async fn verify(&self, incident: &Value, mitigation: &str) {
        let wait = format!(
            "stanchion investigate --id {} --wait --report report.html",
            incident["id"]
        );
        let mitigated = self.run(&wait).await;
        assert_eq!(mitigated["status"], "mitigated", "{mitigated}");
        self.run("stanchion drill no-fault").await;
        self.run(&format!("stanchion mitigate end {mitigation}"))
            .await;
        assert_eq!(self.run(&wait).await["status"], "recovered");
        let report =
            std::fs::read_to_string(self.directory.path().join("report.html")).expect("a report");
        for part in [
            "<polyline",
            "class=\"waterfall\"",
            &format!("The mitigation {mitigation} started"),
            "The recovery is verified",
        ] {
            assert!(report.contains(part), "{part} is missing: {report}");
        }
    }
}

/// A Prometheus that scrapes a demo, and an Alertmanager that sends its alerts back.
struct Monitoring {
    url: String,
    _processes: [Running; 2],
}

impl Monitoring {
    async fn start(demo: &Demo, rules: &[Value]) -> Self {
        let address = free_address().to_string();
        let alerts = free_address().to_string();
        let authorization = json!({"credentials": demo.key});
        let webhook = json!({"url": format!("http://{}/v1/alerts", demo.listen), "http_config": {"authorization": authorization}});
        let route = json!({"receiver": "a", "group_wait": "0s", "group_interval": "5s"});
        let scrape = json!({"job_name": "stanchion", "authorization": authorization, "static_configs": [{"targets": [demo.listen]}]});
        let prometheus = json!({
            "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
            "scrape_configs": [scrape],
            "rule_files": ["rules.yml"],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alerts]}]}]},
        });
        for (name, content) in [
            ("prometheus.yml", prometheus),
            (
                "rules.yml",
                json!({"groups": [{"name": "a", "rules": rules}]}),
            ),
            (
                "alertmanager.yml",
                json!({"route": route, "receivers": [{"name": "a", "webhook_configs": [webhook]}]}),
            ),
        ] {
            std::fs::write(demo.directory.path().join(name), content.to_string()).expect("a file");
        }
        let start = |name: &str, line: String| {
            Process::new(name)
                .cwd(demo.directory.path())
                .args(line.split(' '))
                .start()
        };
        let processes = [
            start(
                "prometheus",
                format!(
                    "--config.file=prometheus.yml --storage.tsdb.path=metrics --web.listen-address={address}"
                ),
            ),
            start(
                "prometheus-alertmanager",
                format!(
                    "--config.file=alertmanager.yml --storage.path=alerts --cluster.listen-address= --web.listen-address={alerts}"
                ),
            ),
        ];
        processes[0]
            .wait_for_line("Server is ready", DEADLINE)
            .await;
        let monitoring = Self {
            url: format!("http://{address}"),
            _processes: processes,
        };
        eventually("a scrape", DEADLINE, async || {
            monitoring.has_data("up == 1").await
        })
        .await;
        monitoring
    }

    async fn has_data(&self, query: &str) -> bool {
        let url = reqwest::Url::parse_with_params(
            &format!("{}/api/v1/query", self.url),
            [("query", query)],
        );
        let response = http_client().get(url.expect("a URL")).send().await;
        let body: Value = response.expect("a response").json().await.expect("JSON");
        assert_eq!(body["status"], "success", "{query}: {body}");
        !body["data"]["result"][0].is_null()
    }

    /// Executes the PromQL queries of a report, and checks its cause and its onset.
    async fn check(&self, demo: &Demo, incident: &Value, kinds: &[&str]) {
        let steps = incident["steps"].as_array().expect("steps").iter();
        let evidence = steps.flat_map(|step| step["evidence"].as_array().expect("evidence"));
        // The other queries are for traces and logs.
        let is_promql = |query: &&str| {
            !(query.is_empty() || query.starts_with("{ ") || query.starts_with("{service_name="))
        };
        let queries: Vec<_> = evidence
            .filter_map(|evidence| evidence["query"].as_str())
            .filter(is_promql)
            .collect();
        assert!(!queries.is_empty(), "{incident}");
        for query in queries {
            assert!(self.has_data(query).await, "{query} returns nothing");
        }
        assert!(
            kinds.iter().any(|kind| incident["cause"]["kind"] == *kind),
            "{kinds:?}: {incident}"
        );
        let seconds = |time: &Value| {
            serde_json::from_value::<Timestamp>(time.clone())
                .expect("a time")
                .as_micros()
                / 1_000_000
        };
        let error =
            seconds(&incident["onset"]) - seconds(&demo.get("drill").await["fault_starts_at"]);
        // A scrape and a step of the query can each add five seconds, and a queue needs time to
        // fill.
        assert!(
            (-10..=20).contains(&error),
            "the onset is off by {error} seconds: {incident}"
        );
    }
}

async fn by_detector(fault: &str) {
    // On a fast CPU, the crowd on a hot SKU waits only for a few batches, so the p95 rises by about
    // 90 ms.
    let min_shift = (fault == "hot-sku").then_some(("STANCHION_INCIDENT__MIN_SHIFT_MS", "50"));
    let (demo, _server) = Demo::start(min_shift.as_slice()).await;
    let monitoring = Monitoring::start(&demo, &[]).await;
    monitoring
        .check(&demo, &demo.find(fault).await, &[fault])
        .await;
}

async fn by_alert_and_by_metrics(fault: &str) {
    let (demo, _server) = Demo::start(&[("STANCHION_INCIDENT__MIN_SHIFT_MS", "60000")]).await;
    let rule = json!({"alert": "Slow", "expr": SLOW, "for": "15s"});
    let monitoring = Monitoring::start(&demo, &[rule]).await;
    let id = &demo.run(&format!("stanchion drill {fault}")).await["id"];
    let alerted = demo.run(&format!("stanchion investigate --id {id}")).await;
    let mut timeline = alerted["timeline"].as_array().expect("a timeline").iter();
    assert!(timeline.any(|event| event["kind"] == "alert"), "{alerted}");
    // The default period begins long before the server.
    let measured = demo
        .run(&format!(
            "stanchion investigate --prometheus {}",
            monitoring.url
        ))
        .await;
    // Metrics name neither callers nor SKUs.
    let kinds = match fault {
        "greedy-client" | "hot-sku" => vec![fault, "traffic-surge"],
        _ => vec![fault],
    };
    monitoring.check(&demo, &measured, &kinds).await;
    monitoring.check(&demo, &alerted, &[fault]).await;
}

#[tokio::test]
#[ignore = "needs Prometheus, Alertmanager and an idle machine for 90 seconds"]
async fn slow_all_ways_in_find_the_slow_statement() {
    tokio::join!(
        by_detector("slow-statement"),
        by_alert_and_by_metrics("slow-statement")
    );
}

/// The test of the mitigations has the detector for `queue-backlog` and `greedy-client`.
#[tokio::test]
#[ignore = "needs Prometheus, Alertmanager and an idle machine for 90 seconds"]
async fn slow_all_ways_in_find_the_locks_and_the_backlog() {
    tokio::join!(
        by_detector("lock-pile-up"),
        by_alert_and_by_metrics("lock-pile-up"),
        by_alert_and_by_metrics("queue-backlog")
    );
}

#[tokio::test]
#[ignore = "needs Prometheus, Alertmanager and an idle machine for four minutes"]
async fn slow_all_ways_in_find_the_floods() {
    // Each of these faults loads the CPUs.
    by_detector("hot-sku").await;
    by_alert_and_by_metrics("hot-sku").await;
    by_alert_and_by_metrics("greedy-client").await;
}

#[tokio::test]
#[ignore = "needs an idle machine for three minutes"]
async fn slow_three_faults_are_found_mitigated_and_reported() {
    let auto = [("STANCHION_INCIDENT__AUTO", "shed,limit")];
    let ((mut slow, server), (backlog, _backlog), (greedy, _greedy)) =
        tokio::join!(Demo::start(&[]), Demo::start(&auto), Demo::start(&auto));
    let (found, is_found) = tokio::sync::oneshot::channel();
    let by_hand = async {
        let incident = slow.find("slow-statement").await;
        assert_eq!(incident["cause"]["subject"], "product_list");
        slow.run(
            incident["suggestion"]["command"]
                .as_str()
                .expect("a suggestion"),
        )
        .await;
        found.send(()).expect("a receiver");
        slow.verify(&incident, "slow-statement").await;
        incident
    };
    let shed = async {
        backlog
            .verify(&backlog.find("queue-backlog").await, "automatic")
            .await;
    };
    // This fault loads the CPUs, so that it starts after the others.
    let limited = async {
        is_found.await.expect("a sender");
        greedy
            .verify(&greedy.find("greedy-client").await, "automatic")
            .await;
    };
    let (incident, (), ()) = tokio::join!(by_hand, shed, limited);

    server.running.interrupt();
    server.running.wait(DEADLINE).await;
    let _server = slow.serve(&[]).await;
    let stored = slow
        .run(&format!("stanchion investigate --id {}", incident["id"]))
        .await;
    assert_eq!(stored["status"], "recovered");
}
