//! The images that imports have listed for each product. No write here gives a product a new
//! revision.

use std::collections::HashMap;

use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, StoreError, Tx};

use super::{execute, read_json};
use crate::model::ImageList;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError};

pub(super) static LISTS: Statement = statement(
    "image_lists",
    "SELECT product_id, CAST(list AS text) AS list, CAST(downloaded AS text) AS downloaded
    FROM stanchion_catalog.image_lists
    WHERE product_id {in ids $1}",
);
pub(super) static IMAGES: Statement = statement(
    "image_list_images",
    "SELECT product_id, id, is_listed FROM stanchion_catalog.images
    WHERE product_id {in ids $1}",
);
// The order prevents deadlocks between imports. SQLite needs a `WHERE` to parse `ON CONFLICT`.
const PUT_LISTS: &str = "INSERT INTO stanchion_catalog.image_lists (product_id, list)
    SELECT product, listed FROM json_to_recordset($1::json) AS given (product uuid, listed json) ORDER BY product --? postgres
    SELECT unhex(value ->> 'product', '-'), value -> 'listed' FROM json_each($1) WHERE true --? !postgres
    ON CONFLICT (product_id) DO UPDATE SET list = excluded.list";
pub(super) const PUT_APPLIED: &str = "UPDATE stanchion_catalog.image_lists
    SET downloaded = $2::text::json
    WHERE product_id = $1";

impl Catalog {
    /// Reads the lists of those products that have one, in any order.
    pub async fn image_lists(
        &self,
        tx: Option<&mut Tx>,
        products: &[Uuid],
    ) -> Result<Vec<ImageList>, CatalogError> {
        let products = json(products);
        let lists = LISTS.query().bind(products.clone());
        let images = IMAGES.query().bind(products);
        // The images are read last, so that one that a job has just added does not seem deleted.
        let (lists, images) = if let Some(tx) = tx {
            let lists = lists.run_in(tx, read_list).await?;
            (lists, images.run_in(tx, read_image).await?)
        } else {
            let lists = lists.read(&self.store, read_list).await?;
            (lists, images.read(&self.store, read_image).await?)
        };
        let lists = lists.into_iter().map(|list| (list.product, list));
        let mut lists: HashMap<Uuid, ImageList> = lists.collect();
        for (product, image, is_listed) in images {
            if let Some(list) = lists.get_mut(&product) {
                list.images.insert(image, is_listed);
            }
        }
        Ok(lists.into_values().collect())
    }

    /// Stores [`ImageList::listed`] of different products.
    pub async fn put_image_lists(
        &self,
        tx: &mut Tx,
        lists: &[ImageList],
    ) -> Result<(), CatalogError> {
        let rows: Vec<_> = lists
            .iter()
            .map(|list| serde_json::json!({"product": list.product, "listed": list.listed}))
            .collect();
        let query = Query::new("image_lists_put", PUT_LISTS).bind(json(&rows));
        execute(tx, query).await
    }

    /// Stores [`ImageList::applied`] of a product that has a list. The caller has locked the
    /// product.
    pub async fn put_applied(&self, tx: &mut Tx, list: &ImageList) -> Result<(), CatalogError> {
        let query = Query::new("image_list_applied", PUT_APPLIED)
            .bind(list.product)
            .bind(json(&list.applied));
        execute(tx, query).await
    }
}

/// Reads a row. A damaged list counts as empty, so that the next import repairs it.
fn read_list(row: &Row<'_>) -> Result<ImageList, StoreError> {
    let mut list = ImageList::empty(row.get("product_id")?);
    let listed = read_json(row, "list");
    let applied = read_json(row, "downloaded");
    if listed.is_none() || applied.is_none() {
        tracing::warn!(product = %list.product, "the image list of a product is unreadable");
    }
    // Downloads without their list would all seem outdated, and be removed.
    if let Some(listed) = listed {
        list.listed = listed;
        list.applied = applied.unwrap_or_default();
    }
    Ok(list)
}

fn read_image(row: &Row<'_>) -> Result<(Uuid, Uuid, bool), StoreError> {
    Ok((
        row.get("product_id")?,
        row.get("id")?,
        row.get("is_listed")?,
    ))
}
