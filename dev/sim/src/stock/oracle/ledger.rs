//! Checks the final content of the database.

use stanchion_stock::{Movement, Reservation, State, StockRow};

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
    let movements = model.movements.iter().map(|(_, movement)| movement);
    require_equal(
        "the movements",
        &in_order(&left.movements),
        &in_order(movements),
    )?;
    if let Some(cart) = left
        .reservations
        .iter()
        .find(|one| one.state == State::Held)
    {
        return Err(format!("the reservation is still held: {cart:?}"));
    }
    left.rows.iter().try_for_each(|row| sums(row, left))
}

fn in_order<'a>(movements: impl IntoIterator<Item = &'a Movement>) -> Vec<&'a Movement> {
    let mut movements: Vec<&Movement> = movements.into_iter().collect();
    movements.sort_by_key(|one| (one.sku.as_str(), one.version));
    movements
}

/// Checks that the units on hand are the sum of the movements, that only unshipped orders have
/// units, and that versions have no gap.
fn sums(row: &StockRow, left: &Left) -> Result<(), String> {
    let movements = in_order(left.movements.iter().filter(|one| one.sku == row.sku));
    let moved: i64 = movements.iter().map(|one| one.on_hand_delta).sum();
    let on_hand = row.on_hand + row.unsellable.values().sum::<i64>();
    require_equal("the units on hand at the end", &on_hand, &moved)?;
    let orders = left
        .reservations
        .iter()
        .filter(|one| one.state == State::Confirmed);
    let parts = orders
        .flat_map(Reservation::parts)
        .filter(|part| part.counted && part.sku == row.sku);
    let unshipped: i64 = parts.map(|part| part.quantity - part.fulfilled).sum();
    require_equal(
        "the promised units at the end",
        &(row.reserved, row.confirmed),
        &(unshipped, unshipped),
    )?;
    let versions: Vec<i64> = movements.iter().map(|one| one.version).collect();
    require_equal("the versions", &versions, &(1..=row.version).collect())
}
