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
use crate::model::{AttributesJson, NewProduct, Price, Product};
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
            Self::Text(name, _) | Self::Json(name, _) | Self::Integer(name, _) => name,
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
