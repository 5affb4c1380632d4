use stanchion_testkit::{assert_contains, assert_lacks};

use crate::process::{Arguments as _, assert_exit, binary_path, fail, succeed};
use crate::site::Site;

#[tokio::test]
async fn exit_codes_distinguish_success_failure_and_usage_errors() {
    let site = Site::new();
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
        assert_exit(&site.command(arguments).start(), code).await;
    }
}

#[tokio::test]
async fn the_version_shows_the_commit_and_each_feature_of_a_full_build() {
    let version = Site::new().succeed(&["--version"]).await;
    let manifest: toml::Table = include_str!("../../Cargo.toml").parse().expect("TOML");
    let full = manifest["features"]["full"].as_array().expect("a list");
    let names: Vec<_> = full.iter().filter_map(toml::Value::as_str).collect();
    let expected = format!("\nfeatures: {}\n", names.join(" "));
    assert_contains(&version.replace(['+', '-'], ""), &expected);
    assert_eq!(version.contains("+s3"), cfg!(feature = "s3"));
    assert_contains(&version, "\ncommit: ");
    let is_unreleased = env!("CARGO_PKG_VERSION").ends_with("-dev");
    assert_eq!(version.contains("a build between releases"), is_unreleased);
}

#[tokio::test]
async fn a_development_build_says_so_and_names_the_command_for_speed() {
    let note = "development, several times slower than `cargo build --release`";
    let site = Site::new();
    let version = site.succeed(&["--version"]).await;
    // Cargo puts a development build into the directory `debug`.
    if !binary_path().ends_with("/debug/stanchion") {
        assert!(!version.contains(note), "{version}");
        return;
    }
    assert_contains(&version, note);
    for arguments in [&["serve", "--listen", "127.0.0.1:0"][..], &["work"]] {
        let running = site.command(arguments).start();
        running.wait_for_line(note, crate::process::DEADLINE).await;
    }
}

#[cfg(feature = "amqp")]
#[tokio::test]
async fn the_version_marks_a_feature_of_the_build_with_a_plus() {
    let version = Site::new().succeed(&["--version"]).await;
    assert_contains(&version, "+amqp");
}

#[tokio::test]
async fn completions_need_no_configuration() {
    let site = Site::new();
    let script = succeed(site.command(&["completions", "fish", "--config", "none.toml"])).await;
    assert_contains(&script, "-l demo");
}

#[tokio::test]
async fn an_invalid_configuration_is_reported_with_file_and_line() {
    let site = Site::new();
    let config = "[server]\nlisten = \"127.0.0.1:0\"\nmax_header = 5\n";
    site.write("shop.toml", config);
    let process = site.command(&["export", "--config", "shop.toml"]);
    let complaint = fail(process.env("STANCHION_AUTH__SECRET", "short-and-secret")).await;
    assert_contains(
        &complaint,
        "shop.toml, line 3: unknown key `server.max_header`",
    );
    assert_contains(&complaint, "STANCHION_AUTH__SECRET: `auth.secret` is ***");
    assert_lacks(&complaint, "short-and-secret");
    assert!(!site.has("shop.db"));
}

#[tokio::test]
async fn an_address_in_use_and_a_file_without_a_certificate_are_reported_once() {
    let site = Site::new();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = taken.local_addr().expect("an address").to_string();
    let serve = || site.command(&["serve", "--listen", &address]);
    let complaint = fail(serve()).await;
    assert_eq!(complaint.matches("in use").count(), 1, "{complaint}");

    site.write("empty.pem", "");
    let process = serve()
        .env("STANCHION_SERVER__TLS_CERTIFICATE", "empty.pem")
        .env("STANCHION_SERVER__TLS_KEY", "empty.pem");
    let complaint = fail(process).await;
    let expected = "empty.pem: the file contains no certificate\n";
    assert!(complaint.ends_with(expected), "{complaint}");
}

#[tokio::test]
async fn a_database_that_cannot_be_opened_is_reported_without_its_password() {
    let site = Site::new();
    for url in [
        "postgres://u:hunter2@127.0.0.1:1/d",
        "sqlite:/proc/none/shop.db",
    ] {
        let complaint = fail(site.command(&["export"]).on_database(url)).await;
        assert_contains(&complaint, "cannot open");
        assert_lacks(&complaint, "hunter2");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_old_postgres_schema_is_an_error_that_names_the_command() {
    let site = Site::on_empty_postgres().await;
    assert_contains(&site.fail(&["export"]).await, "run `stanchion migrate`");
    let printed = site.succeed(&["migrate", "--json"]).await;
    assert!(printed.starts_with("{\"applied\":"), "{printed}");
    assert_lacks(&printed, ":0}");
    let again = site.succeed(&["migrate"]).await;
    assert_eq!(again, "the schema is up to date\n");
    site.succeed(&["export"]).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn auto_migrate_lets_every_command_migrate_postgres() {
    let site = Site::on_empty_postgres().await;
    let export = site.command(&["export"]).migrating(site.postgres().url());
    assert_eq!(succeed(export).await, "");
}
