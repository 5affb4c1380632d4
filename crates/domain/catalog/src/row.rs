//! Products as database rows: the one list of the columns that clients set.
//!
//! Both databases use the same column names. Their SQL files contain placeholders for the list, so that a new field
//! needs a migration and an entry in this file, but no change of a statement.

use std::borrow::Cow;

use rusqlite::types::FromSql;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use sqlx::{Decode, Postgres, Type};
use stanchion_kernel::{Timestamp, Uuid};

use crate::CatalogError;
use crate::error::corrupt;
use crate::model::ProductInput;
use crate::model::{
    AttributesJson, Category, Image, NewProduct, Price, PrivateAttributes, Product, Sale,
};
use crate::query::sort_key;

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
    /// Whether the product gets a slug that it did not have, so that its group grows.
    pub joins_group: bool,
    /// Hash of the names and values of the options, if there are any.
    pub options_key: Option<String>,
    options: Option<String>,
    collections: Option<String>,
    private_attributes: Option<String>,
    components: Option<String>,
}

/// A column that a client sets through a field: its name, and its value for a product that is written.
pub(crate) enum Column {
    Text(&'static str, fn(&Prepared) -> Option<&str>),
    Json(&'static str, fn(&Prepared) -> Option<&str>),
    Integer(&'static str, fn(&Prepared) -> Option<i64>),
    Boolean(&'static str, fn(&Prepared) -> bool),
    /// On SQLite, its name has the suffix `_us`.
    Time(&'static str, fn(&Prepared) -> Option<Timestamp>),
}

/// All columns that clients set, and those that are derived from them.
pub(crate) const COLUMNS: &[Column] = &[
    Column::Text("sku", |new| Some(&new.product.sku)),
    Column::Text("name", |new| Some(&new.product.name)),
    Column::Text("name_key", |new| Some(&new.name_key)),
    Column::Text("description", |new| Some(&new.product.description)),
    Column::Text("description_html", |new| {
        new.product.description_html.as_deref()
    }),
    Column::Text("seo_title", |new| new.product.seo_title.as_deref()),
    Column::Text("seo_description", |new| {
        new.product.seo_description.as_deref()
    }),
    Column::Text("category", |new| Some(&new.product.category)),
    Column::Integer("regular_price", |new| Some(new.product.regular_price)),
    Column::Integer("sale_price", |new| Some(new.product.sale?.price)),
    Column::Time("sale_starts_at", |new| new.product.sale?.starts_at),
    Column::Time("sale_ends_at", |new| new.product.sale?.ends_at),
    Column::Integer("cost", |new| new.product.cost),
    Column::Json("attributes", |new| Some(&new.attributes)),
    Column::Text("status", |new| Some(new.product.status.as_str())),
    Column::Boolean("track_stock", |new| new.product.track_stock),
    Column::Text("barcode", |new| new.product.barcode.as_deref()),
    Column::Integer("weight_grams", |new| new.product.weight_grams),
    Column::Text("slug", |new| new.product.slug.as_deref()),
    Column::Json("options", |new| new.options.as_deref()),
    Column::Text("options_key", |new| new.options_key.as_deref()),
    Column::Integer("position", |new| new.product.position),
    Column::Json("collections", |new| new.collections.as_deref()),
    Column::Json("private_attributes", |new| {
        new.private_attributes.as_deref()
    }),
    Column::Json("components", |new| new.components.as_deref()),
    Column::Integer("edited_version", |new| Some(new.version)),
];

/// A row of a query for products or categories. Columns are read by name.
pub(crate) trait ProductRow {
    /// A value whose type is the same in both databases.
    fn value<T>(&self, column: &str) -> Result<T, CatalogError>
    where
        T: FromSql + Type<Postgres> + for<'r> Decode<'r, Postgres>;
    /// The bytes of a text; `None` for NULL.
    fn bytes(&self, column: &str) -> Result<Option<&[u8]>, CatalogError>;
    fn id(&self) -> Result<Uuid, CatalogError>;
    fn optional_time(&self, column: &str) -> Result<Option<Timestamp>, CatalogError>;

    fn time(&self, column: &str) -> Result<Timestamp, CatalogError> {
        let time = self.optional_time(column)?;
        time.ok_or_else(|| corrupt(&format_args!("`{column}` is NULL")))
    }
}

/// Reads a product from a row of either database. A value that cannot be read gets a placeholder and an entry in
/// [`Product::unreadable`].
pub(crate) fn read_product(row: &impl ProductRow) -> Result<Product, CatalogError> {
    let status: String = row.value("status")?;
    let unreadable = Vec::new();
    let mut fields = Fields { row, unreadable };
    let attributes = fields.attributes("attributes")?;
    let regular_price = row.value("regular_price")?;
    let sale = read_sale(row)?;
    let price = Price::new(
        row.value("price_amount")?,
        regular_price,
        row.value("currency")?,
    );
    Ok(Product {
        id: row.id()?,
        sku: fields.text("sku")?.unwrap_or_default(),
        name: fields.text("name")?.unwrap_or_default(),
        description: fields.text("description")?.unwrap_or_default(),
        description_html: fields.text("description_html")?,
        seo_title: fields.text("seo_title")?,
        seo_description: fields.text("seo_description")?,
        category: fields.text("category")?.unwrap_or_default(),
        regular_price,
        sale,
        current_sale: sale.filter(|_| price.compare_at.is_some()),
        price,
        cost: row.value("cost")?,
        attributes: attributes.unwrap_or_else(AttributesJson::empty),
        status: status.parse().map_err(|()| corrupt(&status))?,
        track_stock: row.value("track_stock")?,
        barcode: fields.text("barcode")?,
        weight_grams: row.value("weight_grams")?,
        slug: fields.text("slug")?,
        options: fields.list("options")?,
        position: row.value("position")?,
        collections: fields.list("collections")?,
        private_attributes: PrivateAttributes(fields.attributes("private_attributes")?),
        components: fields.list("components")?,
        images: fields.images()?,
        popularity: row.value("popularity")?,
        version: row.value("version")?,
        edited_version: row.value("edited_version")?,
        created_at: row.time("created_at")?,
        updated_at: row.time("updated_at")?,
        unreadable: fields.unreadable,
    })
}

fn read_sale(row: &impl ProductRow) -> Result<Option<Sale>, CatalogError> {
    let Some(price) = row.value("sale_price")? else {
        return Ok(None);
    };
    Ok(Some(Sale {
        price,
        starts_at: row.optional_time("sale_starts_at")?,
        ends_at: row.optional_time("sale_ends_at")?,
    }))
}

/// Reads a category from a row of either database. Bytes that are not UTF-8 are replaced, because products and the search need the whole
/// tree.
pub(crate) fn read_category(row: &impl ProductRow) -> Result<Category, CatalogError> {
    let unreadable = Vec::new();
    let mut fields = Fields { row, unreadable };
    let category = Category {
        name: fields.text("name")?.unwrap_or_default(),
        label: fields.text("label")?.unwrap_or_default(),
        slug: fields.text("slug")?.unwrap_or_default(),
        parent: fields.text("parent")?,
        position: row.value("position")?,
        description: fields.text("description")?.unwrap_or_default(),
        featured: fields.list("featured")?,
        created_at: row.time("created_at")?,
    };
    for field in fields.unreadable {
        tracing::warn!(
            category = category.name,
            field,
            "a category has text that is not UTF-8; replace it"
        );
    }
    Ok(category)
}

/// Reader for the columns whose constraints allow more than the catalog can read. Each method returns `None` or an empty list for NULL.
struct Fields<'a, R> {
    row: &'a R,
    unreadable: Vec<String>,
}

impl<R: ProductRow> Fields<'_, R> {
    /// Reads a text. SQLite accepts any bytes, and those that are not UTF-8 are replaced.
    fn text(&mut self, column: &str) -> Result<Option<String>, CatalogError> {
        let text = self.row.bytes(column)?.map(String::from_utf8_lossy);
        if matches!(text, Some(Cow::Owned(_))) {
            self.unreadable.push(column.to_owned());
        }
        Ok(text.map(Cow::into_owned))
    }

    fn json<T>(
        &mut self,
        column: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, CatalogError> {
        let Some(bytes) = self.row.bytes(column)? else {
            return Ok(None);
        };
        let parsed = str::from_utf8(bytes).ok().and_then(parse);
        if parsed.is_none() {
            self.unreadable.push(column.to_owned());
        }
        Ok(parsed)
    }

    fn attributes(&mut self, column: &str) -> Result<Option<AttributesJson>, CatalogError> {
        self.json(column, |text| AttributesJson::stored(text.to_owned()))
    }

    fn list<T: DeserializeOwned>(&mut self, column: &str) -> Result<Vec<T>, CatalogError> {
        let items = self.json(column, |text| serde_json::from_str(text).ok())?;
        Ok(items.unwrap_or_default())
    }

    /// Reads the images. An unreadable one keeps its id, so that it can be deleted.
    fn images(&mut self) -> Result<Vec<Image>, CatalogError> {
        #[derive(Deserialize)]
        struct Placed {
            id: Uuid,
            position: i64,
        }
        let Some(bytes) = self.row.bytes("images")? else {
            return Ok(Vec::new());
        };
        if let Ok(images) = serde_json::from_slice(bytes) {
            return Ok(images);
        }
        let text = String::from_utf8_lossy(bytes);
        // The database has written the array, the ids and the positions.
        let all: Vec<&RawValue> = serde_json::from_str(&text).map_err(|error| corrupt(&error))?;
        let mut images = Vec::new();
        for image in all.into_iter().map(RawValue::get) {
            let Placed { id, position } =
                serde_json::from_str(image).map_err(|error| corrupt(&error))?;
            images.push(serde_json::from_str(image).unwrap_or_else(|_| {
                self.unreadable.push(format!("images/{id}"));
                Image::placeholder(id, position)
            }));
        }
        Ok(images)
    }
}

fn json(value: &(impl Serialize + ?Sized)) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

/// Hashes the options, because their values can be too long for an index. Their order does not count, and `42` equals `"42"`.
pub(crate) fn options_key(product: &ProductInput) -> Option<String> {
    let options = product
        .attributes
        .iter()
        .filter(|(name, _)| product.options.iter().any(|option| option == name));
    let values = options.flat_map(|(name, value)| {
        value
            .scalars()
            .iter()
            .map(move |value| (name, value.to_string()))
    });
    let values: Vec<_> = values.collect();
    (!values.is_empty()).then(|| blake3::hash(json(&values).as_bytes()).to_hex()[..32].to_owned())
}

impl Column {
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Text(name, _)
            | Self::Json(name, _)
            | Self::Integer(name, _)
            | Self::Boolean(name, _)
            | Self::Time(name, _) => name,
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
    pub(crate) fn new(id: Uuid, product: NewProduct) -> Self {
        let list = |names: &[String]| (!names.is_empty()).then(|| json(names));
        Self {
            id,
            version: 1,
            attributes: json(&product.attributes),
            name_key: sort_key(&product.name),
            joins_group: product.slug.is_some(),
            options_key: options_key(&product),
            options: list(&product.options),
            collections: list(&product.collections),
            private_attributes: product.private_attributes.as_ref().map(json),
            components: (!product.components.is_empty()).then(|| json(&product.components)),
            product,
        }
    }

    /// Prepares the next version of `current`.
    pub(crate) fn next(current: &Product, product: NewProduct) -> Self {
        Self {
            version: current.version + 1,
            joins_group: product.slug.is_some() && product.slug != current.slug,
            ..Self::new(current.id, product)
        }
    }
}
