//! The audit log across commands, a stop and a restore.

use serde_json::{Value, json};
use stanchion_testkit::{assert_contains, id_of};

use crate::process::{finish, new_key};
use crate::server::Server;
use crate::site::Site;

#[tokio::test]
async fn a_reader_keeps_its_cursor_across_a_restore_on_sqlite() {
    read_across_a_restore(Site::on_sqlite().await, Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_reader_keeps_its_cursor_across_a_restore_on_postgres() {
    let original = Site::on_postgres().await;
    read_across_a_restore(original, Site::on_empty_postgres().await).await;
}

async fn serve(site: &Site, key: &str) -> Server {
    Server::start(site.serve()).await.using(key)
}

/// Waits until the log has at least `count` entries after the cursor, and returns them.
async fn read(server: &Server, cursor: &str, count: usize) -> Vec<Value> {
    let path = format!("/v1/audit-log?sort=oldest&cursor={cursor}");
    let items = |page: &Value| page["items"].as_array().expect("items").clone();
    items(&server.until(&path, |page| items(page).len() >= count).await)
}

fn field(entries: &[Value], name: &str) -> Value {
    entries.iter().map(|entry| entry[name].clone()).collect()
}

async fn read_across_a_restore(original: Site, copy: Site) {
    let key = new_key(original.command(&[]).env("USER", "ada"), "ops").await;
    let server = serve(&original, &key).await;
    assert_eq!(server.status("/v1/keys").await, 401);
    read(&server, "0", 2).await;
    // This one has to wait for ten minutes, or for the stop.
    assert_eq!(server.status("/v1/keys").await, 401);
    server.stop().await;
    let backup = original.path().join("backup");
    let backup = backup.to_str().expect("a path");
    original.succeed(&["backup", backup]).await;

    // The backup lacks these changes. No server is running, so the switches are recorded after the
    // next start.
    new_key(original.command(&[]), "ops").await;
    let pause = ["events", "pause", "--author", "grace"];
    original.succeed(&pause).await;
    let server = serve(&original, &key).await;
    let before = read(&server, "0", 6).await;
    server.stop().await;
    let actions = json!([
        "key.created",
        "request.refused",
        "request.refused",
        "key.created",
        "switch.set",
        "switch.set",
    ]);
    assert_eq!(field(&before, "action"), actions);
    assert_eq!(before[0]["actor"], "command-line");
    assert_eq!(before[0]["actor_name"], "ada");
    assert_eq!(before[5]["actor"], "command-line");
    assert_eq!(before[5]["actor_name"], "grace");

    let (status, restore) = finish(copy.command(&["restore", backup, "--end", "jobs"])).await;
    assert!(status.success(), "{}", restore.stderr());
    let server = serve(&copy, &key).await;
    let after = read(&server, id_of(&before[5]), 3).await;
    let actions = json!(["backup.restored", "switch.set", "switch.set"]);
    assert_eq!(field(&after, "action"), actions);
    let details = &after[0]["details"];
    assert_eq!(details["ended"], json!(["jobs"]));
    let lost_after = details["entries_lost_after"].as_str().expect("a time");
    let note = format!("the audit log has lost its entries after {lost_after}");
    assert_contains(&restore.stderr(), &note);
    assert_eq!(read(&server, "0", 6).await, [&before[..3], &after].concat());
    server.stop().await;
}
