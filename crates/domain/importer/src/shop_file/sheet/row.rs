//! Compares a row with its stored variant and product.

mod prices;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use stanchion_catalog::{
    CatalogError, FieldError, Market, Product, Status, Variant, currency, normalize_sku, pointer_to,
};
use stanchion_kernel::{Timestamp, Uuid};

use super::cells;
use super::columns::{Field, Part};
use crate::plan::Context;
use crate::shop_file::prices::Cell;
use crate::shop_file::table::Row;
use crate::{StatedQuantity, withdrawn};

/// The columns in which an empty cell changes nothing, because their fields cannot be empty.
const REQUIRED: [&str; 5] = ["name", "slug", "status", "enabled", "track_stock"];

pub(super) struct SheetRow {
    pub line: u64,
    /// Normalized SKU.
    pub sku: Option<String>,
    /// Approximate memory.
    pub bytes: usize,
    columns: Arc<[String]>,
    /// `None` stands for an empty cell.
    cells: Vec<Option<Arc<str>>>,
    /// The time of the export, in case the row does not have its own.
    file_exported_at: Option<Timestamp>,
}

/// What the rows of a product are compared with.
pub(super) struct Base<'a> {
    pub product: Option<&'a Product>,
    /// Its own fields as JSON.
    pub fields: Value,
    pub set_stock: bool,
    /// The markets that have a column.
    pub markets: &'a [Arc<Market>],
    pub context: &'a Context,
}

/// The cells of a row that differ from the stored values.
pub(super) struct RowChange<'a> {
    pub row: &'a SheetRow,
    pub variant: Option<&'a Variant>,
    pub sku: &'a str,
    /// The new values of the product, by column.
    pub product_cells: BTreeMap<&'a str, Value>,
    /// JSON Merge Patch of the variant.
    pub patch: Value,
    /// The currency of a new product.
    pub currency: Option<String>,
    pub quantity: Option<StatedQuantity>,
    pub sets_stock: bool,
    /// The kind and the example of each warning that shoppers will not pay what the row says.
    pub warnings: Vec<(&'static str, String)>,
    pub errors: Vec<FieldError>,
}

impl RowChange<'_> {
    /// Whether the row has the stored value of a product's column, and would restore it in a later
    /// import, because it has no version.
    pub(super) fn insists_on(&self, column: &str) -> bool {
        let can_clear = self.variant.is_some() && !REQUIRED.contains(&column);
        self.row.get("version").is_none()
            && (can_clear || self.row.filled(column).is_some())
            && !self.product_cells.contains_key(column)
    }

    /// Puts back on sale what an import has withdrawn, unless the row's own cells decide that.
    pub(super) fn restore(&mut self, product: Option<&Product>) {
        if product.is_some_and(withdrawn::applies_to_product) && self.row.filled("status").is_none()
        {
            self.product_cells.insert("status", json!(Status::Active));
        }
        if self.variant.is_some_and(withdrawn::applies_to_variant)
            && self.row.filled("enabled").is_none()
        {
            self.patch["enabled"] = true.into();
        }
    }

    pub(super) fn changes_catalog(&self) -> bool {
        self.variant.is_none() || !self.product_cells.is_empty() || self.patch != json!({})
    }
}

/// An error of a column.
pub(super) fn error(column: &str, message: impl Into<String>) -> FieldError {
    FieldError::new(pointer_to("", column), message)
}

impl SheetRow {
    /// Reads the cells of our columns. Those that equal the `previous` row's share its memory,
    /// because each row repeats its product.
    pub(super) fn new(
        columns: &Arc<[String]>,
        row: &Row,
        previous: Option<&Self>,
        file_exported_at: Option<Timestamp>,
    ) -> Self {
        let mut bytes = columns.len() * size_of::<Arc<str>>();
        let read = |(at, (column, cell)): (usize, (&String, &str))| {
            let text = (!column.is_empty()).then(|| cells::read(cell));
            let text = text.filter(|text| !text.is_empty())?;
            let above = previous.and_then(|previous| previous.cells.get(at)?.clone());
            above.filter(|above| **above == *text).or_else(|| {
                bytes += text.len();
                Some(Arc::from(text))
            })
        };
        let cells = columns
            .iter()
            .zip(&row.cells)
            .enumerate()
            .map(read)
            .collect();
        let mut row = Self {
            line: row.place.0.into(),
            sku: None,
            bytes,
            columns: Arc::clone(columns),
            cells,
            file_exported_at,
        };
        row.sku = row.filled("sku").map(|sku| normalize_sku(sku.to_owned()));
        row
    }

    /// Returns a cell; `None` if the file has no such column.
    fn get(&self, name: &str) -> Option<&str> {
        let at = self.columns.iter().position(|column| column == name)?;
        Some(self.cells.get(at)?.as_deref().unwrap_or_default())
    }

    /// Returns a cell that exists and is not empty.
    pub(super) fn filled(&self, column: &str) -> Option<&str> {
        self.get(column).filter(|cell| !cell.is_empty())
    }

    pub(super) fn id(&self) -> Option<Uuid> {
        self.filled("id")?.parse().ok()
    }

    /// Compares the row with the variant that has its SKU, or else its id.
    pub(super) fn compare<'a>(
        &'a self,
        variant: Option<&'a Variant>,
        base: &Base<'_>,
    ) -> RowChange<'a> {
        let stored_sku = variant.map(|variant| &*variant.fields.sku);
        let mut change = RowChange {
            row: self,
            variant,
            sku: self.sku.as_deref().or(stored_sku).unwrap_or_default(),
            product_cells: BTreeMap::new(),
            patch: json!({}),
            currency: None,
            quantity: None,
            sets_stock: false,
            warnings: Vec::new(),
            errors: Vec::new(),
        };
        let code = match self.check_id(variant).and_then(|()| self.currency(base)) {
            Ok(code) => code,
            Err(errors) => return RowChange { errors, ..change },
        };
        self.compare_fields(&mut change, base);
        let errors = &mut change.errors;
        let fields = variant.map(|variant| &variant.fields);
        let warning = self.set_prices(&mut change.patch, errors, fields, &code, base.context.now);
        change
            .warnings
            .extend(warning.map(|kind| (kind, change.sku.to_owned())));
        change.quantity = self.quantity(errors, variant.is_none());
        for market in base.markets {
            self.set_market(&mut change, market, &code, base.context.now);
        }
        change.sets_stock = base.set_stock && change.quantity.is_some();
        change.currency = base.product.is_none().then_some(code);
        change
    }

    fn check_id(&self, variant: Option<&Variant>) -> Result<(), Vec<FieldError>> {
        if self
            .id()
            .is_none_or(|id| variant.is_some_and(|variant| variant.id == id))
        {
            Ok(())
        } else if self.sku.is_none() {
            Err(vec![error("id", "is not the id of a variant")])
        } else {
            let message = "is not the SKU of the variant with this `id`: restore the SKU, or clear `id` and `version` to create a new variant";
            Err(vec![error("sku", message)])
        }
    }

    fn currency(&self, base: &Base<'_>) -> Result<String, Vec<FieldError>> {
        let known = base.context.currency.as_deref();
        let stated = self.filled("currency").map(str::to_uppercase);
        match currency::check(known, stated.as_deref()) {
            Err(CatalogError::Invalid(errors)) => Err(errors),
            _ => Ok(known.map(str::to_owned).or(stated).unwrap_or_default()),
        }
    }

    /// Returns the quantity to set. One that equals the exported quantity is not an edit, unless
    /// the variant `is_new`.
    fn quantity(&self, errors: &mut Vec<FieldError>, is_new: bool) -> Option<StatedQuantity> {
        let integer = |cell: &str| {
            cell.parse::<i64>()
                .map_err(|_| "must be an integer".to_owned())
        };
        let units = self.cell(errors, "quantity", integer).or(None)?;
        let exported = self.cell(errors, "exported_quantity", integer).or(None);
        if is_new {
            return Some(StatedQuantity::OnHand {
                units,
                exported: None,
                exported_at: None,
            });
        }
        if exported == Some(units) {
            return None;
        }
        let time = |cell: &str| {
            let message = "must be the time from an export, such as 2030-01-31T23:00:00Z: export the file again";
            cell.parse::<Timestamp>().map_err(|_| message.to_owned())
        };
        let exported_at = self.cell(errors, "exported_at", time).or(None);
        Some(StatedQuantity::OnHand {
            units,
            exported,
            exported_at: exported_at.or(self.file_exported_at),
        })
    }

    fn compare_fields<'a>(&'a self, change: &mut RowChange<'a>, base: &Base<'_>) {
        let variant = json!(change.variant.map(|variant| &variant.fields));
        for (column, cell) in self.columns.iter().zip(&self.cells) {
            let Some(field) = Field::of(column) else {
                continue;
            };
            // The row of a new variant need not repeat its product.
            if cell.is_none() && (change.variant.is_none() || REQUIRED.contains(&&**column)) {
                continue;
            }
            let stored = match field.part {
                Part::Product => &base.fields,
                Part::Variant => &variant,
            };
            match (
                new_value(field, cell.as_deref().unwrap_or_default(), stored),
                field.part,
            ) {
                (Ok(None), _) => {}
                (Ok(Some(new)), Part::Product) => drop(change.product_cells.insert(column, new)),
                (Ok(Some(new)), Part::Variant) => field.set(&mut change.patch, new),
                (Err(message), _) => change.errors.push(error(column, message)),
            }
        }
        // A new text removes the HTML, which must not happen while the row still has that.
        let changed = &mut change.product_cells;
        if self.filled("description_html").is_some() && !changed.contains_key("description_html") {
            match changed.get("description") {
                None => {}
                Some(Value::Null) => drop(changed.remove("description")),
                Some(_) => {
                    let message =
                        "differs from `description_html`: edit that cell instead, or clear it";
                    change.errors.push(error("description", message));
                }
            }
        }
    }

    /// Parses a cell. `parse` returns what it must be instead.
    fn cell<T>(
        &self,
        errors: &mut Vec<FieldError>,
        column: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Cell<T> {
        match self.get(column) {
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
}

/// Returns the value of a cell, unless the field has it already in the stored `document`.
fn new_value(
    field: Field<'_>,
    cell: &str,
    document: &Value,
) -> Result<Option<Value>, &'static str> {
    let old = field.text(document);
    if cells::is_same(cell, &old) {
        return Ok(None);
    }
    cells::damage(cell, &old).map_or(Ok(()), Err)?;
    let stored = field.get(document);
    let items = || cells::items(cell).into_iter();
    let new = match (field.name, field.part) {
        _ if cell.is_empty() => Value::Null,
        ("categories", _) => items().collect(),
        ("options", Part::Product) => items().map(|name| option(stored, &name)).collect(),
        ("status", _) => cell.to_lowercase().into(),
        ("position" | "weight_grams", _) => cell
            .parse::<i64>()
            .map_err(|_| "must be an integer")?
            .into(),
        ("enabled" | "track_stock", _) => cells::read_flag(cell)?.into(),
        ("attributes" | "private_attributes", _) => cells::read_attribute(cell, stored),
        _ => cells::unquote(cell, stored, cells::is_padded).into(),
    };
    Ok((new != *stored).then_some(new))
}

/// Returns the option with a name. The cell only orders the names, so the values keep their stored
/// order.
fn option(stored: &Value, name: &str) -> Value {
    let mut options = stored.as_array().into_iter().flatten();
    let known = options.find(|option| option["name"] == name).cloned();
    known.unwrap_or_else(|| json!({"name": name, "values": []}))
}
