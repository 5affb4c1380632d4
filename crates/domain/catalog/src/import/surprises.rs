//! Changes that are valid, but more often a mistake in the file than intended.

use crate::model::currency;
use crate::{NewProduct, Product, Status};

/// Factor by which a price can change without a warning.
const MAX_PRICE_FACTOR: i64 = 10;

/// The kind of a warning, and its example.
pub(crate) type Surprise = (&'static str, String);

/// Compares a product with the one that it replaces.
pub(crate) fn find(old: Option<&Product>, new: &NewProduct) -> Vec<Surprise> {
    let mut found = Vec::new();
    let sku = &new.sku;
    let price = &new.price;
    let is_free = |status: Status, amount: i64| status == Status::Active && amount == 0;
    let is_given_away = is_free(new.status, price.amount);
    if is_given_away && !old.is_some_and(|old| is_free(old.status, old.price.amount)) {
        found.push(("zero_price", sku.clone()));
    }
    let Some(old) = old else {
        return found;
    };
    let mut compare = |kind: &'static str, old: &str, new: &str| {
        if old != new {
            found.push((kind, format!("{sku}: {old} to {new}")));
        }
    };
    if let Some(slug) = &old.slug {
        compare("new_slug", slug, new.slug.as_deref().unwrap_or("none"));
    }
    compare("new_status", old.status.as_str(), new.status.as_str());
    compare("new_currency", &old.price.currency, &price.currency);
    let amounts = [old.price.amount, price.amount];
    let limit = amounts[0].min(amounts[1]).saturating_mul(MAX_PRICE_FACTOR);
    let is_jump = amounts[0].max(amounts[1]) > limit;
    if is_jump && amounts[0] > 0 && !is_given_away && old.price.currency == price.currency {
        let [old, new] = amounts.map(|amount| decimal(amount, &price.currency));
        compare("price_jump", &old, &new);
    }
    found
}

fn decimal(amount: i64, code: &str) -> String {
    let decimals = currency::decimals(code);
    let unit = 10_i64.pow(decimals);
    let width = decimals as usize;
    match decimals {
        0 => amount.to_string(),
        _ => format!("{}.{:0width$}", amount / unit, amount % unit),
    }
}
