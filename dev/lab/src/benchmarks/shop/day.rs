//! A mixed day: shoppers arrive at a fixed rate, whether or not the server keeps up (open loop).

use std::fmt::Write as _;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::try_join_all;
use stanchion_kernel::{Clock, Entropy, Uuid};
use tokio::time::sleep;

use super::{Shop, Variant};
use crate::connection::{Connection, request};
use crate::latencies::Latencies;
use crate::report::Report;

const CONNECTIONS: usize = 128;
const FIRST_RATE: u32 = 400;
const MAX_P99_MS: f64 = 100.0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Page,
    Search,
    Availability,
    Checkout,
    Edit,
}

/// Each action with its name and its share in percent.
const MIX: [(Action, &str, usize); 5] = [
    (Action::Page, "product page", 50),
    (Action::Search, "search", 20),
    (Action::Availability, "availability", 20),
    (Action::Checkout, "checkout", 8),
    (Action::Edit, "edit", 2),
];

struct Day<'a> {
    shop: &'a Shop<'a>,
    searches: Vec<String>,
    actions: Vec<Action>,
    random: Entropy,
}

pub(super) async fn measure(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
    let queries = std::fs::read_to_string(&shop.data.queries)?;
    let path = shop.data.search_path();
    let search = |text: &str| {
        let escaped = text.bytes().map(|byte| format!("%{byte:02X}"));
        format!("{path}&q={}", escaped.collect::<String>())
    };
    let day = Day {
        shop,
        searches: queries.lines().map(search).collect(),
        actions: MIX
            .iter()
            .flat_map(|(action, _, share)| vec![*action; *share])
            .collect(),
        random: Entropy::system(),
    };
    day.run(FIRST_RATE).await?;
    let mut rate = FIRST_RATE;
    let mut failures = 0;
    let mut best = (0, String::new());
    while failures < 2 {
        match day.run(rate).await {
            Ok((true, p99)) => {
                best = (rate, p99);
                rate += rate / 4;
                failures = 0;
            }
            failed => {
                eprintln!("{rate}/s: {failed:?}");
                failures += 1;
            }
        }
    }
    report.note(
        &format!(
            "{}: shop day, highest rate with each p99 below 100 ms",
            shop.database.title()
        ),
        format!("{} actions/s", best.0),
        best.1,
    );
    Ok(())
}

impl Day<'_> {
    /// Returns whether every action is fast enough at this rate, and the p99 of each.
    async fn run(&self, rate: u32) -> anyhow::Result<(bool, String)> {
        let connections = (0..CONNECTIONS).map(|_| Connection::open(self.shop.server.address()));
        let connections = try_join_all(connections).await?;
        let clock = Clock::system();
        let start = clock.monotonic();
        let next = AtomicU32::new(0);
        let shopper = async |mut connection: Connection| {
            let mut times = Vec::new();
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= rate * self.shop.seconds {
                    return anyhow::Ok(times);
                }
                let due = start + Duration::from_secs(number.into()) / rate;
                let action = *self.pick(&self.actions);
                sleep(due.saturating_sub(clock.monotonic())).await;
                self.act(&mut connection, action).await?;
                times.push((action, clock.monotonic().saturating_sub(due)));
            }
        };
        let times = try_join_all(connections.into_iter().map(shopper))
            .await?
            .concat();
        let mut is_fast = true;
        let mut text = "p99 in ms:".to_owned();
        for (action, name, _) in MIX {
            let mut latencies = Latencies::new();
            let own = times.iter().filter(|(other, _)| *other == action);
            own.for_each(|(_, took)| latencies.record(*took));
            is_fast &= latencies.ms(0.99) < MAX_P99_MS;
            write!(text, " {name} {:.0},", latencies.ms(0.99))?;
        }
        Ok((is_fast, text.trim_end_matches(',').to_owned()))
    }

    async fn act(&self, connection: &mut Connection, action: Action) -> anyhow::Result<()> {
        let Variant { id, product, .. } = self.pick(&self.shop.on_sale);
        let get = |path: &str| request("GET", path, &self.shop.reader, "");
        let last = match action {
            Action::Page => get(&format!("/v1/products/{}", product.slug)),
            Action::Search => get(self.pick::<String>(&self.searches)),
            Action::Availability => get(&format!(
                "/v1/availability?sku={}",
                self.cart().join("&sku=")
            )),
            Action::Edit => {
                let price = format!(
                    r#"{{"regular_price":{}}}"#,
                    u16::from_le_bytes(self.random.bytes())
                );
                request(
                    "PATCH",
                    &format!("/v1/variants/{id}"),
                    &self.shop.writer,
                    &price,
                )
            }
            Action::Checkout => {
                let reserve = self.with_key("POST", "/v1/reservations", &self.lines())?;
                let made: serde_json::Value =
                    serde_json::from_slice(connection.send(&reserve).await?)?;
                let path = format!("/v1/reservations/{}", made["id"].as_str().context("no id")?);
                connection
                    .send(&self.with_key("PATCH", &path, &self.lines())?)
                    .await?;
                self.with_key("POST", &(path + "/confirm"), "")?
            }
        };
        connection.send(&last).await.map(drop)
    }

    fn with_key(&self, method: &str, path: &str, body: &str) -> anyhow::Result<Vec<u8>> {
        let text = String::from_utf8(request(method, path, &self.shop.writer, body))?;
        let header = format!(
            "\r\nidempotency-key: {}\r\n",
            Uuid::from_bytes(self.random.bytes())
        );
        Ok(text.replacen("\r\n", &header, 1).into_bytes())
    }

    /// Returns three different SKUs.
    fn cart(&self) -> Vec<&str> {
        let thirds = self.shop.on_sale.chunks_exact(self.shop.on_sale.len() / 3);
        thirds.map(|third| self.pick(third).sku.as_str()).collect()
    }

    fn lines(&self) -> String {
        let lines = self
            .cart()
            .into_iter()
            .map(|sku| format!(r#"{{"sku":"{sku}","quantity":1}}"#));
        format!(r#"{{"lines":[{}]}}"#, lines.collect::<Vec<_>>().join(","))
    }

    fn pick<'t, T>(&self, items: &'t [T]) -> &'t T {
        &items[u32::from_le_bytes(self.random.bytes()) as usize % items.len()]
    }
}
