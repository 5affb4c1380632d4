//! The commands and statements of the chapter on a p95 spike, against a server on PostgreSQL.

use reqwest::Method;
use stanchion_testkit::{Process, assert_contains};

use crate::alerts::read;
use crate::dashboard::metrics_of_expressions;
use crate::process::{binary_path, succeed};
use crate::server::{Server, status};
use crate::site::Site;

/// Returns the code blocks of the chapter in one language.
pub(super) fn blocks(language: &str) -> Vec<String> {
    let chapter = read("docs/design/incidents.md");
    let blocks = chapter.split("```").skip(1).step_by(2);
    let blocks = blocks.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    blocks.map(str::to_owned).collect()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_commands_of_the_p95_chapter_find_a_trace_and_repair_the_incident() {
    let site = Site::on_postgres().await;
    let process = site.serve().env("STANCHION_TELEMETRY__LOG", "json");
    // At this level every request is logged, so the test does not need a slow one.
    let process = process.env("STANCHION_TELEMETRY__LEVEL", "info,stanchion_web=debug");
    let server = Server::with_key(process).await;
    let binaries = binary_path().trim_end_matches("stanchion");
    let path = format!("{binaries}:{}", std::env::var("PATH").expect("a path"));
    let shell = |script: &str| {
        let bash = Process::new("bash").args(["-euo", "pipefail", "-c", script]);
        let bash = bash.cwd(site.path()).env("PATH", &path);
        let bash = bash.env("STANCHION_SERVER__LISTEN", server.address());
        succeed(bash.env("STANCHION_KEY", &server.key))
    };
    let [find_lines, mitigate, end]: [String; 3] = blocks("sh").try_into().expect("3 scripts");
    let [locks, explain, repair]: [String; 3] = blocks("sql").try_into().expect("3 statements");
    let database = site.postgres();
    let popular = "/v1/products?sort=popular";

    let index = "SELECT pg_get_indexdef('stanchion_catalog.products_by_popularity'::regclass)";
    let original = database.psql(index).await;
    site.execute("DROP INDEX stanchion_catalog.products_by_popularity")
        .await;

    let trace = find_lines.split_whitespace().nth(1).expect("a trace id");
    let request = server.request(Method::GET, popular);
    let request = request.header("traceparent", format!("00-{trace}-00f067aa0ba902b7-01"));
    assert_eq!(status(request).await, 200);
    server.logs(trace).await;
    site.write("server.log", server.running.stderr());
    assert_contains(&shell(&find_lines).await, r#""http.route":"/v1/products""#);

    shell(&mitigate).await;
    assert_eq!(server.status(popular).await, 503);
    database.psql(&locks).await;
    assert_contains(&database.psql(&explain).await, "Sort Key");
    database.psql(&repair).await;
    assert_eq!(database.psql(index).await, original);
    shell(&end).await;
    assert_eq!(server.status(popular).await, 200);

    let queries = blocks("promql");
    let exposition = server.scrape().await;
    assert!(metrics_of_expressions(queries.iter().map(String::as_str), &exposition) > 0);
    server.stop().await;
}
