//! Backups of an older schema, state that a restore revives, and modified backups.

use std::os::unix::fs::symlink;

use rusqlite::Connection;
use serde_json::{Value, json};
use stanchion::modules::MIGRATIONS;
use stanchion_kernel::Timestamp;
use stanchion_testkit::{assert_contains, assert_lacks, id_of};

use super::{SHOP, filled, find, process, rows, serve};
use crate::process::{fail, finish, new_key, succeed};
use crate::server::{Server, status};
use crate::site::Site;

const ENDS: &str = "keys,passwords,mitigations,reservations,jobs,schedules,actions";
const NEW: &str = "sqlite:new.db";

/// Runs SQL with the table names of PostgreSQL on either database.
async fn execute(site: &Site, sql: &str) {
    if site.has("shop.db") {
        let sql = sql.replace('.', "_");
        site.connect().execute_batch(&sql).expect(&sql);
    } else {
        site.postgres().psql(sql).await;
    }
}

#[tokio::test]
async fn a_backup_accepts_an_older_schema_and_is_recorded_on_sqlite() {
    a_backup_accepts_an_older_schema_and_is_recorded(Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_backup_accepts_an_older_schema_and_is_recorded_on_postgres() {
    a_backup_accepts_an_older_schema_and_is_recorded(Site::on_empty_postgres().await).await;
}

async fn a_backup_accepts_an_older_schema_and_is_recorded(site: Site) {
    for set in MIGRATIONS {
        // A version in the manifest must mean the same in both databases.
        assert_eq!(set.sqlite.len(), set.postgres.len(), "{}", set.component);
    }
    site.fail(&["backup", "none"]).await;
    site.succeed(&["migrate"]).await;
    new_key(site.command(&[]), "ops").await;
    let older = "DROP TABLE stanchion_events.webhooks; DROP TABLE stanchion_events.attempts;
        DROP TABLE stanchion_events.failed_events; DROP TABLE stanchion_events.location;
        DELETE FROM stanchion_events.migrations";
    execute(&site, older).await;
    let foreign = "CREATE TABLE stanchion_web.copy_of_keys AS SELECT * FROM stanchion_web.keys";
    execute(&site, foreign).await;
    std::fs::create_dir_all(site.path().join("volume/lost+found")).expect("a volume");
    let backup = site.command(&["backup", "volume", "--json"]);
    let summary = succeed(backup.env("STANCHION_DATABASE__AUTO_MIGRATE", "true")).await;
    assert_contains(&site.fail(&["backup", "volume"]).await, "not empty");
    let applied = format!(
        "applied {} migrations",
        stanchion_events::MIGRATIONS.sqlite.len()
    );
    assert_contains(&site.succeed(&["migrate"]).await, &applied);
    let rows = rows(&site.path().join("volume"));
    assert_eq!(rows["stanchion_web_keys"].len(), 1);
    assert!(!rows.contains_key("stanchion_web_copy_of_keys"));
    succeed(process(site.path(), NEW, &["restore", "volume"])).await;

    let summary: Value = serde_json::from_str(&summary).expect("JSON");
    let at: Timestamp = serde_json::from_value(summary["created_at"].clone()).expect("a time");
    let seconds = at.as_millis() / 1_000;
    let metric = format!("\nstanchion_last_backup_timestamp_seconds {seconds}\n");
    for _recorded_by in ["backup", "backup --record"] {
        let server = Server::with_key(site.serve()).await;
        server.wait_for_metric(&metric).await;
        server.stop().await;
        execute(&site, "DELETE FROM stanchion_server.last_backup").await;
        site.succeed(&["backup", "--record", "volume"]).await;
    }

    execute(&site, "DROP TABLE stanchion_events.failed_events").await;
    assert_contains(&site.fail(&["backup", "partial"]).await, "is missing");
}

#[tokio::test]
async fn a_restore_lists_and_ends_the_state_that_it_revives() {
    let (site, server) = filled().await;
    let command = |arguments| process(site.path(), NEW, arguments);
    let rare = include_str!("rare_rows.sql");
    site.connect().execute_batch(rare).expect("rare rows");
    // The running server does not know this phase, so the run stays unfinished.
    execute(&site, "UPDATE stanchion_catalog.runs SET phase = 'later'").await;
    let cart = json!({"lines": [{"sku": "TENT", "quantity": 1}]});
    let cart = server.post("/v1/reservations", cart).await;
    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    server.post(&confirm, json!({})).await;
    for (name, switch) in [("calm", "search"), ("calmer", "renditions")] {
        let body =
            json!({"switch": switch, "enabled": false, "ttl_seconds": 600, "reason": "test"});
        server.put(&format!("/v1/mitigations/{name}"), body).await;
    }
    let key = server.get("/v1/keys/current").await;
    succeed(process(site.path(), SHOP, &["backup", "one"])).await;

    let (_, check) = finish(command(&["restore", "--check", "one"])).await;
    let listed = check
        .stdout()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let key = format!("keys {}", key["id"].as_str().expect("an id"));
    let others = "passwords zoe@shop.example,mitigations calm,reservations held 1,orders confirmed 1 not shipped,\
        jobs mail.send 1,schedules nightly of token:reports,actions edit by,\
        switches imports disabled,limits mails,overrides mails 1000 tokens in 1.0 s for vip,webhooks shop";
    for item in others.split(',').chain([key.as_str()]) {
        assert_contains(&listed, &format!("valid again: {item}"));
    }
    assert_contains(&check.stderr(), &format!("--end {ENDS}"));

    let ended = succeed(command(&["restore", "one", "--json", "--end", ENDS])).await;
    assert_eq!(ended.matches("\"ended\":true").count(), 8);
    assert_contains(&succeed(command(&["people", "list"])).await, "invited");
    let key = new_key(command(&[]), super::SCOPES).await;
    let restored = serve(site.path(), NEW, &key).await;
    let with_old_key = restored.get_as(&server.key, "/v1/switches");
    assert_eq!(status(with_old_key).await, 401);
    let is_released = |stock: &Value| stock["held"] == 0 && stock["confirmed"] == 1;
    restored.until("/v1/stock/TENT", is_released).await;
    for (path, name) in [("/v1/mitigations", "calm"), ("/v1/schedules", "nightly")] {
        assert_contains(&server.get(path).await.to_string(), name);
        assert_lacks(&restored.get(path).await.to_string(), name);
    }
    let actions = restored.get("/v1/actions").await.to_string();
    assert_contains(&actions, r#""canceled_by":"stanchion restore""#);
    assert_lacks(&actions, r#""finished":false"#);
    let cancelled = succeed(command(&["jobs", "list", "--state", "cancelled"])).await;
    assert_contains(&cancelled, "mail.send");
    succeed(command(&["audit"])).await;
}

#[tokio::test]
async fn a_modified_backup_cannot_change_the_schema_and_gets_one_verdict() {
    let (site, server) = filled().await;
    succeed(process(site.path(), SHOP, &["backup", "one"])).await;
    server.stop().await;
    let at = |name: &str| site.path().join(name);
    let read = |name| std::fs::read(at(name)).expect(name);
    let open = |name: &str| Connection::open(at(name)).expect(name);
    let database = read("one/database.sqlite");
    let manifest: Value = serde_json::from_slice(&read("one/manifest.json")).expect("JSON");
    let forge = |sql: &str, mut manifest: Value| {
        site.write("one/database.sqlite", &database);
        open("one/database.sqlite").execute_batch(sql).expect(sql);
        let forged = read("one/database.sqlite");
        manifest["database"] =
            json!({"bytes": forged.len(), "hash": blake3::hash(&forged).to_string()});
        site.write("one/manifest.json", manifest.to_string());
    };
    let rejects = async |error: &str| {
        for arguments in [&["restore", "--check", "one"][..], &["restore", "one"]] {
            assert_contains(&fail(process(site.path(), NEW, arguments)).await, error);
        }
        let _only_after_missing_images = std::fs::remove_file(at("new.db"));
    };
    for line in include_str!("forgeries.sql").lines().skip(1) {
        let (sql, error) = line.split_once(" -- ").expect("an error");
        forge(sql, manifest.clone());
        rejects(error).await;
    }
    let mut older = manifest.clone();
    older["schema"]["jobs"] = 0.into();
    forge("", older);
    rejects("newer than the manifest says").await;

    let schema = "DROP INDEX stanchion_catalog_variants_by_sku; DELETE FROM stanchion_web_migrations; CREATE TABLE pragma_table_list (a)";
    forge(schema, manifest);
    succeed(process(site.path(), "sqlite:clean.db", &["restore", "one"])).await;
    let all =
        "SELECT group_concat(sql ORDER BY name) FROM sqlite_schema WHERE name NOT LIKE 'sqlite%'";
    let schema = |name| -> String { open(name).query_row(all, [], |row| row.get(0)).expect(name) };
    assert_eq!(schema("clean.db"), schema("shop.db"));

    let original = find(&at("one/objects"), "/o-");
    std::fs::rename(&original, at("outside")).expect("a move");
    symlink(at("outside"), &original).expect("a link");
    rejects("missing: o-").await;
}
