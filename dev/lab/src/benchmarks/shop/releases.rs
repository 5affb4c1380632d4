//! This version beside the previous release. Every pair in this file has this version first.

use std::path::PathBuf;

use anyhow::ensure;
use stanchion_testkit::PgBouncer;

use super::day::Day;
use super::journeys::{self, CART_SQL, SQL_CLIENTS};
use super::network::{self, BESTSELLERS, CARTS, Rounds, Traffic};
use super::{Bench, ON_SALE, Shop, Workload, relay};
use crate::cpu;
use crate::database::Database;
use crate::peers::pgbench;
use crate::report::Report;
use crate::server::Binary;
use crate::summary::{Summary, median, ratio};

const POOLER_CONNECTIONS: u32 = 20;
const REQUESTS_PER_CHECKOUT: f64 = 3.0;
const FIRST_DAY_RATE: f64 = 200.0;
/// Factors by which the shop day's rate approaches its limit, and the factor by which it moves
/// while it is measured.
const APPROACH: [f64; 4] = [2.0, 1.6, 1.4, 1.2];
const STEP: f64 = 1.15;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Binary of the previous release. Build 0.3.0 and older ones with `--profile dist`.
    #[arg(long, env = "LAB_PREVIOUS_BINARY")]
    previous: PathBuf,
    /// Number of demo variants in the catalog.
    #[arg(long, default_value_t = ON_SALE)]
    variants: usize,
    /// Number of loads for each case and release.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Duration of each load in seconds. The shop day takes three times as long.
    #[arg(long, default_value_t = 1)]
    seconds: u32,
    /// Measures only the cases whose names contain one of these strings:
    /// `network/{checkout,day,cart,bestsellers}`, `pooler/{checkout,cart}` and
    /// `{loopback,sqlite}/{availability,cart,order,reprice,create,page}`.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the results.
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// How the servers reach their database.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Setup {
    Network,
    Pooler,
    Loopback,
    Sqlite,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Checkout,
    Day,
    Availability,
    Cart,
    Bestsellers,
    Order,
    Reprice,
    Create,
    Page,
}

impl Setup {
    fn title(self) -> &'static str {
        match self {
            Self::Network => "PostgreSQL across a network",
            Self::Pooler => "PgBouncer across a network",
            Self::Loopback => "PostgreSQL on the same machine",
            Self::Sqlite => "SQLite",
        }
    }

    /// Lists the selected cases, each with the multiple of the previous release's speed that it
    /// should reach.
    fn cases(self, only: &[String]) -> Vec<(Case, f64)> {
        use Case::{Availability, Bestsellers, Cart, Checkout, Create, Day, Order, Page, Reprice};
        let mut cases = match self {
            // Bestsellers and pages come last, because they change the servers.
            Self::Network => vec![(Checkout, 2.0), (Day, 2.5), (Cart, 1.3), (Bestsellers, 1.3)],
            Self::Pooler => vec![(Checkout, 4.0), (Cart, 1.3)],
            Self::Loopback | Self::Sqlite => [Availability, Cart, Order, Reprice, Create, Page]
                .map(|case| (case, 1.0))
                .into(),
        };
        cases.retain(|(case, _)| {
            let name = format!("{self:?}/{case:?}").to_lowercase();
            only.is_empty() || only.iter().any(|only| name.contains(only))
        });
        cases
    }
}

impl Case {
    /// Returns the load for wrk; `None` for the shop day.
    fn traffic(self) -> Option<Traffic> {
        let journey = |function, name| Traffic {
            name,
            function,
            ..CARTS
        };
        Some(match self {
            Self::Day => return None,
            Self::Checkout => Traffic {
                connections: 1,
                ..journey("checkout", "one customer's checkout")
            },
            Self::Availability => journey("availability", "availability of 3 SKUs"),
            Self::Cart => CARTS,
            Self::Bestsellers => Traffic {
                name: "a cart of 3 of 30 bestsellers, three servers",
                ..BESTSELLERS
            },
            Self::Order => journey("order", "reserve, confirm, fulfill"),
            Self::Reprice => journey("reprice", "change a price"),
            Self::Create => journey("create", "create a product"),
            Self::Page => journey("page", "a product page without the cache"),
        })
    }

    fn describe(self, rounds: &Rounds) -> String {
        let speed = if self == Self::Checkout {
            format!(
                "{:.1} ms",
                REQUESTS_PER_CHECKOUT * 1e3 / median(&rounds.rates)
            )
        } else {
            Summary::of(&rounds.rates).rate()
        };
        format!(
            "{speed}, {:.0} µs of CPU time per request, {} errors",
            rounds.cpu_us(),
            rounds.errors
        )
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let workload = Workload {
        variants: options.variants,
        catalog: None,
        seconds: options.seconds,
    };
    let previous = Bench::new(Binary::at(&options.previous)?, &workload, &[]).await?;
    let current = Bench::new(Binary::build()?, &workload, &[]).await?;
    let report = &mut Report::new(&format!(
        "Beside the previous release, with {} variants",
        options.variants
    ));
    for (database, mut setups) in [
        (
            Database::Postgresql,
            vec![Setup::Network, Setup::Pooler, Setup::Loopback],
        ),
        (Database::Sqlite, vec![Setup::Sqlite]),
    ] {
        setups.retain(|setup| !setup.cases(&options.only).is_empty());
        if setups.is_empty() {
            continue;
        }
        let mut shops = [
            current.open(database, &mut Report::default()).await?,
            previous.open(database, &mut Report::default()).await?,
        ];
        journeys::create_plain_tables(&shops[0]).await;
        for setup in setups {
            compare(&mut shops, setup, options, report).await?;
        }
    }
    ensure!(report.has_rows(), "--only matches no case; see --help");
    report.section("What is measured", include_str!("releases.md"));
    report.write(&options.out, "releases")
}

/// The way from a shop's servers to its database.
struct Link {
    url: String,
    _pooler: Option<PgBouncer>,
}

async fn reconnect(shop: &mut Shop<'_>, setup: Setup, report: &mut Report) -> anyhow::Result<Link> {
    shop.stop_servers().await;
    let postgres = &shop.bench.postgres;
    let mut url = shop.storage.url.clone();
    let mut pooler = None;
    let mut settings = Vec::new();
    match setup {
        Setup::Network => url = network::distant_url(shop, report)?,
        Setup::Pooler => {
            let pooler = pooler.insert(PgBouncer::start(postgres, POOLER_CONNECTIONS).await);
            let port = relay::start(pooler.port())?;
            url = url.replace(&format!(":{}/", postgres.port()), &format!(":{port}/"));
            settings.push(("STANCHION_DATABASE__POOLER", "transaction"));
        }
        Setup::Loopback | Setup::Sqlite => {}
    }
    shop.add_server(&url, &settings).await?;
    Ok(Link {
        url,
        _pooler: pooler,
    })
}

async fn compare(
    shops: &mut [Shop<'_>; 2],
    setup: Setup,
    options: &Options,
    report: &mut Report,
) -> anyhow::Result<()> {
    let links = [
        reconnect(&mut shops[0], setup, report).await?,
        reconnect(&mut shops[1], setup, &mut Report::default()).await?,
    ];
    for (case, target) in setup.cases(&options.only) {
        let Some(traffic) = case.traffic() else {
            let [ours, theirs] = highest_day_rates(shops, options).await?;
            let what = format!("{}: shop day, highest rate", setup.title());
            report_rates(
                report,
                &what,
                [&ours, &theirs],
                "the previous release",
                target,
            );
            continue;
        };
        for (shop, link) in shops.iter_mut().zip(&links) {
            while case == Case::Bestsellers && shop.servers.len() < 3 {
                shop.add_server(&link.url, &[]).await?;
            }
            if case == Case::Page {
                shop.stop_servers().await;
                shop.add_server(&link.url, &[("STANCHION_CACHE__L1_BYTES", "0")])
                    .await?;
            }
            let _warm_up = network::load_all(shop, &shop.servers, &traffic, 1)?;
        }
        let has_plain_sql = case == Case::Cart && matches!(setup, Setup::Network | Setup::Loopback);
        let mut results: [Rounds; 2] = Default::default();
        let mut plain = Vec::new();
        for round in 0..options.rounds {
            for release in order(round.into()) {
                let shop = &shops[release];
                results[release].measure(shop, &shop.servers, &traffic)?;
                // A writer's search waits for the index, whose work would otherwise slow down the
                // other release.
                shop.server()
                    .call("GET", "/v1/search?limit=1", &shop.writer, "")
                    .await?;
            }
            if has_plain_sql {
                plain.push(pgbench::run(
                    &links[0].url,
                    CART_SQL,
                    SQL_CLIENTS,
                    options.seconds,
                )?);
            }
        }
        let [ours, theirs] = results;
        let what = format!("{}: {}", setup.title(), traffic.name);
        let speedup = ratio(&ours.rates, &theirs.rates);
        report.row(
            &what,
            case.describe(&ours),
            format!(
                "{speedup:.2} × as fast as the previous release: {}",
                case.describe(&theirs)
            ),
            &format!("≥ {target:.1} ×"),
            Some(speedup >= target && ours.errors == 0),
        );
        if has_plain_sql {
            report_rates(report, &what, [&ours.rates, &plain], "plain SQL", 1.0);
        }
    }
    Ok(())
}

/// Returns the order of the releases in a round.
fn order(round: usize) -> [usize; 2] {
    [round % 2, (round + 1) % 2]
}

/// Raises each release's rate after a fast day, and lowers it after a slow one. Returns the rates
/// of the measured rounds.
async fn highest_day_rates(
    shops: &[Shop<'_>; 2],
    options: &Options,
) -> anyhow::Result<[Vec<f64>; 2]> {
    let days = [Day::new(&shops[0])?, Day::new(&shops[1])?];
    let seconds = 3 * options.seconds;
    for day in &days {
        let _warm_up = day.run(FIRST_DAY_RATE as u32, seconds).await?;
    }
    let mut rates = [FIRST_DAY_RATE; 2];
    let mut measured = [Vec::new(), Vec::new()];
    for round in 0..APPROACH.len() + usize::from(options.rounds) {
        let step = APPROACH.get(round).unwrap_or(&STEP);
        for release in order(round) {
            let rate = rates[release];
            cpu::settle();
            let outcome = days[release].run(rate.ceil() as u32, seconds).await?;
            eprintln!(
                "{} at {rate:.0}/s: {outcome:.0?}",
                ["this version", "the previous release"][release]
            );
            rates[release] = if outcome.is_fast() {
                rate * step
            } else {
                rate / step
            };
            if round >= APPROACH.len() {
                // A rate that was too high counts as the next lower one.
                measured[release].push(rate.min(rates[release]));
            }
        }
    }
    Ok(measured)
}

fn report_rates(
    report: &mut Report,
    what: &str,
    [ours, theirs]: [&[f64]; 2],
    other: &str,
    target: f64,
) {
    let speedup = ratio(ours, theirs);
    report.row(
        what,
        Summary::of(ours).rate(),
        format!(
            "{speedup:.2} × as fast as {other}: {}",
            Summary::of(theirs).rate()
        ),
        &format!("≥ {target:.1} ×"),
        Some(speedup >= target),
    );
}
