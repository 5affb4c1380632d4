//! Limits in the configuration and in the database.

use std::path::Path;
use std::time::Duration;

use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, Process, Redis, RedisOptions, assert_contains,
    eventually, free_port,
};

use crate::process::{Arguments as _, new_key, stanchion, succeed};
use crate::server::{Server, serve, status};
use crate::site::Site;

/// Time until another server uses a changed limit. It is usually one or two seconds, and longer on
/// a busy machine.
const WITHIN: Duration = Duration::from_secs(8);
const MINUTE: Duration = Duration::from_secs(60);

/// `serve` in `directory` with these limits.
fn limited(directory: &Path, limits: &str) -> Process {
    serve(directory)
        .env("STANCHION_LIMITER__ENABLED", "true")
        .env("STANCHION_LIMITER__LIMITS", limits)
}

async fn get(server: &Server, path: &str) -> Response {
    server.visit(path).fetch().await
}

#[tokio::test]
async fn two_servers_on_one_sqlite_file_share_a_changed_limit() {
    assert_change_is_shared(Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_servers_on_postgres_share_a_changed_limit() {
    assert_change_is_shared(Site::on_postgres().await).await;
}

async fn assert_change_is_shared(site: Site) {
    let first = Server::start(site.serve()).await;
    let second = Server::start(site.serve()).await;
    let key = &new_key(site.command(&[]), "limits:admin,limits:check").await;
    for burst in [5, 7] {
        let body = json!({"rate": {"tokens": 1000, "period_seconds": 1}, "burst": burst});
        let put = first
            .request_as(key, Method::PUT, "/v1/limits/mails")
            .json(&body);
        assert!(status(put).await < 300);
        eventually("the other server uses the new limit", WITHIN, || async {
            let check = second.post_as(key, "/v1/limits/check");
            let check = check.json(&json!({"limit": "mails", "key": "k", "cost": burst}));
            status(check).await == 200
        })
        .await;
    }
    let delete = first.request_as(key, Method::DELETE, "/v1/limits/mails");
    assert_eq!(status(delete).await, 204);
    eventually("the other server has deleted the limit", WITHIN, || async {
        let check = second.post_as(key, "/v1/limits/check");
        status(check.json(&json!({"limit": "mails", "key": "k"}))).await == 404
    })
    .await;
    first.stop().await;
    second.stop().await;
}

#[tokio::test]
async fn limits_on_routes_are_shared_unless_they_say_otherwise_on_sqlite() {
    assert_limits_on_routes_are_shared(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn limits_on_routes_are_shared_unless_they_say_otherwise_on_postgres() {
    assert_limits_on_routes_are_shared(Site::on_postgres().await).await;
}

async fn assert_limits_on_routes_are_shared(site: Site) {
    // Both limits are fast, and earn no token during the test if it takes less than 10 seconds.
    let limits = "[{ name = 'lists', rate = '6/min', burst = 3, per = 'client', routes = ['GET /v1/products'] }]";
    let process = || {
        site.serve()
            .env("STANCHION_LIMITER__ENABLED", "true")
            .env("STANCHION_LIMITER__LIMITS", limits)
    };
    let first = Server::with_key(process()).await;
    let mut stored = json!({
        "rate": {"tokens": 6, "period_seconds": 60}, "burst": 3, "per": "client", "routes": ["GET /v1/categories"],
    });
    first.put("/v1/limits/stored", stored.clone()).await;
    let second = Server::start(process()).await.using(&first.key);
    let together = async |path| admitted(&first, path).await + admitted(&second, path).await;
    assert_eq!(together("/v1/products").await, 3);
    assert_eq!(together("/v1/categories").await, 3);
    assert_eq!(first.get("/v1/limits/anonymous").await["local"], true);

    stored["shared"] = json!(false);
    first.put("/v1/limits/stored", stored).await;
    eventually("the other server counts alone", WITHIN, || async {
        second.get("/v1/limits/stored").await["local"] == true
    })
    .await;
    assert_eq!(together("/v1/categories").await, 6);
}

#[tokio::test]
async fn saving_an_override_reads_no_others_on_sqlite() {
    assert_overrides_are_read_singly(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn saving_an_override_reads_no_others_on_postgres() {
    assert_overrides_are_read_singly(Site::on_postgres().await).await;
}

async fn assert_overrides_are_read_singly(site: Site) {
    let limits = "[{ name = 'mails', rate = '1/s', burst = 1, per = 'check' }]";
    let process = || site.serve().env("STANCHION_LIMITER__LIMITS", limits);
    let first = Server::with_key(process()).await;
    let second = Server::start(process()).await.using(&first.key);
    let has_burst = async |server: &Server, burst: u64| {
        server.get("/v1/limits/mails/bucket?key=plan+9").await["burst"] == burst
    };
    for n in 0..10 {
        let larger = json!({"rate": {"tokens": 1, "period_seconds": 1}, "burst": 7});
        let path = format!("/v1/limits/mails/override?key=plan+{n}");
        let put = first.request(Method::PUT, &path).json(&larger);
        assert_eq!(status(put).await, 204);
    }
    assert!(has_burst(&first, 7).await);
    eventually("the override arrives", WITHIN, || has_burst(&second, 7)).await;
    first.delete("/v1/limits/mails/override?key=plan+9").await;
    assert!(has_burst(&first, 1).await);
    eventually("the override ends", WITHIN, || has_burst(&second, 1)).await;

    // A server reads all overrides when it starts, and again when it begins to follow the feed.
    for (server, statement, expected) in [
        (&first, "limit_overrides", 2..=2),
        (&second, "limit_overrides", 2..=2),
        (&first, "limit_count_overrides", 1..=2),
    ] {
        let series = format!("stanchion_db_statement_seconds_count{{statement=\"{statement}\"}} ");
        let metrics = server.scrape().await;
        let count = metrics.lines().find_map(|line| line.strip_prefix(&series));
        let count: u32 = count.expect(statement).parse().expect("a number");
        assert!(expected.contains(&count), "{statement} ran {count} times");
    }
}

#[tokio::test]
async fn the_default_limit_applies_only_to_anonymous_callers() {
    let site = Site::on_sqlite().await;
    let process = site.serve();
    let server = Server::with_key(process.env("STANCHION_LIMITER__ENABLED", "true")).await;
    let response = get(&server, "/v1/products?limit=1").await;
    assert_eq!(response.status(), 200);
    assert_eq!(
        response.headers()["ratelimit-policy"],
        "\"anonymous\";q=200;w=2"
    );
    let response = server.request(Method::GET, "/v1/limits");
    let response = response.fetch().await;
    assert!(!response.headers().contains_key("ratelimit-policy"));
    let limits: Value = response.json().await.expect("JSON");
    assert_eq!(limits["items"][0]["name"], "anonymous");
    assert_eq!(limits["items"][0]["source"], "config");
    let metrics = server.scrape().await;
    let counted = "stanchion_limiter_decisions_total{limit=\"anonymous\",outcome=\"allowed\"} 1";
    assert_contains(&metrics, counted);
    server.stop().await;
}

#[tokio::test]
async fn a_limit_for_checks_leaves_the_built_in_limit_in_force() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'mails', rate = '1/s', burst = 1, per = 'check' }]";
    let server = Server::start(limited(site.path(), limits)).await;
    let response = get(&server, "/v1/products").await;
    let policy = response.headers().get("ratelimit-policy");
    assert_eq!(policy.expect("a limit"), "\"anonymous\";q=200;w=2");
    server.stop().await;
}

#[tokio::test]
async fn a_limit_for_each_client_replaces_the_built_in_one_and_rejects_with_429() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'tiny', rate = '1/s', burst = 1, per = 'client' }]";
    let server = Server::start(limited(site.path(), limits)).await;
    assert_eq!(server.status("/v1/products").await, 200);
    eventually("a further request is rejected", MINUTE, || async {
        let response = get(&server, "/v1/products").await;
        if response.status() != 429 {
            return false;
        }
        assert_eq!(response.headers()["retry-after"], "1");
        assert_eq!(response.headers()["ratelimit"], "\"tiny\";r=0;t=1");
        let problem: Value = response.json().await.expect("JSON");
        problem["violated-policies"] == json!(["tiny"])
    })
    .await;
    assert_eq!(server.status("/healthz").await, 200);
    server.stop().await;
}

#[tokio::test]
async fn limits_can_be_disabled() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'never', rate = '1/day', burst = 1, per = 'global' }]";
    let process = limited(site.path(), limits).env("STANCHION_LIMITER__ENABLED", "false");
    let server = Server::start(process).await;
    for _ in 0..3 {
        assert_eq!(get(&server, "/v1/products").await.status(), 200);
    }
    server.stop().await;
}

/// Counts the admitted ones of three requests.
async fn admitted(server: &Server, path: &str) -> u32 {
    let mut admitted = 0;
    for _ in 0..3 {
        admitted += u32::from(server.status(path).await == 200);
    }
    admitted
}

#[tokio::test]
async fn a_daily_limit_starts_full_and_a_restart_grants_nothing_twice() {
    // Admitted requests after the restart, for a used bucket and for an unused one.
    for (more, expected) in [
        ("", [0, 1]),
        (", shared = false, initial = 'auto'", [0, 0]),
        (", initial = 'full'", [0, 1]),
        (", shared = false", [1, 1]),
    ] {
        let site = Site::on_sqlite().await;
        let limits =
            format!("[{{ name = 'daily', rate = '1/day', burst = 1, per = 'route'{more} }}]");
        let server = Server::start(limited(site.path(), &limits)).await;
        assert_eq!(admitted(&server, "/v1/products").await, 1, "{more}");
        server.stop().await;
        let server = Server::start(limited(site.path(), &limits)).await;
        let found = [
            admitted(&server, "/v1/products").await,
            admitted(&server, "/v1/categories").await,
        ];
        assert_eq!(found, expected, "{more}");
        server.stop().await;
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_daily_limit_starts_full_in_a_new_redis() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let limits = "[{ name = 'daily', rate = '1/24h', burst = 1, per = 'route', initial = 'auto' }]";
    let process = || {
        limited(site.path(), limits)
            .env("STANCHION_LIMITER__BACKEND", "redis")
            .env("STANCHION_LIMITER__REDIS_URLS", redis.url())
    };
    for path in ["/v1/products", "/v1/categories"] {
        let server = Server::start(process()).await;
        assert_eq!(admitted(&server, path).await, 1);
        assert_eq!(admitted(&server, "/v1/products").await, 0);
        server.stop().await;
    }
    let checked = succeed(process().arg("--check")).await;
    assert_contains(&checked, "first token takes 86400.0 s");
}

#[tokio::test]
async fn the_networks_of_an_ipv6_prefix_share_a_bucket() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'daily', rate = '1/day', burst = 1, per = 'client', shared = false }]";
    let process = limited(site.path(), limits)
        .env("STANCHION_LIMITER__IPV6_PREFIX", "48")
        .env("STANCHION_SERVER__TRUSTED_PROXIES", "127.0.0.1/32");
    let server = Server::start(process).await;
    for (client, expected) in [
        ("2001:db8:1:1::1", 200),
        ("2001:db8:1:2::1", 429),
        ("2001:db8:2:1::1", 200),
        // NAT64 gives all IPv4 clients one prefix.
        ("64:ff9b::203.0.113.7", 200),
        ("64:ff9b::203.0.113.8", 200),
        ("203.0.113.7", 429),
    ] {
        let request = server.visit("/v1/products");
        let request = request.header("x-forwarded-for", client);
        assert_eq!(status(request).await, expected, "{client}");
    }
    server.stop().await;
}

#[tokio::test]
async fn a_slower_rate_takes_no_tokens_from_unused_buckets() {
    let site = Site::on_sqlite().await;
    let process = || site.serve().env("STANCHION_LIMITER__BACKEND", "memory");
    let first = Server::start(process()).await;
    let key = &new_key(stanchion(site.path()), "limits:admin,limits:check").await;
    let put = async |tokens: u64| {
        let body = json!({"rate": {"tokens": tokens, "period_seconds": 86_400}, "burst": 5});
        assert!(
            status(
                first
                    .request_as(key, Method::PUT, "/v1/limits/mails")
                    .json(&body)
            )
            .await
                < 300
        );
    };
    put(86_400_000_000).await;
    // This server is younger than the limit, so its buckets start empty.
    let second = Server::start(process()).await;
    put(1).await;
    let check = async |server: &Server, customer: &str| {
        let request = server.post_as(key, "/v1/limits/check?enforce");
        status(request.json(&json!({"limit": "mails", "key": customer, "cost": 5}))).await
    };
    for server in [&first, &second] {
        eventually("the new rate applies", WITHIN, || async {
            check(server, "used").await == 429
        })
        .await;
        assert_eq!(check(server, "unused").await, 200);
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_registered_servers_divide_a_limit_during_an_outage_of_redis() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let limits =
        "[{ name = 'mails', rate = '1000/s', burst = 10, per = 'check', fallback = 'share' }]";
    let process = || {
        limited(site.path(), limits)
            .env("STANCHION_LIMITER__BACKEND", "redis")
            .env("STANCHION_LIMITER__REDIS_URLS", redis.url())
    };
    let first = Server::start(process()).await;
    let second = Server::start(process()).await;
    let key = &new_key(stanchion(site.path()), "limits:check").await;
    redis.sigkill();
    let check = async |server: &Server, cost: u64| {
        let request = server.post_as(key, "/v1/limits/check");
        let request = request.json(&json!({"limit": "mails", "key": "k", "cost": cost}));
        request.read_json().await
    };
    for server in [&first, &second] {
        // The whole limit would refill six tokens in 6 ms.
        eventually("more than half of the burst is denied", MINUTE, || async {
            check(server, 6).await["retry_after_seconds"] == json!(1.0)
        })
        .await;
        eventually("half of the burst is allowed", MINUTE, || async {
            check(server, 5).await["allowed"] == json!(true)
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn anonymous_reads_fail_open_during_an_outage_of_the_database() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let site = Site::new();
    let limits = "[{ name = 'slow', rate = '1/h', burst = 2, per = 'client' }]";
    let process = limited(site.path(), limits).migrating(database.url());
    // Unlike the keys of operators, this one is not cached before its first use.
    let key = new_key(process.without_args(), "limits:admin").await;
    let server = Server::start(process).await;
    assert_eq!(server.status("/v1/products").await, 200);
    postgres.sigkill().await;
    assert_eq!(admitted(&server, "/v1/products").await, 2, "one more burst");
    let with_key = server.get_as(&key, "/v1/limits");
    assert_eq!(status(with_key).await, 503, "a valid key is no guess");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_known_key_gets_the_fallback_during_an_outage_of_the_database() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let site = Site::new();
    let limits = "[{ name = 'api', rate = '1/h', burst = 1, per = 'check', fallback = 'allow' }]";
    let process = limited(site.path(), limits).migrating(database.url());
    let key = new_key(process.without_args(), "limits:check").await;
    let server = Server::start(process).await;
    let check = async || {
        let request = server.post_as(&key, "/v1/limits/check");
        let request = request.json(&json!({"limit": "api", "key": "ada"}));
        let (status, decision) = request.status_and_json().await;
        assert_eq!(
            (status, &decision["allowed"]),
            (200, &json!(true)),
            "{decision}"
        );
    };
    check().await;
    postgres.sigkill().await;
    // This route needs the database as soon as the cached key is too old to be trusted.
    let is_unverifiable = async || status(server.get_as(&key, "/v1/limits")).await == 503;
    eventually("the key cannot be verified", MINUTE, is_unverifiable).await;
    check().await;
}

#[tokio::test]
async fn after_a_restart_anonymous_reads_fail_open_but_guesses_do_not() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'daily', rate = '1/day', burst = 3, per = 'client', shared = false }]";
    for expected in [401, 429] {
        let server = Server::start(limited(site.path(), limits)).await;
        assert_eq!(server.status("/v1/products").await, 200);
        assert_eq!(
            status(server.get_as("guess", "/v1/products")).await,
            expected
        );
        assert_eq!(admitted(&server, "/v1/products").await, 1);
        server.stop().await;
    }
}

#[tokio::test]
async fn a_check_reaches_only_the_configured_limits_that_are_meant_for_its_key() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'checkout', rate = '9/s', burst = 9, per = 'route', routes = ['POST /v1/reservations'] }, \
        { name = 'mails', rate = '9/s', burst = 9, per = 'check' }, { name = 'searches', rate = '9/s', burst = 9, per = 'check' }]";
    let server = Server::start(limited(site.path(), limits)).await;
    let create = "key create --name app --scopes limits:check --limits mails,checkout --json";
    let created = succeed(stanchion(site.path()).args(create.split(' '))).await;
    let created: Value = serde_json::from_str(&created).unwrap();
    for (limit, expected) in [("checkout", 403), ("searches", 403), ("mails", 200)] {
        let body = json!({"limit": limit, "key": "POST /v1/reservations", "cost": 10_000_000, "postpaid": true});
        let check = server.request_as(
            created["key"].as_str().unwrap(),
            Method::POST,
            "/v1/limits/check",
        );
        assert_eq!(status(check.json(&body)).await, expected, "{limit}");
    }
    assert_contains(
        &site.succeed(&["key", "list"]).await,
        "limits:check for the limits checkout,mails",
    );
}

#[tokio::test]
async fn guesses_through_a_local_proxy_are_limited_and_stop_no_scrape() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'all', rate = '1/h', burst = 2, per = 'client', initial = 'full' }]";
    let server = Server::with_key(limited(site.path(), limits)).await;
    server.scrape().await;
    for expected in [401, 401, 429] {
        let guess = server.get_as("garbage", "/metrics");
        assert_eq!(
            status(guess.header("x-forwarded-for", "203.0.113.7")).await,
            expected
        );
    }
    // More scrapes than the limit has tokens.
    for _ in 0..3 {
        server.scrape().await;
    }
}

#[tokio::test]
async fn a_bucket_key_that_no_request_can_have_is_refused() {
    let site = Site::on_sqlite().await;
    let limits = "[{ name = 'partners', rate = '99/s', burst = 99, per = 'key' }]";
    let rules =
        "[{ domain = 'shop', entries = [{ key = 'remote_address' }], limit = 'anonymous' }]";
    let process = limited(site.path(), limits)
        .env(
            "STANCHION_LIMITER__ENVOY_LISTEN",
            format!("127.0.0.1:{}", free_port()),
        )
        .env("STANCHION_LIMITER__ENVOY_RULES", rules);
    let server = Server::with_key(process).await;
    let size = json!({"rate": {"tokens": 1, "period_seconds": 1}, "burst": 7});
    let manage = async |limit: &str, key: &str| {
        let url = |part| format!("/v1/limits/{limit}/{part}?key={key}");
        let put = server.request(Method::PUT, &url("override")).json(&size);
        let get = server.request(Method::GET, &url("bucket"));
        [status(get).await, status(put).await]
    };
    let id = "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    for (limit, key) in [
        ("anonymous", "203.0.113.7"),
        ("anonymous", "2001:db8:1:2::/64"),
        ("anonymous", "2002:cb00:7107:0::/48"),
        ("anonymous", "4:shop14:remote_address11:203.0.113.7"),
        ("partners", &format!("key:{id}")),
        ("partners", &format!("person:{id}")),
    ] {
        assert_eq!(
            manage(limit, &format!("{key}%20")).await,
            [400, 400],
            "{key}"
        );
        assert_eq!(manage(limit, key).await, [200, 204], "{key}");
    }
    assert_eq!(manage("partners", "token:a%20b").await, [200, 204]);
    assert_eq!(manage("partners", "token:a%20").await, [400, 400]);
    for (limit, key) in [
        ("anonymous", "2001:db8:1::/48"),
        ("partners", id),
        ("partners", "4:shop14:remote_address11:203.0.113.7"),
    ] {
        assert_eq!(manage(limit, key).await, [400, 400], "{key}");
    }

    let mut moved = size.clone();
    server.put("/v1/limits/moved", moved.clone()).await;
    assert_eq!(manage("moved", "ada").await, [200, 204]);
    moved["per"] = json!("client");
    server.put("/v1/limits/moved", moved).await;
    assert_eq!(manage("moved", "ada").await, [400, 204], "an old override");
    server.delete("/v1/limits/moved/override?key=ada").await;
    assert_eq!(manage("moved", "ada").await, [400, 400]);
    server.stop().await;
}
