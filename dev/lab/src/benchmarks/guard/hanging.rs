//! Latency while Redis, the object store or the key server does not respond.

use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use stanchion_testkit::{Redis, RedisOptions};

use super::Options;
use super::arrivals::{Clients, Outcome};
use super::shop::Shop;
use crate::connection::{Connection, request};
use crate::database::Database;
use crate::load::Window;
use crate::report::Report;
use crate::tool;

/// Unsigned token of the issuer `lab` with an unknown key id.
const TOKEN: &str = "eyJhbGciOiJFZERTQSIsImtpZCI6Im5ldyJ9.eyJpc3MiOiJsYWIiLCJhdWQiOiJsYWIiLCJzdWIiOiJsYWIiLCJleHAiOjk5OTk5OTk5OTl9.AAAA";
const PATIENCE: Duration = Duration::from_secs(30);
/// Time for a timer and for the request itself, beside the timeout.
const TOLERANCE_MS: f64 = 25.0;

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let shop = Shop::new(Database::Postgresql, 1_000).await?;
    let redis = Redis::start(RedisOptions::default()).await;
    let issuer = TcpListener::bind("127.0.0.1:0")?;
    let (redis_url, jwks) = (redis.url(), format!("http://{}/", issuer.local_addr()?));
    let variables = [
        ("STANCHION_LIMITER__BACKEND", "redis"),
        ("STANCHION_LIMITER__URLS", &redis_url),
        ("STANCHION_CACHE__REDIS_URLS", &redis_url),
        ("STANCHION_AUTH__JWKS", &jwks),
        ("STANCHION_AUTH__ISSUER", "lab"),
        ("STANCHION_AUTH__AUDIENCE", "lab"),
    ];
    let server = shop.serve(&variables).await?;
    let image = format!("r-{}.jpg", "0".repeat(64));
    let pipe = shop.images.path().join(&image);
    tool::text(Command::new("mkfifo").arg(pipe), "coreutils")?;
    let (address, key) = (server.address(), &shop.key);
    let check = r#"{"limit":"anonymous","key":"lab"}"#;
    let check = request("POST", "/v1/limits/check", key, check);
    Connection::open(address).await?.send(&check).await?;
    let others = vec![
        request("GET", &shop.product, key, ""),
        shop.reservations[0].clone(),
    ];
    let others = |window| Clients::new(address, others.clone(), PATIENCE).arrive(200.0, window);
    let usual = others(Window::of(options.seconds)).await.all.ms(0.95);
    let window = Window {
        warm_up: Duration::ZERO,
        seconds: options.seconds * 3 / 2,
    };
    let download = request("GET", &format!("/media/{image}"), key, "");
    for (name, request, timeout_ms) in [
        (
            "key server",
            request("GET", &shop.product, TOKEN, ""),
            1_000.0,
        ),
        ("object store", download, 10_000.0),
        ("Redis", check, 500.0),
    ] {
        if name == "Redis" {
            redis.pause().await;
        }
        let needing = Clients::new(address, vec![request], PATIENCE).arrive(10.0, window);
        let (others, needing) = tokio::join!(others(window), needing);
        add_rows(report, name, (&others, usual), (&needing, timeout_ms))?;
    }
    Ok(())
}

fn add_rows(
    report: &mut Report,
    name: &str,
    (others, usual_ms): (&Outcome, f64),
    (needing, timeout_ms): (&Outcome, f64),
) -> anyhow::Result<()> {
    let (p95, longest) = (others.all.ms(0.95), needing.all.ms(1.0));
    ensure!(
        longest > timeout_ms / 2.0,
        "no request has waited for the {name}"
    );
    report.row(
        &format!("hanging {name}: other requests"),
        format!(
            "p95 {p95:.1} ms, {} of {} successful",
            others.useful,
            others.all.count()
        ),
        format!("{usual_ms:.1} ms before"),
        "≤ 5 ms more",
        Some(p95 <= usual_ms + 5.0 && others.useful == others.all.count()),
    );
    report.row(
        &format!("hanging {name}: requests that need it"),
        format!(
            "longest {longest:.0} ms, {} of {} with 503",
            needing.rejected,
            needing.all.count()
        ),
        format!("timeout {timeout_ms} ms"),
        &format!("≤ one timeout + {TOLERANCE_MS} ms"),
        Some(longest <= timeout_ms + TOLERANCE_MS),
    );
    Ok(())
}
