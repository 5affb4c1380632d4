//! Applies the `markets` of a document to a variant's entries.
//!
//! An ERP that sends Swiss prices may know nothing about the US. So every kind of edit, even a
//! `PUT` or an import that replaces, changes only the markets that it names.

use serde_json::Value;
use stanchion_kernel::Timestamp;

use super::{EditKind, fields, sale};
use crate::Markets;
use crate::model::check::MAX_ERRORS;
use crate::model::{FieldError, Market, MarketEntries, MarketEntry, pointer_to, reject};

const NOT_AN_OBJECT: &str =
    "must be an object that names the markets to change, such as `{\"us\": null}` to remove one";
const UNKNOWN: &str = "must be the key of a market: create it first with `PUT /v1/markets/{key}`";

/// Changes the `entries` that `sent` names.
pub(super) fn apply(
    entries: &mut MarketEntries,
    sent: &Value,
    markets: &Markets,
    kind: EditKind,
    now: Timestamp,
) -> Vec<FieldError> {
    let sent = match sent {
        Value::Object(sent) => sent,
        Value::Null if entries.is_empty() => return Vec::new(),
        _ => return vec![FieldError::new("/markets", NOT_AN_OBJECT)],
    };
    let mut errors = Vec::new();
    for (key, value) in sent {
        let stored = entries.remove(key);
        let mut found = Vec::new();
        match markets.get(key) {
            Some(market) => {
                let entry = read_entry(stored, value, market, kind, now, &mut found);
                if entry != MarketEntry::default() {
                    entries.insert(key.clone(), entry);
                }
            }
            None => reject(&mut found, "", UNKNOWN),
        }
        let parent = pointer_to("/markets", key);
        errors.extend(found.into_iter().map(|error| error.within(&parent)));
        if errors.len() >= MAX_ERRORS {
            break;
        }
    }
    errors
}

/// Gives a new variant the `inherited` exclusions, unless `sent` decides on them. A price that is
/// merged into an entry does not. An entry that replaces the stored one does, or repeating the
/// request would have another result.
pub(super) fn inherit(
    entries: &mut MarketEntries,
    inherited: &MarketEntries,
    sent: Option<&Value>,
    kind: EditKind,
) {
    for key in inherited.keys() {
        let is_stated = sent.and_then(|sent| sent.get(key)).is_some_and(|entry| {
            !kind.merges() || entry.is_null() || entry.get("enabled").is_some()
        });
        if !is_stated {
            entries.entry(key.clone()).or_default().enabled = false;
        }
    }
}

/// Returns one entry after the edit; the default if it is removed.
fn read_entry(
    stored: Option<MarketEntry>,
    sent: &Value,
    market: &Market,
    kind: EditKind,
    now: Timestamp,
    errors: &mut Vec<FieldError>,
) -> MarketEntry {
    let Some(mut sent) = sent.as_object().cloned() else {
        if !sent.is_null() {
            reject(errors, "", "must be an object, or null to remove the entry");
        }
        return MarketEntry::default();
    };
    // In another shop's export, the same key can stand for another currency.
    let currency = market.fields.currency.as_str();
    if sent
        .remove("currency")
        .is_some_and(|stated| !stated.is_null() && stated != currency)
    {
        let message = format!("must be {currency}, the currency of this market");
        reject(errors, "/currency", &message);
    }
    let base = stored.filter(|_| kind.merges());
    sale::clear_ended_dates(&mut sent, base.and_then(|entry| entry.sale), now);
    fields::of_market_entry(base.as_ref(), &sent, kind, errors)
}
