//! Tells a new sale from a change of the stored one.
//!
//! A sale stays stored after its end, and a patch merges into it. So `{"sale": {"price": 1000}}`
//! would inherit last month's `ends_at`, and never take effect. But an ERP that sends the same sale
//! price every night must not restart the sale.

use serde_json::Value;
use stanchion_kernel::{Timestamp, json};

use super::Object;
use crate::model::Sale;

/// Sets the dates that a document omits to `null`, if it gives an ended sale a different price.
pub(super) fn clear_ended_dates(document: &mut Object, stored: Option<Sale>, now: Timestamp) {
    let Some(ended) = stored.filter(|sale| sale.has_ended(now)) else {
        return;
    };
    let Some(Value::Object(sent)) = document.get_mut("sale") else {
        return;
    };
    // A price can also be written as `1000.0`.
    let price = sent.get("price").map(json::from_value::<i64>);
    if matches!(price, Some(Ok(price)) if price != ended.price) {
        for date in ["starts_at", "ends_at"] {
            sent.entry(date).or_insert(Value::Null);
        }
    }
}
