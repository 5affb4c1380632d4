//! Quantities that have become outdated while their SKU was not counted.
//!
//! A shop has three lamps, turns counting off by mistake, ships two, and turns it on again. The
//! ledger still has three, and does not know from which shelves the two have left. So a shipment
//! without stock records its time, and the start of counting sets every shelf to 0 that has not
//! been counted since. That ranks as a count at the time of the shipment, which supersedes only the
//! counts that cannot have seen it. A shelf that gets its first units after that is never outdated.
//!
//! Until counting starts, a transfer can carry an outdated quantity to a shelf that was counted. So
//! that shelf also needs a count after the last transfer to it.

use std::iter::zip;

use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{StoreError, Tx};

use crate::count_times::read_time;
use crate::{Configure, Count, CountTimes, Counted, DEFAULT_LOCATION, Stock, StockError, StockRow};

/// Reads the time of the last such shipment under each SKU that a product has had.
pub(crate) const SHIPMENTS: &str =
    "SELECT sku, epoch, shipped_at, locations FROM stanchion_stock.uncounted_shipments WHERE sku = $1 AND epoch = $2
    UNION ALL
    SELECT u.sku, u.epoch, u.shipped_at, u.locations FROM stanchion_stock.former_skus AS f
    CROSS JOIN stanchion_stock.uncounted_shipments AS u
    WHERE f.present_sku = $1 AND f.present_epoch = $2 AND u.sku = f.sku AND u.epoch = f.epoch";
/// Reads the times of the last counts in the same way.
pub(crate) const COUNTS: &str =
    "SELECT location, counted_at FROM stanchion_stock.last_counts WHERE sku = $1 AND epoch = $2
    UNION ALL
    SELECT c.location, c.counted_at FROM stanchion_stock.former_skus AS f
    CROSS JOIN stanchion_stock.last_counts AS c
    WHERE f.present_sku = $1 AND f.present_epoch = $2 AND c.sku = f.sku AND c.epoch = f.epoch";
/// Reads the time of the last transfer to each location, under each SKU that a product has had.
pub(crate) const ARRIVALS: &str =
    "SELECT coalesce(location, 'default') AS location, max(at) AS arrived_at FROM stanchion_stock.stock_movements
    WHERE sku = $1 AND kind = 'transferred' AND on_hand_delta > 0 GROUP BY 1
    UNION ALL
    SELECT coalesce(m.location, 'default'), max(m.at) FROM stanchion_stock.former_skus AS f
    CROSS JOIN stanchion_stock.stock_movements AS m
    WHERE f.present_sku = $1 AND f.present_epoch = $2 AND m.sku = f.sku AND m.kind = 'transferred' AND m.on_hand_delta > 0 GROUP BY 1";
pub(crate) const NOTE_LOCATIONS: &str =
    "UPDATE stanchion_stock.uncounted_shipments SET locations = $3 WHERE sku = $1 AND epoch = $2";

const REASON: &str = "units were shipped while tracking was off, so the stock needs a count";

/// A SKU, and the locations to check.
type Shelves<'a> = (&'a StockRow, Vec<&'a str>);

/// The last shipment without stock under one of a product's SKUs.
struct Shipment {
    sku: String,
    epoch: i64,
    shipped_at: Timestamp,
    /// The locations from which it can have left, separated by spaces; `None` until counting starts
    /// again.
    locations: Option<String>,
}

impl Shipment {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            sku: row.get("sku")?,
            epoch: row.get("epoch")?,
            shipped_at: row.time("shipped_at")?,
            locations: row.get("locations")?,
        })
    }

    fn can_have_left(&self, location: &str) -> bool {
        self.locations
            .as_ref()
            .is_none_or(|codes| codes.split(' ').any(|code| code == location))
    }
}

impl Stock {
    /// Sets the units on hand to 0 at each sellable location whose last count is older than a
    /// shipment that the SKU has had while it was uncounted. Repeating it changes nothing.
    ///
    /// Call it after [`Stock::start_counting`], which waits for such shipments, and after any
    /// counts of the same transaction.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn clear_outdated_quantities(
        &self,
        skus: &[String],
        tx: &mut Tx,
    ) -> Result<(), StockError> {
        let reads = skus.iter().map(|sku| Configure::nothing(sku)).collect();
        // Only a bundle is refused, which has no units.
        let rows: Vec<_> = self
            .configure_all(reads, tx)
            .await?
            .into_iter()
            .flatten()
            .collect();
        let shelves: Vec<_> = rows.iter().map(|row| (row, locations_of(row))).collect();
        let shipments = last_shipments(&shelves, tx).await?;
        let mut notes = Vec::new();
        for ((_, locations), shipments) in zip(&shelves, &shipments) {
            for shipment in shipments.iter().filter(|one| one.locations.is_none()) {
                let note = Query::new("stock_uncounted_shipments", NOTE_LOCATIONS)
                    .bind(shipment.sku.clone())
                    .bind(shipment.epoch)
                    .bind(locations.join(" "));
                notes.push(note);
            }
        }
        Query::run_all_in(notes, tx, |_| Ok(())).await?;
        self.clear_outdated(&shelves, shipments, tx).await
    }

    /// Like [`Stock::clear_outdated_quantities`], for the locations whose counts the transaction
    /// has just undone with [`Stock::replace_count_times`]. The count before may be older than such
    /// a shipment.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn clear_revived_quantities(
        &self,
        changes: &[(&StockRow, &CountTimes)],
        tx: &mut Tx,
    ) -> Result<(), StockError> {
        let shelves: Vec<_> = changes
            .iter()
            .map(|(row, times)| {
                let mut locations = locations_of(row);
                locations.retain(|code| times.contains_key(*code));
                (*row, locations)
            })
            .filter(|(_, locations)| !locations.is_empty())
            .collect();
        let shipments = last_shipments(&shelves, tx).await?;
        self.clear_outdated(&shelves, shipments, tx).await
    }

    async fn clear_outdated(
        &self,
        shelves: &[Shelves<'_>],
        shipments: Vec<Vec<Shipment>>,
        tx: &mut Tx,
    ) -> Result<(), StockError> {
        let outdated = outdated_shelves(shelves, shipments, tx).await?;
        if outdated.is_empty() {
            return Ok(());
        }
        let mut counts = Vec::new();
        for (row, times) in &outdated {
            counts.extend(times.keys().map(|location| Count {
                sku: row.sku.clone(),
                location: Some(location.clone()),
                on_hand: 0,
                ..Count::default()
            }));
        }
        // Only the count of a deleted location is refused, which has no units either.
        let results = self.count(&counts, Some(REASON), Some(tx)).await?;
        if results.contains(&Counted::Locked) {
            return Err(StoreError::Busy("timeout for a row lock").into());
        }
        let times: Vec<_> = outdated.iter().map(|(row, times)| (*row, times)).collect();
        self.replace_count_times(&times, tx).await?;
        Ok(())
    }
}

fn locations_of(row: &StockRow) -> Vec<&str> {
    let others = row.elsewhere.keys().map(String::as_str);
    others.chain([DEFAULT_LOCATION]).collect()
}

fn product_query(sql: &'static str, row: &StockRow) -> Query {
    Query::new("stock_uncounted_shipments", sql)
        .bind(row.sku.clone())
        .bind(row.epoch)
}

async fn last_shipments(
    shelves: &[Shelves<'_>],
    tx: &mut Tx,
) -> Result<Vec<Vec<Shipment>>, StoreError> {
    let queries = shelves
        .iter()
        .map(|(row, _)| product_query(SHIPMENTS, row))
        .collect();
    Query::run_all_in(queries, tx, Shipment::read).await
}

fn read_arrival(row: &Row<'_>) -> Result<(String, Timestamp), StoreError> {
    Ok((row.get("location")?, row.time("arrived_at")?))
}

fn last_at(code: &str, times: &[(String, Timestamp)]) -> Option<Timestamp> {
    let times = times.iter().filter(|(location, _)| location == code);
    times.map(|(_, time)| *time).max()
}

/// Returns the rows with outdated locations, and for each of these the time of the last shipment or
/// transfer that has outdated it.
async fn outdated_shelves<'a>(
    shelves: &[Shelves<'a>],
    shipments: Vec<Vec<Shipment>>,
    tx: &mut Tx,
) -> Result<Vec<(&'a StockRow, CountTimes)>, StoreError> {
    let shipped: Vec<_> = zip(shelves, shipments)
        .filter(|(_, shipments)| !shipments.is_empty())
        .collect();
    let queries = |sql| {
        let rows = shipped.iter().map(|((row, _), _)| row);
        rows.map(|row| product_query(sql, row)).collect()
    };
    let counts = Query::run_all_in(queries(COUNTS), tx, read_time).await?;
    let arrivals = Query::run_all_in(queries(ARRIVALS), tx, read_arrival).await?;
    let mut outdated = Vec::new();
    for (((row, locations), shipments), (counts, arrivals)) in zip(shipped, zip(counts, arrivals)) {
        let is_starting = shipments.iter().any(|one| one.locations.is_none());
        let mut times = CountTimes::new();
        for &code in locations {
            let shipped_at = shipments
                .iter()
                .filter(|shipment| shipment.can_have_left(code))
                .map(|shipment| shipment.shipped_at)
                .max();
            let outdated_at = shipped_at.max(last_at(code, &arrivals).filter(|_| is_starting));
            if let Some(time) = outdated_at.filter(|time| last_at(code, &counts) < Some(*time)) {
                times.insert(code.to_owned(), time);
            }
        }
        if !times.is_empty() {
            outdated.push((*row, times));
        }
    }
    Ok(outdated)
}
