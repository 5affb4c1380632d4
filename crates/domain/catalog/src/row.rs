//! Products and variants as database rows.
//!
//! Statements have placeholders for the lists of columns. So a new field needs a migration, an
//! entry in its list and a line in its `read_` function, but no change of a statement.

use std::borrow::Cow;
use std::collections::HashSet;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Dialect, StoreError};

use crate::model::{
    Category, CategoryLink, FoundVariant, Image, MarketEntries, Price, Private, Product,
    ProductFields, ProductLink, Revision, Sale, Status, Translations, Variant, VariantFields,
};
use crate::pages::Breadcrumb;
use crate::sql::json;

/// A column that stores a field of `T`: its name, and its value.
pub(crate) enum Column<T> {
    Text(&'static str, fn(&T) -> Option<&str>),
    Json(&'static str, fn(&T) -> Option<String>),
    Integer(&'static str, fn(&T) -> Option<i64>),
    Boolean(&'static str, fn(&T) -> bool),
    /// Its name must end in `_at`.
    Time(&'static str, fn(&T) -> Option<Timestamp>),
}

type OfProduct = Column<ProductFields>;
type OfVariant = Column<VariantFields>;

/// The columns for the fields of a product. The slug is not among them, because the write may have
/// to choose it.
pub(crate) const PRODUCT_COLUMNS: &[OfProduct] = &[
    OfProduct::Text("name", |new| Some(&new.name)),
    OfProduct::Text("description", |new| Some(&new.description)),
    OfProduct::Text("description_html", |new| new.description_html.as_deref()),
    OfProduct::Text("seo_title", |new| new.seo_title.as_deref()),
    OfProduct::Text("seo_description", |new| new.seo_description.as_deref()),
    OfProduct::Text("status", |new| Some(new.status.as_str())),
    OfProduct::Json("categories", |new| unless_empty(&new.categories)),
    OfProduct::Json("options", |new| unless_empty(&new.options)),
    OfProduct::Json("attributes", |new| unless_empty(&new.attributes)),
    OfProduct::Json("private_attributes", |new| {
        unless_empty(&new.private_attributes)
    }),
    OfProduct::Json("translations", |new| unless_empty(&new.translations)),
    OfProduct::Json("origin", |new| unless_empty(&new.origin)),
];

/// The columns for the fields of a variant.
pub(crate) const VARIANT_COLUMNS: &[OfVariant] = &[
    OfVariant::Text("sku", |new| Some(&new.sku)),
    OfVariant::Json("options", |new| unless_empty(&new.options)),
    OfVariant::Integer("position", |new| new.position),
    OfVariant::Boolean("enabled", |new| new.enabled),
    OfVariant::Text("description", |new| Some(&new.description)),
    OfVariant::Integer("regular_price", |new| Some(new.regular_price)),
    OfVariant::Integer("sale_price", |new| Some(new.sale?.price)),
    OfVariant::Time("sale_starts_at", |new| new.sale?.starts_at),
    OfVariant::Time("sale_ends_at", |new| new.sale?.ends_at),
    OfVariant::Json("markets", |new| unless_empty(&new.markets)),
    OfVariant::Integer("cost", |new| *new.cost),
    OfVariant::Text("barcode", |new| new.barcode.as_deref()),
    OfVariant::Integer("weight_grams", |new| new.weight_grams),
    OfVariant::Boolean("track_stock", |new| new.track_stock),
    OfVariant::Json("components", |new| unless_empty(&new.components)),
    OfVariant::Json("image_ids", |new| unless_empty(&new.image_ids)),
    OfVariant::Json("attributes", |new| unless_empty(&new.attributes)),
    OfVariant::Json("private_attributes", |new| {
        unless_empty(&new.private_attributes)
    }),
    OfVariant::Json("origin", |new| unless_empty(&new.origin)),
];

/// Further columns that reads need.
const PRODUCT_STATE: [&str; 7] = [
    "slug",
    "popularity",
    "version",
    "updated_at",
    "edited_version",
    "edited_at",
    "created_at",
];
const VARIANT_STATE: &str = "v.id, v.product_id, v.currency, v.price_amount, v.price_changes_at, v.repriced_at, v.version, v.updated_at";
/// Start of the names of a product's columns in a result, which can also have those of a variant.
const PRODUCT_PREFIX: &str = "product_";
/// Number of parameters that a write has in front of those for the columns.
const PRODUCT_PARAMETERS: usize = 7;
const VARIANT_PARAMETERS: usize = 6;

const IMAGE_FIELDS: &str = "'state', i.state, 'position', i.position, 'alt', i.alt, 'media_type', i.media_type, 'width', i.width, \
    'height', i.height";

/// Reads a product without its variants. A value that cannot be read gets a placeholder and an
/// entry in [`Product::unreadable`].
pub(crate) fn read_product(row: &Row<'_>, id: Uuid) -> Result<Product, StoreError> {
    let mut reader = Reader::new(row);
    Ok(Product {
        id,
        fields: ProductFields {
            name: reader.text("product_name")?,
            slug: reader.text("product_slug")?,
            description: reader.text("product_description")?,
            description_html: reader.optional_text("product_description_html")?,
            seo_title: reader.optional_text("product_seo_title")?,
            seo_description: reader.optional_text("product_seo_description")?,
            status: read_status(row, "product_status")?,
            categories: reader.json("product_categories")?,
            options: reader.json("product_options")?,
            attributes: reader.json("product_attributes")?,
            private_attributes: reader.json("product_private_attributes")?,
            translations: reader.json("product_translations")?,
            origin: reader.json("product_origin")?,
        },
        variants: Vec::new(),
        images: reader.images()?,
        popularity: row.get("product_popularity")?,
        unreadable: reader.unreadable,
        revision: Revision {
            version: row.get("product_version")?,
            updated_at: row.time("product_updated_at")?,
        },
        edited: Revision {
            version: row.get("product_edited_version")?,
            updated_at: row.time("product_edited_at")?,
        },
        created_at: row.time("product_created_at")?,
    })
}

fn read_variant(reader: &mut Reader<'_>) -> Result<Variant, StoreError> {
    let row = reader.row;
    let fields = VariantFields {
        sku: reader.text("sku")?,
        options: reader.json("options")?,
        position: row.get("position")?,
        enabled: row.get("enabled")?,
        description: reader.text("description")?,
        regular_price: row.get("regular_price")?,
        sale: read_sale(row)?,
        markets: reader.markets()?,
        cost: Private(row.get("cost")?),
        barcode: reader.optional_text("barcode")?,
        weight_grams: row.get("weight_grams")?,
        track_stock: row.get("track_stock")?,
        components: reader.json("components")?,
        image_ids: reader.json("image_ids")?,
        attributes: reader.json("attributes")?,
        private_attributes: reader.json("private_attributes")?,
        origin: reader.json("origin")?,
    };
    let amount = row.get("price_amount")?;
    let edited = read_revision(row)?;
    let repriced_at = row.optional_time("repriced_at")?;
    Ok(Variant {
        id: row.get("id")?,
        product_id: row.get("product_id")?,
        price: Price::new(amount, fields.regular_price, row.get("currency")?),
        priced_at: edited.updated_at.max(repriced_at.unwrap_or_default()),
        price_changes_at: row.optional_time("price_changes_at")?,
        fields,
        edited,
    })
}

/// Reads a variant, and adds it to its product.
pub(crate) fn add_variant(product: &mut Product, row: &Row<'_>) -> Result<(), StoreError> {
    let mut reader = Reader::new(row);
    let variant = read_variant(&mut reader)?;
    let path = |field: &String| format!("variants/{}/{field}", variant.id);
    let unreadable = reader.unreadable.iter().map(path);
    product.unreadable.extend(unreadable);
    product.variants.push(variant);
    Ok(())
}

/// Orders the variants of a product that has all of them, and drops the ids of deleted images.
pub(crate) fn finish(product: &mut Product) {
    let images: HashSet<Uuid> = product.images.iter().map(|image| image.id).collect();
    let variants = &mut product.variants;
    variants.sort_by_key(|variant| (variant.fields.position, variant.id));
    for variant in variants {
        variant.fields.image_ids.retain(|id| images.contains(id));
    }
}

/// Reads a row of `variants/find.sql`. An unreadable image is left out, because a variant can be
/// sold without it.
pub(crate) fn read_found_variant(row: &Row<'_>) -> Result<FoundVariant, StoreError> {
    let mut reader = Reader::new(row);
    let mut variant = read_variant(&mut reader)?;
    let images: Vec<Uuid> = reader.json("product_image_ids")?;
    variant.fields.image_ids.retain(|id| images.contains(id));
    let product = ProductLink {
        id: variant.product_id,
        slug: reader.text("product_slug")?,
        name: reader.text("product_name")?,
        status: read_status(row, "product_status")?,
    };
    let image = bytes(row, "image")?.and_then(|image| serde_json::from_slice(image).ok());
    Ok(FoundVariant {
        variant,
        product,
        revision: Revision {
            version: row.get("product_version")?,
            updated_at: row.time("product_updated_at")?,
        },
        image: image.map(Image::with_url),
        is_unreadable: !reader.unreadable.is_empty(),
    })
}

/// Reads a row of `categories/path.sql`.
pub(crate) fn read_breadcrumb(row: &Row<'_>) -> Result<Breadcrumb, StoreError> {
    let mut reader = Reader::new(row);
    Ok(Breadcrumb {
        link: CategoryLink {
            key: reader.text("key")?,
            name: reader.text("name")?,
            slug: reader.text("slug")?,
        },
        names: read_translations(row)?
            .into_iter()
            .filter_map(|(tag, translation)| Some((tag, translation.texts.name?)))
            .collect(),
    })
}

/// Reads a category. Bytes that are not UTF-8 are replaced, because products and the search need
/// the whole tree.
pub(crate) fn read_category(row: &Row<'_>) -> Result<Category, StoreError> {
    let mut reader = Reader::new(row);
    let category = Category {
        key: reader.text("key")?,
        name: reader.text("name")?,
        slug: reader.text("slug")?,
        parent: reader.optional_text("parent")?,
        position: row.get("position")?,
        description: reader.text("description")?,
        seo_title: reader.optional_text("seo_title")?,
        seo_description: reader.optional_text("seo_description")?,
        in_menu: row.get("in_menu")?,
        featured: reader.json("featured")?,
        rule: reader.json("rule")?,
        created_at: row.time("created_at")?,
        old_slugs: reader.json("old_slugs")?,
        translations: reader.json("translations")?,
    };
    for field in reader.unreadable {
        tracing::warn!(
            category = category.key,
            field,
            "a category has text that is not UTF-8, or damaged JSON; replace it"
        );
    }
    Ok(category)
}

/// Reads the column `translations` alone. Damaged ones count as missing.
pub(crate) fn read_translations(row: &Row<'_>) -> Result<Translations, StoreError> {
    Reader::new(row).json("translations")
}

pub(crate) fn read_sale(row: &Row<'_>) -> Result<Option<Sale>, StoreError> {
    let Some(price) = row.get("sale_price")? else {
        return Ok(None);
    };
    Ok(Some(Sale {
        price,
        starts_at: row.optional_time("sale_starts_at")?,
        ends_at: row.optional_time("sale_ends_at")?,
    }))
}

pub(crate) fn read_revision(row: &Row<'_>) -> Result<Revision, StoreError> {
    Ok(Revision {
        version: row.get("version")?,
        updated_at: row.time("updated_at")?,
    })
}

pub(crate) fn read_status(row: &Row<'_>, column: &str) -> Result<Status, StoreError> {
    let status: String = row.get(column)?;
    status.parse().map_err(|()| StoreError::Corrupt(status))
}

pub(crate) fn read_id(row: &Row<'_>) -> Result<Uuid, StoreError> {
    row.get("id")
}

/// Returns the bytes of a text; `None` for NULL.
fn bytes<'a>(row: &Row<'a>, column: &str) -> Result<Option<&'a [u8]>, StoreError> {
    Ok(match *row {
        Row::Sqlite(row) => {
            let bytes = row.get_ref(column)?.as_bytes_or_null();
            bytes.map_err(rusqlite::Error::from)?
        }
        Row::Postgres(row) => row.try_get::<Option<&str>, _>(column)?.map(str::as_bytes),
    })
}

/// Reader for the columns whose constraints allow more than the catalog can read.
struct Reader<'a> {
    row: &'a Row<'a>,
    unreadable: Vec<String>,
}

impl<'a> Reader<'a> {
    fn new(row: &'a Row<'a>) -> Self {
        let unreadable = Vec::new();
        Self { row, unreadable }
    }

    fn text(&mut self, column: &str) -> Result<String, StoreError> {
        Ok(self.optional_text(column)?.unwrap_or_default())
    }

    /// Reads a text. SQLite accepts any bytes, and those that are not UTF-8 are replaced.
    fn optional_text(&mut self, column: &str) -> Result<Option<String>, StoreError> {
        let text = bytes(self.row, column)?.map(String::from_utf8_lossy);
        if matches!(text, Some(Cow::Owned(_))) {
            self.reject(column);
        }
        Ok(text.map(Cow::into_owned))
    }

    /// Reads a list or a map, which is empty for NULL.
    fn json<T: DeserializeOwned + Default>(&mut self, column: &str) -> Result<T, StoreError> {
        let Some(bytes) = bytes(self.row, column)? else {
            return Ok(T::default());
        };
        Ok(serde_json::from_slice(bytes).unwrap_or_else(|_| {
            self.reject(column);
            T::default()
        }))
    }

    /// Reads a variant's entries. No constraint keeps a negative price out of JSON, so such a price
    /// counts as unreadable.
    fn markets(&mut self) -> Result<MarketEntries, StoreError> {
        let mut entries: MarketEntries = self.json("markets")?;
        if entries
            .values()
            .any(|entry| !entry.invalid_fields().is_empty())
        {
            self.reject("markets");
            entries.clear();
        }
        Ok(entries)
    }

    /// Reads the images. An unreadable one keeps its id, so that it can be deleted.
    fn images(&mut self) -> Result<Vec<Image>, StoreError> {
        #[derive(Deserialize)]
        struct Placed {
            id: Uuid,
            position: i64,
        }
        let Some(bytes) = bytes(self.row, "product_images")? else {
            return Ok(Vec::new());
        };
        if let Ok(images) = serde_json::from_slice::<Vec<Image>>(bytes) {
            return Ok(images.into_iter().map(Image::with_url).collect());
        }
        let text = String::from_utf8_lossy(bytes);
        // The database has written the array, the ids and the positions.
        let corrupt = |error: serde_json::Error| StoreError::Corrupt(error.to_string());
        let all: Vec<&RawValue> = serde_json::from_str(&text).map_err(corrupt)?;
        let mut images = Vec::new();
        for image in all.into_iter().map(RawValue::get) {
            let Placed { id, position } = serde_json::from_str(image).map_err(corrupt)?;
            let parsed = serde_json::from_str(image).map(Image::with_url);
            images.push(parsed.unwrap_or_else(|_| {
                self.unreadable.push(format!("images/{id}"));
                Image::placeholder(id, position)
            }));
        }
        Ok(images)
    }

    fn reject(&mut self, column: &str) {
        let field = column.strip_prefix(PRODUCT_PREFIX).unwrap_or(column);
        self.unreadable.push(field.to_owned());
    }
}

/// Returns a list or a map as JSON; `None` if it is empty.
fn unless_empty<T: Serialize + Default + PartialEq>(value: &T) -> Option<String> {
    (*value != T::default()).then(|| json(value))
}

/// Returns each placeholder with its text.
///
/// Reads select `{product}` from the table `p`, `{variant}` from `v`, and `{image}` from `i`.
/// Writes have `{product.columns}` and the other lists of [`for_writes`].
pub(crate) fn placeholders(dialect: Dialect) -> Vec<(&'static str, String)> {
    let (image, images) = match dialect {
        Dialect::Postgres => (
            format!("json_build_object('id', i.id, {IMAGE_FIELDS}, 'renditions', i.renditions)"),
            "json_agg({image} ORDER BY i.position, i.id)::text",
        ),
        Dialect::Sqlite => (
            format!(
                "json_object('id', lower(hex(i.id)), {IMAGE_FIELDS}, 'renditions', json(i.renditions))"
            ),
            "json_group_array({image} ORDER BY i.position, i.id)",
        ),
    };
    // A restored product can have orphans that have not been swept yet.
    let images = format!(
        "(SELECT {images} FROM stanchion_catalog.images AS i WHERE i.product_id = p.id AND i.state <> 'orphaned')"
    );
    let state = PRODUCT_STATE.map(|name| (name, format!("p.{name}")));
    let fields = PRODUCT_COLUMNS.iter();
    let fields = fields.map(|column| (column.name(), column.selected("p")));
    let product = fields.chain(state).chain([("images", images)]);
    let product = list(product, |(name, value)| match dialect {
        // Each variant has a row there, and only the first one needs the product.
        Dialect::Postgres => {
            format!("CASE WHEN v.nth = 1 THEN {value} END AS {PRODUCT_PREFIX}{name}")
        }
        Dialect::Sqlite => format!("{value} AS {PRODUCT_PREFIX}{name}"),
    });
    let variant = list(VARIANT_COLUMNS, |column| {
        format!("{} AS {}", column.selected("v"), column.name())
    });
    // Whether the image `i` shows a variant. Ids are matched as text, so that an unreadable list
    // fails nothing.
    let shows = |variant: &str| match dialect {
        Dialect::Postgres => format!("strpos({variant}.image_ids::text, i.id::text) > 0"),
        Dialect::Sqlite => {
            format!("instr(replace({variant}.image_ids, '-', ''), lower(hex(i.id))) > 0")
        }
    };
    let mut all = vec![
        ("{variant_image}", include_str!("variants/image.sql").into()),
        ("{shows v}", shows("v")),
        ("{shows o}", shows("o")),
        ("{product}", product),
        ("{variant}", format!("{VARIANT_STATE}, {variant}")),
        ("{image}", image),
    ];
    let names = [
        "{product.columns}",
        "{product.parameters}",
        "{product.new}",
        "{product.excluded}",
    ];
    all.extend(
        names
            .into_iter()
            .zip(for_writes(PRODUCT_COLUMNS, PRODUCT_PARAMETERS, dialect)),
    );
    let earlier_parameters = match dialect {
        // That statement also revises the products.
        Dialect::Postgres => VARIANT_PARAMETERS + 2,
        Dialect::Sqlite => VARIANT_PARAMETERS,
    };
    let names = [
        "{variant.columns}",
        "{variant.parameters}",
        "{variant.new}",
        "{variant.excluded}",
    ];
    all.extend(
        names
            .into_iter()
            .zip(for_writes(VARIANT_COLUMNS, earlier_parameters, dialect)),
    );
    all
}

/// Lists the names of the columns, their parameters (arrays on PostgreSQL), and their values in the
/// tables `new` and `excluded`.
fn for_writes<T>(
    columns: &[Column<T>],
    earlier_parameters: usize,
    dialect: Dialect,
) -> [String; 4] {
    let numbered = columns.iter().zip(earlier_parameters + 1..);
    let parameters = list(numbered, |(column, number)| match (dialect, column) {
        (Dialect::Sqlite, _) => format!("${number}"),
        (_, Column::Text(..) | Column::Json(..)) => format!("${number}::text[]"),
        (_, Column::Integer(..)) => format!("${number}::bigint[]"),
        (_, Column::Boolean(..)) => format!("${number}::boolean[]"),
        (_, Column::Time(..)) => format!("${number}::timestamptz[]"),
    });
    let new = list(columns, |column| match column {
        Column::Json(name, _) => format!("new.{name}::json"),
        other => format!("new.{}", other.name()),
    });
    [
        list(columns, |column| column.name().to_owned()),
        parameters,
        new,
        list(columns, |column| format!("excluded.{}", column.name())),
    ]
}

fn list<T>(items: impl IntoIterator<Item = T>, format: impl Fn(T) -> String) -> String {
    let texts: Vec<String> = items.into_iter().map(format).collect();
    texts.join(", ")
}

impl<T> Column<T> {
    const fn name(&self) -> &'static str {
        match self {
            Self::Text(name, _)
            | Self::Json(name, _)
            | Self::Integer(name, _)
            | Self::Boolean(name, _)
            | Self::Time(name, _) => name,
        }
    }

    fn selected(&self, table: &str) -> String {
        match self {
            Self::Json(name, _) => format!("CAST({table}.{name} AS text)"),
            other => format!("{table}.{}", other.name()),
        }
    }
}
