use proptest::prelude::*;
use stanchion::config::{self, Config, ConfigError, Draft};
use stanchion_kernel::settings::Secret;
use stanchion_limits_api::LimitEntry;
use stanchion_ops::telemetry::LogFormat;
use stanchion_testkit::{assert_contains, assert_lacks, in_repository};

fn from_file(text: &str) -> Result<Config, ConfigError> {
    config::parse(text, [])
}

fn from_environment(variables: &[(&str, &str)]) -> Result<Config, ConfigError> {
    let owned = |(name, value): &(&str, &str)| (name.to_string(), value.to_string());
    config::parse("", variables.iter().map(owned))
}

/// Checks that the error for a file contains `expected`.
#[track_caller]
fn assert_invalid(text: &str, expected: &str) {
    assert_contains(&message(from_file(text)), expected);
}

fn message(result: Result<Config, ConfigError>) -> String {
    result.expect_err("the configuration is wrong").to_string()
}

#[test]
fn an_empty_configuration_has_the_defaults() {
    let config = from_file("").expect("valid");
    assert_eq!(config, Config::default());
    assert_eq!(config.server.listen.to_string(), "127.0.0.1:8080");
    assert_eq!(
        config.database.url.reveal(),
        "sqlite:stanchion-data/stanchion.db"
    );
    assert!(config.auth.anonymous_read);
}

#[test]
fn a_later_layer_overrides_an_earlier_one() {
    let file = "[server]\nlisten = \"127.0.0.1:1\"\nmax_headers = 11\nmax_connections = 7\n";
    let variables = [
        ("STANCHION_SERVER__LISTEN", "127.0.0.1:2"),
        ("STANCHION_SERVER__MAX_HEADERS", "22"),
    ];
    let config = Draft::default()
        .file("stanchion.toml", file)
        .environment(variables.map(|(n, v)| (n.to_owned(), v.to_owned())))
        .flag("--listen", "server.listen", "127.0.0.1:3")
        .finish()
        .expect("valid");
    assert_eq!(config.server.listen.port(), 3);
    assert_eq!(config.server.max_headers, 22);
    assert_eq!(config.server.max_connections, 7);
}

#[test]
fn environment_variables_are_parsed_by_the_kind_of_their_key() {
    let config = from_environment(&[
        ("STANCHION_AUTH__ANONYMOUS_READ", "false"),
        ("STANCHION_SERVER__MAX_BODY_BYTES", "2_097_152"),
        ("STANCHION_SERVER__TRUSTED_PROXIES", "10.0.0.0/8, ::1/128"),
        (
            "STANCHION_SERVER__CORS_ORIGINS",
            "[\"https://a.example\", \"https://b.example\"]",
        ),
        ("STANCHION_TELEMETRY__LOG", "json"),
        ("STANCHION_AUTH__ISSUER", ""),
    ])
    .expect("valid");
    assert!(!config.auth.anonymous_read);
    assert_eq!(config.server.max_body_bytes, 2 << 20);
    assert_eq!(config.server.trusted_proxies.len(), 2);
    assert_eq!(config.server.cors_origins.len(), 2);
    assert_eq!(config.telemetry.log, LogFormat::Json);
    assert_eq!(
        config.auth.issuer, None,
        "an empty variable counts as not set"
    );
}

#[test]
fn every_key_can_be_set_by_its_variable() {
    let names: Vec<_> = config::keys()
        .map(|key| (key.variable(), "\u{0}".to_owned()))
        .collect();
    let count = names.len();
    let error = config::parse("", names).expect_err("no key takes a NUL");
    assert_eq!(error.0.len(), count, "{error}");
    assert!(!error.to_string().contains("unknown key"), "{error}");
}

#[test]
fn the_error_for_an_unknown_key_contains_its_line_and_the_nearest_key() {
    for (text, expected) in [
        (
            "\n[server]\nlisten = \"[::1]:80\"\nmax_boddy_bytes = 1\n",
            "line 4: unknown key `server.max_boddy_bytes`; the nearest is `server.max_body_bytes`",
        ),
        (
            "[servr]\nlisten = \"\"\n",
            "line 1: unknown section `servr`; the nearest is [server]",
        ),
        (
            "listen = \"\"\n",
            "line 1: unknown key `listen`; the nearest is `server.listen`",
        ),
        ("server = 3\n", "line 1: `server` is a section"),
        (
            "server.listn = 3\n",
            "line 1: unknown key `server.listn`; the nearest is `server.listen`",
        ),
    ] {
        assert_invalid(text, expected);
    }
}

#[test]
fn the_error_for_an_unknown_variable_contains_the_nearest_key() {
    let wrong = message(from_environment(&[("STANCHION_DATABASE__URI", "x")]));
    assert_contains(
        &wrong,
        "STANCHION_DATABASE__URI: unknown key `database.uri`; the nearest is `database.url`",
    );
    let single = message(from_environment(&[("STANCHION_DATABASE_URL", "x")]));
    assert_contains(&single, "did you mean STANCHION_DATABASE__URL");
    from_environment(&[
        ("STANCHION_PORT", "tcp://10.0.0.1:80"),
        ("STANCHION_SERVICE_HOST", "10.0.0.1"),
    ])
    .expect("variables set by orchestrators are ignored");
}

#[test]
fn the_error_for_an_invalid_value_contains_the_valid_values() {
    let server = [
        (
            "max_headers = 5",
            "line 2: `server.max_headers` is 5 but must be an integer from 10 to 1000",
        ),
        ("max_headers = -1", "is -1 but must be"),
        (
            "max_headers = 99999999999999999999",
            "contains a number that is too large",
        ),
        ("listen = 'localhost'", "must be an address and a port"),
        (
            "trusted_proxies = ['10.0.0.0/33']",
            "must be a list of IP networks",
        ),
        (
            "cors_origins = ['https://a.example/path']",
            "must be a list of origins",
        ),
        (
            "tls_key = 'k.pem'",
            "line 2: `server.tls_key` needs `server.tls_certificate`",
        ),
        (
            "metrics_listen = '127.0.0.1:8080'",
            "must differ from `server.listen`",
        ),
    ];
    for (line, expected) in server {
        assert_invalid(&format!("[server]\n{line}"), expected);
    }
    for (text, expected) in [
        (
            "[media]\nwidths = [600, 5000]",
            "must be a list of integers from 16 to 4096",
        ),
        (
            "[database]\nmax_connections = 1",
            "is 1 but must be an integer from 2 to 1000",
        ),
        (
            "[telemetry]\nlog = \"xml\"",
            "is \"xml\" but must be one of text, json",
        ),
        ("[auth]\nanonymous_read = \"yes\"", "must be true or false"),
        (
            "[database]\nurl = \"mysql://root:hunter2@h/d\"",
            "is \"mysql://root:***@h/d\" but must be",
        ),
        (
            "[auth]\njwks = \"keys.json\"",
            "line 2: `auth.jwks` needs `auth.issuer`",
        ),
        (
            "[auth]\npasswords = false",
            "line 2: `auth.passwords` can be false only with `oidc.issuer`",
        ),
        ("[oidc]\nclient_id = \"shop\"", "`oidc.issuer` is required"),
        (
            "[oidc]\nissuer = 'http://id.example'\nredirect_uri = 'https://shop.example/'\nclient_id = 'shop'\n\
             client_secret = 'a secret of more than thirty-two characters'",
            "line 2: `oidc.issuer` must be a URL with https://",
        ),
    ] {
        assert_invalid(text, expected);
    }
}

fn limits(entries: &str) -> Result<Config, ConfigError> {
    from_file(&format!("[limiter]\nbuckets = 10\n{entries}"))
}

#[test]
fn limits_are_read() {
    let config = limits(
        "[[limiter.limits]]\nname = \"a\"\nrate = \"5000/h\"\nburst = 7\nper = \"route\"\n\
         routes = [\"GET /v1/products\"]\nfallback = \"share\"\nservers = 3\nshadow = true\n\
         [[limiter.limits]]\nname = \"b\"\nrate = \"1/day\"\nburst = 1\nper = \"check\"\n",
    );
    let limits = config.expect("valid").limiter.limits.expect("limits");
    let names: Vec<_> = limits.iter().map(|limit| limit.name.as_str()).collect();
    assert_eq!(names, ["a", "b"]);
    assert_eq!(limits[0].rate.to_string(), "5000/h");
    let limit = limits[0].limit().expect("a limit");
    assert!(limit.is_shadow() && limit.burst() == 7);
    assert!(limits[0].is_in_front() && !limits[1].is_in_front());
}

#[test]
fn only_the_built_in_limit_is_local_by_default_and_only_beside_the_database() {
    let local = |config: Result<Config, ConfigError>| -> Vec<bool> {
        let limits = config.expect("valid").limiter.active_limits();
        let is_local = |entry: &LimitEntry| entry.limit().expect("a limit").is_local();
        limits.iter().map(is_local).collect()
    };
    assert_eq!(local(limits(&limit_with("per = 'key'"))), [false, true]);
    assert_eq!(local(limits(&limit_with("name = 'anonymous'"))), [false]);
    assert_eq!(local(limits(&limit_with("shared = false"))), [true]);
    let redis = "backend = 'redis'\nredis_urls = ['redis://127.0.0.1']";
    assert_eq!(local(limits(redis)), [false]);
}

#[test]
fn the_built_in_limit_stays_unless_it_is_disabled_or_replaced() {
    let active = |config: Result<Config, ConfigError>| {
        let limits = config.expect("valid").limiter.active_limits();
        let names: Vec<_> = limits.into_iter().map(|limit| limit.name).collect();
        names.join(" ")
    };
    for (more, expected) in [
        ("", "a"),
        ("callers = 'anonymous'", "a"),
        ("callers = 'authenticated'", "a anonymous"),
        ("routes = ['GET /v1/search']", "a anonymous"),
        ("per = 'global'", "a anonymous"),
        ("per = 'check'", "a anonymous"),
        ("shadow = true", "a anonymous"),
        ("enabled = false", "anonymous"),
        ("name = 'anonymous'\nper = 'route'", "anonymous"),
    ] {
        assert_eq!(active(limits(&limit_with(more))), expected, "{more}");
    }
    assert_eq!(active(limits("")), "anonymous");
    for none in ["[]", "[{ name = 'anonymous', enabled = false }]"] {
        assert_eq!(active(limits_of_environment(none)), "", "{none}");
    }
    let misspelled = limits_of_environment("[{ name = 'anonymus', enabled = false }]");
    assert_contains(&message(misspelled), "missing field `rate`");
}

fn limits_of_environment(value: &str) -> Result<Config, ConfigError> {
    from_environment(&[("STANCHION_LIMITER__LIMITS", value)])
}

/// A limit with default values, some of them replaced by `more`.
fn limit_with(more: &str) -> String {
    let table = |text: &str| text.parse::<toml::Table>().expect("TOML");
    let mut limit = table("name = 'a'\nrate = '1/s'\nburst = 1\nper = 'client'");
    limit.extend(table(more));
    format!("[[limiter.limits]]\n{limit}")
}

/// Lines that make a limit invalid, with the expected message.
const INVALID_LIMITS: [(&str, &str); 22] = [
    (
        "rate = \"0/s\"",
        "(\"a\"): a limit's tokens, period and burst must be at least 1",
    ),
    (
        "burst = 0",
        "a limit's tokens, period and burst must be at least 1",
    ),
    ("burst = -1", "`burst`: "),
    (
        "rate = \"100\"",
        "`rate`: must be a number of tokens and a period",
    ),
    (
        "rate = \"1/week\"",
        "must be a number of tokens and a period",
    ),
    ("rate = \"+1/s\"", "must be a number of tokens and a period"),
    ("rate = 100", "`rate`: "),
    ("name = \"A B\"", "lowercase letters"),
    ("name = \"check\"", "is reserved for a route"),
    ("burts = 1", "unknown key `burts`; the nearest is `burst`"),
    ("per = \"person\"", "`per`: "),
    ("callers = \"some\"", "`callers`: "),
    (
        "per = \"key\"\ncallers = \"anonymous\"",
        "anonymous callers have no API key",
    ),
    (
        "per = \"check\"\ncallers = \"anonymous\"",
        "cannot be combined with `callers`",
    ),
    (
        "per = \"check\"\nroutes = [\"GET /v1/products\"]",
        "cannot be combined with `routes`",
    ),
    (
        "routes = [\"GET /v1/product\"]",
        "the nearest is `GET /v1/products`",
    ),
    (
        "routes = [\"GET /healthz\"]",
        "`GET /healthz` is not a route with limits",
    ),
    (
        "fallback = \"deny\"\nservers = 2",
        "needs the fallback `share`",
    ),
    ("fallback = \"share\"\nservers = 0", "`servers`: "),
    (
        "durable = true\nshared = false",
        "`durable` cannot be combined",
    ),
    ("parts = 0", "`parts`: "),
    ("parts = 65", "a bucket must have 1 to 64 parts"),
];

#[test]
fn an_invalid_limit_is_reported_with_its_number_and_reason() {
    for (more, expected) in INVALID_LIMITS {
        let message = message(limits(&limit_with(more)));
        assert_contains(&message, "line 3: `limiter.limits` 1");
        assert!(message.contains(expected), "{more}: {message}");
    }
    for value in ["[1, {}]", "7"] {
        let message = message(limits_of_environment(value));
        assert_contains(&message, "must be a list of tables");
    }
}

#[cfg(feature = "gossip")]
#[test]
fn servers_that_share_buckets_must_be_able_to_reach_each_other() {
    let here = "peer_listen = \"10.0.0.1:7946\"";
    let roster = "peers = [\"10.0.0.1:7946\", \"10.0.0.2:7946\"]";
    let gossip = |lines: &str| format!("[limiter]\nbackend = 'gossip'\n{lines}");
    assert_invalid(&gossip(roster), "`limiter.peer_listen` is required");
    let anywhere = gossip("peer_listen = '0.0.0.0:7946'");
    assert_invalid(&anywhere, "`limiter.peer_address` is required");
    let memory = format!("[limiter]\nbackend = 'memory'\n{here}");
    assert_invalid(&memory, "`limiter.peers` needs");
    let without_port = gossip(&format!("{here}\npeers = ['a.internal']"));
    assert_invalid(&without_port, "must be a list of hosts with ports");
    from_file(&gossip(here)).expect("the first server has no peers");
}

#[test]
fn conflicting_limits_are_errors() {
    let twice = message(limits(&(limit_with("") + &limit_with(""))));
    let expected = "`limiter.limits` 2 (\"a\"): the name is not unique";
    assert_contains(&twice, expected);
    let many = (0..17).map(|n| limit_with(&format!("name = \"l{n}\"")));
    let many = message(limits(&many.collect::<String>()));
    assert_contains(&many, "at most 16 limits can apply to routes");
    let per_key = (0..16).map(|n| limit_with(&format!("name = 'l{n}'\nper = 'key'")));
    let per_key = message(limits(&per_key.collect::<String>()));
    assert_contains(&per_key, "including the built-in `anonymous`");
}

#[test]
fn the_error_for_an_unknown_backend_lists_the_valid_ones() {
    let expected = "is \"etcd\" but must be one of database";
    assert_invalid("[limiter]\nbackend = \"etcd\"", expected);
}

#[test]
fn the_examples_of_the_chapter_on_limits_are_valid() {
    let chapter = include_str!("../../../../docs/limits.md");
    let blocks = chapter.split("```toml\n").skip(1);
    let blocks: Vec<_> = blocks.filter_map(|rest| rest.split("```").next()).collect();
    assert_eq!(blocks.len(), 2);
    let active = |block| from_file(block).expect("valid").limiter.active_limits();
    assert_eq!(active(blocks[0]), Config::default().limiter.active_limits());
    assert_eq!(active(blocks[1]).len(), 4);
}

#[test]
fn the_examples_of_the_chapters_on_clouds_are_valid() {
    for chapter in ["docs/aws.md", "docs/azure.md"].map(crate::alerts::read) {
        let blocks = chapter.split("```toml\n").skip(1);
        let text: String = blocks.filter_map(|rest| rest.split("```").next()).collect();
        assert_ne!(from_file(&text).expect("valid"), Config::default());
    }
}

#[test]
fn a_redis_for_the_cache_needs_postgres_and_complete_settings() {
    let postgres = "[database]\nurl = \"postgres://shop@db/shop\"\n[cache]\n";
    let one = "redis_urls = [\"redis://a\"]";
    assert!(from_file(&format!("{postgres}{one}")).is_ok());
    let sqlite = format!("[cache]\n{one}");
    assert_invalid(&sqlite, "`cache.redis_urls` needs a PostgreSQL server");
    for (settings, expected) in [
        (
            "redis_urls = ['redis://a', 'redis://b']",
            "must have one URL",
        ),
        ("redis_cluster = true", "`cache.redis_urls` is required"),
        ("redis_prefix = \"{shop}\"", "must not contain braces"),
    ] {
        assert_invalid(&format!("{postgres}{settings}"), expected);
    }
}

#[test]
fn all_errors_are_reported_at_once() {
    let error = from_file("[server]\nlisten = 1\nmax_headers = 1\nx = 1\n").expect_err("wrong");
    assert_eq!(error.0.len(), 3, "{error}");
}

#[test]
fn a_syntax_error_contains_the_line_number_but_not_the_line() {
    let message = message(from_file("[database]\nurl = \"postgres://u:hunter2@h/d\n"));
    assert_contains(&message, "line 2: not TOML");
    assert_lacks(&message, "hunter2");
}

#[test]
fn a_printed_configuration_contains_no_secret() {
    let secret = "hunter2hunter2hunter2hunter2hunter2";
    let text =
        format!("[database]\nurl = \"postgres://u:hunter2@h/d\"\n[auth]\nsecret = \"{secret}\"");
    let config = from_file(&text).expect("valid");
    let printed = format!(
        "{config:?}\n{}",
        toml::to_string(&config).expect("serialisable")
    );
    assert_contains(&printed, "postgres://u:***@h/d");
    assert_lacks(&printed, "hunter2");
    assert_eq!(
        config.auth.secret.as_ref().map(Secret::reveal),
        Some(secret)
    );
}

#[test]
fn the_error_for_a_short_secret_does_not_contain_it() {
    let message = message(from_file("[auth]\nsecret = \"hunter2\""));
    assert_contains(&message, "must be a string of at least 32 characters");
    assert_lacks(&message, "hunter2");
}

#[test]
fn the_reference_contains_every_section() {
    let config = toml::Table::try_from(Config::default()).expect("serialisable");
    let mut sections: Vec<_> = config::keys()
        .filter_map(|key| key.name.split('.').next())
        .collect();
    sections.sort_unstable();
    sections.dedup();
    assert_eq!(sections, config.keys().collect::<Vec<_>>());
}

#[test]
fn every_default_is_valid() {
    let text = toml::to_string(&Config::default()).expect("serialisable");
    assert_eq!(from_file(&text).expect("valid"), Config::default());
}

#[test]
fn docs_configuration_contains_the_generated_reference() {
    let path = &in_repository("docs/configuration.md");
    let page = std::fs::read_to_string(path).expect("docs/configuration.md");
    let (head, _) = page.split_once("\n## `[").expect("the sections");
    let fresh = format!("{head}{}", config::reference::markdown());
    if std::env::var_os("STANCHION_BLESS").is_some() {
        std::fs::write(path, &fresh).expect("writable");
    } else {
        assert_eq!(
            page, fresh,
            "run the test with STANCHION_BLESS=1 to refresh the page"
        );
    }
}

proptest! {
    #[test]
    fn the_parser_does_not_panic_on_any_text(text in ".{0,200}", name in "STANCHION_[A-Z_]{0,30}", value in ".{0,40}") {
        let _ = config::parse(&text, [(name, value)]);
    }

    #[test]
    fn the_parser_does_not_panic_on_plausible_files(
        lines in prop::collection::vec("(\\[[a-z_.]{1,12}\\]|(listen|url|log|max_headers|server\\.listen) ?= ?[\\[\\]\"a-z0-9:.,_-]{0,20})", 0..12),
    ) {
        let _ = from_file(&lines.join("\n"));
    }

    #[test]
    fn an_integer_key_accepts_exactly_its_range(number in any::<i64>()) {
        let accepted = from_file(&format!("[server]\nmax_headers = {number}")).is_ok();
        prop_assert_eq!(accepted, (10..=1000).contains(&number));
    }
}
