use stanchion_testkit::{
    Certificate, Postgres, PostgresOptions, Redis, RedisOptions, assert_contains, assert_lacks,
    eventually, free_port,
};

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

/// Starts a cluster of one node that announces `127.0.0.1`, and returns it with its TLS port.
async fn redis_with_tls(site: &Site, name: &str, certificate: &Certificate) -> (Redis, u16) {
    let file = |ending: &str, pem: &str| {
        let name = format!("{name}.{ending}");
        site.write(&name, pem);
        format!("\"{}\"", site.path().join(name).display())
    };
    let port = free_port();
    let settings = [
        ("tls-port", port.to_string()),
        ("tls-cert-file", file("crt", &certificate.certificate)),
        ("tls-key-file", file("key", &certificate.key)),
        ("tls-ca-cert-file", file("ca", &certificate.authority)),
        ("tls-auth-clients", "no".to_owned()),
        ("tls-cluster", "yes".to_owned()),
        ("cluster-announce-ip", "127.0.0.1".to_owned()),
    ];
    let redis = Redis::start(RedisOptions {
        cluster: true,
        settings: settings
            .map(|(name, value)| (name.to_owned(), value))
            .into(),
        ..RedisOptions::default()
    })
    .await;
    redis
        .command(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"])
        .await;
    eventually("the cluster is ready", DEADLINE, async || {
        redis
            .command(&["CLUSTER", "INFO"])
            .await
            .contains("cluster_state:ok")
    })
    .await;
    (redis, port)
}

#[tokio::test]
#[ignore = "needs PostgreSQL and Redis"]
async fn a_redis_node_that_announces_an_address_must_prove_the_configured_name() {
    let site = Site::new();
    let database = Postgres::shared().await.empty_database().await;
    succeed(site.command(&["migrate"]).on_database(database.url())).await;
    let certificate = Certificate::for_hosts(&["localhost"]);
    site.write("other.ca", Certificate::for_loopback().authority);
    let (redis, port) = redis_with_tls(&site, "redis", &certificate).await;
    redis
        .command(&["ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all"])
        .await;
    let check = |section: &str, host: &str, authority: &str| {
        let url = format!("rediss://shop:secret@{host}:{port}");
        let check = site.command(CHECK).on_database(database.url());
        let check = check.env("SSL_CERT_FILE", authority);
        let check = check.env(format!("STANCHION_{section}__REDIS_URLS"), url);
        let check = check.env(format!("STANCHION_{section}__REDIS_TIMEOUT_MS"), "1000");
        match section {
            "CACHE" => check.env("STANCHION_CACHE__REDIS_CLUSTER", "true"),
            _ => check.env("STANCHION_LIMITER__BACKEND", "redis-cluster"),
        }
    };
    for (section, success) in [
        ("CACHE", "servers share products"),
        ("LIMITER", "a Redis failover"),
    ] {
        // On a busy machine, the handshakes can exceed the timeout for connecting.
        eventually(success, DEADLINE, async || {
            succeed(check(section, "localhost", "redis.ca"))
                .await
                .contains(success)
        })
        .await;
        let unknown = fail(check(section, "localhost", "other.ca")).await;
        assert_contains(
            &unknown,
            &format!("the certificate of localhost:{port} is refused"),
        );
        assert_contains(
            &fail(check(section, "127.0.0.1", "redis.ca")).await,
            "not valid for name",
        );
    }
    // The configured node is in order, but announces one that has another name.
    let stranger = Certificate::for_hosts(&["stranger.invalid"]);
    let (_stranger, other_port) = redis_with_tls(&site, "stranger", &stranger).await;
    site.write("both.ca", certificate.authority + &stranger.authority);
    let announce = [
        "CONFIG",
        "SET",
        "cluster-announce-tls-port",
        &other_port.to_string(),
    ];
    redis.command(&announce).await;
    let refused = fail(check("CACHE", "localhost", "both.ca")).await;
    assert_contains(
        &refused,
        &format!("the certificate of 127.0.0.1:{other_port} is refused"),
    );
}
