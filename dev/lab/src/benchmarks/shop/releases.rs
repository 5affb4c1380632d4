//! This version beside the previous release. Every pair in this file has this version first.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use stanchion_testkit::PgBouncer;

use super::day::Day;
use super::journeys::{self, CART_SQL, ORDER_SQL, SQL_CLIENTS};
use super::network::{self, BESTSELLERS, CARTS, Rounds, Traffic};
use super::{Bench, ON_SALE, SEARCH_CLIENTS, Shop, Workload};
use crate::benchmarks::cache::rates::{Reader, TARGET_RATIO};
use crate::database::Database;
use crate::peers::nginx::Nginx;
use crate::peers::pgbench;
use crate::peers::wrk::Load;
use crate::report::Report;
use crate::server::Binary;
use crate::summary::{Summary, median, ratio};
use crate::{cpu, relay};

const PREVIOUS: &str = "the previous release";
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
    #[arg(long, default_value_t = 9, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Duration of each load in seconds. The shop day takes three times as long.
    #[arg(long, default_value_t = 1)]
    seconds: u32,
    /// Measures only the cases whose names contain one of these strings:
    /// `network/{checkout,day,cart,bestsellers}`, `pooler/{checkout,cart}` and
    /// `{loopback,sqlite}/{cached,search,availability,cart,order,reprice,create,page}`.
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
    Cached,
    Search,
    Availability,
    Cart,
    Bestsellers,
    Order,
    Reprice,
    Create,
    Page,
}

/// A script for pgbench with the same durable effects as a case.
struct PlainSql {
    script: &'static str,
    /// Number of our requests that do the work of one execution.
    requests: f64,
    /// Multiple of the script's CPU time that PostgreSQL may spend on those requests.
    max_cpu_ratio: f64,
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

    /// Lists the selected cases.
    fn cases(self, only: &[String]) -> Vec<Case> {
        use Case::{
            Availability, Bestsellers, Cached, Cart, Checkout, Create, Day, Order, Page, Reprice,
            Search,
        };
        let mut cases = match self {
            // Bestsellers and pages come last, because they change the servers. Cached pages and
            // searches come before the catalog grows.
            Self::Network => vec![Checkout, Day, Cart, Bestsellers],
            Self::Pooler => vec![Checkout, Cart],
            Self::Loopback | Self::Sqlite => vec![
                Cached,
                Search,
                Availability,
                Cart,
                Order,
                Reprice,
                Create,
                Page,
            ],
        };
        cases.retain(|case| {
            let name = format!("{self:?}/{case:?}").to_lowercase();
            only.is_empty() || only.iter().any(|only| name.contains(only))
        });
        cases
    }
}

impl Case {
    /// Returns the multiple of the previous release's speed that the case should reach.
    fn target(self, setup: Setup) -> f64 {
        match (self, setup) {
            (Self::Cached, _) => 1.45,
            (Self::Availability, Setup::Sqlite) => 1.4,
            (Self::Page, _) => 1.2,
            // The previous release records no events for an order.
            (Self::Order, _) => 0.95,
            _ => 1.0,
        }
    }

    fn plain_sql(self, setup: Setup) -> Option<PlainSql> {
        match (self, setup) {
            (Self::Cart, Setup::Network | Setup::Loopback) => Some(PlainSql {
                script: CART_SQL,
                requests: 1.0,
                max_cpu_ratio: 1.0,
            }),
            (Self::Order, Setup::Loopback) => Some(PlainSql {
                script: ORDER_SQL,
                requests: 3.0,
                max_cpu_ratio: 1.2,
            }),
            _ => None,
        }
    }

    /// Returns the load for wrk; `None` if the case is not in `journeys.lua`.
    fn traffic(self) -> Option<Traffic> {
        let journey = |function, name| Traffic {
            name,
            function,
            ..CARTS
        };
        Some(match self {
            Self::Day | Self::Cached | Self::Search => return None,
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
    let binaries = format!(
        "* This version: {}\n* The previous release: {}",
        current.binary.describe()?,
        previous.binary.describe()?
    );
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
    report.section("Binaries", &binaries);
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
            let port = relay::start(pooler.port(), network::ROUND_TRIP)?;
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
    for case in setup.cases(&options.only) {
        let Some(traffic) = case.traffic() else {
            match case {
                Case::Cached => compare_cached_pages(shops, setup, options, report).await?,
                Case::Search => compare_searches(shops, setup, options, report)?,
                _ => {
                    let [ours, theirs] = highest_day_rates(shops, options).await?;
                    let what = format!("{}: shop day, highest rate", setup.title());
                    report_rates(
                        report,
                        &what,
                        [&ours, &theirs],
                        PREVIOUS,
                        Some(case.target(setup)),
                    );
                }
            }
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
        let plain_sql = case.plain_sql(setup);
        let mut results: [Rounds; 2] = Default::default();
        let mut costs = [Vec::new(), Vec::new()];
        let mut plain_rates = Vec::new();
        let mut plain_costs = Vec::new();
        for round in 0..options.rounds {
            for release in order(round.into()) {
                let shop = &shops[release];
                let load = || results[release].measure(shop, &shop.servers, &traffic);
                let (requests, cpu_us) = with_postgres_cpu_us(shop, load).await?;
                costs[release].push(cpu_us / requests);
            }
            if let Some(sql) = &plain_sql {
                let (rate, cost) = sql.measure(&shops[0], &links[0].url).await?;
                plain_rates.push(rate);
                plain_costs.push(cost);
            }
        }
        let target = case.target(setup);
        let [ours, theirs] = results;
        let what = format!("{}: {}", setup.title(), traffic.name);
        let speedup = ratio(&ours.rates, &theirs.rates);
        report.row(
            &what,
            case.describe(&ours),
            format!(
                "{speedup:.2} × as fast as {PREVIOUS}: {}",
                case.describe(&theirs)
            ),
            &at_least(target),
            Some(speedup >= target && ours.errors == 0),
        );
        if let Some(sql) = &plain_sql {
            report_rates(
                report,
                &what,
                [&ours.rates, &plain_rates],
                "plain SQL",
                None,
            );
            sql.report_costs(report, &what, [&costs[0], &plain_costs]);
        }
    }
    Ok(())
}

/// Runs a load, and also returns the CPU time of all of PostgreSQL's processes, up to the end of
/// the background work that the load has caused.
async fn with_postgres_cpu_us<T>(
    shop: &Shop<'_>,
    load: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, f64)> {
    let postgres = shop.bench.postgres.pid().context("PostgreSQL has ended")?;
    cpu::settle();
    let before = cpu::of_family(postgres);
    let result = load()?;
    // A writer's search waits until the index has read the change feed.
    shop.server()
        .call("GET", "/v1/search?limit=1", &shop.writer, "")
        .await?;
    // Meanwhile pgbench's backends exit, and their time passes to the postmaster.
    cpu::settle();
    Ok((result, (cpu::of_family(postgres) - before) * 1e6))
}

impl PlainSql {
    /// Returns the rate and PostgreSQL's CPU time in microseconds, both in terms of our requests.
    async fn measure(&self, shop: &Shop<'_>, url: &str) -> anyhow::Result<(f64, f64)> {
        let run = |limit: &str| pgbench::run_until(url, self.script, SQL_CLIENTS, limit);
        // Our server keeps its connections, while pgbench opens new ones and prepares its
        // statements for each load. A minimal load shows how much to subtract for that.
        let (start, start_us) = with_postgres_cpu_us(shop, || run("--transactions=1")).await?;
        let limit = format!("--time={}", shop.bench.seconds);
        let (load, load_us) = with_postgres_cpu_us(shop, || run(&limit)).await?;
        let requests = (load.transactions - start.transactions) * self.requests;
        Ok((
            load.transactions_per_second * self.requests,
            (load_us - start_us) / requests,
        ))
    }

    /// Reports PostgreSQL's CPU time for a whole cart or order, given its microseconds per request.
    fn report_costs(&self, report: &mut Report, what: &str, [ours, theirs]: [&[f64]; 2]) {
        let describe = |costs: &[f64]| format!("{:.0} µs", median(costs) * self.requests);
        let cpu_ratio = ratio(ours, theirs);
        report.row(
            &format!("{what}, PostgreSQL's own CPU time"),
            describe(ours),
            format!("{cpu_ratio:.2} × that of plain SQL: {}", describe(theirs)),
            &format!("≤ {:.1} ×", self.max_cpu_ratio),
            Some(cpu_ratio <= self.max_cpu_ratio),
        );
    }
}

async fn compare_cached_pages(
    shops: &[Shop<'_>; 2],
    setup: Setup,
    options: &Options,
    report: &mut Report,
) -> anyhow::Result<()> {
    let [current, previous] = shops.each_ref().map(|shop| Reader {
        database: shop.database,
        key: shop.reader.clone(),
        seconds: options.seconds,
    });
    let (ids, page) = current.fill_cache(shops[0].server()).await?;
    let (previous_ids, _) = previous.fill_cache(shops[1].server()).await?;
    let nginx = Nginx::start(&page).await?;
    let [theirs, ours, of_nginx] = alternate(
        options.rounds,
        [
            &|| previous.read(&shops[1].server().base, &previous_ids),
            &|| current.read(&shops[0].server().base, &ids),
            &|| current.read(&nginx.base, &ids),
        ],
    )?;
    let what = format!("{}: a product page from the cache", setup.title());
    let target = Case::Cached.target(setup);
    report_rates(report, &what, [&ours, &theirs], PREVIOUS, Some(target));
    report_rates(
        report,
        &what,
        [&ours, &of_nginx],
        "nginx",
        Some(TARGET_RATIO),
    );
    Ok(())
}

fn compare_searches(
    shops: &[Shop<'_>; 2],
    setup: Setup,
    options: &Options,
    report: &mut Report,
) -> anyhow::Result<()> {
    let search = |release: usize| {
        let shop = &shops[release];
        let data = &shop.bench.data;
        let url = shop.server().base.clone() + &data.search_path();
        data.search(&url, &shop.reader, SEARCH_CLIENTS, options.seconds)
    };
    let [ours, theirs] = alternate(options.rounds, [&|| search(0), &|| search(1)])?;
    let what = format!("{}: a search with five facets", setup.title());
    let target = Case::Search.target(setup);
    report_rates(report, &what, [&ours, &theirs], PREVIOUS, Some(target));
    Ok(())
}

/// Runs each load once to warm up, and then once per round, backwards in every other round. Returns
/// the rates of each load.
fn alternate<const N: usize>(
    rounds: u16,
    loads: [&dyn Fn() -> anyhow::Result<Load>; N],
) -> anyhow::Result<[Vec<f64>; N]> {
    for load in loads {
        let _warm_up = load()?;
    }
    let mut rates: [Vec<f64>; N] = std::array::from_fn(|_| Vec::new());
    let mut turns: Vec<_> = loads.into_iter().zip(&mut rates).collect();
    for _ in 0..rounds {
        for (load, measured) in &mut turns {
            measured.push(load()?.requests_per_second);
        }
        turns.reverse();
    }
    Ok(rates)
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
                ["this version", PREVIOUS][release]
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
    target: Option<f64>,
) {
    let speedup = ratio(ours, theirs);
    report.row(
        what,
        Summary::of(ours).rate(),
        format!(
            "{speedup:.2} × as fast as {other}: {}",
            Summary::of(theirs).rate()
        ),
        &target.map(at_least).unwrap_or_default(),
        target.map(|target| speedup >= target),
    );
}

/// Formats a target with as many decimals as it needs, but at least one.
fn at_least(target: f64) -> String {
    format!("≥ {target:?} ×")
}
