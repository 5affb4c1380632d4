//! Finds the unknown fields that a strict parser would never see.
//!
//! A document is merged into the stored fields before it is parsed, and a response that is sent
//! back loses its read-only fields first. Both steps would hide a typo: `{"slae": null}` would
//! remove nothing, and leave the sale running.

use serde::de::DeserializeOwned;
use serde_json::Value;
use stanchion_kernel::json::field_names;

use super::Object;
use crate::model::{CategoryLink, FieldError, Image, Money, ProductLink, Rendition, pointer_to};

/// Fields that mark a view with converted prices or translated texts. Saving it would overwrite the
/// originals.
const VIEW_MARKERS: [&str; 2] = ["market", "locale"];
const IS_A_VIEW: &str =
    "marks a view for one market or locale, which cannot be saved: read the original instead";

/// Rejects a product, a variant or a category that was read with `market` or `locale`.
pub(crate) fn reject_view(fields: &Object) -> Result<(), FieldError> {
    match VIEW_MARKERS.iter().find(|name| fields.contains_key(**name)) {
        Some(name) => Err(FieldError::new(format!("/{name}"), IS_A_VIEW)),
        None => Ok(()),
    }
}

/// Puts the fields that `T` does not have back into a merged document, if `sent` has set them to
/// `null`, so that the parser rejects them.
pub(crate) fn restore_nulls<T: DeserializeOwned>(merged: &mut Value, sent: &Object) {
    let Value::Object(merged) = merged else {
        return;
    };
    let known = field_names::<T>();
    for (name, value) in sent {
        if value.is_null() && !known.contains(&name.as_str()) {
            merged.insert(name.clone(), Value::Null);
        }
    }
}

/// Removes the read-only fields `names`. Their values are ignored, but must not have a field that
/// no response has.
pub(super) fn remove_read_only(fields: &mut Object, names: &[&str]) -> Result<(), FieldError> {
    for name in names {
        if let Some(value) = fields.remove(*name) {
            check_read_only(name, &value).map_err(|error| error.within(&format!("/{name}")))?;
        }
    }
    Ok(())
}

fn check_read_only(name: &str, value: &Value) -> Result<(), FieldError> {
    match value {
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                check_read_only(name, item).map_err(|error| error.within(&format!("/{at}")))?;
            }
        }
        Value::Object(fields) => {
            let known = fields_within(name);
            for (field, value) in fields {
                if !known.contains(&field.as_str()) {
                    return Err(FieldError::new(pointer_to("", field), "is unknown"));
                }
                check_read_only(field, value)
                    .map_err(|error| error.within(&pointer_to("", field)))?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// Returns the fields of the objects in a read-only field.
fn fields_within(name: &str) -> &'static [&'static str] {
    match name {
        "image" | "images" => field_names::<Image>(),
        "renditions" => field_names::<Rendition>(),
        "breadcrumbs" => field_names::<CategoryLink>(),
        "product" => field_names::<ProductLink>(),
        "lowest_prior_price" => field_names::<Money>(),
        // The product page adds these, from the stock.
        "locations" => &["location", "on_hand", "reserved"],
        _ => &[],
    }
}
