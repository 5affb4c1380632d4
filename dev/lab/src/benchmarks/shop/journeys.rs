//! One kind of request at a time, as fast as the server takes it.

use std::fmt::Write as _;

use super::{Shop, Variant};
use crate::peers::pgbench;
use crate::peers::wrk::{self, Load, Plan};
use crate::report::Report;
use crate::summary::{Summary, median, ratio};

pub(super) const CONNECTIONS: u32 = 64;
pub(super) const SQL_CLIENTS: u32 = 16;
pub(super) const ROUNDS: usize = 3;
/// Locations besides `default`.
const LOCATIONS: [&str; 3] = ["berlin", "paris", "rome"];

pub(super) struct Journey {
    title: &'static str,
    /// Name of its function in `journeys.lua`.
    pub function: &'static str,
    /// Number of its requests.
    requests: f64,
    /// What it is compared with on PostgreSQL.
    baseline: Option<Baseline>,
    /// Share of the baseline's rate that we want to reach.
    target: Option<f64>,
}

#[derive(Clone, Copy)]
enum Baseline {
    /// A script for pgbench with the same durable effects.
    PlainSql(&'static str),
    CreateProduct,
}

pub(super) const CART_SQL: &str = include_str!("cart.sql");
pub(super) const ORDER_SQL: &str = concat!(include_str!("cart.sql"), include_str!("order.sql"));
const PRODUCT_SQL: &str = include_str!("product.sql");

pub(super) const ALL: [Journey; 5] = [
    Journey {
        title: "a cart of 3 SKUs",
        function: "cart",
        requests: 1.0,
        baseline: Some(Baseline::PlainSql(CART_SQL)),
        target: None,
    },
    Journey {
        title: "a whole order: reserve, confirm, fulfill",
        function: "order",
        requests: 3.0,
        baseline: Some(Baseline::PlainSql(ORDER_SQL)),
        target: None,
    },
    Journey {
        title: "a checkout: reserve, change, confirm",
        function: "checkout",
        requests: 3.0,
        baseline: None,
        target: None,
    },
    Journey {
        title: "change a price",
        function: "reprice",
        requests: 1.0,
        baseline: Some(Baseline::CreateProduct),
        target: Some(1.0),
    },
    Journey {
        title: "create a product",
        function: "create",
        requests: 1.0,
        baseline: Some(Baseline::PlainSql(PRODUCT_SQL)),
        target: Some(0.7),
    },
];

pub(super) async fn create_plain_tables(shop: &Shop<'_>) {
    if let Some(postgres) = &shop.storage.database {
        postgres.psql(include_str!("schema.sql")).await;
        postgres
            .psql("VACUUM ANALYZE plain.products, plain.variants, plain.stock")
            .await;
        postgres.psql("CHECKPOINT").await;
    }
}

pub(super) async fn measure(
    shop: &Shop<'_>,
    journey: &Journey,
    report: &mut Report,
) -> anyhow::Result<()> {
    let what = format!("{}: {}", shop.database.title(), journey.title);
    let seconds = shop.bench.seconds;
    if journey.function == "cart" {
        let alone = load(shop, journey.function, 1, seconds).await?;
        let latency = format!("p50 {:.2} ms, p99 {:.2} ms", alone.p50_ms, alone.p99_ms);
        report.note(&format!("{what}, one client"), latency, String::new());
    }
    let baseline = shop.storage.database.as_ref().and(journey.baseline);
    let mut ours = Vec::new();
    let mut p99 = Vec::new();
    let mut theirs = Vec::new();
    load(shop, journey.function, CONNECTIONS, 1).await?;
    for _ in 0..ROUNDS {
        let load = load(shop, journey.function, CONNECTIONS, seconds).await?;
        ours.push(load.requests_per_second / journey.requests);
        p99.push(load.p99_ms);
        if let Some(baseline) = baseline {
            theirs.push(baseline.rate(shop).await?);
        }
    }
    let measured = format!("{}, p99 {:.0} ms", Summary::of(&ours).rate(), median(&p99));
    if let Some(baseline) = baseline {
        let ratio = ratio(&ours, &theirs);
        let rate = Summary::of(&theirs).rate();
        let beside = format!("{ratio:.2} × {rate} of {}", baseline.title());
        if let Some(share) = journey.target {
            let target = format!("≥ {share:.1} ×");
            report.row(&what, measured, beside, &target, Some(ratio >= share));
        } else {
            report.note(&what, measured, beside);
        }
    } else {
        report.note(&what, measured, String::new());
    }
    Ok(())
}

impl Baseline {
    fn title(self) -> &'static str {
        match self {
            Self::PlainSql(_) => "plain SQL",
            Self::CreateProduct => "creating a product",
        }
    }

    async fn rate(self, shop: &Shop<'_>) -> anyhow::Result<f64> {
        let seconds = shop.bench.seconds;
        match self {
            Self::PlainSql(script) => pgbench::run(&shop.storage.url, script, SQL_CLIENTS, seconds),
            Self::CreateProduct => {
                let load = load(shop, "create", CONNECTIONS, seconds).await?;
                Ok(load.requests_per_second)
            }
        }
    }
}

/// Spreads every other variant over four locations, and compares its carts with those of the
/// remaining variants.
pub(super) async fn across_locations(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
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
        shop.server()
            .call("PUT", &path, &shop.writer, &body)
            .await?;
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
            let load = load_with(shop, variants, "cart", CONNECTIONS, shop.bench.seconds).await?;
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

/// Repeats a journey, and then waits for the search index, so that its work does not slow down the
/// next measurement.
async fn load_with(
    shop: &Shop<'_>,
    variants: &[&Variant],
    function: &str,
    connections: u32,
    seconds: u32,
) -> anyhow::Result<Load> {
    let load = wrk::run_without_errors(&Plan {
        url: &shop.server().base,
        key: Some(&shop.writer),
        connections,
        seconds,
        script: &script(variants.iter().copied(), function)?,
    })?;
    shop.server()
        .call("GET", "/v1/search?limit=1", &shop.writer, "")
        .await?;
    Ok(load)
}

/// Writes the script for wrk that repeats a journey with these variants.
pub(super) fn script<'a>(
    variants: impl IntoIterator<Item = &'a Variant>,
    function: &str,
) -> anyhow::Result<String> {
    let mut script = "local variants = {\n".to_owned();
    for Variant { id, sku, product } in variants {
        writeln!(script, "{{'{id}', '{sku}', '{}'}},", product.slug)?;
    }
    write!(
        script,
        "}}\n{}\n{function}()\n",
        include_str!("journeys.lua")
    )?;
    Ok(script)
}
