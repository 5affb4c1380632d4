//! Removal of carts that were never confirmed.
//!
//! Such a cart has reserved units and given them back, so its movements add up to nothing, and the
//! ledger is right without them. They leave gaps in its versions, which `removed_carts` counts for
//! the audit.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use stanchion_kernel::{Pacer, Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::query::{Query, Row};

use super::{PAGE, Removed, Reservations, Retention, lock};
use crate::error::StockError;

/// Largest difference between the end of a cart and the time of its last movement, as after a step
/// of the clock.
const MARGIN: Duration = Duration::from_mins(1);

pub(crate) const UNEXAMINED: &str = include_str!("unexamined.sql");
pub(crate) const MOVEMENTS: &str = include_str!("cart_movements.sql");
const NOTE: &str = include_str!("note_removed.sql");
pub(crate) const DELETE: &str = "DELETE FROM stanchion_stock.stock_movements
    WHERE sku = $1 AND version {in SELECT CAST(value AS bigint) FROM json_array_elements_text($2::text::json)} RETURNING 1";

struct Movement {
    version: i64,
    at: Timestamp,
    location: String,
    reserved: i64,
    /// The id and the end of its cart, if that was never confirmed.
    cart: Option<(Uuid, Timestamp)>,
}

/// Movements of an old cart that do not add up to nothing yet.
#[derive(Default)]
struct OpenCart {
    versions: Vec<i64>,
    reserved_by_location: BTreeMap<String, i64>,
}

/// The progress in the ledger of one SKU.
#[derive(Default)]
struct Scan {
    last_read: i64,
    /// The first movement of a cart that is not old yet.
    first_recent: Option<i64>,
    open: HashMap<Uuid, OpenCart>,
}

impl Scan {
    /// Returns the versions that can be removed, if this movement closes a cart.
    fn add(&mut self, movement: Movement, cutoff: Timestamp) -> Option<Vec<i64>> {
        self.last_read = movement.version;
        let (id, ended_at) = movement.cart?;
        if ended_at >= cutoff {
            self.first_recent.get_or_insert(movement.version);
            return None;
        }
        let cart = self.open.entry(id).or_default();
        cart.versions.push(movement.version);
        let reserved = &mut cart.reserved_by_location;
        *reserved.entry(movement.location).or_default() += movement.reserved;
        if reserved.values().any(|units| *units != 0) {
            return None;
        }
        Some(self.open.remove(&id)?.versions)
    }

    /// Returns the version after which the next run must start.
    fn examined(&self) -> i64 {
        let open = self.open.values().map(|cart| cart.versions[0]);
        let first = open.chain(self.first_recent).min();
        first.map_or(self.last_read, |version| version - 1)
    }
}

impl Retention {
    /// Deletes the carts that were never confirmed and ended longer ago than `keep`, with their
    /// movements. A cart stays if its movements do not add up under one SKU, as after a rename.
    ///
    /// Like [`Retention::apply`], it can be interrupted, and run by several processes.
    ///
    /// # Errors
    /// Those of [`Retention::apply`].
    pub async fn remove_carts(&self, keep: Duration, pacer: &Pacer) -> Result<Removed, StockError> {
        let cutoff = self.cutoff(keep).await?;
        let mut kept = BTreeSet::new();
        let mut movements = 0;
        let mut after = String::new();
        loop {
            let page = Query::new("stock_unexamined", UNEXAMINED).bind(after);
            let convert = |row: &Row<'_>| {
                let next_at = row.optional_time("next_at")?;
                Ok((
                    row.get::<String>("sku")?,
                    row.get("examined_version")?,
                    next_at,
                ))
            };
            let mut page = page.bind(PAGE).read(&self.0, convert).await?;
            for (sku, examined, next_at) in &page {
                if next_at.is_some_and(|at| at < cutoff) {
                    let mut scan = Scan {
                        last_read: *examined,
                        ..Scan::default()
                    };
                    movements += self.scan_ledger(sku, &mut scan, cutoff, pacer).await?;
                    kept.extend(scan.open.into_keys());
                }
            }
            let Some((last, ..)) = page.pop() else { break };
            after = last;
        }
        let carts = Reservations::Carts {
            except: kept,
            pacer,
        };
        Ok(Removed {
            movements,
            reservations: self.delete_reservations(cutoff, keep, carts).await?,
        })
    }

    /// Removes the old carts from the ledger of a SKU, and returns the number of their movements.
    async fn scan_ledger(
        &self,
        sku: &str,
        scan: &mut Scan,
        cutoff: Timestamp,
        pacer: &Pacer,
    ) -> Result<usize, StoreError> {
        let mut total = 0;
        loop {
            let _turn = pacer.turn().await;
            let page = Query::new("stock_cart_movements", MOVEMENTS).bind(sku.to_owned());
            let page = page.bind(scan.last_read).bind(PAGE);
            let mut page = page.read(&self.0, movement).await?;
            // A cart that ended just before the cutoff can have a movement just after it.
            let is_recent = |movement: &Movement| movement.at > cutoff.saturating_add(MARGIN);
            page.truncate(page.iter().position(is_recent).unwrap_or(page.len()));
            let is_last = i64::try_from(page.len()) != Ok(PAGE);
            let closed = page
                .into_iter()
                .filter_map(|movement| scan.add(movement, cutoff));
            let versions: Vec<i64> = closed.flatten().collect();
            self.remove(sku, &versions, scan.examined()).await?;
            total += versions.len();
            if is_last {
                return Ok(total);
            }
        }
    }

    /// Deletes all of these movements or none.
    async fn remove(&self, sku: &str, versions: &[i64], examined: i64) -> Result<(), StoreError> {
        let mut tx = self.0.begin().await?;
        lock(&mut tx).await?;
        let note = Query::new("stock_note_removed", NOTE)
            .bind(sku.to_owned())
            .bind(i64::try_from(versions.len()).unwrap_or(i64::MAX))
            .bind(versions.iter().copied().max().unwrap_or(0))
            .bind(examined);
        note.run_in(&mut tx, |_| Ok(())).await?;
        let delete = Query::new("stock_delete_cart_movements", DELETE)
            .bind(sku.to_owned())
            .bind(serde_json::json!(versions).to_string());
        if delete.run_in(&mut tx, |_| Ok(())).await?.len() != versions.len() {
            tx.rollback().await?;
            let reason = "another process is applying the retention";
            return Err(StoreError::Conflict(reason.to_owned()));
        }
        tx.commit().await
    }
}

fn movement(row: &Row<'_>) -> Result<Movement, StoreError> {
    let id: Option<Uuid> = row.get("reservation_id")?;
    Ok(Movement {
        version: row.get("version")?,
        at: row.time("moved_at")?,
        location: row.get("location")?,
        reserved: row.get("reserved_delta")?,
        cart: id.zip(row.optional_time("abandoned_at")?),
    })
}
