//! The changes that a dry run finds, field by field.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::model::currency;
use crate::{Edit, NewProduct, Product, patch};

/// Largest number of products in a preview.
const MAX_PRODUCTS: usize = 200;
/// Largest length of a value, in characters.
const MAX_CHARS: usize = 160;
/// Number of equal characters that a shortened value keeps before the first difference.
const CONTEXT_CHARS: usize = 30;
/// The fields that are amounts of money.
const AMOUNTS: [&str; 3] = ["regular_price", "sale/price", "cost"];
/// The fields that are listed for a new product.
const MAIN_FIELDS: [&str; 6] = [
    "category",
    "regular_price",
    "sale/price",
    "sale/starts_at",
    "sale/ends_at",
    "status",
];

/// A product that an import would create or change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
pub struct ProductChange {
    /// SKU after the import.
    pub sku: String,
    /// Name after the import.
    pub name: String,
    /// Whether the product would be created. Only its category, prices and status are listed then.
    pub is_new: bool,
    /// The fields that would change.
    pub fields: Vec<FieldChange>,
}

/// A field that an import would change. A value of more than 160 characters is shortened to the text around its first difference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct FieldChange {
    /// A field of the product, `sale/price`, `sale/starts_at`, `sale/ends_at`, `attributes/NAME`, `private_attributes/NAME`, `quantity`,
    /// `quantity/LOCATION`, or `confirmed` for the units in unshipped orders.
    #[schema(example = "regular_price")]
    pub field: String,
    /// Current value; `null` if there is none. `regular_price`, `sale/price` and `cost` are objects with `amount`, `decimal` and
    /// `currency`.
    pub old: Value,
    /// Value after the import; `null` if there is none.
    pub new: Value,
}

/// Collects the changes of the first 200 products by SKU, so the order in which batches finish does not matter.
#[derive(Debug, Default)]
pub struct Preview(Mutex<BTreeMap<String, ProductChange>>);

impl Preview {
    /// Records the difference between a stored product and its replacement.
    pub(crate) fn add(&self, old: Option<&Product>, new: &NewProduct) {
        self.change(&new.sku, |change| {
            let stored = old.map(|product| product.price.currency.as_str());
            let currency = stored.or(new.currency.as_deref()).unwrap_or_default();
            let before = old
                .map(|product| fields(&json!(product.input()), currency))
                .unwrap_or_default();
            let mut after = fields(&json!(**new), currency);
            if old.is_none() {
                after.retain(|name, _| MAIN_FIELDS.contains(&name.as_str()));
            }
            if change.name.is_empty() {
                change.name = new.name.clone();
                change.is_new = old.is_none();
            }
            change.fields.extend(compare(before, after));
        });
    }

    /// Records the effect of an edit. A patch for a product that the same dry run has "created" is incomplete, and adds nothing.
    pub fn add_edit(&self, old: Option<&Product>, edit: &Edit) {
        match edit {
            Edit::Replace(new) => self.add(old, new),
            Edit::Patch(fields) => {
                if let Ok(new) = patch::apply(old, fields) {
                    self.add(old, &new);
                }
            }
        }
    }

    /// Records a change of a number of units. A second change of a field continues the first. It does not set the name of the product.
    pub fn add_units(&self, sku: &str, field: &str, old: i64, new: i64) {
        self.change(sku, |change| {
            match change.fields.iter_mut().find(|known| known.field == field) {
                Some(known) => known.new = new.into(),
                None => change.fields.push(FieldChange {
                    field: field.to_owned(),
                    old: old.into(),
                    new: new.into(),
                }),
            }
        });
    }

    /// Returns the changes by SKU.
    pub fn take(&self) -> Vec<ProductChange> {
        std::mem::take(&mut *self.products())
            .into_values()
            .collect()
    }

    fn change(&self, sku: &str, edit: impl FnOnce(&mut ProductChange)) {
        let mut products = self.products();
        let change = products.entry(sku.to_owned()).or_default();
        sku.clone_into(&mut change.sku);
        if products.len() > MAX_PRODUCTS {
            products.pop_last();
        }
        if let Some(change) = products.get_mut(sku) {
            edit(change);
        }
    }

    fn products(&self) -> MutexGuard<'_, BTreeMap<String, ProductChange>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the fields of a product's JSON, with each attribute and each part of the sale as a field of its own.
fn fields(product: &Value, currency: &str) -> BTreeMap<String, Value> {
    let mut fields = BTreeMap::new();
    for (name, value) in product.as_object().into_iter().flatten() {
        match value.as_object() {
            Some(parts) => fields.extend(
                parts
                    .iter()
                    .map(|(key, value)| (format!("{name}/{key}"), value.clone())),
            ),
            None => drop(fields.insert(name.clone(), value.clone())),
        }
    }
    fields.remove("currency");
    for name in AMOUNTS {
        if let Some(amount) = fields.get(name).and_then(Value::as_i64) {
            let decimal = currency::decimal(amount, currency);
            let money = json!({"amount": amount, "decimal": decimal, "currency": currency});
            fields.insert(name.to_owned(), money);
        }
    }
    fields
}

fn compare(mut old: BTreeMap<String, Value>, mut new: BTreeMap<String, Value>) -> Vec<FieldChange> {
    for name in old.keys() {
        new.entry(name.clone()).or_default();
    }
    let changes = new.into_iter().filter_map(|(field, new)| {
        let old = old.remove(&field).unwrap_or_default();
        let [old, new] = (old != new).then(|| shorten([old, new]))?;
        Some(FieldChange { field, old, new })
    });
    changes.collect()
}

/// Cuts long values so that their first difference stays visible.
fn shorten(values: [Value; 2]) -> [Value; 2] {
    let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
    let [old, new] = values.each_ref().map(text);
    if old.chars().count().max(new.chars().count()) <= MAX_CHARS {
        return values;
    }
    let equal = old.chars().zip(new.chars()).take_while(|(a, b)| a == b);
    let start = equal.count().saturating_sub(CONTEXT_CHARS);
    values.map(|value| {
        if value.is_null() {
            return value;
        }
        let text = text(&value);
        let mut rest = text.chars().skip(start);
        let part: String = rest.by_ref().take(MAX_CHARS).collect();
        let dots = |is_cut| if is_cut { "…" } else { "" };
        format!("{}{part}{}", dots(start > 0), dots(rest.next().is_some())).into()
    })
}
