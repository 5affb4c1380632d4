//! Number of database connections, from which operators calculate the limit of PostgreSQL.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use reqwest::{Response, StatusCode};

use crate::server::Server;
use crate::site::Site;

/// `database.max_connections`, three reserved connections, and three for the leases of jobs.
const MAX_CONNECTIONS: usize = 8 + 3 + 3;
const COUNT: &str = "SELECT count(*) FROM pg_stat_activity \
    WHERE datname = current_database() AND pid <> pg_backend_pid()";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_busy_server_opens_as_many_connections_as_documented_on_postgres() {
    let site = Site::on_postgres().await;
    let process = site.serve();
    let server = Server::with_key(process).await;
    let skus: Vec<_> = (0..200).map(|n| format!("BUSY-{n}")).collect();
    let created = join_all(skus.iter().map(|sku| server.create(&server.key, sku))).await;
    let statuses: BTreeSet<_> = created.iter().map(Response::status).collect();
    assert_eq!(statuses, [StatusCode::CREATED].into());
    // Idle connections stay open.
    let open: usize = site
        .postgres()
        .psql(COUNT)
        .await
        .trim()
        .parse()
        .expect("a number");
    assert!((8..=MAX_CONNECTIONS).contains(&open), "{open} connections");
    server.stop().await;
}
