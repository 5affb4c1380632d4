//! Reads that are the same in both databases.

use stanchion_kernel::Uuid;
use stanchion_store::Store;
use stanchion_store::query::{Query, Row};

use crate::CatalogError;
use crate::model::CategoryLink;

const SLUG_TARGETS: &str = include_str!("portable/slug_targets.sql");
const SLUGS_OF_PRODUCTS: &str = include_str!("portable/slugs_of_products.sql");
const CATEGORY_PATH: &str = include_str!("portable/category_path.sql");

pub(super) async fn slug_targets(
    store: &Store,
    slugs: &[String],
    any_status: bool,
) -> Result<Vec<(String, String)>, CatalogError> {
    let query = Query::new("product_slug_targets", SLUG_TARGETS)
        .bind(super::to_json(slugs)?)
        .bind(any_status);
    let pair = |row: &Row<'_>| Ok(Option::zip(row.get("slug")?, row.get("target")?));
    Ok(query
        .read(store, pair)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

pub(super) async fn slugs_of_products(
    store: &Store,
    ids: &[Uuid],
) -> Result<Vec<(Uuid, String)>, CatalogError> {
    let query = Query::new("product_slugs", SLUGS_OF_PRODUCTS).bind(super::to_json(ids)?);
    let pair = |row: &Row<'_>| {
        Ok(Option::zip(
            row.lossy_text("id")?.parse().ok(),
            row.get("slug")?,
        ))
    };
    Ok(query
        .read(store, pair)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

pub(super) async fn category_path(
    store: &Store,
    name_or_slug: &str,
) -> Result<Vec<CategoryLink>, CatalogError> {
    // PostgreSQL rejects this character, so no category has it.
    if name_or_slug.contains('\0') {
        return Ok(Vec::new());
    }
    let link = |row: &Row<'_>| {
        Ok(CategoryLink {
            name: row.lossy_text("name")?,
            label: row.lossy_text("label")?,
            slug: row.lossy_text("slug")?,
        })
    };
    let query = Query::new("category_path", CATEGORY_PATH).bind(name_or_slug.to_owned());
    Ok(query.read(store, link).await?)
}
