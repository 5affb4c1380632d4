//! A mixed day: shoppers arrive at a fixed rate, whether or not the server keeps up (open loop).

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
/// Below this rate, a load has too few checkouts to judge them.
const LOWEST_RATE: u32 = 50;
pub(super) const MAX_P99_MS: f64 = 100.0;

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

pub(crate) struct Day<'a> {
    shop: &'a Shop<'a>,
    searches: Vec<String>,
    actions: Vec<Action>,
    /// Query strings that choose a market or a locale. Each read gets one of them.
    audiences: &'static [&'static str],
    random: Entropy,
}

/// The result of running the day at one rate.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// Each action's name and its p99 in milliseconds.
    p99: [(&'static str, f64); MIX.len()],
    pub failures: u32,
}

impl Outcome {
    pub(super) fn is_fast(&self) -> bool {
        self.failures == 0 && self.slowest_p99_ms() < MAX_P99_MS
    }

    pub(crate) fn slowest_p99_ms(&self) -> f64 {
        self.p99.iter().map(|(_, ms)| *ms).fold(0.0, f64::max)
    }

    pub(super) fn checkout_p99_ms(&self) -> f64 {
        let checkout = MIX
            .iter()
            .position(|(action, ..)| *action == Action::Checkout);
        self.p99[checkout.expect("the mix has checkouts")].1
    }

    pub(super) fn describe_p99(&self) -> String {
        let p99 = self.p99.map(|(name, ms)| format!("{name} {ms:.0}"));
        format!("p99 in ms: {}", p99.join(", "))
    }
}

impl<'a> Day<'a> {
    pub(crate) fn new(shop: &'a Shop<'a>) -> anyhow::Result<Self> {
        let queries = std::fs::read_to_string(&shop.bench.data.queries)?;
        let path = shop.bench.data.search_path();
        let search = |text: &str| {
            let escaped = text.bytes().map(|byte| format!("%{byte:02X}"));
            format!("{path}&q={}", escaped.collect::<String>())
        };
        Ok(Self {
            shop,
            searches: queries.lines().map(search).collect(),
            actions: MIX
                .iter()
                .flat_map(|(action, _, share)| vec![*action; *share])
                .collect(),
            audiences: &[""],
            random: Entropy::system(),
        })
    }

    pub(super) fn with_audiences(self, audiences: &'static [&'static str]) -> Self {
        Self { audiences, ..self }
    }

    /// Finds and reports the highest rate at which every action is fast enough; `None` if even the
    /// lowest rate is too high.
    pub(crate) async fn highest_rate(
        &self,
        title: &str,
        report: &mut Report,
    ) -> anyhow::Result<Option<u32>> {
        let seconds = self.shop.bench.seconds;
        self.run(FIRST_RATE, seconds).await?;
        let mut rate = FIRST_RATE;
        let mut misses = 0;
        let mut best = None;
        let mut beside = String::new();
        while misses < 2 {
            let outcome = self.run(rate, seconds).await?;
            let is_fast = outcome.is_fast();
            if is_fast || best.is_none() {
                beside = outcome.describe_p99();
            }
            if is_fast {
                best = Some(rate);
                rate += rate / 4;
                misses = 0;
            } else {
                eprintln!("{rate}/s: {outcome:?}");
                misses += 1;
            }
            if misses == 2 && best.is_none() && rate > LOWEST_RATE {
                rate /= 2;
                misses = 0;
            }
        }
        let measured = match best {
            Some(rate) => format!("{rate} actions/s"),
            None => format!("below {LOWEST_RATE} actions/s"),
        };
        let what = format!("{title}: shop day, highest rate with each p99 below 100 ms");
        report.note(&what, measured, beside);
        Ok(best)
    }

    /// Sends actions at a fixed rate, spread evenly over the shop's servers.
    pub(crate) async fn run(&self, rate: u32, seconds: u32) -> anyhow::Result<Outcome> {
        let addresses = self.shop.servers.iter().map(|server| server.address());
        let addresses = addresses.cycle().take(CONNECTIONS);
        let connections = try_join_all(addresses.clone().map(Connection::open)).await?;
        let clock = Clock::system();
        let start = clock.monotonic();
        let next = AtomicU32::new(0);
        let failures = AtomicU32::new(0);
        let shopper = async |(address, mut connection): (&str, Connection)| {
            let mut times = Vec::new();
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= rate * seconds {
                    return anyhow::Ok(times);
                }
                let due = start + Duration::from_secs(number.into()) / rate;
                let action = *self.pick(&self.actions);
                sleep(due.saturating_sub(clock.monotonic())).await;
                if let Err(error) = self.act(&mut connection, action).await {
                    if failures.fetch_add(1, Ordering::Relaxed) == 0 {
                        eprintln!("first failure at {rate}/s: {error}");
                    }
                    connection = Connection::open(address).await?;
                }
                times.push((action, clock.monotonic().saturating_sub(due)));
            }
        };
        let times = try_join_all(addresses.zip(connections).map(shopper))
            .await?
            .concat();
        let p99 = MIX.map(|(action, name, _)| {
            let mut latencies = Latencies::new();
            let own = times.iter().filter(|(other, _)| *other == action);
            own.for_each(|(_, took)| latencies.record(*took));
            (name, latencies.ms(0.99))
        });
        Ok(Outcome {
            p99,
            failures: failures.into_inner(),
        })
    }

    async fn act(&self, connection: &mut Connection, action: Action) -> anyhow::Result<()> {
        let Variant { id, product, .. } = self.pick(&self.shop.on_sale);
        let get = |path: &str| request("GET", &self.for_audience(path), &self.shop.reader, "");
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

    fn for_audience(&self, path: &str) -> String {
        match *self.pick(self.audiences) {
            "" => path.to_owned(),
            query if path.contains('?') => format!("{path}&{query}"),
            query => format!("{path}?{query}"),
        }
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
