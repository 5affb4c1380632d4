//! Requests generated from the OpenAPI document.

use std::path::Path;
use std::process::Command;

use stanchion_testkit::TempDir;

use crate::server::{Server, serve};

/// Number of generated requests for each operation.
const EXAMPLES: &str = "15";
/// A fixed seed, so that a failure can be reproduced.
const SEED: &str = "20261124";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Schemathesis"]
async fn generated_requests_get_documented_statuses_and_no_5xx() {
    let directory = TempDir::new().expect("a directory");
    // Claims would otherwise wait for jobs until their timeout.
    let process = serve(directory.path()).arg("--demo");
    let process = process.env("STANCHION_JOBS__CLAIM_WAIT_MS", "50");
    let server = Server::start_demo(process).await;
    // The routes of single keys could revoke the key of this test. Switches come last, because they cause 503 on other routes.
    generate(
        &server,
        directory.path(),
        [
            "--exclude-path-regex",
            "^/v1/(keys/|mitigations/|switches/|drill)",
        ],
    )
    .await;
    generate(
        &server,
        directory.path(),
        [
            "--include-path-regex",
            "^/v1/(mitigations/|switches/|drill)",
        ],
    )
    .await;
}

async fn generate(server: &Server, directory: &Path, paths: [&str; 2]) {
    let mut command = Command::new("schemathesis");
    command
        .arg("run")
        .arg(format!("{}/openapi.json", server.base))
        .args(["--header", &format!("Authorization: Bearer {}", server.key)])
        .args([
            "--checks",
            "not_a_server_error,status_code_conformance,content_type_conformance",
        ])
        .args([
            "--phases",
            "examples,coverage,fuzzing",
            "--max-examples",
            EXAMPLES,
        ])
        .args(["--seed", SEED, "--no-color"])
        .args(paths)
        .current_dir(directory);
    let run = tokio::task::spawn_blocking(move || command.output())
        .await
        .expect("no panic");
    let run =
        run.expect("schemathesis is missing; `cargo xtask test --all -p stanchion` installs it");
    let said = String::from_utf8_lossy(&run.stdout);
    assert!(
        run.status.success(),
        "{said}\n{}",
        String::from_utf8_lossy(&run.stderr)
    );
}
