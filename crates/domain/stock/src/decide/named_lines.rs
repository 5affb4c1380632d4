//! Which lines of a reservation a request means.
//!
//! An order has a mug at 10.00 and a tent at 90.00. The mug is deleted, and the tent gets its SKU.
//! A return of `MUG` could now mean either line, and a wrong guess would refund 90.00 for a mug. So
//! a SKU must fit exactly one line, by its present SKU or by the one with which it was ordered.
//! Otherwise the request has to name the latter too, which is unique within an order.
//!
//! Each function returns the named quantity for every line of the reservation, in their order.

use crate::model::{AmbiguousLine, HeldLine, Line, Lines, Refusal, Short};

/// Finds the units that a payment or a reduction keeps.
pub(super) fn kept_units(named: &Lines, lines: &[HeldLine]) -> Result<Vec<i64>, Refusal> {
    let refusal = |lines| Refusal::MoreThanReserved { lines };
    assign(named, lines, |line| Some(line.quantity), refusal)
}

/// Finds the units that ship.
pub(super) fn unshipped_units(named: &Lines, lines: &[HeldLine]) -> Result<Vec<i64>, Refusal> {
    let limit = |line: &HeldLine| Some(line.quantity - line.fulfilled).filter(|units| *units > 0);
    let refusal = |lines| Refusal::MoreThanReserved { lines };
    assign(named, lines, limit, refusal)
}

/// Finds the units that come back, or whose shipment is taken back.
pub(super) fn shipped_units(named: &Lines, lines: &[HeldLine]) -> Result<Vec<i64>, Refusal> {
    // A line that is returned in full still counts, or a second report of its return would be
    // booked on the other line.
    let limit = |line: &HeldLine| (line.fulfilled > 0).then(|| line.returnable());
    let refusal = |lines| Refusal::MoreThanShipped { lines };
    assign(named, lines, limit, refusal)
}

/// `limit` returns the most units that a line has for the step, or `None` if the step cannot mean
/// that line.
fn assign(
    named: &Lines,
    lines: &[HeldLine],
    limit: impl Fn(&HeldLine) -> Option<i64>,
    too_many: impl FnOnce(Vec<Short>) -> Refusal,
) -> Result<Vec<i64>, Refusal> {
    let mut quantities = vec![0; lines.len()];
    let mut ambiguous = Vec::new();
    let mut too_large = Vec::new();
    for (Line { sku, quantity }, ordered_as) in named.with_ordered_as() {
        let candidates: Vec<_> = lines
            .iter()
            .enumerate()
            .filter(|(_, line)| line.sku == *sku || line.ordered_sku() == sku)
            .filter(|(_, line)| ordered_as.is_none_or(|ordered| ordered == line.ordered_sku()))
            .filter_map(|(index, line)| Some((index, limit(line)?)))
            .collect();
        if candidates.len() > 1 && ordered_as.is_none() {
            let ordered_sku = |&(index, _): &(usize, i64)| lines[index].ordered_sku().to_owned();
            ambiguous.push(AmbiguousLine {
                sku: sku.clone(),
                ordered_as: candidates.iter().map(ordered_sku).collect(),
            });
            continue;
        }
        match candidates.first() {
            Some(&(index, limit)) if quantities[index] + quantity <= limit => {
                quantities[index] += quantity;
            }
            found => too_large.push(Short {
                sku: sku.clone(),
                requested: *quantity,
                available: found.map_or(0, |&(index, limit)| limit - quantities[index]),
                component: None,
            }),
        }
    }
    if !ambiguous.is_empty() {
        return Err(Refusal::AmbiguousSku { lines: ambiguous });
    }
    if !too_large.is_empty() {
        return Err(too_many(too_large));
    }
    Ok(quantities)
}
