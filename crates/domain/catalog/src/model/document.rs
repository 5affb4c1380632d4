//! Products in JSON documents of clients.

use serde::Deserialize;
use serde_json::{Value, json};
use stanchion_kernel::json::{self, JsonError};

use super::input::{MAX_ATTRIBUTES, TOO_MANY_ATTRIBUTES, reject};
use super::{FieldError, NewProduct, Product, ProductInput, currency};
use crate::CatalogError;

/// Largest number of missing, unknown and mistyped fields that are reported.
const MAX_ERRORS: usize = 100;
const AMOUNTS: [&str; 3] = ["/regular_price", "/sale/price", "/cost"];
/// Fields that the server sets, apart from the price.
const READ_ONLY: &[&str] = &["id", "images", "version", "created_at", "updated_at"];
const READ_ONLY_PRICE: &str =
    "is read-only: set `regular_price` in minor units, or `sale` for a reduction";
const MINOR_UNITS: &str =
    "must be an integer in minor units of the currency, such as 4950 for 49.50 EUR";

/// A `price` that a client has sent back.
#[derive(Deserialize)]
struct Echo {
    amount: i64,
    decimal: Option<String>,
    currency: Option<String>,
}

impl Product {
    /// Removes the fields that the server sets, so that a client can send back a product that it has read.
    ///
    /// `price` is removed only if it repeats a regular or sale price of the document or of the `stored` product, and its currency then counts
    /// as stated. Anything else is an attempt to change it, which must fail instead of being ignored.
    pub fn without_read_only(document: Value, stored: Option<&Self>) -> Value {
        let mut document = json::without(document, READ_ONLY);
        let known = [
            document["regular_price"].as_i64(),
            document["sale"]["price"].as_i64(),
            stored.map(|product| product.regular_price),
            stored.and_then(|product| Some(product.sale?.price)),
        ];
        let is_repeated = |price: &Echo| {
            let code = price.currency.as_ref();
            let stated = document["currency"].as_str();
            known.contains(&Some(price.amount))
                && code.zip(stated).is_none_or(|(code, stated)| code == stated)
                && code
                    .zip(price.decimal.as_ref())
                    .is_none_or(|(code, decimal)| *decimal == currency::decimal(price.amount, code))
        };
        let price = document.get("price").map(Echo::deserialize);
        if let Some(price) = price.and_then(Result::ok).filter(is_repeated) {
            document = json::without(document, &["price"]);
            if let Some(code) = price.currency {
                document["currency"] = code.into();
            }
        }
        document
    }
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
        if let Some(fields) = document.as_object_mut()
            && fields.remove("price").is_some()
        {
            reject(&mut errors, "/price", READ_ONLY_PRICE);
        }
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
    let valid =
        json!({"sku": "-", "name": "-", "category": "-", "regular_price": 0, "sale": {"price": 0}});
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
            let text =
                format!(r#"{{"sku": "A", "name": "A", "category": "a", "regular_price": {text}}}"#);
            NewProduct::from_json(text.parse().unwrap()).map(|product| product.regular_price)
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
        let document = json!({"sku": "A", "name": "Tent", "category": "camping", "regular_price": 1,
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
