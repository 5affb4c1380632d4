//! `stanchion migrate`, and the refusal of data that this build cannot read.

use serde_json::{Value, json};
use stanchion_testkit::assert_contains;

use crate::process::{Arguments as _, fail, finish};
use crate::site::Site;

const DRY_RUN: &[&str] = &["migrate", "--dry-run"];
const COPY: &str = "shop.db.before-upgrade";

/// Removes a crate's tables, as if the previous release had not had it.
fn downgrade(site: &Site) {
    let drops = "SELECT group_concat('DROP TABLE ' || name, ';') FROM sqlite_schema
        WHERE type = 'table' AND name GLOB 'stanchion_incident_*'";
    let file = site.connect();
    let drops: String = file.query_row(drops, [], |row| row.get(0)).expect(drops);
    file.execute_batch(&drops).expect(&drops);
}

#[tokio::test]
async fn a_dry_run_lists_the_steps_and_changes_nothing() {
    let site = Site::new();
    assert_contains(&site.succeed(DRY_RUN).await, "would apply store/0001_init");
    assert_eq!(site.path().read_dir().expect("a directory").count(), 0);

    site.succeed(&["migrate"]).await;
    assert_eq!(site.succeed(DRY_RUN).await, "the schema is up to date\n");
    downgrade(&site);
    let read = || std::fs::read(site.path().join("shop.db")).expect("a file");
    let before = read();
    let listed = site.succeed(DRY_RUN).await;
    assert_contains(
        &listed,
        &format!("{COPY}\nwould apply incident/0001_init\n"),
    );
    assert!(read() == before && !site.has(COPY));
}

#[tokio::test]
async fn a_command_that_upgrades_sqlite_keeps_a_copy_and_says_where() {
    let site = Site::on_sqlite().await;
    for command in ["migrate", "export"] {
        downgrade(&site);
        let (status, process) = finish(site.command(&[command])).await;
        let printed = format!("{}{}", process.stdout(), process.stderr());
        assert!(status.success(), "{printed}");
        assert_contains(&printed, COPY);
        std::fs::remove_file(site.path().join(COPY)).expect("a copy");
    }
}

#[tokio::test]
async fn commands_name_the_release_that_can_read_a_newer_database() {
    let site = Site::on_sqlite().await;
    let step =
        "INSERT INTO stanchion_stock.migrations (version, name, checksum, applied_by, min_release)
        VALUES (99, 'new', '', '99.3.0', '99.2.0')";
    site.execute(step).await;
    for command in [
        DRY_RUN,
        &["migrate"],
        &["export"],
        &["backup", "one"],
        &["serve", "--check"],
    ] {
        assert_contains(&site.fail(command).await, "use Stanchion 99.2.0 or newer");
    }
}

#[tokio::test]
async fn a_refused_backup_names_its_release_and_leaves_the_target_alone() {
    let site = Site::on_sqlite().await;
    site.succeed(&["backup", "one"]).await;
    let manifest = std::fs::read(site.path().join("one/manifest.json")).expect("a manifest");
    let manifest: Value = serde_json::from_slice(&manifest).expect("JSON");
    assert_eq!(manifest["release"], env!("CARGO_PKG_VERSION"));
    let with_step = |version: i64, applied_by: &str| {
        let mut changed = manifest.clone();
        changed["migrations"] = json!([
            {"component": "stock", "version": version, "checksum": "", "applied_by": applied_by, "min_release": "99.2.0"}
        ]);
        changed
    };
    for (manifest, error) in [
        (json!({"format": 1}), "development build from before 0.1.0"),
        (
            json!({"format": 99, "release": "99.3.0"}),
            "comes from Stanchion 99.3.0",
        ),
        (with_step(99, "99.3.0"), "use Stanchion 99.2.0 or newer"),
        (
            with_step(1, "0.0.9-dev"),
            "0.0.9-dev (a build between releases)",
        ),
    ] {
        site.write("one/manifest.json", manifest.to_string());
        let restore = site.command(&["restore", "one"]);
        assert_contains(&fail(restore.on_database("sqlite:new.db")).await, error);
        assert!(!site.has("new.db") && !site.has("new.db-restore"));
    }
}
