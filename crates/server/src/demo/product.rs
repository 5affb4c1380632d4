use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

/// A generated product. It serializes to a line of an import.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Product {
    /// Unique SKU: three letters of the category and a number, as in `KIT-000123`.
    pub sku: String,
    /// Name of the product.
    pub name: String,
    /// Description of one to three sentences.
    pub description: String,
    /// Name of the category.
    pub category: &'static str,
    /// Price without a sale, in minor units.
    pub regular_price: i64,
    /// Reduction of the price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// ISO 4217 currency code.
    pub currency: &'static str,
    /// Further properties.
    pub attributes: Attributes,
    /// Sale status.
    pub status: Status,
    /// Place in a group of variants.
    #[serde(flatten)]
    pub variant: Option<Variant>,
    /// Further categories.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub collections: Vec<&'static str>,
}

impl Product {
    /// Returns the price that a shopper pays, in minor units.
    pub fn price(&self) -> i64 {
        self.sale.map_or(self.regular_price, |sale| sale.price)
    }
}

/// Fields that make a product a variant of others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Variant {
    /// URL name of the group.
    pub slug: String,
    /// Attributes that distinguish the variants.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub options: &'static [&'static str],
    /// Order in the group, from 0.
    pub position: usize,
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
