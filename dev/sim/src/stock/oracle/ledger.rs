//! Checks the final content of the database.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_stock::{Movement, MovementKind, Reservation, State};

use super::model::Model;
use super::require_equal;
use crate::stock::history::Left;

pub(super) fn check(model: &Model, left: &Left) -> Result<(), String> {
    let rows: Vec<_> = model.rows.values().cloned().collect();
    require_equal("the rows at the end", &left.rows, &rows)?;
    let reservations: Vec<_> = model.reservations.values().cloned().collect();
    require_equal(
        "the reservations at the end",
        &left.reservations,
        &reservations,
    )?;
    require_equal(
        "the movements",
        &in_order(&left.movements),
        &in_order(&model.movements),
    )?;
    sums(left)?;
    left.reservations
        .iter()
        .try_for_each(|reservation| ends(reservation, &left.movements))
}

fn in_order(movements: &[Movement]) -> Vec<&Movement> {
    let mut movements: Vec<&Movement> = movements.iter().collect();
    movements.sort_by_key(|one| (one.sku.as_str(), one.version));
    movements
}

/// Checks that receipts equal stock and sales, that no unit is reserved, and that versions have no gap.
fn sums(left: &Left) -> Result<(), String> {
    let mut sold: BTreeMap<&str, i64> = BTreeMap::new();
    let lines = left.reservations.iter().flat_map(Reservation::parts);
    for line in lines.filter(|line| line.counted) {
        *sold.entry(line.sku.as_str()).or_default() += line.committed.unwrap_or(0);
    }
    for row in &left.rows {
        let of_row = left.movements.iter().filter(|one| one.sku == row.sku);
        let came =
            |one: &&Movement| matches!(one.kind, MovementKind::Received | MovementKind::Adjusted);
        let received: i64 = of_row
            .clone()
            .filter(came)
            .map(|one| one.on_hand_delta)
            .sum();
        let sold = sold.get(row.sku.as_str()).copied().unwrap_or(0);
        require_equal("net received", &received, &(row.on_hand + sold))?;
        require_equal("reserved units at the end", &row.reserved, &0)?;
        let mut versions: Vec<i64> = of_row.map(|one| one.version).collect();
        versions.sort_unstable();
        require_equal("the versions", &versions, &(1..=row.version).collect())?;
    }
    Ok(())
}

/// Checks that a reservation has given back all its units, and that its last movements are one for each SKU and location.
fn ends(reservation: &Reservation, movements: &[Movement]) -> Result<(), String> {
    let kind = match reservation.state {
        State::Held => return Err(format!("the reservation is still held: {reservation:?}")),
        State::Committed => MovementKind::Committed,
        State::Released => MovementKind::Released,
        State::Expired => MovementKind::Expired,
    };
    // The movements are in the order of their commits.
    let own = movements
        .iter()
        .filter(|one| one.reservation == Some(reservation.id));
    let units: i64 = own.clone().map(|one| one.reserved_delta).sum();
    let last =
        own.skip_while(|one| matches!(one.kind, MovementKind::Reserved | MovementKind::Amended));
    let last: Vec<_> = last
        .map(|one| (one.kind, &one.sku, &one.location))
        .collect();
    let places = reservation.parts().flat_map(|part| {
        part.allocations
            .iter()
            .map(|allocation| (&part.sku, &allocation.location))
    });
    let unique_places: BTreeSet<_> = places.collect();
    let expected = unique_places
        .into_iter()
        .map(|(sku, location)| (kind, sku, location))
        .collect();
    let what = format!("the units and last movements of {reservation:?}");
    require_equal(&what, &(units, last), &(0, expected))
}
