//! `stanchion migrate`, and the refusal of data that this build cannot read.

use serde_json::{Value, json};
use stanchion_store::Store;
use stanchion_testkit::{assert_contains, assert_lacks, in_repository, on_both_databases};

use crate::process::{Arguments as _, DEADLINE, assert_exit, fail, finish, succeed};
use crate::site::Site;

on_both_databases! {
    a_migration_refuses_a_running_process_and_outlasts_a_killed_one
}

const DRY_RUN: &[&str] = &["migrate", "--dry-run"];
const COPY: &str = "shop.db.before-upgrade";
const TOO_NEW: &str = "the schema of Stanchion 99.3.0, which is too new";

/// Removes a crate's tables, as if the previous release had not had it.
async fn downgrade(site: &Site) {
    let drops = "DROP TABLE stanchion_incident.incidents; DROP TABLE stanchion_incident.lease;
        DROP TABLE stanchion_incident.migrations";
    site.execute(drops).await;
}

/// Registers a worker for some seconds, as every release does.
async fn register(site: &Site, seconds: u32) {
    let (column, end) = if site.is_sqlite() {
        let end = format!("(unixepoch() + {seconds}) * 1000000");
        ("expires_at_us", end)
    } else {
        ("expires_at", format!("now() + interval '{seconds} s'"))
    };
    let register = format!(
        "INSERT INTO stanchion_guard.servers (name, applied, {column}) VALUES ('shop-1/work-7', '{{}}', {end})
         ON CONFLICT (name) DO UPDATE SET {column} = excluded.{column}"
    );
    site.execute(&register).await;
}

async fn a_migration_refuses_a_running_process_and_outlasts_a_killed_one(site: Site) {
    downgrade(&site).await;
    let start = site.serve().env("STANCHION_DATABASE__AUTO_MIGRATE", "true");
    for command in [site.command(&["migrate"]), start] {
        register(&site, 40).await;
        let refused = command.start();
        refused.wait_for_line("shop-1/work-7", DEADLINE).await;
        register(&site, 55).await;
        assert_exit(&refused, 1).await;
        assert_contains(&refused.stderr(), "uses the database (shop-1/work-7)");
    }
    assert_contains(&site.succeed(DRY_RUN).await, "would apply incident/");
    assert!(!site.has(COPY));

    register(&site, 2).await;
    assert_contains(&site.succeed(&["migrate"]).await, "applied 1 migration");
    // Servers with the same schema are replaced one at a time.
    register(&site, 40).await;
    assert_contains(&site.succeed(&["migrate"]).await, "up to date");
    // The process was killed while the clock was a day ahead.
    register(&site, 86_400).await;
    downgrade(&site).await;
    assert_contains(&site.succeed(&["migrate"]).await, "applied 1 migration");
}

#[tokio::test]
async fn after_a_migration_no_server_waits_for_the_search_index_of_a_stopped_one() {
    let site = Site::on_sqlite().await;
    let store = Store::connect(site.url().as_str()).await.expect("a store");
    let sent = store.send_heartbeat("search", DEADLINE).await;
    sent.expect("a heartbeat");
    site.succeed(&["migrate"]).await;
    assert!(store.has_heartbeat("search").await.expect("a query"));
    downgrade(&site).await;
    site.succeed(&["migrate"]).await;
    assert!(!store.has_heartbeat("search").await.expect("a query"));
}

#[tokio::test]
async fn a_dry_run_lists_the_steps_and_changes_nothing() {
    let site = Site::new();
    assert_contains(&site.succeed(DRY_RUN).await, "would apply store/0001_init");
    assert_eq!(site.path().read_dir().expect("a directory").count(), 0);

    site.succeed(&["migrate"]).await;
    assert_eq!(site.succeed(DRY_RUN).await, "the schema is up to date\n");
    downgrade(&site).await;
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
async fn an_upgrade_names_the_schedules_whose_days_change() {
    let site = Site::new();
    let old = std::fs::read(in_repository("compatibility/releases/0.4.0/sqlite/shop.db"));
    site.write("shop.db", old.expect("a database"));
    let store_schedule = r#"INSERT INTO stanchion_jobs.schedules (name, definition, producer, fired_us)
        VALUES ('stored', '{"cron":"17 3 1-7 * */7","job":{"kind":"scrub","queue":"disks"}}', 'key:1', 0)"#;
    site.execute(store_schedule).await;
    let config = "[[jobs.schedules]]\nname = 'configured'\ncron = '0 0 */2 * MON'\njob = { kind = 'scrub', queue = 'disks' }";
    let run = |arguments: &'static [&'static str]| succeed(site.configured(config).args(arguments));

    let plan = run(&["migrate", "--dry-run", "--json"]).await;
    let plan: Value = serde_json::from_str(&plan).expect("JSON");
    assert_eq!(plan["changed_schedules"], json!(["configured", "stored"]));
    for arguments in [DRY_RUN, &["migrate"]] {
        let printed = run(arguments).await;
        assert_contains(&printed, "`configured` runs on fewer days");
        assert_contains(&printed, "`stored` runs on fewer days");
    }
    assert_lacks(&run(&["migrate"]).await, "fewer days");
}

#[tokio::test]
async fn a_command_that_upgrades_sqlite_keeps_a_copy_and_says_where() {
    let site = Site::on_sqlite().await;
    for command in ["migrate", "export"] {
        downgrade(&site).await;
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
        VALUES (99, 'new', '', '99.3.0', '0.1.0')";
    site.execute(step).await;
    for command in [
        DRY_RUN,
        &["migrate"],
        &["export"],
        &["backup", "one"],
        &["serve", "--check"],
        &["serve", "--listen", "127.0.0.1:0"],
        &["work"],
    ] {
        assert_contains(&site.fail(command).await, TOO_NEW);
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
            {"component": "stock", "version": version, "checksum": "", "applied_by": applied_by, "min_release": "0.1.0"}
        ]);
        changed
    };
    for (manifest, error) in [
        (json!({"format": 1}), "development build from before 0.1.0"),
        (
            json!({"format": 99, "release": "99.3.0"}),
            "comes from Stanchion 99.3.0",
        ),
        (with_step(99, "99.3.0"), TOO_NEW),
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
