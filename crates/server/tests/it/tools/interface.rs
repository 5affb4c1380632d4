//! Requests generated from the OpenAPI document.

use std::path::Path;
use std::process::Command;

use super::run;
use crate::server::Server;
use crate::site::Site;

/// Number of generated requests for each operation.
const EXAMPLES: &str = "15";
/// A fixed seed, so that a failure can be reproduced.
const SEED: &str = "20261124";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Schemathesis"]
async fn generated_requests_get_documented_statuses_and_no_5xx() {
    let site = Site::new();
    // Claims would otherwise wait for jobs until their timeout.
    let process = site.serve();
    let process = process.env("STANCHION_JOBS__CLAIM_WAIT_MS", "50");
    let server = Server::demo(process).await;
    // The routes of single keys could revoke the key of this test. Switches come last, because they
    // cause 503 on other routes.
    let others = "--exclude-path-regex=^/v1/(keys/|mitigations/|switches/|drill)";
    let switches = "--include-path-regex=^/v1/(mitigations/|switches/|drill)";
    for paths in [others, switches] {
        generate(&server, site.path(), paths);
    }
}

fn generate(server: &Server, directory: &Path, paths: &str) {
    let mut command = Command::new("schemathesis");
    command
        .arg("run")
        .arg(format!("{}/openapi.json", server.base))
        .args(["--header", &format!("Authorization: Bearer {}", server.key)])
        .arg("--checks=not_a_server_error,status_code_conformance,content_type_conformance")
        .args(["--phases", "examples,coverage,fuzzing"])
        .args(["--max-examples", EXAMPLES, "--seed", SEED])
        .args(["--no-color", paths]);
    let (succeeded, output) = run(command.current_dir(directory));
    assert!(succeeded, "{output}");
}
