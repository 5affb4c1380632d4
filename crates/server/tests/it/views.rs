//! Views of products while a server is killed.

use std::sync::atomic::{AtomicI64, Ordering};

use futures_util::future::join_all;
use reqwest::Method;
use stanchion_testkit::eventually;

use crate::process::{DEADLINE, new_key, stanchion};
use crate::server::{Server, status};
use crate::site::Site;

const CLIENTS: usize = 8;
/// Number of acknowledged views before the kill.
const VIEWS: i64 = 300;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_views_survive_a_kill() {
    let site = Site::on_sqlite().await;
    let key = new_key(stanchion(site.path()), "catalog:write").await;
    let server = Server::start(site.serve()).await;
    let created = server.create(&key, "LAMP").await;
    let location = created.headers()["location"].to_str();
    let path = format!("{}/views", location.expect("a path"));
    let sent = AtomicI64::new(0);
    let acknowledged = AtomicI64::new(0);
    let view = async || {
        loop {
            sent.fetch_add(1, Ordering::SeqCst);
            match status(server.anonymous(Method::POST, &path)).await {
                204 => acknowledged.fetch_add(1, Ordering::SeqCst),
                // The server was killed.
                0 => return,
                other => panic!("status {other}"),
            };
        }
    };
    let kill = async {
        let is_busy = || async { acknowledged.load(Ordering::SeqCst) >= VIEWS };
        eventually("the views are counted", DEADLINE, is_busy).await;
        server.running.sigkill();
    };
    tokio::join!(join_all((0..CLIENTS).map(|_| view())), kill);

    let database = rusqlite::Connection::open(site.path().join("shop.db")).expect("the file");
    let stored = "SELECT sum(count) FROM stanchion_catalog_views";
    let stored: i64 = database
        .query_row(stored, [], |row| row.get(0))
        .expect("a sum");
    let sent = sent.into_inner();
    let acknowledged = acknowledged.into_inner();
    assert!(
        (acknowledged..=sent).contains(&stored),
        "{acknowledged} of {sent} views were acknowledged, and {stored} are stored"
    );
}
