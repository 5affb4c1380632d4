use stanchion_testkit::{Postgres, TempDir, assert_contains};

use crate::process::{fail, stanchion, succeed};

#[tokio::test]
async fn a_check_prints_the_effective_configuration_and_creates_no_file() {
    let directory = TempDir::new().expect("a directory");
    let check = stanchion(directory.path())
        .args(["serve", "--check", "--listen", "127.0.0.1:9"])
        .env(
            "STANCHION_AUTH__SECRET",
            "hunter2hunter2hunter2hunter2hunter2",
        );
    let printed = succeed(check).await;
    assert_contains(&printed, "listen = \"127.0.0.1:9\"");
    assert!(
        printed.contains("secret = \"***\"") && !printed.contains("hunter2"),
        "{printed}"
    );
    assert_contains(&printed, "does not exist yet");
    assert!(!directory.path().join("shop.db").exists());

    succeed(stanchion(directory.path()).arg("migrate")).await;
    let printed = succeed(stanchion(directory.path()).args(["serve", "--check"])).await;
    assert_contains(&printed, "the schema is up to date");
}

#[tokio::test]
async fn a_variable_of_libpq_that_would_be_ignored_is_rejected() {
    let directory = TempDir::new().expect("a directory");
    let check = stanchion(directory.path()).args(["serve", "--check"]);
    let check = check.env("STANCHION_DATABASE__URL", "postgres://127.0.0.1:1/shop");
    let complaint = fail(check.env("PGREQUIRESSL", "1")).await;
    assert_contains(&complaint, "PGREQUIRESSL");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_check_reports_whether_acknowledged_writes_survive_a_postgres_failover() {
    let directory = TempDir::new().expect("a directory");
    let postgres = Postgres::start_durable().await;
    let database = postgres.empty_database().await;
    let on_postgres = || stanchion(directory.path()).env("STANCHION_DATABASE__URL", database.url());
    let complaint = fail(on_postgres().args(["serve", "--check"])).await;
    assert_contains(&complaint, "run `stanchion migrate`");
    succeed(on_postgres().arg("migrate")).await;
    let printed = succeed(on_postgres().args(["serve", "--check"])).await;
    assert_contains(&printed, "may be LOST in a failover");
    assert_contains(&printed, "is NOT encrypted");
    for (value, is_read_only) in [("on", true), ("off", false)] {
        let name = database.name();
        let set = format!("ALTER DATABASE {name} SET default_transaction_read_only = {value}");
        postgres.psql(&set).await;
        if is_read_only {
            let complaint = fail(on_postgres().args(["serve", "--check"])).await;
            assert_contains(&complaint, "read-only");
        }
    }
    database
        .psql("ALTER SYSTEM SET synchronous_standby_names = 'standby'")
        .await;
    database.psql("SELECT pg_reload_conf()").await;
    stanchion_testkit::eventually(
        "the setting is in effect",
        crate::process::DEADLINE,
        || async {
            let printed = succeed(on_postgres().args(["serve", "--check"])).await;
            printed.contains("survive a failover to a synchronous standby")
        },
    )
    .await;
    // Without the standby all commits block, including the one that drops the database.
    database
        .psql("ALTER SYSTEM RESET synchronous_standby_names")
        .await;
    database.psql("SELECT pg_reload_conf()").await;
}

#[tokio::test]
async fn a_check_fails_if_the_object_store_cannot_be_opened() {
    let directory = TempDir::new().expect("a directory");
    let with = |url: &str| {
        let check = stanchion(directory.path()).args(["serve", "--check"]);
        check.env("STANCHION_MEDIA__STORE", url)
    };
    for url in ["s3:///images", "az:///images"] {
        let complaint = fail(with(url)).await;
        assert_contains(&complaint, "cannot open");
    }
    succeed(with("file:media")).await;
    assert!(!directory.path().join("media").exists());
}
