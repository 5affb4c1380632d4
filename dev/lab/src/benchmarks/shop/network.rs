//! One, two and three servers whose PostgreSQL is a millisecond away.

use std::time::Duration;

use anyhow::{Context as _, ensure};

use super::day::Day;
use super::journeys::{self, CONNECTIONS, ROUNDS};
use super::{ON_SALE, Shop};
use crate::peers::pgbench;
use crate::peers::wrk::{self, Load, Plan};
use crate::report::Report;
use crate::server::Server;
use crate::summary::{Summary, median, ratio};
use crate::{cpu, relay};

/// Round trip between a server and its PostgreSQL.
pub(super) const ROUND_TRIP: Duration = Duration::from_micros(2500);
const TITLE: &str = "PostgreSQL across a network";
const FLEETS: [&str; 3] = ["one server", "two servers", "three servers"];

/// What the clients do, and how many of them there are.
#[derive(Clone, Copy)]
pub(super) struct Traffic {
    pub name: &'static str,
    /// Name of its function in `journeys.lua`.
    pub function: &'static str,
    /// Number of SKUs that the clients choose from.
    pub skus: usize,
    pub connections: u32,
    /// Whether each server has that many connections. Otherwise the servers divide them.
    pub grows_with_servers: bool,
}

pub(super) const CARTS: Traffic = Traffic {
    name: "a cart of 3 SKUs",
    function: "cart",
    skus: ON_SALE,
    connections: CONNECTIONS,
    grows_with_servers: false,
};
pub(super) const BESTSELLERS: Traffic = Traffic {
    name: "a cart of 3 of 30 bestsellers",
    skus: 30,
    ..CARTS
};
const TRAFFIC: [Traffic; 3] = [
    CARTS,
    BESTSELLERS,
    Traffic {
        name: "a cart of 3 of 30 bestsellers, 64 clients per server",
        grows_with_servers: true,
        ..BESTSELLERS
    },
];

pub(super) async fn day(shop: &mut Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
    shop.stop_servers().await;
    let url = distant_url(shop, report)?;
    for fleet in FLEETS {
        shop.add_server(&url, &[]).await?;
        cpu::settle();
        Day::new(shop)?
            .highest_rate(&format!("{TITLE}, {fleet}"), report)
            .await?;
    }
    reconnect_directly(shop).await
}

pub(super) async fn carts(shop: &mut Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
    shop.stop_servers().await;
    let url = distant_url(shop, report)?;
    for _ in FLEETS {
        shop.add_server(&url, &[]).await?;
    }
    for traffic in &TRAFFIC {
        compare_fleets(shop, traffic, report)?;
    }
    reconnect_directly(shop).await
}

fn compare_fleets(shop: &Shop<'_>, traffic: &Traffic, report: &mut Report) -> anyhow::Result<()> {
    let _warm_up = load_all(shop, &shop.servers, traffic, 1)?;
    let mut results = FLEETS.map(|_| Rounds::default());
    for _ in 0..ROUNDS {
        for (last, rounds) in results.iter_mut().enumerate() {
            rounds.measure(shop, &shop.servers[..=last], traffic)?;
        }
    }
    let mut previous: Option<(&str, &Rounds)> = None;
    for (fleet, rounds) in FLEETS.into_iter().zip(&results) {
        let what = format!("{TITLE}, {fleet}: {}", traffic.name);
        if let Some((smaller_fleet, before)) = previous {
            let ratio = ratio(&rounds.rates, &before.rates);
            // All processes share the CPUs, so the rate may fall as far as a cart's CPU time rises.
            let target = (before.cpu_us() / rounds.cpu_us()).min(1.0);
            report.row(
                &what,
                rounds.describe(),
                format!("{ratio:.2} × {smaller_fleet}"),
                &format!("≥ {target:.2} ×"),
                Some(ratio >= target && rounds.errors == 0),
            );
        } else {
            report.note(&what, rounds.describe(), String::new());
        }
        previous = Some((fleet, rounds));
    }
    Ok(())
}

/// Starts a proxy, reports the delay that it really adds, and returns the database's URL through
/// it.
pub(super) fn distant_url(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<String> {
    let direct = &shop.storage.url;
    let port = shop.bench.postgres.port();
    let relay_port = relay::start(port, ROUND_TRIP)?;
    let distant = direct.replace(&format!(":{port}/"), &format!(":{relay_port}/"));
    ensure!(distant != *direct, "{direct} has no port");
    let round_trip_ms = |url| pgbench::run(url, "SELECT 1", 1, 1).map(|rate| 1e3 / rate);
    report.note(
        &format!("{TITLE}: a round trip"),
        format!("{:.2} ms", round_trip_ms(&distant)?),
        format!("{:.2} ms without the proxy", round_trip_ms(direct)?),
    );
    Ok(distant)
}

async fn reconnect_directly(shop: &mut Shop<'_>) -> anyhow::Result<()> {
    shop.stop_servers().await;
    let url = shop.storage.url.clone();
    shop.add_server(&url, &[]).await
}

/// The results of one fleet in each round. CPU times are per request.
#[derive(Default)]
pub(super) struct Rounds {
    pub rates: Vec<f64>,
    p99_ms: Vec<f64>,
    servers_us: Vec<f64>,
    postgres_us: Vec<f64>,
    pub errors: u64,
}

impl Rounds {
    /// Adds a round, and returns the number of its requests.
    pub(super) fn measure(
        &mut self,
        shop: &Shop<'_>,
        servers: &[Server],
        traffic: &Traffic,
    ) -> anyhow::Result<f64> {
        let postgres = shop.bench.postgres.pid().context("PostgreSQL has ended")?;
        let in_servers = || -> f64 { servers.iter().map(|server| cpu::of(server.pid()).own).sum() };
        cpu::settle();
        let servers_before = in_servers();
        let postgres_before = cpu::of_family(postgres);
        let loads = load_all(shop, servers, traffic, shop.bench.seconds)?;
        let requests: f64 = loads.iter().map(|load| load.requests).sum();
        self.servers_us
            .push((in_servers() - servers_before) * 1e6 / requests);
        self.postgres_us
            .push((cpu::of_family(postgres) - postgres_before) * 1e6 / requests);
        self.rates
            .push(loads.iter().map(Load::successes_per_second).sum());
        self.p99_ms
            .push(loads.iter().map(|load| load.p99_ms).fold(0.0, f64::max));
        self.errors += loads.iter().map(|load| load.errors).sum::<u64>();
        Ok(requests)
    }

    pub(super) fn cpu_us(&self) -> f64 {
        median(&self.servers_us) + median(&self.postgres_us)
    }

    fn describe(&self) -> String {
        format!(
            "{}, p99 {:.0} ms, {} errors; {:.0} µs of CPU time per cart, {:.0} of them in PostgreSQL",
            Summary::of(&self.rates).rate(),
            median(&self.p99_ms),
            self.errors,
            self.cpu_us(),
            median(&self.postgres_us),
        )
    }
}

/// Sends the traffic to all of these servers at once.
pub(super) fn load_all(
    shop: &Shop<'_>,
    servers: &[Server],
    traffic: &Traffic,
    seconds: u32,
) -> anyhow::Result<Vec<Load>> {
    let variants = shop.on_sale.get(..traffic.skus).unwrap_or(&shop.on_sale);
    let script = journeys::script(variants, traffic.function)?;
    let connections = if traffic.grows_with_servers {
        traffic.connections
    } else {
        traffic.connections / u32::try_from(servers.len())?
    };
    std::thread::scope(|scope| {
        let mut clients = Vec::new();
        for server in servers {
            let plan = Plan {
                url: &server.base,
                key: Some(&shop.writer),
                connections,
                seconds,
                script: &script,
            };
            clients.push(scope.spawn(move || wrk::run_now(&plan)));
        }
        clients
            .into_iter()
            .map(|client| client.join().expect("a load does not panic"))
            .collect()
    })
}
