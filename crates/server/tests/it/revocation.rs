use std::time::Duration;

use reqwest::Method;
use serde_json::json;
use stanchion_testkit::{assert_contains, eventually, id_of};

use crate::process::succeed;
use crate::server::{Server, status};
use crate::site::Site;

/// One second is promised; the rest allows for a busy machine.
const WITHIN: Duration = Duration::from_secs(4);

#[tokio::test]
async fn two_servers_on_one_sqlite_file_reject_a_revoked_key() {
    reject_a_revoked_key(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_servers_on_postgres_reject_a_revoked_key() {
    reject_a_revoked_key(Site::on_postgres().await).await;
}

#[tokio::test]
async fn the_command_must_choose_what_becomes_of_a_keys_descendants() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    let parent = server.get("/v1/keys/current").await;
    let parent = id_of(&parent);
    let body = json!({"name": "child", "scopes": ["ops"]});
    let child = server.post("/v1/keys", body).await;

    let refusal = site.fail(&["key", "revoke", parent]).await;
    assert_contains(&refusal, "`--descendants`");
    assert_contains(&refusal, "`--keep-descendants`");
    let keep = ["key", "revoke", parent, "--keep-descendants"];
    let kept = site.succeed(&keep).await;
    assert_contains(&kept, &format!("revoked {parent}"));
    assert_contains(&kept, id_of(&child));

    let revoke_all = ["key", "revoke", parent, "--descendants"];
    site.succeed(&revoke_all).await;
    let listed = site.succeed(&["key", "list"]).await;
    assert_eq!(listed.matches("revoked 2").count(), 2, "{listed}");
    server.stop().await;
}

async fn reject_a_revoked_key(site: Site) {
    let first = Server::start(site.serve()).await;
    let second = Server::start(site.serve()).await;
    let create = "key create --name shop --scopes ops,catalog:write --expires 1d --json";
    for revoke_by_command in [true, false] {
        let made = succeed(site.command(&[]).args(create.split(' '))).await;
        let made: serde_json::Value = serde_json::from_str(&made).expect("JSON");
        let id = id_of(&made);
        let key = made["key"].as_str().expect("a key");
        let list = |server: &Server| status(server.get_as(key, "/v1/keys"));
        assert_eq!([list(&first).await, list(&second).await], [200, 200]);
        if revoke_by_command {
            site.succeed(&["key", "revoke", id]).await;
        } else {
            let revoke = first.request_as(key, Method::DELETE, &format!("/v1/keys/{id}"));
            assert_eq!(status(revoke).await, 204);
            assert_eq!(list(&first).await, 401, "this server knows it immediately");
        }
        for server in [&first, &second] {
            let is_rejected = async || list(server).await == 401;
            eventually("the revoked key is rejected", WITHIN, is_rejected).await;
        }
        let complaint = site.fail(&["key", "revoke", id]).await;
        assert_contains(&complaint, "cannot revoke key");
    }
    let listed = site.succeed(&["key", "list"]).await;
    assert_eq!(listed.matches("revoked 2").count(), 2, "{listed}");
    first.stop().await;
    second.stop().await;
}
