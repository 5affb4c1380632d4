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
    let mut document = Value::Object(Map::new());
    let mut kept_html = None;
    if let Some(current) = current {
        // The text and the HTML are two forms of one description, so writing one of them discards the other.
        let mut input = current.input();
        kept_html = input.description_html.take();
        match (patch.get("description"), patch.get("description_html")) {
            (None, None) => {}
            (None, Some(Value::String(html))) if !html.is_empty() => {
                (input.description, kept_html) = Default::default();
            }
            _ => kept_html = None,
        }
        document = serde_json::to_value(input)
            .map_err(|error| CatalogError::InvalidPatch(error.to_string()))?;
    }
    json_patch::merge(&mut document, patch);
    let product = NewProduct::from_json(document)?;
    Ok(match kept_html {
        Some(_) => product.with_stored_html(kept_html),
        None => product,
    })
}
