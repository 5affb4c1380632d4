//! Latency and rate of one subscription.

use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use super::shop::Shop;
use super::{Bench, SAMPLES};
use crate::database::Database;

const SWITCH: &str = "subscription.lab";
const DELIVERED: &str =
    r#"stanchion_subscription_events_total{subscription="lab",outcome="delivered"}"#;
const SECRET: &str = "whsec_c3RhbmNoaW9uLXRlc3Qtc2VjcmV0LTMyLWJ5dGVzISE=";
const BACKLOG: u64 = 10_000;

pub(super) async fn measure(bench: &Bench, database: Database) -> anyhow::Result<()> {
    let (count, mut received) = watch::channel(0);
    let accept = async move |_event: String| count.send_modify(|count| *count += 1);
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    let endpoint = axum::serve(listener, axum::Router::new().fallback(accept));
    let _endpoint = AbortOnDropHandle::new(tokio::spawn(endpoint.into_future()));
    let variables = vec![
        ("STANCHION_SUBSCRIPTIONS__LAB__URL", url.as_str()),
        ("STANCHION_SUBSCRIPTIONS__LAB__TYPES", "product.created"),
        ("STANCHION_SUBSCRIPTIONS__LAB__SECRETS", SECRET),
    ];
    let shop = Shop::start(bench, database, variables).await?;

    let create = async |number| shop.post("/v1/products", &product(number)).await;
    let arrive = async |number| Ok(received.wait_for(|&count| count > number).await.map(drop)?);
    let what = format!("{}, write to webhook", database.title());
    bench.latencies(&what, true, create, arrive).await?;

    shop.set_switch(SWITCH, false).await?;
    let file = bench.directory.path().join("products.jsonl");
    let lines = (SAMPLES..SAMPLES + BACKLOG).map(|number| product(number).to_string() + "\n");
    std::fs::write(&file, lines.collect::<String>())?;
    bench.binary.import(&shop.database.url, &file).await?;
    let rate = shop.drain(SWITCH, DELIVERED, SAMPLES + BACKLOG).await?;
    let what = format!("{}, webhooks of one subscription", database.title());
    let target = Some(("≥ 1000/s", rate >= 1_000.0));
    bench.row(&what, format!("{rate:.0}/s"), String::new(), target);
    Ok(())
}

fn product(number: u64) -> Value {
    let price = json!({"amount": 1_999, "currency": "EUR"});
    json!({"sku": format!("LAB-{number}"), "name": "Lamp", "category": "lab", "status": "active", "price": price})
}
