//! Two months of demo orders, so that the reports have something to show. Those of the last day are
//! still waiting to ship.
//!
//! The ledger is append-only, so nothing can be backdated afterward. Instead, each step is decided
//! by the stock's own rules as if it were an earlier time. The orders, their movements and the
//! quantities therefore agree, as `stanchion audit` requires.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_kernel::{Entropy, Timestamp, Uuid};
use stanchion_stock::command::{Action, Batch, Command, Step};
use stanchion_stock::decide::decide;
use stanchion_stock::{
    Adjust, DEFAULT_LOCATION, Invalid, Line, Lines, Outcome, Reservation, Stock, StockError,
};

use super::{Random, SEED};

/// Time since the first delivery. The report of what has not sold looks back 90 days.
pub(super) const SHOP_AGE: Duration = Duration::from_hours(100 * 24);
/// Number of SKUs that have been in stock since then.
pub(super) const SKUS: usize = 150;
/// Largest number of units that a SKU has left in the end.
const MAX_LEFT: u64 = 30;
/// Number of days with orders.
const DAYS: u32 = 61;
const DAY: Duration = Duration::from_hours(24);
/// Number of orders on the last day.
const WAITING: u64 = 8;
/// Number in the reference of the first of them.
const FIRST_WAITING: u64 = 1001;
/// One of this number of orders has a return.
const RETURNED: u64 = 15;
/// Number of days from an order to its return.
const RETURN_DAYS: usize = 6;
/// An order's id is this UUIDv7 of 2024 plus its number. Fixed ids let an interrupted fill find its
/// orders.
const BASE_ID: u128 = 0x0190_0000_0000_7000_8000_0000_0000_0000;

struct Order {
    number: u64,
    lines: Lines,
}

/// Delivers [`SKUS`] SKUs, and sells them day by day. It can be repeated, because the stock skips
/// or refuses each step that it has taken.
pub(super) async fn add(stock: &Stock, skus: &[&str]) -> Result<(), StockError> {
    let dice = Random(Entropy::seeded(SEED));
    let days = draw_days(&dice, skus)?;
    let now = stock.now().await?;
    let deliveries = skus.iter().map(|sku| deliver(&dice, sku, &days)).collect();
    decide_at(stock, now.saturating_sub(SHOP_AGE), deliveries).await?;

    // The orders of each day so far.
    let mut paid: Vec<Vec<Reservation>> = Vec::new();
    for (orders, days_ago) in days.iter().zip((0..DAYS).rev()) {
        let ordered_at = now.saturating_sub(DAY * days_ago + Duration::from_hours(1));
        let mut actions: Vec<_> = orders.iter().map(reserve).collect();
        actions.extend(paid.last().into_iter().flatten().map(ship));
        if let Some(day) = paid.len().checked_sub(RETURN_DAYS) {
            for (order, reservation) in days[day].iter().zip(&paid[day]) {
                if order.number.is_multiple_of(RETURNED) {
                    actions.push(take_back(order, reservation));
                }
            }
        }
        let mut carts = Vec::new();
        for outcome in decide_at(stock, ordered_at, actions).await? {
            if let Outcome::Reserved(cart) = outcome {
                carts.push(cart);
            }
        }
        let paid_at = ordered_at.saturating_add(Duration::from_mins(2));
        decide_at(stock, paid_at, carts.iter().map(confirm).collect()).await?;
        paid.push(carts);
    }
    Ok(())
}

/// Draws the orders of each day, the oldest first. The shop grows from about four orders a day to
/// about eight.
fn draw_days(dice: &Random, skus: &[&str]) -> Result<Vec<Vec<Order>>, Invalid> {
    let mut counts: Vec<u64> = (1..DAYS)
        .map(|day| dice.between(2, 6) + u64::from(day) / 15)
        .collect();
    let mut first = FIRST_WAITING - counts.iter().sum::<u64>();
    counts.push(WAITING);
    let mut days = Vec::new();
    for count in counts {
        let mut orders = Vec::new();
        for number in first..first + count {
            let lines = draw_lines(dice, skus)?;
            orders.push(Order { number, lines });
        }
        days.push(orders);
        first += count;
    }
    Ok(days)
}

/// Draws one to three units. The first SKUs sell best, and the square skips some of the later ones,
/// which then never sell.
fn draw_lines(dice: &Random, skus: &[&str]) -> Result<Lines, Invalid> {
    let mut quantities = BTreeMap::new();
    for _ in 0..dice.between(1, 3) {
        let rank = dice.index(skus.len()).pow(2) / skus.len();
        *quantities.entry(skus[rank]).or_insert(0) += 1;
    }
    let lines = quantities.into_iter().map(|(sku, quantity)| Line {
        sku: sku.to_owned(),
        quantity,
    });
    Ok(Lines::new(lines.collect())?)
}

/// Delivers what the orders need and a few units more, so that the best sellers are about to run
/// out.
fn deliver(dice: &Random, sku: &str, days: &[Vec<Order>]) -> Action {
    let orders = days.iter().flatten();
    let sold: i64 = orders.map(|order| order.lines.quantity_of(sku)).sum();
    let left = i64::try_from(dice.between(1, MAX_LEFT)).unwrap_or(1);
    Action::Adjust(Adjust {
        reason: Some("first delivery".to_owned()),
        if_version: Some(0),
        ..Adjust::new(sku, sold + left)
    })
}

fn reserve(order: &Order) -> Action {
    Action::Reserve {
        id: Uuid::from_u128(BASE_ID + u128::from(order.number)),
        lines: order.lines.clone(),
        locations: Vec::new(),
        ttl: Duration::from_mins(15),
        reference: Some(format!("order-{:04}", order.number)),
        use_safety_stock: false,
    }
}

fn confirm(cart: &Reservation) -> Action {
    let step = Step::Confirm {
        lines: None,
        only_held: false,
    };
    update(cart, step)
}

fn ship(reservation: &Reservation) -> Action {
    let step = Step::Fulfill {
        lines: None,
        location: None,
        occurred_at: None,
        only_held: false,
    };
    update(reservation, step)
}

/// Returns the whole order, so that a repetition finds nothing left to return.
fn take_back(order: &Order, reservation: &Reservation) -> Action {
    let step = Step::Return {
        lines: order.lines.clone(),
        location: Some(DEFAULT_LOCATION.to_owned()),
        occurred_at: None,
    };
    update(reservation, step)
}

fn update(reservation: &Reservation, step: Step) -> Action {
    Action::Update {
        seen: reservation.clone(),
        step,
        if_version: None,
    }
}

/// Decides actions in one transaction, as if it were the time `at`.
async fn decide_at(
    stock: &Stock,
    at: Timestamp,
    actions: Vec<Action>,
) -> Result<Vec<Outcome>, StockError> {
    let commands = actions.into_iter().map(|action| Command::new(action, None));
    let batch = Batch {
        commands: commands.collect(),
        is_retry: true,
        keep: stock.config().keep_outcomes,
        lock_wait: None,
    };
    let backend = stock.backend();
    let mut view = backend.view(&batch).await?;
    view.now = at;
    let (outcomes, mut plan) = decide(view, &batch);
    // The change feed is in the order of time, and nothing that has happened weeks ago is news.
    plan.changes.clear();
    if !plan.is_empty() {
        backend.apply(plan).await?;
    }
    Ok(outcomes)
}
