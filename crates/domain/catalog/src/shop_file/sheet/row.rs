//! Turns a row into the edit of a stored or a new product.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use stanchion_kernel::Uuid;

use super::{attribute, cells, value};
use crate::model::{FieldError, currency, normalize_sku};
use crate::shop_file::product::UNCATEGORIZED;
use crate::{CatalogError, ImportOptions, Product, StatedQuantity};

/// The cells of a row by their columns.
#[derive(Serialize, Deserialize)]
pub(crate) struct SheetRow {
    cells: BTreeMap<String, String>,
    currency: Option<String>,
}

/// An error of a column.
fn error(column: &str, message: impl Into<String>) -> FieldError {
    let pointer = format!("/{}", column.replace('~', "~0").replace('/', "~1"));
    FieldError {
        pointer,
        message: message.into(),
    }
}

fn invalid<T>(column: &str, message: impl Into<String>) -> Result<T, CatalogError> {
    Err(CatalogError::Invalid(vec![error(column, message)]))
}

impl SheetRow {
    pub(super) fn new(cells: BTreeMap<String, String>, default_currency: Option<String>) -> Self {
        let own = cells.get("currency").filter(|code| !code.is_empty());
        let currency = own.map(|code| code.to_uppercase()).or(default_currency);
        Self { cells, currency }
    }

    /// Returns a cell that exists and is not empty.
    fn filled(&self, column: &str) -> Option<&str> {
        self.cells
            .get(column)
            .map(String::as_str)
            .filter(|cell| !cell.is_empty())
    }

    pub(crate) fn sku(&self) -> Option<String> {
        self.filled("sku").map(|sku| normalize_sku(sku.to_owned()))
    }

    pub(crate) fn id(&self) -> Result<Option<Uuid>, CatalogError> {
        let id = self.filled("id").map(str::parse).transpose();
        id.or_else(|_| invalid("id", "must be the id from an export, or empty"))
    }

    /// Returns the quantity to set. One that equals the exported quantity is not an edit, unless the product `is_new`.
    pub(crate) fn quantity(&self, is_new: bool) -> Result<Option<StatedQuantity>, CatalogError> {
        let integer = |column| {
            let number = self.filled(column).map(str::parse::<i64>).transpose();
            number.or_else(|_| invalid(column, "must be an integer"))
        };
        let Some(units) = integer("quantity")? else {
            return Ok(None);
        };
        let exported = integer("exported_quantity")?.filter(|_| !is_new);
        Ok((exported != Some(units)).then_some(StatedQuantity::OnHand { units, exported }))
    }

    /// Returns the JSON Merge Patch with the cells that differ from the product with this SKU, or that creates the product.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] with each invalid cell, or if the row was exported from another product or another version.
    pub(crate) fn patch(
        &self,
        sku: &str,
        current: Option<&Product>,
        options: ImportOptions,
    ) -> Result<Value, CatalogError> {
        if self
            .id()?
            .is_some_and(|id| Some(id) != current.map(|product| product.id))
        {
            return invalid(
                "sku",
                "is not the SKU of the product with this `id`: restore the SKU, or clear `id` and `version` to create a new product",
            );
        }
        let sets_stock = self.quantity(current.is_none())?.is_some() && options.set_stock;
        let stored = json!(current.map(Product::with_private_fields));
        let mut patch = json!({});
        let mut errors = Vec::new();
        for (column, cell) in &self.cells {
            if let Err(message) = set(&mut patch, column, cell, value(&stored, column)) {
                errors.push(error(column, message));
            }
        }
        errors.extend(
            self.set_prices(&mut patch, current, options.change_currency)
                .err(),
        );
        errors.extend(self.align_descriptions(&mut patch).err());
        // An old row without an effect is accepted, so that a file can be imported again after a failure.
        let has_effect = sets_stock || !errors.is_empty() || patch != json!({});
        match (current, self.filled("version")) {
            (Some(current), Some(version))
                if has_effect && version != current.version.to_string() =>
            {
                let now = current.version;
                return invalid(
                    "version",
                    format!(
                        "is {version}, but the product has changed since and is now at version {now}: export it again"
                    ),
                );
            }
            (None, _) => {
                patch["sku"] = sku.into();
                patch["category"] = self.filled("category").unwrap_or(UNCATEGORIZED).into();
            }
            _ => {}
        }
        if errors.is_empty() {
            Ok(patch)
        } else {
            Err(CatalogError::Invalid(errors))
        }
    }

    fn set_prices(
        &self,
        patch: &mut Value,
        current: Option<&Product>,
        change_currency: bool,
    ) -> Result<(), FieldError> {
        let has_amount = self
            .filled("price")
            .or(self.filled("compare_at_price"))
            .is_some();
        let stated = self
            .currency
            .as_ref()
            .filter(|_| has_amount || self.filled("currency").is_some());
        let old = current.map(|product| &product.price.currency);
        let currency = match (stated, old) {
            (Some(new), Some(old)) if new != old && !change_currency => {
                let advice =
                    "correct the currency, or use `--change-currency` or `change_currency=true`";
                return Err(error(
                    "currency",
                    format!("is {new}, but the product is priced in {old}: {advice}"),
                ));
            }
            (Some(new), Some(old)) if new != old && self.filled("price").is_none() => {
                return Err(error("price", "is required when the currency changes"));
            }
            (Some(currency), _) | (None, Some(currency)) => currency,
            (None, None) if has_amount => {
                return Err(error(
                    "currency",
                    "is required for a new product: add the column or `--currency`",
                ));
            }
            (None, None) => return Ok(()),
        };
        let decimals = currency::decimals(currency);
        let base = current.filter(|_| old == Some(currency));
        let amount = |column| {
            let invalid = || {
                error(
                    column,
                    format!(
                        "must be an amount in {currency} with at most {decimals} decimals, without thousands separators"
                    ),
                )
            };
            self.filled(column)
                .map(|cell| cells::read_amount(cell, decimals).ok_or_else(invalid))
                .transpose()
        };
        if let Some(price) = amount("price")?
            .filter(|price| Some(*price) != base.map(|product| product.price.amount))
        {
            patch["price"] = json!({"amount": price, "currency": currency});
        }
        // An amount in the old currency would be wrong in the new one.
        let crossed_out = amount("compare_at_price")?;
        if base.is_none_or(|product| {
            self.cells.contains_key("compare_at_price") && product.compare_at_amount != crossed_out
        }) {
            patch["compare_at_amount"] = json!(crossed_out);
        }
        Ok(())
    }

    /// A new text removes the HTML, which must not happen while the row still has that.
    fn align_descriptions(&self, patch: &mut Value) -> Result<(), FieldError> {
        match (
            patch.get("description"),
            patch.get("description_html"),
            self.filled("description_html"),
        ) {
            (Some(Value::Null), None, Some(_)) => {
                drop(
                    patch
                        .as_object_mut()
                        .map(|fields| fields.remove("description")),
                );
            }
            (Some(_), None, Some(_)) => {
                return Err(error(
                    "description",
                    "differs from `description_html`: edit that cell instead, or clear it",
                ));
            }
            _ => {}
        }
        Ok(())
    }
}

/// Adds a cell to the patch, unless it has the `stored` value.
fn set(patch: &mut Value, column: &str, cell: &str, stored: &Value) -> Result<(), &'static str> {
    let is_handled = [
        "id",
        "version",
        "sku",
        "exported_quantity",
        "quantity",
        "price",
        "compare_at_price",
        "currency",
    ]
    .contains(&column);
    let is_required = ["name", "category", "status", "track_stock"].contains(&column);
    let old = cells::text(stored);
    if is_handled || (is_required && cell.is_empty()) || cells::is_same(cell, &old) {
        return Ok(());
    }
    cells::damage(cell, &old).map_or(Ok(()), Err)?;
    let items = || {
        cell.split(cells::SEPARATOR.trim())
            .map(str::trim)
            .filter(|item| !item.is_empty())
    };
    let new = match column {
        _ if cell.is_empty() => Value::Null,
        "collections" | "options" => items().collect(),
        "status" => cell.to_lowercase().into(),
        "position" | "weight_grams" => cell
            .parse::<i64>()
            .map_err(|_| "must be an integer")?
            .into(),
        "track_stock" => match &*cell.to_lowercase() {
            "yes" | "true" | "1" => true.into(),
            "no" | "false" | "0" => false.into(),
            _ => return Err("must be `yes` or `no`"),
        },
        _ if attribute(column).is_none() => cell.into(),
        _ if stored.is_array()
            || (cell.contains(cells::SEPARATOR) && !old.contains(cells::SEPARATOR)) =>
        {
            items().map(|item| like(&stored[0], item)).collect()
        }
        _ => like(stored, cell),
    };
    match attribute(column) {
        _ if new == *stored => {}
        Some((field, name)) => patch[field][name] = new,
        None => patch[column] = new,
    }
    Ok(())
}

/// Reads the value of an attribute. It stays a number or a boolean if it can, and is otherwise a text.
fn like(stored: &Value, cell: &str) -> Value {
    match (stored, cell.to_lowercase().parse()) {
        (Value::Number(_), Ok(new @ Value::Number(_)))
        | (Value::Bool(_), Ok(new @ Value::Bool(_))) => new,
        _ => cell.into(),
    }
}
