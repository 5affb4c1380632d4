//! Products in JSON documents of clients.

use serde_json::{Value, json};
use stanchion_kernel::json::{self, JsonError};

use super::input::{MAX_ATTRIBUTES, TOO_MANY_ATTRIBUTES};
use super::{FieldError, NewProduct, Product, ProductInput};
use crate::CatalogError;

/// Largest number of missing, unknown and mistyped fields that are reported.
const MAX_ERRORS: usize = 100;
const AMOUNTS: [&str; 2] = ["/price/amount", "/compare_at_amount"];
const MINOR_UNITS: &str =
    "must be an integer in minor units of the currency, such as 4950 for 49.50 EUR";

impl Product {
    /// Fields that the server sets. Replacements and imports ignore them, so that a client can send a product back.
    pub const READ_ONLY: &[&str] = &["id", "images", "version", "created_at", "updated_at"];
}

impl NewProduct {
    /// Like [`NewProduct::from_json`] for a JSON Merge Patch of a product that does not exist, in which `null` leaves a field out.
    pub fn from_patch(patch: &Value) -> Result<Self, CatalogError> {
        crate::patch::apply(None, patch)
    }

    /// Reads and checks a product.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] with all invalid fields, or [`CatalogError::InvalidPatch`] if the document is not an object.
    pub fn from_json(mut document: Value) -> Result<Self, CatalogError> {
        let mut errors = Vec::new();
        // The number of attributes bounds the time of each attempt.
        for field in ["attributes", "private_attributes"] {
            if let Some(Value::Object(attributes)) = document.get_mut(field)
                && attributes.len() > MAX_ATTRIBUTES
            {
                attributes.clear();
                errors.push(FieldError {
                    pointer: format!("/{field}"),
                    message: TOO_MANY_ATTRIBUTES.to_owned(),
                });
            }
        }
        // The parser stops at the first error. It finds the next one after this field is repaired.
        while errors.len() < MAX_ERRORS {
            match json::from_value(&document).map(ProductInput::check) {
                Ok(Ok(product)) if errors.is_empty() => return Ok(product),
                Ok(checked) => {
                    errors.extend(checked.err().unwrap_or_default());
                    break;
                }
                Err(JsonError::Value {
                    pointer,
                    mut message,
                }) if !pointer.is_empty() => {
                    if AMOUNTS.contains(&&*pointer) && message != json::REQUIRED {
                        MINOR_UNITS.clone_into(&mut message);
                    }
                    let repaired = repair(&mut document, &pointer);
                    errors.push(FieldError { pointer, message });
                    if repaired.is_none() {
                        break;
                    }
                }
                Err(error) => return Err(error.into()),
            }
        }
        Err(CatalogError::Invalid(errors))
    }
}

/// Gives a required field or an item of a list a valid value, and removes any other field.
fn repair(document: &mut Value, pointer: &str) -> Option<()> {
    let valid = json!({"sku": "-", "name": "-", "category": "-", "price": {"amount": 0, "currency": "EUR"}});
    let (parent, name) = pointer.rsplit_once('/')?;
    // Any error inside of a component drops the list, because a placeholder would cause errors of its own.
    if pointer.starts_with("/components/") {
        return document.as_object_mut()?.remove("components").map(drop);
    }
    let name = name.replace("~1", "/").replace("~0", "~");
    match (document.pointer_mut(parent)?, valid.pointer(pointer)) {
        (Value::Object(fields), Some(value)) => drop(fields.insert(name, value.clone())),
        (Value::Object(fields), None) => drop(fields.remove(&name)?),
        (items, _) => *items.get_mut(name.parse::<usize>().ok()?)? = Value::from(name.as_str()),
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_is_an_integer_in_any_notation() {
        let amount = |text| {
            let text = format!(
                r#"{{"sku": "A", "name": "A", "category": "a", "price": {{"amount": {text}, "currency": "EUR"}}}}"#
            );
            NewProduct::from_json(text.parse().unwrap()).map(|product| product.price.amount)
        };
        assert_eq!(amount("4900.0").unwrap(), 4_900);
        assert_eq!(amount("999999999999999.0").unwrap(), 999_999_999_999_999);
        for text in ["49.5", "999999999999999.5", "9007199254740993.0"] {
            assert!(
                matches!(amount(text), Err(CatalogError::Invalid(errors)) if errors[0].message == MINOR_UNITS)
            );
        }
    }

    #[test]
    fn each_wrong_item_of_a_list_names_the_types_of_items() {
        let document = json!({"sku": "A", "name": "Tent", "category": "camping", "price": {"amount": 1, "currency": "EUR"},
            "attributes": {"poles": [null, {}, []]}});
        let Err(CatalogError::Invalid(errors)) = NewProduct::from_json(document) else {
            panic!("the product is invalid");
        };
        let expected = [0, 1, 2].map(|index| FieldError {
            pointer: format!("/attributes/poles/{index}"),
            message: "must be a string, a number or a boolean".to_owned(),
        });
        assert_eq!(errors, expected);
    }
}
