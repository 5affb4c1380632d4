//! The columns of our CSV, and the fields that they stand for.

use serde_json::Value;

use self::Part::{Product, Variant};
use super::cells;

/// The owner of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Product,
    Variant,
}

/// The columns in the order of an export, with the owner of each one that is simply a field. The
/// [`PREFIXED`] ones follow.
pub(super) const FIXED: [(&str, Option<Part>); 27] = [
    ("id", None),
    ("version", None),
    ("sku", None),
    ("name", Some(Product)),
    ("status", Some(Product)),
    ("enabled", Some(Variant)),
    ("regular_price", None),
    ("sale_price", None),
    ("sale_starts_at", None),
    ("sale_ends_at", None),
    ("cost", None),
    ("currency", None),
    ("exported_quantity", None),
    ("quantity", None),
    ("exported_at", None),
    ("track_stock", Some(Variant)),
    ("categories", Some(Product)),
    ("slug", Some(Product)),
    ("options", Some(Product)),
    ("position", Some(Variant)),
    ("barcode", Some(Variant)),
    ("weight_grams", Some(Variant)),
    ("description", Some(Product)),
    ("description_html", Some(Product)),
    ("variant_description", Some(Variant)),
    ("seo_title", Some(Product)),
    ("seo_description", Some(Product)),
];
/// The fields that have a column for each of their keys, with the prefix of those columns.
pub(super) const PREFIXED: [(&str, Part, &str); 5] = [
    ("option:", Variant, "options"),
    ("attribute:", Product, "attributes"),
    ("private:", Product, "private_attributes"),
    ("variant_attribute:", Variant, "attributes"),
    ("variant_private:", Variant, "private_attributes"),
];
/// The fields that have a column for each market, such as `regular_price:us`.
pub(super) const MARKET_FIELDS: [&str; 6] = [
    "enabled",
    "regular_price",
    "sale_price",
    "sale_starts_at",
    "sale_ends_at",
    "currency",
];
/// Another header for `regular_price`, which price lists often have. If a file has both, this one
/// is the price that shoppers pay.
pub(super) const PRICE: &str = "price";

/// Returns the usual spelling of a header; `None` if it is not one of ours. The name of an option
/// or an attribute keeps its case.
pub(in crate::shop_file) fn column(header: &str) -> Option<String> {
    if header.eq_ignore_ascii_case("stock") {
        return Some("quantity".to_owned());
    }
    let Some((prefix, name)) = header.split_once(':') else {
        let is_fixed = |name: &String| FIXED.iter().any(|(fixed, _)| fixed == name);
        return Some(header.to_lowercase()).filter(|name| name == PRICE || is_fixed(name));
    };
    let prefix = format!("{}:", prefix.to_lowercase());
    if market_column(&prefix).is_some() {
        return Some(prefix + &name.trim().to_lowercase());
    }
    let is_known = PREFIXED.iter().any(|(known, ..)| *known == prefix);
    is_known.then(|| prefix + name.trim())
}

/// Splits a market's column into its field and the market's key.
pub(in crate::shop_file) fn market_column(column: &str) -> Option<(&str, &str)> {
    column
        .split_once(':')
        .filter(|(field, _)| MARKET_FIELDS.contains(field))
}

/// The place of a column's value in the JSON of a product or a variant.
#[derive(Clone, Copy)]
pub(super) struct Field<'a> {
    pub part: Part,
    pub name: &'a str,
    /// Name of the option or the attribute.
    pub key: Option<&'a str>,
}

impl<'a> Field<'a> {
    /// Returns `None` for the columns that identify a row, and for prices, quantities and markets.
    pub(super) fn of(column: &'a str) -> Option<Self> {
        for (prefix, part, name) in PREFIXED {
            if let key @ Some(_) = column.strip_prefix(prefix) {
                return Some(Self { part, name, key });
            }
        }
        let (_, part) = FIXED.iter().find(|(fixed, _)| *fixed == column)?;
        Some(Self {
            part: (*part)?,
            name: column.trim_start_matches("variant_"),
            key: None,
        })
    }

    pub(super) fn get(self, document: &Value) -> &Value {
        let value = &document[self.name];
        self.key.map_or(value, |key| &value[key])
    }

    pub(super) fn set(self, document: &mut Value, value: Value) {
        match self.key {
            Some(key) => document[self.name][key] = value,
            None => document[self.name] = value,
        }
    }

    /// Returns the text that an export writes for this field of a document.
    pub(super) fn text(self, document: &Value) -> String {
        match (self.name, self.get(document)) {
            ("enabled" | "track_stock", Value::Bool(flag)) => cells::write_flag(*flag),
            ("options", Value::Array(options)) => {
                let names = options.iter().map(|option| option["name"].clone());
                cells::list(&names.collect())
            }
            ("attributes" | "private_attributes", value) => cells::attribute(value),
            ("categories", value) => cells::list(value),
            (_, Value::String(text)) => cells::quote(text, cells::is_padded),
            (_, value) => cells::text(value),
        }
    }
}
