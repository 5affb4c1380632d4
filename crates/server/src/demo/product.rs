use std::collections::BTreeMap;

use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use super::Properties;

/// A generated product. It serializes to a line of an import.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Product {
    /// Name of the product.
    pub name: String,
    /// Unique name for URLs.
    pub slug: String,
    /// Description of one to three sentences.
    pub description: String,
    /// Keys of the categories: the main one, and that of the sale if the price is reduced.
    pub categories: Vec<&'static str>,
    /// ISO 4217 currency code.
    pub currency: &'static str,
    /// Further properties.
    pub attributes: Attributes,
    /// Sale status.
    pub status: Status,
    /// Variants in order, at least one.
    pub variants: Vec<Variant>,
    /// The words of its texts, from which their translations are composed.
    #[serde(skip)]
    pub(super) properties: Properties,
}

impl Product {
    /// Returns the key of the main category.
    pub fn category(&self) -> &'static str {
        self.categories[0]
    }
}

/// A variant of a generated product.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Variant {
    /// Unique SKU: three letters of the category and a number, as in `KIT-000123`.
    pub sku: String,
    /// Its color and size, if the product has several variants.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<&'static str, &'static str>,
    /// Whether it is for sale while its product is active.
    pub enabled: bool,
    /// Price without a sale, in minor units.
    pub regular_price: i64,
    /// Reduction of the price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
}

impl Variant {
    /// Creates an enabled variant without options or a sale.
    pub(super) fn new(sku: String, regular_price: i64) -> Self {
        Self {
            sku,
            options: BTreeMap::new(),
            enabled: true,
            regular_price,
            sale: None,
        }
    }

    /// Returns the price that a shopper pays, in minor units.
    pub fn price(&self) -> i64 {
        self.sale.map_or(self.regular_price, |sale| sale.price)
    }
}

/// A sale without a start or an end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Sale {
    /// Reduced price in minor units, such as cents.
    pub price: i64,
}

/// Sale status of a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// Not yet for sale.
    Draft,
    /// For sale.
    Active,
    /// No longer for sale.
    Archived,
}

/// Attributes with unique names.
#[derive(Clone, Debug, PartialEq)]
pub struct Attributes(pub(super) Vec<(&'static str, Attribute)>);

/// Value of an attribute.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Attribute {
    /// A short text.
    Text(&'static str),
    /// An integer.
    Integer(u64),
    /// A number with one decimal place.
    Decimal(f64),
    /// True or false.
    Flag(bool),
    /// A list of strings.
    List(Vec<&'static str>),
}

impl Attributes {
    /// Iterates over names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &Attribute)> {
        self.0.iter().map(|(name, value)| (*name, value))
    }

    /// Returns the value of an attribute.
    pub fn get(&self, name: &str) -> Option<&Attribute> {
        self.iter()
            .find(|(own, _)| *own == name)
            .map(|(_, value)| value)
    }
}

impl Serialize for Attributes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (name, value) in &self.0 {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}
