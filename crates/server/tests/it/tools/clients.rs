//! The packages in `clients`. Their scenarios are in `clients/tests`.

use std::process::Command;

use stanchion_testkit::{Postgres, in_repository};

use super::run;
use crate::process::binary_path;
use crate::server::Server;
use crate::site::Site;

async fn assert_passes_its_scenarios(suite: &str, variables: &[(&str, &str)]) {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        // The scenarios count requests, so the server must not add refusals of its own when the
        // machine stalls.
        .env("STANCHION_GUARD__ADAPTIVE", "false")
        .env("STANCHION_SERVER__CORS_ORIGINS", r#"["*"]"#)
        .env("STANCHION_EVENTS__ALLOWED_NETWORKS", r#"["127.0.0.0/8"]"#);
    let server = Server::with_key(process).await;
    let mut script = Command::new(in_repository("clients/tests/run.sh"));
    script
        .arg(suite)
        .envs(variables.iter().copied())
        .env("BASE", &server.base)
        .env("KEY", &server.key);
    let ended = tokio::task::spawn_blocking(move || run(&mut script));
    let (succeeded, output) = ended.await.expect("the script starts");
    assert!(succeeded, "{output}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js, Python and Chromium"]
async fn the_typescript_package_passes_its_scenarios() {
    assert_passes_its_scenarios("typescript", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and Python"]
async fn the_python_type_check_passes_its_scenarios() {
    assert_passes_its_scenarios("python_types", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and Python"]
async fn the_python_package_passes_its_scenarios() {
    assert_passes_its_scenarios("python_samples", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and Python"]
async fn the_python_client_passes_its_scenarios() {
    assert_passes_its_scenarios("python_client", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and Python"]
async fn the_python_worker_passes_its_scenarios() {
    assert_passes_its_scenarios("python_worker", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and Python"]
async fn slow_the_packages_work_inside_web_applications() {
    let variables = [("STANCHION_BINARY", binary_path())];
    assert_passes_its_scenarios("web", &variables).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js, Python and PostgreSQL"]
async fn slow_the_packages_work_inside_workers() {
    let database = Postgres::shared().await.empty_database().await;
    assert_passes_its_scenarios("workers", &[("DATABASE_URL", database.url())]).await;
}

#[test]
#[ignore = "needs the client generators"]
fn the_packages_match_the_api_and_are_formatted() {
    for (tool, arguments) in [
        ("python", "generate.py --check"),
        ("prettier", "--check ."),
        ("ruff", "format --check"),
        ("ruff", "check"),
    ] {
        let mut command = Command::new(tool);
        command
            .args(arguments.split(' '))
            .env("RUFF_NO_CACHE", "true")
            .current_dir(in_repository("clients"));
        let (succeeded, output) = run(&mut command);
        assert!(succeeded, "{tool} {arguments}: {output}");
    }
}
