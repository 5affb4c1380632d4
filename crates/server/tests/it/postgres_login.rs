//! The ways in which an operator says where the database is, and proves who is connecting.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use stanchion_testkit::{Certificate, Postgres, PostgresOptions, assert_contains, assert_lacks};

use crate::process::{Arguments as _, fail, succeed};
use crate::site::Site;

/// Starts a server with TLS, a socket in `/tmp`, and the role `shop`, which logs in by this rule of
/// `pg_hba.conf`.
async fn server_with(rule: &str, client_authority: &str) -> Postgres {
    let postgres = Postgres::start(PostgresOptions {
        tls: true,
        settings: vec![("unix_socket_directories".into(), "/tmp".into())],
        ..PostgresOptions::default()
    })
    .await;
    for statement in [
        "CREATE ROLE shop LOGIN PASSWORD 'hunter:2'",
        "CREATE DATABASE catalog OWNER shop",
        "ALTER SYSTEM SET ssl_ca_file = 'clients.pem'",
    ] {
        postgres.psql(statement).await;
    }
    let data = PathBuf::from(postgres.psql("SHOW data_directory").await.trim());
    let rules = format!(
        "host all postgres all trust\nlocal all shop scram-sha-256\nhostssl all shop all {rule}\n"
    );
    fs::write(data.join("pg_hba.conf"), rules).expect("the rules");
    fs::write(data.join("clients.pem"), client_authority).expect("the authority");
    postgres.stop().await;
    postgres.start_again().await;
    postgres
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_login_comes_from_the_url_then_the_variables_then_the_password_file() {
    let site = Site::new();
    let postgres = server_with("scram-sha-256", &Certificate::for_loopback().authority).await;
    let port = postgres.port().to_string();
    let migrate = |url: &str| {
        site.command(&["migrate"])
            .on_database(url)
            .env("HOME", site.path())
            .env("PGHOST", "localhost")
            .env("PGPORT", &port)
            .env("PGUSER", "shop")
            .env("PGDATABASE", "catalog")
    };
    let rejected = "password authentication failed";
    assert_contains(&fail(migrate("postgres:///")).await, rejected);
    succeed(migrate("postgres:///").env("PGPASSWORD", "hunter:2")).await;
    succeed(migrate("postgres://shop:hunter%3A2@localhost").env("PGPASSWORD", "wrong")).await;

    site.write(
        ".pgpass",
        format!("hunter\nother:*:*:*:wrong\nlocalhost:{port}:catalog:shop:hunter\\:2\n"),
    );
    let set_mode = |mode| {
        fs::set_permissions(site.path().join(".pgpass"), Permissions::from_mode(mode)).unwrap();
    };
    set_mode(0o644);
    assert_contains(&fail(migrate("postgres:///")).await, rejected);
    set_mode(0o600);
    succeed(migrate("postgres:///")).await;
    succeed(migrate("postgres://%2Ftmp")).await;
    succeed(
        migrate("postgres:///")
            .env("HOME", "/")
            .env("PGPASSFILE", ".pgpass"),
    )
    .await;
    let complaint = fail(migrate("postgres:///").env("PGPASSWORD", "hunter3")).await;
    assert_contains(&complaint, rejected);
    assert_lacks(&complaint, "hunter");

    let with_options =
        migrate("postgres:///?options=-cwork_mem%3D8MB").env("PGOPTIONS", "-c no_such_setting=1");
    assert_contains(&fail(with_options).await, "no_such_setting");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn certificates_come_from_the_url_or_the_variables_as_files_or_as_text() {
    let site = Site::new();
    let client = Certificate::for_loopback();
    site.write("client.pem", &client.certificate);
    site.write("client.key", &client.key);
    let postgres = server_with("trust clientcert=verify-ca", &client.authority).await;
    let migrate = |query: &str| {
        let url = format!(
            "postgres://shop@127.0.0.1:{}/catalog?{query}",
            postgres.port()
        );
        site.command(&["migrate"])
            .on_database(&url)
            .env("PGSSLMODE", "verify-full")
            .env("PGSSLROOTCERT", postgres.authority())
    };
    let files = "sslcert=client.pem&sslkey=client.key";
    succeed(migrate(files)).await;
    succeed(
        migrate("")
            .env("PGSSLCERT", &client.certificate)
            .env("PGSSLKEY", &client.key),
    )
    .await;
    let system = migrate(files).env("PGSSLROOTCERT", "system");
    succeed(system.env("SSL_CERT_FILE", postgres.authority())).await;

    for (process, reason) in [
        (migrate(""), "valid client certificate"),
        (migrate("sslcert=client.pem"), "`sslkey` is missing"),
        (migrate("sslrootcert=missing.pem"), "`sslrootcert`"),
        (
            migrate(files).env("PGSSLROOTCERT", &client.authority),
            "invalid peer certificate",
        ),
        (migrate(files).env("PGSSLMODE", "verify_full"), "`sslmode`"),
        (
            migrate("host=db.example").env("PGHOSTADDR", "127.0.0.1"),
            "not valid for name",
        ),
        // A socket has no TLS, and the connection must not continue without it.
        (migrate("host=/tmp"), "does not support TLS"),
    ] {
        assert_contains(&fail(process).await, reason);
    }
}
