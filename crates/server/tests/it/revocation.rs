use std::path::Path;
use std::time::Duration;

use reqwest::Method;
use stanchion_testkit::{Postgres, Process, TempDir, assert_contains, eventually};

use crate::process::{fail, stanchion, succeed};
use crate::server::{Server, serve, status};

/// One second is promised; the rest allows for a busy machine.
const WITHIN: Duration = Duration::from_secs(4);

#[tokio::test]
async fn two_servers_on_one_sqlite_file_reject_a_revoked_key() {
    let directory = TempDir::new().expect("a directory");
    reject_a_revoked_key(directory.path(), |process| process).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_servers_on_postgres_reject_a_revoked_key() {
    let directory = TempDir::new().expect("a directory");
    let database = Postgres::shared().await.empty_database().await;
    let url = database.url().to_owned();
    let on = |process: Process| process.env("STANCHION_DATABASE__URL", &url);
    succeed(on(stanchion(directory.path())).arg("migrate")).await;
    reject_a_revoked_key(directory.path(), on).await;
}

async fn reject_a_revoked_key(directory: &Path, on: impl Fn(Process) -> Process) {
    let first = Server::start(on(serve(directory))).await;
    let second = Server::start(on(serve(directory))).await;
    let create = [
        "key",
        "create",
        "--name",
        "shop",
        "--scopes",
        "ops,catalog:write",
        "--expires",
        "1d",
        "--json",
    ];
    for revoke_by_command in [true, false] {
        let made = succeed(on(stanchion(directory)).args(create)).await;
        let made: serde_json::Value = serde_json::from_str(&made).expect("JSON");
        let (id, key) = (
            made["id"].as_str().expect("an id"),
            made["key"].as_str().expect("a key"),
        );
        for server in [&first, &second] {
            assert_eq!(status(server.with(key, Method::GET, "/v1/keys")).await, 200);
        }
        if revoke_by_command {
            succeed(on(stanchion(directory)).args(["key", "revoke", id])).await;
        } else {
            let revoke = first.with(key, Method::DELETE, &format!("/v1/keys/{id}"));
            assert_eq!(status(revoke).await, 204);
            assert_eq!(
                status(first.with(key, Method::GET, "/v1/keys")).await,
                401,
                "the server that revokes a key rejects it immediately"
            );
        }
        for server in [&first, &second] {
            eventually("the revoked key is rejected", WITHIN, || async {
                status(server.with(key, Method::GET, "/v1/keys")).await == 401
            })
            .await;
        }
        let complaint = fail(on(stanchion(directory)).args(["key", "revoke", id])).await;
        assert_contains(&complaint, "cannot revoke key");
    }
    let listed = succeed(on(stanchion(directory)).args(["key", "list"])).await;
    assert_eq!(
        listed
            .lines()
            .filter(|line| line.contains("revoked 2"))
            .count(),
        2,
        "{listed}"
    );
    first.stop().await;
    second.stop().await;
}
