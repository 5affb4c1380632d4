use serde_json::{Map, Value};

use crate::CatalogError;
use crate::model::{NewProduct, Product};

/// Applies a JSON Merge Patch (RFC 7396) to a product, or to an empty object.
///
/// # Errors
/// [`CatalogError::InvalidPatch`] if the result is not a product, [`CatalogError::Invalid`] if it has invalid fields.
pub(crate) fn apply(current: Option<&Product>, patch: &Value) -> Result<NewProduct, CatalogError> {
    if !patch.is_object() {
        let reason = "the patch must be a JSON object";
        return Err(CatalogError::InvalidPatch(reason.to_owned()));
    }
    let mut document = match current {
        Some(current) => serde_json::to_value(current.input())
            .map_err(|error| CatalogError::InvalidPatch(error.to_string()))?,
        None => Value::Object(Map::new()),
    };
    json_patch::merge(&mut document, patch);
    NewProduct::from_json(document)
}
