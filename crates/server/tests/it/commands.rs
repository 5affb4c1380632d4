use std::fs;

use stanchion_testkit::{Postgres, TempDir, assert_contains};

use crate::process::{Arguments as _, fail, finish, stanchion, succeed};

#[tokio::test]
async fn exit_codes_distinguish_success_failure_and_usage_errors() {
    let directory = TempDir::new().expect("a directory");
    for (arguments, code) in [
        (&["--version"][..], 0),
        (&["--help"], 0),
        (&["migrate"], 0),
        (&["export"], 0),
        (&["health", "--url", "http://127.0.0.1:1/readyz"], 1),
        (&["--config", "none.toml", "export"], 1),
        (&["no-such-command"], 2),
        (&["import"], 2),
    ] {
        let (status, running) = finish(stanchion(directory.path()).args(arguments)).await;
        assert_eq!(
            status.code(),
            Some(code),
            "{arguments:?}: {}",
            running.stderr()
        );
    }
}

#[tokio::test]
async fn an_invalid_configuration_is_reported_with_file_and_line() {
    let directory = TempDir::new().expect("a directory");
    fs::write(
        directory.path().join("shop.toml"),
        "[server]\nlisten = \"127.0.0.1:0\"\nmax_header = 5\n",
    )
    .expect("written");
    let process = stanchion(directory.path()).args(["export", "--config", "shop.toml"]);
    let complaint = fail(process.env("STANCHION_AUTH__SECRET", "short-and-secret")).await;
    assert_contains(
        &complaint,
        "shop.toml, line 3: unknown key `server.max_header`",
    );
    assert_contains(&complaint, "STANCHION_AUTH__SECRET: `auth.secret` is ***");
    assert!(!complaint.contains("short-and-secret"), "{complaint}");
    assert!(!directory.path().join("shop.db").exists());
}

#[tokio::test]
async fn an_address_in_use_and_a_file_without_a_certificate_are_reported_once() {
    let directory = TempDir::new().expect("a directory");
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = taken.local_addr().expect("an address").to_string();
    let serve = || stanchion(directory.path()).args(["serve", "--listen", &address]);
    let complaint = fail(serve()).await;
    assert_eq!(complaint.matches("in use").count(), 1, "{complaint}");

    std::fs::write(directory.path().join("empty.pem"), "").expect("written");
    let process = serve()
        .env("STANCHION_SERVER__TLS_CERTIFICATE", "empty.pem")
        .env("STANCHION_SERVER__TLS_KEY", "empty.pem");
    let complaint = fail(process).await;
    let expected = "empty.pem: the file contains no certificate\n";
    assert!(complaint.ends_with(expected), "{complaint}");
}

#[tokio::test]
async fn a_database_that_cannot_be_opened_is_reported_without_its_password() {
    let directory = TempDir::new().expect("a directory");
    for url in [
        "postgres://u:hunter2@127.0.0.1:1/d",
        "sqlite:/proc/none/shop.db",
    ] {
        let complaint = fail(
            stanchion(directory.path())
                .arg("export")
                .env("STANCHION_DATABASE__URL", url),
        )
        .await;
        assert_contains(&complaint, "cannot open");
        assert!(!complaint.contains("hunter2"), "{complaint}");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_old_postgres_schema_is_an_error_that_names_the_command() {
    let directory = TempDir::new().expect("a directory");
    let database = Postgres::shared().await.empty_database().await;
    let process = || stanchion(directory.path()).env("STANCHION_DATABASE__URL", database.url());
    let complaint = fail(process().arg("export")).await;
    assert_contains(&complaint, "run `stanchion migrate`");
    let printed = succeed(process().args(["migrate", "--json"])).await;
    assert!(
        printed.starts_with("{\"applied\":") && !printed.contains(":0}"),
        "{printed}"
    );
    assert_eq!(
        succeed(process().arg("migrate")).await,
        "the schema is up to date\n"
    );
    succeed(process().arg("export")).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn auto_migrate_lets_every_command_migrate_postgres() {
    let directory = TempDir::new().expect("a directory");
    let database = Postgres::shared().await.empty_database().await;
    let process = stanchion(directory.path()).migrating(database.url());
    assert_eq!(succeed(process.arg("export")).await, "");
}
