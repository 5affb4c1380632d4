use stanchion_testkit::{Postgres, PostgresOptions, assert_contains, assert_lacks, eventually};

use crate::process::{Arguments as _, DEADLINE, fail, succeed};
use crate::server::Server;
use crate::site::Site;

const CHECK: &[&str] = &["serve", "--check"];

#[tokio::test]
async fn a_check_prints_the_effective_configuration_and_creates_no_file() {
    let site = Site::new();
    let check = site.command(CHECK).args(["--listen", "127.0.0.1:9"]);
    let printed = succeed(check.env("STANCHION_AUTH__SECRET", "hunter2".repeat(5))).await;
    assert_contains(&printed, "listen = \"127.0.0.1:9\"");
    assert_contains(&printed, "secret = \"***\"");
    assert_lacks(&printed, "hunter2");
    assert_contains(&printed, "does not exist yet");
    assert!(!site.has("shop.db"));

    site.succeed(&["migrate"]).await;
    assert_contains(&site.succeed(CHECK).await, "the schema is up to date");

    let change = |sql| site.connect().execute(sql, []).expect(sql);
    change(
        "INSERT INTO stanchion_store_migrations (version, name, checksum, applied_by, min_release)
         VALUES (99, 'new', '', '99.0.0', '0.1.0')",
    );
    assert_contains(&site.fail(CHECK).await, "too new");
    change("UPDATE stanchion_store_migrations SET checksum = ''");
    assert_contains(&site.fail(CHECK).await, "is different");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_managed_postgres_needs_utf8_and_no_administrative_function() {
    let options = PostgresOptions {
        tls: true,
        ..PostgresOptions::default()
    };
    let site = Site::new();
    let postgres = Postgres::start(options).await;
    let database = postgres.empty_database().await;
    let url = database.restricted_url().await;
    let (address, _) = url.split_once('?').expect("parameters");
    site.write("url", format!("{address}?sslrootcert=system\n"));
    let command = |arguments| {
        let process = site.command(arguments).on_database("");
        let process = process.env("STANCHION_DATABASE__URL_FILE", "url");
        process.env("SSL_CERT_FILE", postgres.authority())
    };
    succeed(command(&["migrate"])).await;
    let printed = succeed(command(CHECK)).await;
    assert_contains(&printed, "is encrypted and verified");
    assert_contains(&printed, "timeline cannot be read");
    let server = Server::with_key(command(&[]).serving()).await;
    let cursor = server.get("/v1/changes?after=now").await["next_cursor"].take();
    let id = server.product("LAMP").await;
    let changes = format!("/v1/changes?after={}", cursor.as_str().expect("a cursor"));
    assert_contains(&server.get(&changes).await.to_string(), &id);
    server
        .wait_for_metric("stanchion_db_round_trip_seconds")
        .await;
    site.write("key", &server.key);
    let list = site.command(&["mitigate", "list", "--server", &server.base]);
    succeed(list.env("STANCHION_KEY_FILE", "key")).await;
    server.stop().await;
    succeed(command(&["media", "adopt"])).await;
    assert_lacks(&succeed(command(&["media", "adopt"])).await, "previous");
    succeed(command(&["backup", "copy"])).await;

    let revoke = "REVOKE SELECT ON stanchion_store.feed FROM shop";
    database.psql(revoke).await;
    for process in [command(CHECK), command(&[]).serving()] {
        assert_contains(&fail(process).await, "permission denied for table feed");
    }
    let create = "CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0";
    postgres.psql(create).await;
    site.write("url", url.replace(database.name(), "latin"));
    assert_contains(
        &fail(command(&["migrate"])).await,
        "LATIN1 is not supported",
    );
}

#[tokio::test]
async fn a_variable_of_libpq_that_would_be_ignored_is_rejected() {
    let site = Site::new();
    let check = site
        .command(CHECK)
        .on_database("postgres://127.0.0.1:1/shop");
    let complaint = fail(check.env("PGREQUIRESSL", "1")).await;
    assert_contains(&complaint, "PGREQUIRESSL");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_check_reports_whether_acknowledged_writes_survive_a_postgres_failover() {
    let site = Site::new();
    let postgres = Postgres::start_durable().await;
    let database = postgres.empty_database().await;
    let command = |arguments| site.command(arguments).on_database(database.url());
    let complaint = fail(command(CHECK)).await;
    assert_contains(&complaint, "run `stanchion migrate`");
    succeed(command(&["migrate"])).await;
    let printed = succeed(command(CHECK)).await;
    assert_contains(&printed, "may be LOST in a failover");
    assert_contains(&printed, "is NOT encrypted");
    let alter = format!(
        "ALTER DATABASE {} SET default_transaction_read_only",
        database.name()
    );
    postgres.psql(&format!("{alter} = on")).await;
    assert_contains(&succeed(command(CHECK)).await, "the database is read-only");
    postgres.psql(&format!("{alter} = off")).await;
    database
        .psql("ALTER SYSTEM SET synchronous_standby_names = 'standby'")
        .await;
    database.psql("SELECT pg_reload_conf()").await;
    eventually("the setting is in effect", DEADLINE, || async {
        let printed = succeed(command(CHECK)).await;
        printed.contains("survive a failover to a synchronous standby")
    })
    .await;
    // Without the standby all commits block, including the one that drops the database.
    database
        .psql("ALTER SYSTEM RESET synchronous_standby_names")
        .await;
    database.psql("SELECT pg_reload_conf()").await;
}

#[tokio::test]
async fn a_check_fails_if_the_object_store_cannot_be_opened() {
    let site = Site::new();
    let with = |url: &str| site.command(CHECK).env("STANCHION_MEDIA__STORE", url);
    for url in ["s3:///images", "az:///images"] {
        let complaint = fail(with(url)).await;
        assert_contains(&complaint, "cannot open");
    }
    succeed(with("file:media")).await;
    assert!(!site.has("media"));
}
