//! Drills with the whole server. They have a test binary of their own, because other tests would disturb their latencies.

use std::time::Duration;

use serde_json::Value;
use stanchion_testkit::{Process, Server, TempDir, free_port};

const DEADLINE: Duration = Duration::from_mins(4);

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
                env!("CARGO_BIN_EXE_stanchion"),
            ])
            .cwd(self.directory.path())
            .envs([
                ("STANCHION_SERVER__LISTEN", &self.listen),
                ("STANCHION_KEY", &self.key),
            ])
            // The server rejects the demo images, because their rendering would disturb the baseline.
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

#[tokio::test]
#[ignore = "needs an idle machine for three minutes"]
async fn slow_three_faults_are_found_mitigated_and_reported() {
    let auto = [("STANCHION_INCIDENT__AUTO", "shed,limit")];
    let ((mut slow, server), (backlog, _backlog), (greedy, _greedy)) =
        tokio::join!(Demo::start(&[]), Demo::start(&auto), Demo::start(&auto));
    let (found, is_found) = tokio::sync::oneshot::channel();
    let by_hand = async {
        let incident = slow.find("slow-statement").await;
        assert_eq!(incident["cause"]["subject"], "product_get");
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
