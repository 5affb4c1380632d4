//! A wrong, missing or replaced `auth.secret`.

use futures_util::future::join_all;
use stanchion_testkit::assert_contains;

use crate::process::{fail, finish, new_key, succeed};
use crate::server::Server;
use crate::site::Site;

const CREATE: &[&str] = &["key", "create", "--name", "t", "--scopes", "ops"];

#[tokio::test]
async fn commands_notice_another_secret_on_sqlite() {
    commands_notice_another_secret(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn commands_notice_another_secret_on_postgres() {
    commands_notice_another_secret(Site::on_postgres().await).await;
}

async fn commands_notice_another_secret(site: Site) {
    let with = |secret: &str, arguments: &[&str]| {
        site.command(arguments)
            .env("STANCHION_AUTH__SECRET", secret.repeat(32))
    };
    let secrets = ["a", "b", "c"];
    let racing = join_all(secrets.map(|secret| finish(with(secret, CREATE)))).await;
    let won = (0..3).filter(|&index| racing[index].0.success());
    let winners: Vec<&str> = won.map(|index| secrets[index]).collect();
    let [right] = winners[..] else {
        panic!("accepted: {winners:?}")
    };

    site.succeed(&["backup", "one"]).await;
    let serve = ["serve", "--demo", "--listen", "127.0.0.1:0"];
    let check = ["restore", "--check", "one"];
    for arguments in [CREATE, &serve, &["serve", "--check"], &["work"], &check] {
        assert_contains(&site.fail(arguments).await, "`auth.secret` is not set");
        let error = fail(with("x", arguments)).await;
        assert_contains(&error, "`auth.secret` is not the secret");
    }
    succeed(with(right, &check)).await;
    let elsewhere =
        |arguments| with("x", arguments).env("STANCHION_DATABASE__URL", "sqlite:new.db");
    assert_contains(&fail(elsewhere(&["restore", "one"])).await, "--end keys");
    succeed(elsewhere(&["restore", "one", "--end", "keys"])).await;
    succeed(elsewhere(CREATE)).await;

    let adopt = ["key", "adopt-secret", "--revoke-keys"];
    assert_contains(&succeed(with(right, &adopt)).await, "no key was revoked");
    assert_contains(&fail(with("x", &adopt[..2])).await, "--revoke-keys");
    assert_contains(&succeed(with("x", &adopt)).await, "revoked 1 keys");
    fail(with(right, CREATE)).await;
    let key = new_key(with("x", &[]), "ops").await;
    let server = Server::start(with("x", &["serve", "--listen", "127.0.0.1:0"]))
        .await
        .using(&key);
    server.get("/v1/switches").await;
    let changes = server.get("/v1/audit-log?action=secret.changed").await;
    assert_eq!(changes["items"].as_array().map(Vec::len), Some(1));
}
