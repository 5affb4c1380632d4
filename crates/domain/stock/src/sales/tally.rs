//! Adds the changes of orders to the daily totals.
//!
//! Units are sold on the day of the confirmation. If they are canceled later, that day loses them
//! again, so that no day is negative. A return counts on its own day.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use serde_json::json;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

use super::calendar::seconds;
use super::{BATCH, SalesProgress};
use crate::model::HeldLine;

/// Completes a statement that reads orders.
macro_rules! select_orders {
    ($rest:literal) => {
        concat!(
            "SELECT id, version, state, confirmed_at, settled_at, tally, CAST(lines AS text) AS lines
            FROM stanchion_stock.reservations WHERE confirmed_at IS NOT NULL AND NOT imported AND ",
            $rest
        )
    };
}

pub(super) const UNTALLIED: &str =
    select_orders!("tallied_version < version ORDER BY confirmed_at DESC LIMIT $1");
pub(super) const IN_RANGE: &str = select_orders!("id > $1 AND id <= $2");
pub(super) const FIRST_SKUS: &str = include_str!("first_skus.sql");
pub(super) const SAVE: &str = include_str!("save_tallies.sql");
const ADD: &str = include_str!("add_sales.sql");

/// A SKU with its epoch.
type Name = (String, i64);

/// What an order has added to one row of the totals.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Entry {
    /// The first name of the product.
    name: Name,
    /// Seconds since 1970. With it, the entry can move to its day in another time zone.
    at: i64,
    day: i64,
    #[serde(skip_serializing_if = "is_zero")]
    sold: i64,
    /// Tracked units that were sold, alone or as components of a bundle.
    #[serde(skip_serializing_if = "is_zero")]
    demand: i64,
    #[serde(skip_serializing_if = "is_zero")]
    returned: i64,
}

fn is_zero(units: &i64) -> bool {
    *units == 0
}

/// An order, with what it has added to the totals so far.
pub(super) struct Order {
    id: Uuid,
    version: i64,
    is_released: bool,
    confirmed_at: Timestamp,
    settled_at: Option<Timestamp>,
    /// The stored text of `entries`; empty at first.
    tally: String,
    /// The lines and the entries; `None` if either is damaged.
    content: Option<(Vec<HeldLine>, Vec<Entry>)>,
}

/// The changes of `sold`, `returned` and `demand` for each SKU, epoch and day.
type Changes = BTreeMap<(Name, i64), [i64; 3]>;

/// Reads the newest orders that have changed since they were counted.
pub(super) async fn untallied(store: &Store) -> Result<Vec<Order>, StoreError> {
    let query = Query::new("sales_untallied", UNTALLIED).bind(i64::from(BATCH));
    query.read(store, order).await
}

/// Reads the orders after one id, and up to another.
pub(super) async fn in_range(
    store: &Store,
    after: Uuid,
    last: Uuid,
) -> Result<Vec<Order>, StoreError> {
    let query = Query::new("sales_in_range", IN_RANGE)
        .bind(after)
        .bind(last);
    query.read(store, order).await
}

/// Counts orders, and returns the number of those that it has saved.
///
/// They were read without a lock, so the transaction skips those that another server has counted
/// since. It also skips locked ones, because waiting for one would keep the others locked.
pub(super) async fn count(
    store: &Store,
    orders: &[Order],
    progress: &SalesProgress,
) -> Result<usize, StoreError> {
    let first_names = first_names(store, orders).await?;
    let mut tallies = Vec::new();
    let mut entries = HashMap::new();
    for order in orders {
        let mut tally = order.tally.clone();
        if let Some((lines, old)) = &order.content {
            let new = order.entries(lines, old, &first_names, progress);
            tally = json!(new).to_string();
            entries.insert(order.id, (old, new));
        } else {
            tracing::warn!(reservation = %order.id, "a damaged order is left out of the reports");
        }
        tallies.push((order.id, order.version, &order.tally, tally));
    }
    let ids: Vec<_> = orders.iter().map(|order| order.id).collect();
    let save = Query::new("sales_save_tallies", SAVE)
        .bind(json!(tallies).to_string())
        .bind(progress.calendar.time_zone().to_owned())
        .bind(json!(ids).to_string());

    let mut tx = store.begin().await?;
    let saved = save.run_in(&mut tx, |row| row.get::<Uuid>("id")).await?;
    let mut changes = Changes::new();
    for (old, new) in saved.iter().filter_map(|id| entries.get(id)) {
        add(&mut changes, old, -1);
        add(&mut changes, new, 1);
    }
    // The rows are in the order of their keys, so that two servers cannot deadlock.
    let rows: Vec<_> = changes
        .into_iter()
        .filter(|(_, units)| *units != [0; 3])
        .map(|(((sku, epoch), day), [sold, returned, demand])| {
            (sku, epoch, day, sold, returned, demand)
        })
        .collect();
    Query::new("sales_add", ADD)
        .bind(json!(rows).to_string())
        .run_in(&mut tx, |_| Ok(()))
        .await?;
    tx.commit().await?;
    Ok(saved.len())
}

impl Order {
    /// Returns all that the order adds to the totals now. Of the `old` entries it keeps the
    /// returns, because only they know their times.
    fn entries(
        &self,
        lines: &[HeldLine],
        old: &[Entry],
        first_names: &HashMap<Name, Name>,
        progress: &SalesProgress,
    ) -> Vec<Entry> {
        let blank = |line: &HeldLine, time| {
            let name = (line.sku.clone(), line.epoch);
            Entry {
                name: first_names.get(&name).cloned().unwrap_or(name),
                at: seconds(time),
                ..Entry::default()
            }
        };
        let mut entries: Vec<_> = old
            .iter()
            .filter(|entry| entry.returned != 0)
            .cloned()
            .collect();
        for line in lines {
            let sold = if self.is_released {
                line.fulfilled
            } else {
                line.quantity
            };
            entries.push(Entry {
                sold,
                demand: sold * i64::from(line.counted),
                ..blank(line, self.confirmed_at)
            });
            entries.extend(
                line.components
                    .iter()
                    .filter(|component| component.counted)
                    .map(|component| Entry {
                        demand: component.quantity / line.quantity * sold,
                        ..blank(component, self.confirmed_at)
                    }),
            );
            // An order does not record when units came back, but a finished one has the time of its
            // last change.
            let mut new_return = blank(line, self.settled_at.unwrap_or(progress.now));
            let earlier = old.iter().filter(|entry| entry.name == new_return.name);
            new_return.returned = line.returned - earlier.map(|entry| entry.returned).sum::<i64>();
            entries.push(new_return);
        }
        entries.retain(|entry| (entry.sold, entry.demand, entry.returned) != (0, 0, 0));
        for entry in &mut entries {
            entry.day = progress.calendar.day_of_second(entry.at).0;
        }
        entries
    }
}

/// Adds entries to the changes of their SKUs and of the whole shop, or subtracts them if the `sign`
/// is -1.
fn add(changes: &mut Changes, entries: &[Entry], sign: i64) {
    for entry in entries {
        for name in [entry.name.clone(), Name::default()] {
            let [sold, returned, demand] = changes.entry((name, entry.day)).or_default();
            *sold += sign * entry.sold;
            *returned += sign * entry.returned;
            *demand += sign * entry.demand;
        }
    }
}

/// Finds the first name of each renamed product in the orders.
async fn first_names(store: &Store, orders: &[Order]) -> Result<HashMap<Name, Name>, StoreError> {
    let skus: BTreeSet<_> = orders
        .iter()
        .flat_map(|order| &order.content)
        .flat_map(|(lines, _)| lines)
        .flat_map(|line| line.components.iter().chain([line]))
        .map(|line| &line.sku)
        .collect();
    let convert = |row: &Row<'_>| {
        let name = (row.get("sku")?, row.get("epoch")?);
        Ok((name, (row.get("first_sku")?, row.get("first_epoch")?)))
    };
    let names = Query::new("sales_first_skus", FIRST_SKUS)
        .bind(json!(skus).to_string())
        .read(store, convert)
        .await?;
    Ok(names.into_iter().collect())
}

fn order(row: &Row<'_>) -> Result<Order, StoreError> {
    let tally: Option<String> = row.get("tally")?;
    let entries = serde_json::from_str(tally.as_deref().unwrap_or("[]")).ok();
    let lines = serde_json::from_str::<Vec<HeldLine>>(&row.lossy_text("lines")?).ok();
    let lines = lines.filter(|lines| lines.iter().all(HeldLine::is_valid));
    Ok(Order {
        id: row.get("id")?,
        version: row.get("version")?,
        is_released: row.get::<String>("state")? == "released",
        confirmed_at: row.time("confirmed_at")?,
        settled_at: row.optional_time("settled_at")?,
        tally: tally.unwrap_or_default(),
        content: lines.zip(entries),
    })
}
