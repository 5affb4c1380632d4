//! The changes that a dry run finds, field by field.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use serde_json::{Value, json};
use stanchion_catalog::{Markets, Product, ProductFields, VariantFields, Write, currency};
use utoipa::ToSchema;

/// Largest number of variants in a preview.
const MAX_VARIANTS: usize = 200;
/// Largest length of a value, in characters.
const MAX_CHARS: usize = 160;
/// Number of equal characters that a shortened value keeps before the first difference.
const CONTEXT_CHARS: usize = 30;
/// The fields that are amounts of money.
const AMOUNTS: [&str; 3] = ["regular_price", "sale/price", "cost"];
/// The fields that are listed for a new variant.
const MAIN_FIELDS: [&str; 6] = [
    "categories",
    "regular_price",
    "sale/price",
    "sale/starts_at",
    "sale/ends_at",
    "status",
];

/// A variant that an import would create or change. The changes of a product's own fields are
/// listed once, with one of its variants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
pub struct ProductChange {
    /// SKU after the import.
    pub sku: String,
    /// Name of its product after the import.
    pub name: String,
    /// Whether the variant would be created. Only its categories, prices and status are listed
    /// then.
    pub is_new: bool,
    /// The fields that would change.
    pub fields: Vec<FieldChange>,
}

/// A field that an import would change. A value of more than 160 characters is shortened to the
/// text around its first difference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct FieldChange {
    /// A field of the product or the variant, `sale/price`, `sale/starts_at`, `sale/ends_at`,
    /// `options/NAME`, `attributes/NAME`, `private_attributes/NAME`, `quantity`,
    /// `quantity/LOCATION`, or `confirmed` for the units in unshipped orders. The variant's own
    /// description and attributes have the prefix `variant/`, and its fields in a market
    /// `markets/KEY/`. A variant whose new `sku` is `null` would be removed. Translated texts and
    /// their `outdated` have the prefix `translations/TAG/`.
    #[schema(example = "regular_price")]
    pub field: String,
    /// Current value; `null` if there is none. `regular_price`, `sale/price` and `cost` are objects
    /// with `amount`, `decimal` and `currency`.
    pub old: Value,
    /// Value after the import; `null` if there is none.
    pub new: Value,
}

/// Collects the changes of the first 200 variants by SKU, so the order in which batches finish does
/// not matter.
#[derive(Debug, Default)]
pub struct Preview(Mutex<BTreeMap<String, ProductChange>>);

impl Preview {
    /// Records the effect of a write. The changes of the product's own fields are listed with the
    /// variant that has the SKU `first`.
    pub(super) fn add(
        &self,
        current: Option<&Product>,
        write: &Write,
        first: &str,
        markets: &Markets,
    ) {
        let stored = current.map(Product::currency);
        let currency = stored.or(write.currency.as_deref()).unwrap_or_default();
        let name = &write.fields.name;
        let product = product_fields(&write.fields, currency);
        if let Some(current) = current.filter(|_| write.is_edited) {
            let before = product_fields(&current.fields, currency);
            self.add_fields(first, name, false, compare(before, product.clone()));
        }
        let is_main =
            |name: &str, value: &Value| MAIN_FIELDS.contains(&name) && *value != json!([]);
        let mut main = product;
        main.retain(|name, value| current.is_none() && is_main(name, value));
        for variant in &write.variants {
            let mut after = variant_fields(&variant.fields, currency, markets);
            let before = variant.before.as_ref();
            if before.is_none() {
                after.retain(|name, value| {
                    is_main(name, value) || (name.starts_with("markets/") && *value != true)
                });
                after.extend(main.clone());
            }
            let old = before.map(|before| variant_fields(before, currency, markets));
            let changes = compare(old.unwrap_or_default(), after);
            self.add_fields(&variant.fields.sku, name, before.is_none(), changes);
        }
        for variant in &write.removed {
            let sku = &variant.fields.sku;
            let removal = FieldChange {
                field: "sku".to_owned(),
                old: json!(sku),
                new: Value::Null,
            };
            self.add_fields(sku, name, false, vec![removal]);
        }
    }

    fn add_fields(&self, sku: &str, name: &str, is_new: bool, fields: Vec<FieldChange>) {
        self.change(sku, |change| {
            name.clone_into(&mut change.name);
            change.is_new |= is_new;
            change.fields.extend(fields);
            change.fields.sort_by(|a, b| a.field.cmp(&b.field));
        });
    }

    /// Records a change of a number of units. A second change of a field continues the first. It
    /// does not set the name of the product.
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
        if products.len() > MAX_VARIANTS {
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

/// Returns a product's own fields with their translations.
fn product_fields(product: &ProductFields, currency: &str) -> BTreeMap<String, Value> {
    let mut document = json!(product);
    for (tag, translation) in &product.translations {
        let mut entry = json!(translation.texts);
        let outdated = translation.outdated(product.originals());
        if !outdated.is_empty() {
            entry["outdated"] = json!(outdated);
        }
        document[format!("translations/{tag}")] = entry;
    }
    fields(&document, currency)
}

/// Returns the fields of a variant. Those that a product has too get a prefix.
fn variant_fields(
    variant: &VariantFields,
    currency: &str,
    markets: &Markets,
) -> BTreeMap<String, Value> {
    let ambiguous = ["description", "attributes/", "private_attributes/"];
    let rename = |(name, value): (String, Value)| {
        let is_ambiguous = ambiguous.iter().any(|start| name.starts_with(start));
        let prefix = if is_ambiguous { "variant/" } else { "" };
        (format!("{prefix}{name}"), value)
    };
    let mut all: BTreeMap<_, _> = fields(&json!(variant), currency)
        .into_iter()
        .map(rename)
        .collect();
    for market in markets.iter() {
        let prefix = format!("markets/{}", market.key);
        all.remove(&prefix);
        let entry = variant
            .markets
            .get(&market.key)
            .copied()
            .unwrap_or_default();
        for (name, value) in fields(&json!(entry), &market.fields.currency) {
            all.insert(format!("{prefix}/{name}"), value);
        }
    }
    all
}

/// Returns the fields of a document, with each attribute and each part of the sale as a field of
/// its own.
fn fields(document: &Value, currency: &str) -> BTreeMap<String, Value> {
    let mut fields = BTreeMap::new();
    for (name, value) in document.as_object().into_iter().flatten() {
        match value.as_object() {
            Some(parts) => fields.extend(
                parts
                    .iter()
                    .map(|(key, value)| (format!("{name}/{key}"), value.clone())),
            ),
            None => drop(fields.insert(name.clone(), value.clone())),
        }
    }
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
