//! `cargo sim locking`: a flash sale with each strategy.

mod store;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use clap::value_parser;
use stanchion_kernel::Ids;
use stanchion_stock::{Adjust, Lines, Reserve, Stock, StockConfig, StockError, Strategy};
use tokio::task::JoinSet;

use self::store::{COMMIT_TIME, SteadyStore};
use super::Wrong;
use super::database::Database;
use crate::random::Random;
use crate::report::{Cell, Report, Table, counted, percentile};
use crate::time::{TRUE_SPEED, on_paused_time};

const SKU: &str = "LAMP";
const UNITS: u32 = 500;
const ORDERS: u64 = 800;
/// Longest pause of a buyer before an order.
const MAX_PAUSE: Duration = Duration::from_millis(2);

/// Options of the comparison of locking strategies.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Comparison {
    /// Number of buyers who order at the same time, 1 to 256
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u16).range(1..=256))]
    buyers: u16,
    /// Round trip to the database in milliseconds, 1 to 100
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=100))]
    round_trip_ms: u64,
}

/// An order and its result.
struct Order {
    sent: Duration,
    answered: Duration,
    result: Result<(), StockError>,
}

impl Comparison {
    /// Runs the simulations.
    pub fn run(self, seed: u64) -> Report {
        let methods = [
            (
                "no locking",
                Strategy::Pessimistic,
                Some(Wrong::LosesUpdates),
            ),
            ("optimistic", Strategy::Optimistic, None),
            ("pessimistic", Strategy::Pessimistic, None),
            ("batched", Strategy::Batched, None),
        ];
        let rows = methods.map(|(name, strategy, wrong)| {
            (name, on_paused_time(self.sell(seed, strategy, wrong)))
        });
        let lesson = if self.buyers == 1 {
            "A single buyer competes with no one, so the strategies differ only in their round trips. Add buyers to see conflicts."
        } else {
            "Without locking, buyers overwrite each other's sales. On one busy row, optimistic buyers repeat their work and \
             pessimistic ones wait in line, whereas a batch shares one lock and one commit."
        };
        let table = Table {
            scenario: format!(
                "A shop with {UNITS} lamps gets {ORDERS} orders for one lamp each, from {} at a time. The database is {} ms away, \
                 and a commit takes {} ms more.",
                counted(self.buyers.into(), "buyer"),
                self.round_trip_ms,
                COMMIT_TIME.as_millis(),
            ),
            columns: &[
                "sold",
                "oversold",
                "sales per\nsecond",
                "retries",
                "failed\norders",
                "p99",
            ],
            rows: rows.into(),
            lesson,
        };
        Report {
            tables: vec![table],
            real: "the stock ledger with its strategies, retries and batches, on one server",
            models: "the network, and the database, which ignores locks and versions in the first row",
        }
    }

    async fn sell(self, seed: u64, strategy: Strategy, wrong: Option<Wrong>) -> Vec<Cell> {
        let random = Random::new(seed);
        let database = Arc::new(Database::new(random.clone(), wrong));
        let store = Arc::new(SteadyStore::new(&database, self.round_trip_ms));
        let clock = database.time.clock_at(0, TRUE_SPEED).0;
        let ids = Ids::new(clock.clone(), random.fork());
        let config = StockConfig {
            strategy,
            ..StockConfig::default()
        };
        let stock = Stock::over(Arc::clone(&store) as _, ids, clock, random.fork(), config);
        let delivery = stock.adjust(Adjust::new(SKU, UNITS.into()), None).await;
        delivery.expect("the database has no faults");

        let start = database.time.elapsed();
        let placed = Arc::new(AtomicU64::new(0));
        let mut buyers = JoinSet::new();
        for _ in 0..self.buyers {
            let buyer = buy(stock.clone(), Arc::clone(&database), Arc::clone(&placed));
            buyers.spawn(buyer);
        }
        let orders: Vec<Order> = buyers.join_all().await.into_iter().flatten().collect();
        cells(&orders, start, store.conflicts())
    }
}

/// Places one order after another, until all buyers together have placed enough.
async fn buy(stock: Stock, database: Arc<Database>, placed: Arc<AtomicU64>) -> Vec<Order> {
    let time = &database.time;
    let mut orders = Vec::new();
    while placed.fetch_add(1, Ordering::Relaxed) < ORDERS {
        time.pass(database.random.up_to(MAX_PAUSE)).await;
        let sent = time.elapsed();
        let lines = Lines::one(SKU, 1).expect("a valid line");
        let result = stock.reserve(Reserve::new(lines), None).await;
        orders.push(Order {
            sent,
            answered: time.elapsed(),
            result: result.map(drop),
        });
    }
    orders
}

fn cells(orders: &[Order], start: Duration, conflicts: u64) -> Vec<Cell> {
    let sales = orders.iter().filter(|order| order.result.is_ok());
    let sold = sales.clone().count() as u64;
    let last_sale = sales.map(|order| order.answered).max();
    let rate = last_sale.map_or(0.0, |last| sold as f64 / (last - start).as_secs_f64());
    // "Sold out" is a correct response.
    let failed = orders
        .iter()
        .filter(|order| !matches!(order.result, Ok(()) | Err(StockError::Refused(_))));
    // Each conflict is retried, except for the last one of an order that gives up.
    let given_up = orders
        .iter()
        .filter(|order| matches!(order.result, Err(StockError::Contended { .. })));
    let retries = conflicts - given_up.count() as u64;
    let latencies = orders.iter().map(|order| order.answered - order.sent);
    vec![
        Cell::count(sold),
        Cell::count(sold.saturating_sub(UNITS.into())),
        Cell::count(rate.round() as u64).with_bar(),
        Cell::count(retries),
        Cell::count(failed.count() as u64),
        Cell::millis(percentile(latencies.collect(), 99)).with_bar(),
    ]
}
