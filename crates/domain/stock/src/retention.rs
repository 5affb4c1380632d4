//! Removal of old movements and reservations.
//!
//! The audit adds up all movements of a SKU, so none can simply be deleted. Like an accountant who
//! closes a year, we carry their sum forward as an *opening balance*. If versions 1 to 900 of a
//! tent are old, the balance says that it had 12 units in Berlin after version 900, and the ledger
//! continues with 901. The database lets a movement be deleted only once a balance covers it.

pub(crate) mod carts;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use stanchion_kernel::{Pacer, Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};
use utoipa::ToSchema;

use crate::backend::stored::Stored;
use crate::error::{Invalid, StockError};
use crate::model::BACKORDER;

/// Shortest allowed retention period. It exceeds the longest lifetime of a reservation plus that of
/// its idempotency key.
pub const MIN_RETENTION: Duration = Duration::from_hours(45 * 24);
/// Largest number of rows that one statement reads or deletes. On SQLite, sales wait for each
/// deletion.
const PAGE: i64 = 1_000;
/// Largest number of ids that are collected from idempotency keys. Later ones all count as named,
/// which rarely matters, because keys expire long before their reservations are old.
const MAX_NAMED: usize = 100_000;

const CUTOFF: &str = "SELECT now() - $1 AS cutoff_at";
pub(crate) const FIRST_MOVEMENTS: &str = include_str!("retention/first_movements.sql");
pub(crate) const OLDEST: &str =
    "SELECT version, coalesce(location, 'default') AS location, on_hand_delta AS on_hand, reserved_delta AS reserved,
    confirmed_delta AS confirmed, coalesce(limit_delta, 0) AS backorder_limit,
    at AS moved_at
    FROM stanchion_stock.stock_movements WHERE sku = $1 ORDER BY version LIMIT $2";
const CARRY_FORWARD: &str = include_str!("retention/carry_forward.sql");
pub(crate) const DELETE_MOVEMENTS: &str =
    "DELETE FROM stanchion_stock.stock_movements WHERE sku = $1 AND version <= $2";
pub(crate) const BALANCES: &str =
    "SELECT location, on_hand, reserved, confirmed, backorder_limit, version, moved_at FROM stanchion_stock.opening_balances
    WHERE sku = $1 ORDER BY location";
pub(crate) const OUTCOMES: &str = "SELECT caller, route, key, outcome FROM stanchion_stock.requests
    WHERE (caller, route, key) > ($1, $2, $3) ORDER BY caller, route, key LIMIT $4";
pub(crate) const RESERVATIONS: &str =
    "SELECT id, created_at, settled_at, confirmed_at IS NULL AND state <> 'fulfilled' AS is_cart
    FROM stanchion_stock.reservations WHERE id > $1 ORDER BY id LIMIT $2";
pub(crate) const DELETE_RESERVATIONS: &str = "DELETE FROM stanchion_stock.reservations
    WHERE id {in ids $1} AND settled_at + $2 < now() RETURNING 1";
/// The gaps of removed carts up to the version $2 become part of the balances, with $3 movements.
const FOLD_GAPS: &str = "UPDATE stanchion_stock.removed_carts
    SET movements = movements - (CAST($2 AS bigint) - $3
        - coalesce((SELECT max(version) FROM stanchion_stock.opening_balances WHERE sku = $1), 0))
    WHERE sku = $1";

/// The old reservations that are deleted.
enum Reservations<'a> {
    All,
    /// Those that were never confirmed. Each run passes all old orders to find them.
    Carts {
        except: BTreeSet<Uuid>,
        pacer: &'a Pacer,
    },
}

impl Reservations<'_> {
    fn includes(&self, row: &OldReservation) -> bool {
        match self {
            Self::All => true,
            Self::Carts { except, .. } => row.is_cart && !except.contains(&row.id),
        }
    }
}

/// A row of [`RESERVATIONS`].
struct OldReservation {
    id: Uuid,
    created_at: Timestamp,
    settled_at: Option<Timestamp>,
    is_cart: bool,
}

impl OldReservation {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            id: row.get("id")?,
            created_at: row.time("created_at")?,
            settled_at: row.optional_time("settled_at")?,
            is_cart: row.get("is_cart")?,
        })
    }
}

/// The sum of a SKU's deleted movements at one location. The remaining ledger continues from this
/// balance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
pub struct OpeningBalance {
    /// Code of the location; `null` for backordered units.
    pub location: Option<String>,
    /// Units on hand after these movements.
    pub on_hand: i64,
    /// Reserved units after these movements.
    pub reserved: i64,
    /// Confirmed units after these movements.
    pub confirmed: i64,
    /// The sum of their changes of the backorder limit.
    #[serde(skip)]
    pub backorder_limit: i64,
    /// Version of the last of these movements.
    pub version: i64,
    /// Time of the last of these movements.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
}

/// The numbers of rows that the [`Retention`] has removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removed {
    /// Movements that are now part of opening balances, or belonged to removed carts.
    pub movements: usize,
    /// Reservations that were fulfilled, released or expired.
    pub reservations: usize,
}

/// Removes old movements and reservations, so that the ledger does not grow forever. The database
/// needs the tables of [`MIGRATIONS`](crate::MIGRATIONS). Cheap to clone.
#[derive(Clone, Debug)]
pub struct Retention(Store);

impl Retention {
    /// Opens the ledger of a store.
    #[must_use]
    pub fn new(store: &Store) -> Self {
        Self(store.clone())
    }

    /// Reads the opening balances of a SKU by location; none if all its movements still exist.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn opening_balances(&self, sku: &str) -> Result<Vec<OpeningBalance>, StockError> {
        let balances = Query::new("stock_balances", BALANCES).bind(sku.to_owned());
        Ok(balances.read(&self.0, balance).await?)
    }

    /// Replaces movements older than `keep` with opening balances, and deletes reservations that
    /// ended longer ago than that. A reservation is kept while it has unshipped units, or while a
    /// stored idempotency key refers to it.
    ///
    /// It works in short transactions that lock no stock, so sales go on. It can be interrupted at
    /// any point, and several processes can run it at the same time.
    ///
    /// # Errors
    /// [`StockError::Invalid`] if `keep` is shorter than [`MIN_RETENTION`], or
    /// [`StockError::Store`].
    pub async fn apply(&self, keep: Duration) -> Result<Removed, StockError> {
        let cutoff = self.cutoff(keep).await?;
        // Movements go first, so that the audit never finds one without its reservation.
        Ok(Removed {
            movements: self.fold_all(cutoff).await?,
            reservations: self
                .delete_reservations(cutoff, keep, Reservations::All)
                .await?,
        })
    }

    async fn cutoff(&self, keep: Duration) -> Result<Timestamp, StockError> {
        if keep < MIN_RETENTION {
            return Err(Invalid::Retention.into());
        }
        let cutoff = Query::new("stock_cutoff", CUTOFF).bind_duration(keep);
        let mut cutoff = cutoff.read(&self.0, |row| row.time("cutoff_at")).await?;
        Ok(cutoff.pop().unwrap_or_default())
    }

    async fn fold_all(&self, cutoff: Timestamp) -> Result<usize, StoreError> {
        let mut after = String::new();
        let mut total = 0;
        loop {
            let page = Query::new("stock_first_movements", FIRST_MOVEMENTS)
                .bind(after)
                .bind(PAGE);
            let convert =
                |row: &Row<'_>| Ok((row.get::<String>("sku")?, row.optional_time("first_at")?));
            let mut page = page.read(&self.0, convert).await?;
            for (sku, _) in page
                .iter()
                .filter(|(_, first)| first.is_some_and(|at| at < cutoff))
            {
                loop {
                    let folded = self.fold(sku, cutoff).await?;
                    total += folded;
                    if i64::try_from(folded) != Ok(PAGE) {
                        break;
                    }
                }
            }
            let Some((last, _)) = page.pop() else {
                return Ok(total);
            };
            after = last;
        }
    }

    /// Folds up to a page of the oldest movements of a SKU, and returns their number.
    async fn fold(&self, sku: &str, cutoff: Timestamp) -> Result<usize, StoreError> {
        let mut tx = self.0.begin().await?;
        lock(&mut tx).await?;
        let oldest = Query::new("stock_oldest", OLDEST)
            .bind(sku.to_owned())
            .bind(PAGE);
        let oldest = oldest.run_in(&mut tx, balance).await?;
        let old: Vec<_> = oldest
            .iter()
            .take_while(|movement| movement.at < cutoff)
            .collect();
        if let Some(last) = old.last() {
            let gaps = Query::new("stock_fold_gaps", FOLD_GAPS).bind(sku.to_owned());
            let gaps = gaps
                .bind(last.version)
                .bind(i64::try_from(old.len()).unwrap_or(PAGE));
            gaps.run_in(&mut tx, |_| Ok(())).await?;
        }
        let mut sums: BTreeMap<&str, OpeningBalance> = BTreeMap::new();
        for movement in &old {
            let sum = sums
                .entry(movement.location.as_deref().unwrap_or(BACKORDER))
                .or_default();
            sum.on_hand += movement.on_hand;
            sum.reserved += movement.reserved;
            sum.confirmed += movement.confirmed;
            sum.backorder_limit += movement.backorder_limit;
            sum.version = movement.version;
        }
        for (location, sum) in sums {
            let carry = Query::new("stock_carry_forward", CARRY_FORWARD)
                .bind(sku.to_owned())
                .bind(location.to_owned());
            let carry = carry.bind(sum.on_hand).bind(sum.reserved).bind(sum.version);
            let carry = carry.bind(sum.confirmed).bind(sum.backorder_limit);
            carry.run_in(&mut tx, |_| Ok(())).await?;
        }
        let last = old.last().map_or(0, |movement| movement.version);
        let delete = Query::new("stock_delete_movements", DELETE_MOVEMENTS)
            .bind(sku.to_owned())
            .bind(last);
        delete.run_in(&mut tx, |_| Ok(())).await?;
        tx.commit().await?;
        Ok(old.len())
    }

    /// Ids are ordered by the time of their creation, so the old reservations are at the start of
    /// the primary key.
    async fn delete_reservations(
        &self,
        cutoff: Timestamp,
        keep: Duration,
        which: Reservations<'_>,
    ) -> Result<usize, StoreError> {
        let named = self.named_by_keys().await?;
        let unchecked = named.last().filter(|_| named.len() == MAX_NAMED);
        let is_named = |id: &Uuid| named.contains(id) || unchecked.is_some_and(|last| id > last);
        let is_due = |row: &OldReservation| {
            let is_old = row.settled_at.is_some_and(|at| at < cutoff);
            is_old && !is_named(&row.id) && which.includes(row)
        };
        let mut after = Uuid::nil();
        let mut total = 0;
        loop {
            let _turn = match &which {
                Reservations::All => None,
                Reservations::Carts { pacer, .. } => Some(pacer.turn().await),
            };
            let page = Query::new("stock_oldest_reservations", RESERVATIONS)
                .bind(after)
                .bind(PAGE);
            let page = page.read(&self.0, OldReservation::read).await?;
            let due = page.iter().filter(|row| is_due(row));
            let due: Vec<Uuid> = due.map(|row| row.id).collect();
            if !due.is_empty() {
                // A return or a late payment may have changed one of them since.
                let delete = Query::new("stock_delete_reservations", DELETE_RESERVATIONS)
                    .bind(serde_json::json!(due).to_string())
                    .bind_duration(keep);
                total += delete.write(&self.0, |_| Ok(())).await?.len();
            }
            match page.last() {
                Some(last) if page.iter().any(|row| row.created_at < cutoff) => after = last.id,
                _ => return Ok(total),
            }
        }
    }

    /// Finds the oldest [`MAX_NAMED`] reservations that a stored outcome names.
    async fn named_by_keys(&self) -> Result<BTreeSet<Uuid>, StoreError> {
        let mut named = BTreeSet::new();
        let mut after = <[String; 3]>::default();
        loop {
            let page = after
                .into_iter()
                .fold(Query::new("stock_outcomes", OUTCOMES), Query::bind);
            let convert = |row: &Row<'_>| {
                let id = Stored::parse(&row.get::<String>("outcome")?)
                    .ok()
                    .and_then(|outcome| outcome.reservation_id());
                Ok(([row.get("caller")?, row.get("route")?, row.get("key")?], id))
            };
            let mut page = page.bind(PAGE).read(&self.0, convert).await?;
            named.extend(page.iter().filter_map(|(_, id)| *id));
            while named.len() > MAX_NAMED {
                named.pop_last();
            }
            let Some((last, _)) = page.pop() else {
                return Ok(named);
            };
            after = last;
        }
    }
}

/// Two processes that read the same movements would count them twice.
async fn lock(tx: &mut Tx) -> Result<(), StoreError> {
    let lock = Query::advisory_lock("stock_lock_retention", "stanchion retention");
    lock.run_in(tx, |_| Ok(())).await.map(drop)
}

/// Reads a balance, or a movement as the balance of itself.
fn balance(row: &Row<'_>) -> Result<OpeningBalance, StoreError> {
    let place: String = row.get("location")?;
    Ok(OpeningBalance {
        location: (place != BACKORDER).then_some(place),
        on_hand: row.get("on_hand")?,
        reserved: row.get("reserved")?,
        confirmed: row.get("confirmed")?,
        backorder_limit: row.get("backorder_limit")?,
        version: row.get("version")?,
        at: row.time("moved_at")?,
    })
}
