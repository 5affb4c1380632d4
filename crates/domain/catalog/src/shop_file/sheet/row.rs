//! Turns a row into the edit of a stored or a new product.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, Uuid};

use super::{PRICE, attribute, cells, value};
use crate::model::{FieldError, currency, normalize_sku};
use crate::shop_file::prices::{Cell, SaleCells, has_ended};
use crate::shop_file::product::UNCATEGORIZED;
use crate::{CatalogError, Product, StatedQuantity};

/// The cells of a row by their columns.
#[derive(Serialize, Deserialize)]
pub(crate) struct SheetRow {
    cells: BTreeMap<String, String>,
}

/// What the rows of an import have in common.
#[derive(Clone, Copy)]
pub(crate) struct RowContext<'a> {
    /// `None` until the first new product has stated it.
    pub currency: Option<&'a str>,
    pub set_stock: bool,
    pub now: Timestamp,
}

/// The effect of a row.
pub(crate) struct RowPatch {
    pub patch: Value,
    /// Kind of the warning, if shoppers will not pay what the row says.
    pub warning: Option<&'static str>,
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
    pub(super) fn new(cells: BTreeMap<String, String>) -> Self {
        Self { cells }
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
        context: RowContext<'_>,
    ) -> Result<RowPatch, CatalogError> {
        if self
            .id()?
            .is_some_and(|id| Some(id) != current.map(|product| product.id))
        {
            return invalid(
                "sku",
                "is not the SKU of the product with this `id`: restore the SKU, or clear `id` and `version` to create a new product",
            );
        }
        let sets_stock = self.quantity(current.is_none())?.is_some() && context.set_stock;
        let stated = self.filled("currency").map(str::to_uppercase);
        currency::check(context.currency, stated.as_deref())?;
        let currency = context.currency.or(stated.as_deref()).unwrap_or_default();
        let stored = json!(current.map(Product::with_private_fields));
        let mut patch = json!({});
        let mut errors = Vec::new();
        for (column, cell) in &self.cells {
            if let Err(message) = set(&mut patch, column, cell, value(&stored, column)) {
                errors.push(error(column, message));
            }
        }
        let warning = self.set_prices(&mut patch, &mut errors, current, currency, context.now);
        errors.extend(self.align_descriptions(&mut patch).err());
        // An old row without an effect is accepted, so that a file can be imported again after a failure.
        let has_effect = sets_stock || !errors.is_empty() || patch != json!({});
        match (current, self.filled("version")) {
            (Some(current), Some(version))
                if has_effect
                    && !version
                        .parse()
                        .is_ok_and(|read| current.is_unedited_since(read)) =>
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
                patch["currency"] = currency.into();
                patch["category"] = self.filled("category").unwrap_or(UNCATEGORIZED).into();
            }
            _ => {}
        }
        if errors.is_empty() {
            Ok(RowPatch { patch, warning })
        } else {
            Err(CatalogError::Invalid(errors))
        }
    }

    /// Parses a cell. `parse` returns what it must be instead.
    fn cell<T>(
        &self,
        errors: &mut Vec<FieldError>,
        column: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Cell<T> {
        match self.cells.get(column).map(String::as_str) {
            None => Cell::Unknown,
            Some("") => Cell::Empty,
            Some(cell) => parse(cell).map_or_else(
                |message| {
                    errors.push(error(column, message));
                    Cell::Unknown
                },
                Cell::Filled,
            ),
        }
    }

    /// Adds the amounts and the sale that differ from the stored ones. Returns the kind of a warning.
    fn set_prices(
        &self,
        patch: &mut Value,
        errors: &mut Vec<FieldError>,
        current: Option<&Product>,
        currency: &str,
        now: Timestamp,
    ) -> Option<&'static str> {
        let decimals = currency::decimals(currency);
        let amount = |cell: &str| {
            cells::read_amount(cell, decimals).ok_or_else(|| {
                format!("must be an amount in {currency} with at most {decimals} decimals, without thousands separators")
            })
        };
        let time = |cell: &str| {
            let message = "must be a time with its offset from UTC, such as 2030-01-31T23:00:00Z";
            cell.parse::<Timestamp>().map_err(|_| message.to_owned())
        };
        let price = self.cell(errors, PRICE, amount).or(None);
        let regular = self
            .cell(errors, "regular_price", amount)
            .or(None)
            .or(price);
        if regular.is_some() && regular != current.map(|product| product.regular_price) {
            patch["regular_price"] = json!(regular);
        }
        let old_cost = current.and_then(|product| product.cost);
        let cost = self.cell(errors, "cost", amount).or(old_cost);
        if cost != old_cost {
            patch["cost"] = json!(cost);
        }
        let sale_cells = SaleCells {
            price: self.cell(errors, "sale_price", amount),
            starts_at: self.cell(errors, "sale_starts_at", time),
            ends_at: self.cell(errors, "sale_ends_at", time),
        };
        let old_sale = current.and_then(|product| product.sale);
        let sale = sale_cells.apply(old_sale, now);
        let date = sale_cells
            .starts_at
            .or(None)
            .or(sale_cells.ends_at.or(None));
        if date.is_some() && old_sale.is_none() && !self.cells.contains_key("sale_price") {
            errors.push(error("sale_price", "is required for a sale with dates"));
        }
        if sale != old_sale {
            patch["sale"] = json!(sale);
        }
        if sale_cells.is_overruled(old_sale, now) {
            return Some("kept_sale");
        }
        let sale = sale?;
        let regular = regular.or(current.map(|product| product.regular_price))?;
        let has_new_price = old_sale.is_none_or(|old| old.price != sale.price);
        if has_new_price && sale.price > regular {
            Some("high_sale_price")
        } else if has_new_price && old_sale.is_some() && has_ended(&sale, now) {
            Some("ended_sale")
        } else {
            let is_hidden = price.is_some() && sale.is_in_effect(regular, now);
            (is_hidden && sale_cells.price == Cell::Unknown).then_some("hidden_price")
        }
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
        PRICE,
        "regular_price",
        "sale_price",
        "sale_starts_at",
        "sale_ends_at",
        "cost",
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
