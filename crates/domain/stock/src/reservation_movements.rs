//! The movements of one reservation.
//!
//! The ledger has no index by reservation, because every sale would have to update it. But an order
//! from Monday that shipped on Tuesday can only have movements of its own SKUs between those days.
//! So we find that range in each SKU's ledger, and read nothing else.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use serde::Serialize;
use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};
use utoipa::ToSchema;

use crate::backend::movement_kind;
use crate::backend::stored::parse_location;
use crate::error::StockError;
use crate::former_skus;
use crate::model::{MAX_CART_SKUS, MovementKind, Reservation};

/// Largest number of movements that are examined, in all ledgers together.
const MAX_EXAMINED: i64 = 100_000;
/// Largest number of movements that are returned.
const MAX_ITEMS: usize = 2_000;
/// Widens a range of times, because a clock can step back.
const MARGIN: Duration = Duration::from_mins(1);
/// A time after all movements, in about 36,000 years.
const FAR_FUTURE: Timestamp = Timestamp::from_micros(1 << 60);

pub(crate) const FIRST_SINCE: &str = include_str!("reservation_movements/first_since.sql");
pub(crate) const IN_RANGE: &str =
    "SELECT sku, kind, location, on_hand_delta, reserved_delta, confirmed_delta, unapplied_delta, author_name, occurred_at,
    at AS moved_at
    FROM stanchion_stock.stock_movements
    WHERE sku = $1 AND version >= $2 AND version < $3 AND reservation_id = $4 ORDER BY version LIMIT $5";

/// A change of a SKU's units that a reservation has caused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ReservationMovement {
    /// The SKU that the line or the component has now.
    pub sku: String,
    /// The kind of the movement.
    pub kind: MovementKind,
    /// Code of the location whose units changed; `null` for backordered units.
    pub location: Option<String>,
    /// The number of units. It is negative if a shipment was reversed, or if an `amended` or
    /// `reallocated` movement removed units from this location.
    pub quantity: i64,
    /// Name of its author; `null` for reserving, amending, confirming and expiry.
    pub author_name: Option<String>,
    /// Time of the movement, by the database's clock. The movements of one request have the same
    /// time.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Time at which the units moved, if that was reported. A shipment that is taken back has the
    /// time of that shipment.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub occurred_at: Option<Timestamp>,
}

/// The movements of a reservation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ReservationMovements {
    /// The movements, oldest first.
    pub items: Vec<ReservationMovement>,
    /// `false` if the search stopped at its size limit, so that some movements may be missing.
    pub complete: bool,
}

/// The part of a SKU's ledger that belongs to one product.
struct Ledger {
    sku: String,
    versions: Range<i64>,
    /// The product's SKU in the reservation.
    present_sku: String,
}

impl ReservationMovements {
    /// Finds the movements of the SKUs that a reservation has now or was confirmed with, including
    /// those under their previous SKUs.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn read(store: &Store, reservation: &Reservation) -> Result<Self, StockError> {
        let mut ledgers = ledgers(store, reservation).await?;
        let mut complete = ledgers.len() <= MAX_CART_SKUS;
        ledgers.truncate(MAX_CART_SKUS);
        // Each ledger gets an equal share, so that a best seller cannot hide the other lines.
        let share = MAX_EXAMINED / i64::try_from(ledgers.len().max(1)).unwrap_or(MAX_EXAMINED);
        let mut items = Vec::new();
        for ledger in ledgers {
            let Range { start, end } = ledger.versions_during(store, reservation).await?;
            let found = Query::new("stock_reservation_movements", IN_RANGE)
                .bind(ledger.sku)
                .bind(start)
                .bind(end.min(start + share))
                .bind(reservation.id)
                .bind(i64::try_from(MAX_ITEMS + 1).unwrap_or(i64::MAX))
                .read(store, movement)
                .await?;
            items.extend(found.into_iter().map(|found| ReservationMovement {
                sku: ledger.present_sku.clone(),
                ..found
            }));
            complete &= end <= start + share && items.len() <= MAX_ITEMS;
            items.truncate(MAX_ITEMS);
        }
        items.sort_by_key(|item| item.at);
        Ok(Self { items, complete })
    }
}

impl Ledger {
    /// Finds the versions from the creation of a reservation to its last change, or to the current
    /// time if it is open.
    async fn versions_during(
        &self,
        store: &Store,
        reservation: &Reservation,
    ) -> Result<Range<i64>, StoreError> {
        let from = reservation.created_at.saturating_sub(MARGIN);
        let until = reservation.settled_at.unwrap_or(FAR_FUTURE);
        let start = self.first_since(store, from).await?;
        let end = self
            .first_since(store, until.saturating_add(MARGIN))
            .await?;
        Ok(start.max(self.versions.start)..end.min(self.versions.end))
    }

    async fn first_since(&self, store: &Store, time: Timestamp) -> Result<i64, StoreError> {
        let found = Query::new("stock_first_movement_since", FIRST_SINCE)
            .bind(self.sku.clone())
            .bind_duration(time.since(Timestamp::from_micros(0)))
            .read(store, |row| row.get::<i64>("version"))
            .await?;
        Ok(found.first().copied().unwrap_or(1))
    }
}

/// Lists the ledgers that can have movements of a reservation. It stops once they are more than
/// [`MAX_CART_SKUS`].
async fn ledgers(store: &Store, reservation: &Reservation) -> Result<Vec<Ledger>, StoreError> {
    let mut epochs = BTreeMap::new();
    for (sku, epoch) in moved_skus(reservation) {
        let earliest = epochs.entry(sku.to_owned()).or_insert(epoch);
        *earliest = epoch.min(*earliest);
    }
    let mut ledgers = Vec::new();
    for (sku, epoch) in epochs {
        if ledgers.len() > MAX_CART_SKUS {
            break;
        }
        let previous = former_skus::of(store, &sku).await?;
        ledgers.extend(previous.into_iter().map(|name| Ledger {
            sku: name.sku,
            versions: name.epoch + 1..name.last_version + 1,
            present_sku: sku.clone(),
        }));
        ledgers.push(Ledger {
            sku: sku.clone(),
            versions: epoch + 1..i64::MAX,
            present_sku: sku,
        });
    }
    Ok(ledgers)
}

/// Lists the SKUs whose units a reservation may have moved, each with its epoch. A line that was
/// removed from an order is known only from the totals, which do not name a bundle's components.
fn moved_skus(reservation: &Reservation) -> Vec<(&str, i64)> {
    let removed = reservation
        .totals
        .iter()
        .map(|totals| (totals.present_sku(), totals.epoch))
        .filter(|&(sku, epoch)| {
            !reservation
                .lines
                .iter()
                .any(|line| line.sku == sku && line.epoch == epoch)
        });
    reservation
        .parts()
        .filter(|part| part.counted)
        .map(|part| (part.sku.as_str(), part.epoch))
        .chain(removed)
        .collect()
}

fn movement(row: &Row<'_>) -> Result<ReservationMovement, StoreError> {
    let kind = movement_kind(row.get("kind")?)?;
    let delta = |column: &str| {
        row.get::<Option<i64>>(column)
            .map(Option::unwrap_or_default)
    };
    let quantity = match kind {
        MovementKind::Confirmed => delta("confirmed_delta")?,
        MovementKind::Fulfilled => -delta("confirmed_delta")?,
        // A count may have seen the units already, and then they do not change `on_hand`.
        MovementKind::Returned => delta("on_hand_delta")? + delta("unapplied_delta")?,
        MovementKind::Released | MovementKind::Expired => -delta("reserved_delta")?,
        _ => delta("reserved_delta")?,
    };
    Ok(ReservationMovement {
        sku: row.get("sku")?,
        kind,
        location: parse_location(row.get("location")?),
        quantity,
        author_name: row.get("author_name")?,
        at: row.time("moved_at")?,
        occurred_at: row.optional_time("occurred_at")?,
    })
}

#[cfg(test)]
mod tests {
    use stanchion_kernel::Uuid;
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::backend::plans::{migrated, sqlite};
    use crate::model::{HeldLine, Line};

    const ROW: &str =
        "INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, low_stock, updated_at)
        VALUES ('A', 0, 0, 900000, 0, now())";
    const MOVEMENT: &str = "INSERT INTO stanchion_stock.stock_movements (sku, version, kind, on_hand_delta, reserved_delta, reservation_id,
        at) VALUES ('A', $1, 'reserved', 0, $1, $2, timestamptz 'epoch' + $3)";

    /// A best seller has one movement each second, of which only a few are stored here. The
    /// retention has removed the first 300,000.
    async fn examine_a_long_ledger(store: &Store) {
        let id = Uuid::max();
        let time = |version: i64| Timestamp::from_micros(version * 1_000_000);
        Query::new("test", ROW).execute(store).await.unwrap();
        for version in [300_001, 300_100, 500_000, 599_999, 600_000, 900_000] {
            let query = Query::new("test", MOVEMENT).bind(version).bind(id);
            let query = query.bind_duration(time(version).since(time(0)));
            query.execute(store).await.unwrap();
        }
        let line = Line {
            sku: "A".to_owned(),
            quantity: 1,
        };
        // Each movement has its version as its quantity.
        for (created, settled, versions, complete) in [
            (1, Some(300_001), &[300_001][..], true),
            (500_000, Some(500_001), &[500_000], true),
            (500_000, None, &[500_000, 599_999], false),
            (900_000, None, &[900_000], true),
            (990_000, None, &[], true),
        ] {
            let lines = vec![HeldLine::new(&line, true)];
            let mut order = Reservation::held(id, lines, None, time(created), MARGIN);
            order.settled_at = settled.map(time);
            let found = ReservationMovements::read(store, &order).await.unwrap();
            let quantities: Vec<_> = found.items.iter().map(|item| item.quantity).collect();
            assert_eq!((&quantities[..], found.complete), (versions, complete));
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn sqlite_examines_a_bounded_range_from_the_creation_on() {
        let (store, _, _directory) = sqlite().await;
        examine_a_long_ledger(&store).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn postgres_examines_a_bounded_range_from_the_creation_on() {
        let database = Postgres::shared().await.empty_database().await;
        examine_a_long_ledger(&migrated(database.url()).await).await;
    }
}
