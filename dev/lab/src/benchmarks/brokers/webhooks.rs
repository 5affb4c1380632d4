//! Delivery rate of one webhook.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::Bench;
use super::shop::Shop;
use crate::database::Database;
use crate::load::number;

const SWITCH: &str = "webhook.lab";
const DELIVERED: &str = r#"stanchion_webhook_events_total{webhook="lab",outcome="delivered"}"#;
const SECRET: &str = "whsec_c3RhbmNoaW9uLXRlc3Qtc2VjcmV0LTMyLWJ5dGVzISE=";
const WARM_UP: u64 = 220;

/// An endpoint, and the webhook that calls it.
struct Case {
    title: &'static str,
    delay: Duration,
    window: &'static str,
    backlog: u64,
    target: (&'static str, f64),
}

const CASES: [Case; 2] = [
    Case {
        title: "events to one webhook",
        delay: Duration::ZERO,
        window: "8",
        backlog: 10_000,
        target: ("≥ 1000/s", 1_000.0),
    },
    Case {
        title: "webhooks that take 200 ms, window of 64",
        delay: Duration::from_millis(200),
        window: "64",
        backlog: 5_000,
        target: ("≥ 250/s", 250.0),
    },
];

pub(super) async fn measure(bench: &Bench, database: Database) -> anyhow::Result<()> {
    for case in &CASES {
        measure_case(bench, database, case).await?;
    }
    Ok(())
}

async fn measure_case(bench: &Bench, database: Database, case: &Case) -> anyhow::Result<()> {
    let delay = case.delay;
    let total = WARM_UP + case.backlog;
    let accept = move |_event: String| async move {
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    let endpoint = axum::serve(listener, axum::Router::new().fallback(accept));
    let _endpoint = AbortOnDropHandle::new(tokio::spawn(endpoint.into_future()));
    let variables = vec![
        ("STANCHION_WEBHOOKS__LAB__URL", url.as_str()),
        ("STANCHION_WEBHOOKS__LAB__TYPES", "product.created"),
        ("STANCHION_WEBHOOKS__LAB__SECRETS", SECRET),
        ("STANCHION_WEBHOOKS__LAB__WINDOW", case.window),
    ];
    let shop = Shop::start(bench, database, variables).await?;

    for index in 0..WARM_UP {
        shop.post("/v1/products", &product(index)).await?;
    }
    shop.reach(DELIVERED, number(WARM_UP)).await?;

    shop.set_switch(SWITCH, false).await?;
    let file = bench.directory.path().join("products.jsonl");
    let lines = (WARM_UP..total).map(|number| product(number).to_string() + "\n");
    std::fs::write(&file, lines.collect::<String>())?;
    bench.binary.import(&shop.database.url, &file).await?;
    let rate = shop.drain(SWITCH, DELIVERED, total).await?;
    let what = format!("{}, {}", database.title(), case.title);
    let target = Some((case.target.0, rate >= case.target.1));
    bench.row(&what, format!("{rate:.0}/s"), String::new(), target);
    Ok(())
}

fn product(number: u64) -> Value {
    json!({"sku": format!("LAB-{number}"), "name": format!("Lamp {number}"), "categories": ["lab"], "status": "active",
        "regular_price": 1_999, "currency": "EUR"})
}
