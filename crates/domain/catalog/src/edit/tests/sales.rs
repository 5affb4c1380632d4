use serde_json::{Value, json};

use super::{lamp, patched, store, write};
use crate::EditKind;

const PAST: &str = "2020-01-01T00:00:00.000000Z";
const RECENT: &str = "2021-01-01T00:00:00.000000Z";
const FUTURE: &str = "2030-01-01T00:00:00.000000Z";

fn sale(price: i64, starts_at: Option<&str>, ends_at: Option<&str>) -> Value {
    json!({"price": price, "starts_at": starts_at, "ends_at": ends_at})
}

/// Returns the sale that results from sending one to a variant that has another.
fn after(kind: EditKind, stored: &Value, sent: &Value) -> Value {
    let before = patched(&lamp(), json!({"sale": stored}));
    let changed = write(&before, kind, json!({"sale": sent})).unwrap();
    let changed = changed.map(|write| store(Some(&before), &write));
    json!(changed.unwrap_or(before).variants[0].fields.sale)
}

#[test]
fn only_a_different_price_starts_a_new_sale_after_an_ended_one() {
    let ended = sale(1900, Some(PAST), Some(RECENT));
    for (sent, expected) in [
        (json!({"price": 1000}), sale(1000, None, None)),
        (json!({"price": 1000.0}), sale(1000, None, None)),
        (
            json!({"price": 1000, "starts_at": FUTURE}),
            sale(1000, Some(FUTURE), None),
        ),
        (
            json!({"price": 1000, "ends_at": FUTURE}),
            sale(1000, None, Some(FUTURE)),
        ),
        (
            json!({"price": 1000, "ends_at": RECENT}),
            sale(1000, None, Some(RECENT)),
        ),
        (json!({"price": 1900}), ended.clone()),
        (json!({"price": 1900.0}), ended.clone()),
        (json!({}), ended.clone()),
        (json!({"ends_at": null}), sale(1900, Some(PAST), None)),
    ] {
        for kind in [EditKind::Patch, EditKind::Line] {
            assert_eq!(after(kind, &ended, &sent), expected, "{kind:?} {sent}");
        }
    }
}

#[test]
fn a_running_or_scheduled_sale_keeps_its_dates_with_a_new_price() {
    for (starts_at, ends_at) in [(Some(PAST), Some(FUTURE)), (Some(FUTURE), None)] {
        let stored = sale(1900, starts_at, ends_at);
        let changed = after(EditKind::Patch, &stored, &json!({"price": 1000}));
        assert_eq!(changed, sale(1000, starts_at, ends_at));
    }
}
