//! The server's own work while the database is too busy to respond in time.

use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::Process;

use crate::server::Server;
use crate::site::Site;

/// Makes a process give up a wait for a lock soon, and log each further attempt.
fn with_short_deadline(process: Process) -> Process {
    process.env("STANCHION_STOCK__DEADLINE_MS", "300").env(
        "STANCHION_TELEMETRY__LEVEL",
        "info,stanchion_shop=debug,stanchion_web::failure_log=debug",
    )
}

/// Runs statements that take a lock, which lasts until the connection is closed.
async fn lock(site: &Site, statements: &'static str) -> PgConnection {
    let other = PgConnection::connect(site.postgres().url()).await;
    let mut other = other.expect("a session");
    let locked = sqlx::raw_sql(statements).execute(&mut other).await;
    locked.expect("a lock");
    other
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_search_for_actions_warns_once_during_an_outage() {
    let site = Site::on_postgres().await.migrated().await;
    let server = Server::start(with_short_deadline(site.serve())).await;
    let warning = "cannot look for unfinished actions";
    let other = lock(&site, "BEGIN; LOCK TABLE stanchion_catalog.runs").await;
    server
        .logs("still unable to look for unfinished actions")
        .await;
    other.close().await.expect("the lock is free");
    server.logs("can look for unfinished actions again").await;
    let log = server.running.stderr();
    let warnings: Vec<_> = log.lines().filter(|line| line.contains(warning)).collect();
    assert!(
        matches!(warnings[..], [line] if line.contains("WARN")),
        "{log}"
    );
    server.stop().await;
}
