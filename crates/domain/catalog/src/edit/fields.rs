//! Applies the fields of a document to those of a product or a variant, and names every one that is
//! missing, unknown or mistyped.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use stanchion_kernel::json::{self, JsonError};

use super::translations::TranslationPatch;
use super::{EditKind, Object, unknown};
use crate::model::check::{MAX_ERRORS, TOO_MANY_ATTRIBUTES};
use crate::model::limits::MAX_ATTRIBUTES;
use crate::model::{FieldError, MarketEntry, ProductFields, Sale, Texts, VariantFields, reject};

const AMOUNTS: [&str; 3] = ["/regular_price", "/sale/price", "/cost"];
pub(super) const MINOR_UNITS: &str =
    "must be an integer in minor units of the currency, such as 4950 for 49.50 EUR";

pub(super) fn of_product(
    stored: Option<&ProductFields>,
    sent: &Object,
    kind: EditKind,
    errors: &mut Vec<FieldError>,
) -> ProductFields {
    let mut document = merged::<ProductFields>(stored, sent, kind, &["slug", "options"]);
    discard_other_description(&mut document, sent);
    let placeholders = json!({"name": "-"});
    let fields = read(document, &placeholders, errors);
    ProductFields {
        translations: stored
            .map(|old| old.translations.clone())
            .unwrap_or_default(),
        origin: stored.map(|old| old.origin.clone()).unwrap_or_default(),
        ..fields.unwrap_or_else(|| ProductFields {
            name: "-".to_owned(),
            ..ProductFields::default()
        })
    }
}

pub(super) fn of_variant(
    stored: Option<&VariantFields>,
    sent: &Object,
    kind: EditKind,
    errors: &mut Vec<FieldError>,
) -> VariantFields {
    let lasting = ["position", "image_ids", "markets"];
    let document = merged::<VariantFields>(stored, sent, kind, &lasting);
    let placeholders = json!({"sku": "-", "regular_price": 0, "sale": {"price": 0}});
    let fields = read(document, &placeholders, errors);
    VariantFields {
        origin: stored.map(|old| old.origin.clone()).unwrap_or_default(),
        ..fields.unwrap_or_else(|| VariantFields::new("-", 0))
    }
}

pub(super) fn of_market_entry(
    stored: Option<&MarketEntry>,
    sent: &Object,
    kind: EditKind,
    errors: &mut Vec<FieldError>,
) -> MarketEntry {
    let placeholders = json!({"sale": {"price": 0}});
    let document = merged::<MarketEntry>(stored, sent, kind, &[]);
    read(document, &placeholders, errors).unwrap_or_default()
}

pub(super) fn of_translation(
    stored: Option<&Texts>,
    sent: &Object,
    kind: EditKind,
    errors: &mut Vec<FieldError>,
) -> TranslationPatch {
    let mut document = merged::<TranslationPatch>(stored, sent, kind, &[]);
    discard_other_description(&mut document, sent);
    read(document, &Value::Null, errors).unwrap_or_default()
}

/// The text and the HTML are two forms of one description, so writing one of them discards the
/// other.
fn discard_other_description(document: &mut Value, sent: &Object) {
    match (sent.get("description"), sent.get("description_html")) {
        (Some(_), None) => document["description_html"] = Value::Null,
        (None, Some(Value::String(html))) if !html.is_empty() => {
            document["description"] = json!("");
        }
        _ => {}
    }
}

/// Combines the stored fields with those that were sent, into a document for `T`. A complete line
/// keeps only the stored fields in `lasting`.
fn merged<T: DeserializeOwned>(
    stored: Option<&impl Serialize>,
    sent: &Object,
    kind: EditKind,
    lasting: &[&str],
) -> Value {
    let mut fields = match json!(stored) {
        Value::Object(fields) => fields,
        _ => Object::new(),
    };
    if kind == EditKind::CompleteLine {
        fields.retain(|name, _| lasting.contains(&name.as_str()));
    }
    for (name, value) in sent {
        if value.is_null() {
            fields.remove(name);
        } else if kind.merges() {
            json_patch::merge(fields.entry(name).or_insert(Value::Null), value);
        } else {
            fields.insert(name.clone(), value.clone());
        }
    }
    if let (Some(sale), Some(Value::Object(sent))) = (fields.get_mut("sale"), sent.get("sale")) {
        unknown::restore_nulls::<Sale>(sale, sent);
    }
    let mut document = Value::Object(fields);
    unknown::restore_nulls::<T>(&mut document, sent);
    document
}

/// Converts a document. The parser stops at the first error, so each invalid field is repaired and
/// the parser runs again.
fn read<T: DeserializeOwned>(
    mut document: Value,
    placeholders: &Value,
    errors: &mut Vec<FieldError>,
) -> Option<T> {
    // The number of attributes bounds the time of each attempt.
    for field in ["attributes", "private_attributes"] {
        if let Some(Value::Object(attributes)) = document.get_mut(field)
            && attributes.len() > MAX_ATTRIBUTES
        {
            attributes.clear();
            reject(errors, &format!("/{field}"), TOO_MANY_ATTRIBUTES);
        }
    }
    loop {
        let mut error = match json::from_value(&document) {
            Ok(fields) => return Some(fields),
            Err(error) => to_error(error),
        };
        if AMOUNTS.contains(&&*error.pointer) && error.message.starts_with("must be") {
            MINOR_UNITS.clone_into(&mut error.message);
        }
        let repaired = repair(&mut document, &error.pointer, placeholders);
        errors.push(error);
        repaired.filter(|()| errors.len() < MAX_ERRORS)?;
    }
}

pub(super) fn to_error(error: JsonError) -> FieldError {
    match error {
        JsonError::Value { pointer, message } => FieldError { pointer, message },
        JsonError::Syntax { message, .. } => FieldError::new("", message),
    }
}

/// Gives a required field or an item of a list a valid value, and removes any other field.
fn repair(document: &mut Value, pointer: &str, placeholders: &Value) -> Option<()> {
    // Any error inside of these drops the whole field, because a placeholder would cause errors of
    // its own.
    for field in ["components", "options", "image_ids", "confirm", "outdated"] {
        if pointer.starts_with(&format!("/{field}/")) {
            return document.as_object_mut()?.remove(field).map(drop);
        }
    }
    let (parent, name) = pointer.rsplit_once('/')?;
    let name = name.replace("~1", "/").replace("~0", "~");
    match (document.pointer_mut(parent)?, placeholders.pointer(pointer)) {
        (Value::Object(fields), Some(value)) => drop(fields.insert(name, value.clone())),
        (Value::Object(fields), None) => drop(fields.remove(&name)?),
        (items, _) => *items.get_mut(name.parse::<usize>().ok()?)? = Value::from(name.as_str()),
    }
    Some(())
}
