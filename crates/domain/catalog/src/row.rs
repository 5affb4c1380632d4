//! Products as database rows: the one list of the columns that clients set.
//!
//! Both databases use the same column names. Their SQL files contain placeholders for the list, so that a new field
//! needs a migration and an entry in this file, but no change of a statement.

use rusqlite::types::FromSql;
use serde::de::DeserializeOwned;
use sqlx::{Decode, Postgres, Type};
use stanchion_kernel::{Timestamp, Uuid};

use crate::CatalogError;
use crate::error::corrupt;
use crate::model::{AttributesJson, NewProduct, Price, PriceInput, Product, ProductInput};
use crate::terms::{self, Language, Terms};

/// A product that is ready to be written. Everything that needs no database has been computed.
#[derive(Clone, Debug)]
pub struct Prepared {
    /// Id of the product.
    pub id: Uuid,
    /// Version after the write: 1 for a new product.
    pub version: i64,
    /// Fields that the client set.
    pub product: NewProduct,
    /// Canonical JSON of the attributes.
    pub attributes: String,
    /// Hash of all fields that the client set. Servers of older releases compare it to find changed products.
    pub content_hash: [u8; 16],
    /// Key for sorting by name.
    pub name_key: String,
    /// Words and tags for the full-text index.
    pub terms: Terms,
}

/// A column that a client sets through a field: its name, and its value for a product that is written.
pub(crate) enum Column {
    Text(&'static str, fn(&Prepared) -> Option<&str>),
    Json(&'static str, fn(&Prepared) -> Option<&str>),
    Integer(&'static str, fn(&Prepared) -> Option<i64>),
    Bytes(&'static str, fn(&Prepared) -> Option<&[u8]>),
}

/// All columns that clients set, and those that are derived from them.
pub(crate) const COLUMNS: &[Column] = &[
    Column::Text("sku", |new| Some(&new.product.sku)),
    Column::Text("name", |new| Some(&new.product.name)),
    Column::Text("name_key", |new| Some(&new.name_key)),
    Column::Text("description", |new| Some(&new.product.description)),
    Column::Text("category", |new| Some(&new.product.category)),
    Column::Integer("price_amount", |new| Some(new.product.price.amount)),
    Column::Text("price_currency", |new| Some(&new.product.price.currency)),
    Column::Json("attributes", |new| Some(&new.attributes)),
    Column::Text("status", |new| Some(new.product.status.as_str())),
    Column::Text("barcode", |new| new.product.barcode.as_deref()),
    Column::Integer("weight_grams", |new| new.product.weight_grams),
    Column::Bytes("content_hash", |new| Some(&new.content_hash)),
    Column::Integer("terms_version", |new| Some(new.terms.version)),
];

/// A row of a query for products. Columns are read by name.
pub(crate) trait ProductRow {
    /// A value whose type is the same in both databases.
    fn value<T>(&self, column: &str) -> Result<T, CatalogError>
    where
        T: FromSql + Type<Postgres> + for<'r> Decode<'r, Postgres>;
    fn id(&self) -> Result<Uuid, CatalogError>;
    fn time(&self, column: &str) -> Result<Timestamp, CatalogError>;
}

/// Reads a product from a row of either database.
pub(crate) fn read_product(row: &impl ProductRow) -> Result<Product, CatalogError> {
    let status: String = row.value("status")?;
    let images: Option<String> = row.value("images")?;
    Ok(Product {
        id: row.id()?,
        sku: row.value("sku")?,
        name: row.value("name")?,
        description: row.value("description")?,
        category: row.value("category")?,
        price: Price {
            amount: row.value("price_amount")?,
            currency: row.value("price_currency")?,
        },
        attributes: AttributesJson::stored(row.value("attributes")?)
            .map_err(|error| corrupt(&error))?,
        status: status.parse().map_err(|()| corrupt(&status))?,
        barcode: row.value("barcode")?,
        weight_grams: row.value("weight_grams")?,
        images: images
            .as_deref()
            .map(from_json)
            .transpose()?
            .unwrap_or_default(),
        popularity: row.value("popularity")?,
        version: row.value("version")?,
        created_at: row.time("created_at")?,
        updated_at: row.time("updated_at")?,
    })
}

fn from_json<T: DeserializeOwned>(text: &str) -> Result<T, CatalogError> {
    serde_json::from_str(text).map_err(|error| corrupt(&error))
}

impl Column {
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Text(name, _)
            | Self::Json(name, _)
            | Self::Integer(name, _)
            | Self::Bytes(name, _) => name,
        }
    }

    /// The text that `format` gives for each column, separated by commas.
    pub(crate) fn list(format: impl Fn(usize, &Self) -> String) -> String {
        let columns = COLUMNS.iter().enumerate();
        let texts: Vec<String> = columns
            .map(|(index, column)| format(index, column))
            .collect();
        texts.join(", ")
    }
}

impl Prepared {
    /// Prepares a new product.
    pub(crate) fn new(id: Uuid, product: NewProduct, language: Language) -> Self {
        let attributes = serde_json::to_string(&product.attributes).unwrap_or_default();
        Self {
            id,
            version: 1,
            content_hash: content_hash(&product, &attributes),
            attributes,
            name_key: terms::sort_key(&product.name),
            terms: Terms::of(&product, language),
            product,
        }
    }

    /// Prepares a stored product for the search index. Without `language`, it keeps the language of its terms.
    pub(crate) fn stored(
        row: &impl ProductRow,
        language: Option<Language>,
    ) -> Result<Self, CatalogError> {
        let product = read_product(row)?;
        let language = language.unwrap_or(Language::of_terms_version(row.value("terms_version")?));
        Ok(Self {
            version: product.version,
            ..Self::new(product.id, NewProduct::stored(&product)?, language)
        })
    }

    /// Prepares the next version of `current`.
    pub(crate) fn next(current: &Product, product: NewProduct, language: Language) -> Self {
        Self {
            version: current.version + 1,
            ..Self::new(current.id, product, language)
        }
    }
}

/// Hash of all fields.
///
/// Stored hashes outlive an upgrade. An optional field therefore counts only if it is set, with its name. Otherwise an
/// import on a server of an older release would write every product again.
fn content_hash(product: &ProductInput, attributes_json: &str) -> [u8; 16] {
    // There is no `..` here, so that the compiler reports a new field that is missing from the hash.
    let ProductInput {
        sku,
        name,
        description,
        category,
        price: PriceInput { amount, currency },
        attributes: _,
        status,
        barcode,
        weight_grams,
    } = product;
    let mut hasher = blake3::Hasher::new();
    // The length in front of each value keeps different products from giving the same bytes.
    let mut add = |value: &[u8]| {
        hasher.update(&value.len().to_le_bytes());
        hasher.update(value);
    };
    add(sku.as_bytes());
    add(name.as_bytes());
    add(description.as_bytes());
    add(category.as_bytes());
    add(&amount.to_le_bytes());
    add(currency.as_bytes());
    add(status.as_str().as_bytes());
    add(attributes_json.as_bytes());
    if let Some(barcode) = barcode {
        add(b"barcode");
        add(barcode.as_bytes());
    }
    if let Some(grams) = weight_grams {
        add(b"weight_grams");
        add(&grams.to_le_bytes());
    }
    let mut hash = [0; 16];
    hasher.finalize_xof().fill(&mut hash);
    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If this fails, an import on a server of an older release writes every product again.
    #[test]
    fn the_hash_of_a_product_without_new_fields_stays_the_same() {
        let input = r#"{"sku": "TENT-1", "name": "Tent", "description": "For two", "category": "camping",
            "price": {"amount": 14900, "currency": "EUR"}, "attributes": {"colour": "moss"}, "status": "active"}"#;
        let input: ProductInput = serde_json::from_str(input).unwrap();
        let prepared = Prepared::new(Uuid::nil(), input.check().unwrap(), Language::English);
        let hash = u128::from_be_bytes(prepared.content_hash);
        assert_eq!(format!("{hash:032x}"), "535a17c5d8587b63d7b2220358da4eb9");
    }
}
