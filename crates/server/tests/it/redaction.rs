//! Secrets in the output of the server, and on the network.

use stanchion::config;
use stanchion_testkit::{assert_contains, assert_lacks, small_or_large};

use crate::process::{Arguments as _, fail, succeed};
use crate::server::Server;
use crate::site::Site;

const PASSWORD: &str = "hunter2x";

/// Valid and malformed URLs with the password.
const URLS: [&str; 18] = [
    "amqps://u:hunter2x@h/v?queue=q",
    "kafka://u:hunter2x@h:1,i:2/t?sasl=plain",
    "postgres://u:hunter2x@h:5432/d",
    "postgres://u:hunter2x",
    "postgres://u:hunter2x/d",
    "postgresql://h/d?user=u&password=hunter2x",
    "mysql://u:hunter2x@h/d",
    "sqlite://u:hunter2x@h",
    "redis://u:hunter2x@h:6379",
    "rediss://:hunter2x",
    "https://u:hunter2x@h/x",
    "https://hunter2x@h",
    "https://u:hunter2x",
    "https://h/x?api_key=hunter2x",
    "https:/u:hunter2x@h",
    "s3://u:hunter2x@h/x",
    "file://u:hunter2x@h/x",
    "u:hunter2x@h:7946",
];

/// The configuration as `--check` prints it, or its errors.
fn shown(text: &str, variables: &[(String, String)]) -> String {
    match config::parse(text, variables.to_vec()) {
        Ok(config) => config.to_toml().expect("TOML"),
        Err(error) => error.to_string(),
    }
}

#[test]
fn no_configuration_key_shows_the_password_of_a_url() {
    for (number, key) in config::keys().enumerate() {
        let (section, name) = key.name.rsplit_once('.').expect("a section and a key");
        // In the small form, only keys for URLs get all of them. The others take turns.
        let step = if name.contains("url") {
            1
        } else {
            small_or_large(9, 1)
        };
        for url in URLS.into_iter().skip(number % step).step_by(step) {
            for value in [
                format!("\"{url}\""),
                format!("[\"redis://h:6379\", \"{url}\"]"),
                format!("{{ url = \"{url}\" }}"),
                format!("[{{ name = \"{url}\" }}]"),
            ] {
                let file = shown(&format!("[{section}]\n{name} = {value}"), &[]);
                assert!(!file.contains(PASSWORD), "{} = {value}: {file}", key.name);
                let variable = shown("", &[(key.variable(), value)]);
                assert_lacks(&variable, PASSWORD);
            }
            let plain = shown("", &[(key.variable(), url.to_owned())]);
            assert!(!plain.contains(PASSWORD), "{} = {url}: {plain}", key.name);
        }
    }
}

#[test]
fn urls_that_a_client_would_misread_are_rejected_without_their_password() {
    for (key, url) in [
        ("DATABASE__URL", "postgres://u:4711/x@h/d"),
        ("DATABASE__DIRECT_URL", "postgres://u:x@4711?x@h/d"),
        ("LIMITER__REDIS_URLS", "redis://h,redis://u:4711#x@h"),
        ("CACHE__REDIS_URLS", "redis://u:4711,x@h"),
        ("SOURCES__A__URL", "kafka://u:4711/x@h/t"),
        ("WEBHOOKS__A__URL", "https://u:4711/x@h/hook"),
        ("MEDIA__STORE", "file:media?key=4711"),
    ] {
        let error = shown("", &[(format!("STANCHION_{key}"), url.to_owned())]);
        assert_contains(&error, "the configuration is invalid");
        assert_lacks(&error, "4711");
    }
    let webhook = "[webhooks.a]\nurl = 'https://h/hook/a@b'";
    config::parse(webhook, []).expect("a path may contain @");
}

#[test]
fn secrets_come_from_files_and_are_never_shown() {
    let site = Site::new();
    let secret = PASSWORD.repeat(4);
    site.write("one", format!("{secret}\r\n"));
    site.write("two", format!("{secret}1\n{secret}2\n"));
    site.write("empty", "\n");
    let variable = |name: &str, file: &str| {
        let path = site.path().join(file);
        (name.to_owned(), path.display().to_string())
    };
    let variables = [
        variable("STANCHION_AUTH__SECRET_FILE", "one"),
        variable("STANCHION_WEBHOOKS__A__SECRETS_FILE", "two"),
    ];
    assert_lacks(&shown("", &variables), PASSWORD);
    let config = config::parse("", variables).expect("valid");
    assert_eq!(config.auth.secret.expect("a secret").reveal(), secret);
    assert_eq!(config.webhooks["a"].secrets.len(), 2);

    let plain = ("STANCHION_AUTH__SECRET".to_owned(), secret);
    for (name, file, expected) in [
        ("STANCHION_AUTH__SECRET_FILE", "one", "is also set"),
        ("STANCHION_DATABASE__URL_FILE", PASSWORD, "cannot read"),
        ("STANCHION_DATABASE__URL_FILE", "/dev/zero", "larger than"),
        ("STANCHION_DATABASE__URL_FILE", "one", "must be a URL"),
        ("STANCHION_DATABASE_URL_FILE", "one", "two underscores"),
        ("STANCHION_SERVER__TLS_KEY_FILE", "one", "only a secret"),
        ("STANCHION_AUTH__JWKS_FILE", "one", "only a secret"),
        ("AWS_SECRET_ACCESS_KEY_FILE", "empty", "is empty"),
    ] {
        let error = shown("", &[plain.clone(), variable(name, file)]);
        assert_contains(&error, expected);
        assert_lacks(&error, PASSWORD);
    }
}

#[test]
fn a_url_in_the_place_of_a_key_does_not_show_its_password() {
    for url in URLS {
        for text in [
            format!("\"{url}\" = 1"),
            format!("[database]\n\"{url}\" = 1"),
            format!("[database]\nurl = {url}"),
        ] {
            let shown = shown(&text, &[]);
            assert!(!shown.contains(PASSWORD), "{text}: {shown}");
        }
    }
}

#[tokio::test]
async fn errors_logs_and_the_greeting_contain_no_password() {
    let site = Site::new();
    let with_tokens = || {
        // No server listens on port 1.
        site.serve()
            .env("STANCHION_AUTH__JWKS", "http://u:hunter2x@127.0.0.1:1/jwks")
            .env(
                "STANCHION_AUTH__ISSUER",
                "https://u:hunter2x@issuer.example",
            )
            .env("STANCHION_AUTH__AUDIENCE", "shop")
    };
    let printed = succeed(with_tokens().arg("--check")).await;
    assert_contains(&printed, "jwks = \"http://***@127.0.0.1:1/jwks\"");
    assert_lacks(&printed, PASSWORD);

    let server = Server::start(with_tokens()).await;
    server.stop().await;
    let logged = server.running.stdout() + &server.running.stderr();
    assert_contains(&logged, "cannot read the JWKS");
    assert_lacks(&logged, PASSWORD);

    let url = "postgres://u:hunter2x@127.0.0.1:1/d";
    let error = fail(site.serve().on_database(url)).await;
    assert_contains(&error, "postgres://u:***@127.0.0.1:1/d");
    assert_lacks(&error, PASSWORD);
}

#[tokio::test]
async fn a_public_address_without_tls_causes_a_warning() {
    let site = Site::new();
    let warning = "API keys can be read on the network";
    let public = || site.command(&["serve", "--listen", "0.0.0.0:0"]);
    let server = Server::start(public()).await;
    assert_eq!(server.status("/metrics").await, 401);
    for _ in 0..2 {
        let request = server.visit("/v1/products");
        request
            .header("x-forwarded-for", "192.0.2.1")
            .send()
            .await
            .expect("a response");
    }
    server.stop().await;
    let logged = server.running.stdout() + &server.running.stderr();
    assert_contains(&logged, "listens on http://0.0.0.0:");
    assert_contains(&logged, "products   http://127.0.0.1:");
    assert_eq!(logged.matches("a forwarding header is ignored").count(), 1);
    assert_contains(&logged, warning);
    let printed = succeed(public().arg("--check")).await;
    assert_contains(&printed, warning);
    let behind_a_proxy = public().env("STANCHION_SERVER__TRUSTED_PROXIES", "10.0.0.0/8");
    let printed = succeed(behind_a_proxy.arg("--check")).await;
    assert_lacks(&printed, warning);
}

#[tokio::test]
async fn unknown_parameters_of_the_database_url_are_not_logged() {
    let site = Site::new();
    let url = format!("postgres://u@127.0.0.1:1/d?sslpassword={PASSWORD}");
    let process = site.command(&["serve", "--check"]);
    let complaint = fail(process.on_database(url)).await;
    assert_lacks(&complaint, PASSWORD);
}
