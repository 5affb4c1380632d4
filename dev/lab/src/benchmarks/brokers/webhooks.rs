//! Delivery rate of one subscription.

use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::Bench;
use super::shop::Shop;
use crate::database::Database;
use crate::load::number;

const SWITCH: &str = "subscription.lab";
const DELIVERED: &str =
    r#"stanchion_subscription_events_total{subscription="lab",outcome="delivered"}"#;
const SECRET: &str = "whsec_c3RhbmNoaW9uLXRlc3Qtc2VjcmV0LTMyLWJ5dGVzISE=";
const WARM_UP: u64 = 220;
const BACKLOG: u64 = 10_000;

pub(super) async fn measure(bench: &Bench, database: Database) -> anyhow::Result<()> {
    let accept = |_event: String| async {};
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

    for index in 0..WARM_UP {
        shop.post("/v1/products", &product(index)).await?;
    }
    shop.reach(DELIVERED, number(WARM_UP)).await?;

    shop.set_switch(SWITCH, false).await?;
    let file = bench.directory.path().join("products.jsonl");
    let lines = (WARM_UP..WARM_UP + BACKLOG).map(|number| product(number).to_string() + "\n");
    std::fs::write(&file, lines.collect::<String>())?;
    bench.binary.import(&shop.database.url, &file).await?;
    let rate = shop.drain(SWITCH, DELIVERED, WARM_UP + BACKLOG).await?;
    let what = format!("{}, webhooks of one subscription", database.title());
    let target = Some(("≥ 1000/s", rate >= 1_000.0));
    bench.row(&what, format!("{rate:.0}/s"), String::new(), target);
    Ok(())
}

fn product(number: u64) -> Value {
    let price = json!({"amount": 1_999, "currency": "EUR"});
    json!({"sku": format!("LAB-{number}"), "name": "Lamp", "category": "lab", "status": "active", "price": price})
}
