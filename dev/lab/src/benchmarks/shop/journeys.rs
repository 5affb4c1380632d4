//! One kind of request at a time, as fast as the server takes it.

use std::fmt::Write as _;

use stanchion_testkit::Database;

use super::{Shop, Variant};
use crate::peers::pgbench;
use crate::peers::wrk::{self, Load, Plan};
use crate::report::Report;
use crate::summary::{Summary, median, ratio};

const CONNECTIONS: u32 = 64;
const SQL_CLIENTS: u32 = 16;
const ROUNDS: usize = 3;
/// Locations besides `default`.
const LOCATIONS: [&str; 3] = ["berlin", "paris", "rome"];

struct Journey {
    title: &'static str,
    /// Name of its function in `journeys.lua`.
    function: &'static str,
    /// Number of its requests.
    requests: f64,
    /// Script for pgbench with the same durable effects, and the share of its rate that we want to reach.
    plain_sql: Option<(&'static str, f64)>,
}

const JOURNEYS: [Journey; 4] = [
    Journey {
        title: "a cart of 3 SKUs",
        function: "cart",
        requests: 1.0,
        plain_sql: Some((include_str!("cart.sql"), 1.0)),
    },
    Journey {
        title: "a checkout: reserve, change, confirm",
        function: "checkout",
        requests: 3.0,
        plain_sql: None,
    },
    Journey {
        title: "change a price",
        function: "reprice",
        requests: 1.0,
        plain_sql: None,
    },
    Journey {
        title: "create a product",
        function: "create",
        requests: 1.0,
        plain_sql: Some((include_str!("product.sql"), 0.7)),
    },
];

pub(super) async fn measure(
    shop: &Shop<'_>,
    postgres: Option<&Database>,
    report: &mut Report,
) -> anyhow::Result<()> {
    if let Some(postgres) = postgres {
        postgres.psql(include_str!("schema.sql")).await;
        postgres.psql("VACUUM ANALYZE").await;
        postgres.psql("CHECKPOINT").await;
    }
    let title = shop.database.title();
    let alone = load(shop, "cart", 1, shop.seconds).await?;
    let latency = format!("p50 {:.2} ms, p99 {:.2} ms", alone.p50_ms, alone.p99_ms);
    report.note(
        &format!("{title}: a cart of 3 SKUs, one client"),
        latency,
        String::new(),
    );
    for journey in JOURNEYS {
        let plain_sql = postgres.zip(journey.plain_sql);
        let mut ours = Vec::new();
        let mut p99 = Vec::new();
        let mut theirs = Vec::new();
        load(shop, journey.function, CONNECTIONS, 1).await?;
        for _ in 0..ROUNDS {
            let load = load(shop, journey.function, CONNECTIONS, shop.seconds).await?;
            ours.push(load.requests_per_second / journey.requests);
            p99.push(load.p99_ms);
            if let Some((postgres, (script, _))) = plain_sql {
                theirs.push(pgbench::run(
                    postgres.url(),
                    script,
                    SQL_CLIENTS,
                    shop.seconds,
                )?);
            }
        }
        let what = format!("{title}: {}", journey.title);
        let measured = format!("{}, p99 {:.0} ms", Summary::of(&ours).rate(), median(&p99));
        match plain_sql {
            Some((_, (_, target))) => {
                let ratio = ratio(&ours, &theirs);
                let beside = format!("{ratio:.2} × {} of plain SQL", Summary::of(&theirs).rate());
                report.row(
                    &what,
                    measured,
                    beside,
                    &format!("≥ {target:.1} ×"),
                    Some(ratio >= target),
                );
            }
            None => report.note(&what, measured, String::new()),
        }
    }
    across_locations(shop, report).await
}

/// Spreads every other variant over four locations, and compares its carts with those of the remaining variants.
async fn across_locations(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
    let (spread, plain): (Vec<_>, Vec<_>) = shop
        .on_sale
        .chunks_exact(2)
        .map(|pair| (&pair[0], &pair[1]))
        .unzip();
    let mut counts = String::new();
    for code in LOCATIONS {
        // A lower number comes first, so that the units of `default` are the last resort.
        let path = format!("/v1/locations/{code}");
        let body = format!(r#"{{"name":"{code}","priority":-1}}"#);
        shop.server.call("PUT", &path, &shop.writer, &body).await?;
    }
    for (index, Variant { sku, .. }) in spread.iter().enumerate() {
        for (at, code) in LOCATIONS.into_iter().enumerate() {
            // Most SKUs run out at one location at once, so that carts are served from all four.
            let on_hand = if index % 4 == at { 1 } else { 1_000_000 };
            writeln!(
                counts,
                r#"{{"sku":"{sku}","location":"{code}","on_hand":{on_hand}}}"#
            )?;
        }
    }
    shop.count(&counts).await?;
    let mut ours = Vec::new();
    let mut usual = Vec::new();
    for _ in 0..ROUNDS {
        for (variants, rates) in [(&spread, &mut ours), (&plain, &mut usual)] {
            let load = load_with(shop, variants, "cart", CONNECTIONS, shop.seconds).await?;
            rates.push(load.requests_per_second);
        }
    }
    let ratio = ratio(&ours, &usual);
    report.row(
        &format!(
            "{}: a cart of 3 SKUs, each at four locations",
            shop.database.title()
        ),
        Summary::of(&ours).rate(),
        format!(
            "{ratio:.2} × {} at one location",
            Summary::of(&usual).rate()
        ),
        "≥ 0.7 ×",
        Some(ratio >= 0.7),
    );
    Ok(())
}

async fn load(
    shop: &Shop<'_>,
    function: &str,
    connections: u32,
    seconds: u32,
) -> anyhow::Result<Load> {
    load_with(
        shop,
        &shop.on_sale.iter().collect::<Vec<_>>(),
        function,
        connections,
        seconds,
    )
    .await
}

/// Repeats a journey, and then waits for the search index, so that its work does not slow down the next measurement.
async fn load_with(
    shop: &Shop<'_>,
    variants: &[&Variant],
    function: &str,
    connections: u32,
    seconds: u32,
) -> anyhow::Result<Load> {
    let mut script = "local variants = {\n".to_owned();
    for Variant { id, sku, .. } in variants {
        writeln!(script, "{{'{id}', '{sku}'}},")?;
    }
    write!(
        script,
        "}}\n{}\n{function}()\n",
        include_str!("journeys.lua")
    )?;
    let load = wrk::run_without_errors(&Plan {
        url: &shop.server.base,
        key: Some(&shop.writer),
        connections,
        seconds,
        script: &script,
    })?;
    shop.server
        .call("GET", "/v1/search?limit=1", &shop.writer, "")
        .await?;
    Ok(load)
}
