//! Changes that are valid, but more often a mistake in the file than intended.

use stanchion_kernel::Timestamp;

use crate::model::currency;
use crate::shop_file::has_ended;
use crate::{NewProduct, Product, Sale, Status};

/// Factor by which a price can change without a warning.
const MAX_PRICE_FACTOR: i64 = 10;

/// The kind of a warning, and its example.
pub(crate) type Surprise = (&'static str, String);

/// Compares a product with the one that it replaces.
pub(crate) fn find(old: Option<&Product>, new: &NewProduct, now: Timestamp) -> Vec<Surprise> {
    let mut found = Vec::new();
    let sku = &new.sku;
    // A scheduled sale counts, because nobody reads a report when it starts.
    let lowest = |regular: i64, sale: Option<Sale>| {
        let sale = sale.filter(|sale| !has_ended(sale, now));
        sale.map_or(regular, |sale| sale.price.min(regular))
    };
    let is_free = |status: Status, amount: i64| status == Status::Active && amount == 0;
    let was_free = |old: &Product| is_free(old.status, lowest(old.regular_price, old.sale));
    let new_lowest = lowest(new.regular_price, new.sale);
    if is_free(new.status, new_lowest) && !old.is_some_and(was_free) {
        found.push(("zero_price", sku.clone()));
    }
    let Some(old) = old else {
        return found;
    };
    let is_planned = |sale: Sale| sale.has_dates() && !has_ended(&sale, now);
    if old.sale.is_some_and(is_planned) && !new.sale.is_some_and(is_planned) {
        found.push(("removed_sale", sku.clone()));
    }
    let mut compare = |kind: &'static str, old: &str, new: &str| {
        if old != new {
            found.push((kind, format!("{sku}: {old} to {new}")));
        }
    };
    if let Some(slug) = &old.slug {
        compare("new_slug", slug, new.slug.as_deref().unwrap_or("none"));
    }
    compare("new_status", old.status.as_str(), new.status.as_str());
    let changes = [
        [lowest(old.regular_price, old.sale), new_lowest],
        [old.regular_price, new.regular_price],
    ];
    let is_jump = |&[before, after]: &[i64; 2]| {
        let limit = before.min(after).saturating_mul(MAX_PRICE_FACTOR);
        before.max(after) > limit && before > 0 && !is_free(new.status, after)
    };
    if let Some(amounts) = changes.into_iter().find(is_jump) {
        let [before, after] = amounts.map(|amount| currency::decimal(amount, &old.price.currency));
        compare("price_jump", &before, &after);
    }
    found
}
