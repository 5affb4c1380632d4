//! The records of images. Their files are in the object store.
//!
//! To change images, lock those of a product with [`Catalog::lock_images`], change them in memory,
//! and pass them to [`Catalog::save_images`]. However much has changed, the product gets one new
//! revision and one entry in the change feed.

mod lists;
mod locked;

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde_json::Value;
use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, StoreError, Tx, feed};

pub use self::locked::LockedImages;
use crate::history::ChangeKind;
use crate::history::diff::Diff;
use crate::model::{ImageState, Original, Product, StoredImage};
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError};

/// Builds a statement that reads the columns of a [`StoredImage`].
macro_rules! select_images {
    ($condition:literal) => {
        concat!(
            "SELECT id, state, position, alt, content_hash, media_type, bytes, width, height, source, is_listed, inbox,
                CAST(renditions AS text) AS renditions
            FROM stanchion_catalog.images WHERE ",
            $condition
        )
    };
}

const OF_PRODUCT: &str = select_images!("product_id = $1 ORDER BY position, id");
const OF_SOURCE: &str = select_images!("source = $1 AND state = 'ready'
        AND (SELECT p.listing FROM stanchion_catalog.products AS p WHERE p.id = product_id) <> 'deleted' LIMIT 1");
const PRODUCT_OF: &str = "SELECT product_id FROM stanchion_catalog.images WHERE id = $1";
// SQLite uses a partial index only if the statement repeats its condition.
const PENDING: &str = "SELECT id FROM stanchion_catalog.images WHERE state = 'pending' AND id > $1
    AND state IN ('pending', 'orphaned')
    ORDER BY id LIMIT $2";
const ORPHANED: &str =
    "SELECT id FROM stanchion_catalog.images WHERE state = 'orphaned' AND id > $1
    AND state IN ('pending', 'orphaned')
    ORDER BY id LIMIT $2";
const INSERT: &str = "INSERT INTO stanchion_catalog.images (
        id, position, alt, source, is_listed, inbox, state, product_id, content_hash, media_type, bytes, width, height, created_at,
        renditions)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, now(),
        $14::jsonb)";
const UPDATE: &str = "UPDATE stanchion_catalog.images SET position = $2, alt = $3, source = $4, is_listed = $5, inbox = $6 WHERE id = $1";
const SETTLE: &str = "UPDATE stanchion_catalog.images SET state = $2,
        renditions = $3::jsonb
    WHERE id = $1";
const REMOVE: &str = "DELETE FROM stanchion_catalog.images WHERE id = $1";
const FORGET: &str = "DELETE FROM stanchion_catalog.images WHERE id = $1 AND state = 'orphaned'";
static LINK: Statement = statement("image_link", "UPDATE stanchion_catalog.variants SET
        (version, updated_at) = (SELECT version, updated_at FROM stanchion_catalog.products WHERE id = $1),
        image_ids = $3::text::json
    WHERE id {in ids $2}");

impl Catalog {
    /// Reads the product of an image, even if it is unreadable; `None` if the image is missing or
    /// the product is deleted.
    pub async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let query = Query::new("image_product", PRODUCT_OF).bind(id);
        match query.read(&self.store, product_id).await?.pop() {
            Some(product) => self.stored_product(product).await,
            None => Ok(None),
        }
    }

    /// Reads the images of a product in their order, without locking them.
    pub async fn stored_images(&self, product: Uuid) -> Result<Vec<StoredImage>, CatalogError> {
        let query = Query::new("images_of_product", OF_PRODUCT).bind(product);
        Ok(query.read(&self.store, read_image).await?)
    }

    /// Finds a ready image with this [`Original::source`], of any product that is not deleted.
    pub async fn image_of_source(&self, source: &str) -> Result<Option<StoredImage>, CatalogError> {
        let query = Query::new("image_of_source", OF_SOURCE).bind(source.to_owned());
        let found = query.read(&self.store, read_image).await?.pop();
        // An unreadable image counts as failed.
        Ok(found.filter(|image| image.state == ImageState::Ready))
    }

    /// Lists up to `limit` pending images by id, after the id `after`.
    pub async fn pending_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        self.image_page(Query::new("image_pending", PENDING), after, limit)
            .await
    }

    /// Lists up to `limit` images whose product was deleted, by id, after the id `after`. Their
    /// records remain until [`Catalog::forget_image`], so that their files can be released.
    pub async fn orphaned_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        self.image_page(Query::new("image_orphaned", ORPHANED), after, limit)
            .await
    }

    async fn image_page(
        &self,
        query: Query,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        let query = query.bind(after.unwrap_or_default()).bind(i64::from(limit));
        Ok(query.read(&self.store, |row| row.get("id")).await?)
    }

    /// Deletes the record of an image whose product was deleted. A missing record is not an error.
    pub async fn forget_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), CatalogError> {
        execute(tx, Query::new("image_forget", FORGET).bind(id)).await
    }

    /// Locks a product until the transaction ends, and reads its images.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if there is no such product.
    pub async fn lock_images(
        &self,
        tx: &mut Tx,
        product: Uuid,
    ) -> Result<LockedImages, CatalogError> {
        let product = self.lock_product(tx, product).await?;
        let query = Query::new("images_of_product", OF_PRODUCT).bind(product.id);
        let images = query.run_in(tx, read_image).await?;
        Ok(LockedImages::new(product, images))
    }

    /// Like [`Catalog::lock_images`], for the product of an image.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the image is missing or its product is deleted.
    pub async fn lock_images_with(
        &self,
        tx: &mut Tx,
        image: Uuid,
    ) -> Result<LockedImages, CatalogError> {
        let query = Query::new("image_product", PRODUCT_OF).bind(image);
        let product = query.run_in(tx, product_id).await?.pop();
        let product = product.ok_or(CatalogError::NotFound)?;
        let mut locked = self.lock_images(tx, product).await?;
        // The previous holder of the lock may have removed it.
        locked.get_mut(image)?;
        Ok(locked)
    }

    /// Writes the changes, in the transaction that has locked the images. The product keeps its
    /// revision if clients cannot see any of them. A variant whose `image_ids` change counts as
    /// edited in the new revision.
    pub async fn save_images(&self, tx: &mut Tx, locked: LockedImages) -> Result<(), CatalogError> {
        let product = locked.product();
        // These go first, because a new image can have the bytes of a removed one.
        for id in locked.removed() {
            execute(tx, Query::new("image_remove", REMOVE).bind(id)).await?;
        }
        for image in &locked.images {
            match locked.stored(image.id) {
                None => insert(tx, product.id, image).await?,
                Some(stored) if stored != image => update(tx, stored, image).await?,
                Some(_) => {}
            }
        }
        let links = locked.changed_links();
        if links.is_empty() && !locked.has_changed_gallery() {
            return Ok(());
        }
        let revision = self.touch(tx, product).await?;
        let diff = Diff::of_images(product, &locked.images, &links);
        self.record_product(tx, product, revision.version, ChangeKind::Updated, diff)
            .await?;
        link(tx, product.id, links).await?;
        let changes = locked.feed_entries(revision.version);
        if !changes.is_empty() {
            feed::append(tx, changes).await?;
        }
        Ok(())
    }
}

async fn insert(tx: &mut Tx, product: Uuid, image: &StoredImage) -> Result<(), CatalogError> {
    let original = &image.original;
    let query = bind_editable(Query::new("image_add", INSERT), image)
        .bind(image.state.as_str().to_owned())
        .bind(product)
        .bind(original.content_hash.to_vec())
        .bind(original.media_type.clone())
        .bind(original.bytes)
        .bind(original.width)
        .bind(original.height)
        .bind(json(&image.renditions));
    execute(tx, query).await
}

/// Writes the renditions only if they have changed, so that moving an unreadable image does not
/// erase them.
async fn update(
    tx: &mut Tx,
    stored: &StoredImage,
    image: &StoredImage,
) -> Result<(), CatalogError> {
    let query = bind_editable(Query::new("image_edit", UPDATE), image);
    execute(tx, query).await?;
    if locked::is_settled(stored, image) {
        let query = Query::new("image_settle", SETTLE)
            .bind(image.id)
            .bind(image.state.as_str().to_owned())
            .bind(json(&image.renditions));
        execute(tx, query).await?;
    }
    Ok(())
}

/// Writes the `image_ids` of variants, with one statement for all that get the same ones.
async fn link(
    tx: &mut Tx,
    product: Uuid,
    links: BTreeMap<Vec<Uuid>, Vec<Uuid>>,
) -> Result<(), CatalogError> {
    for (images, variants) in links {
        let query = LINK
            .query()
            .bind(product)
            .bind(json(&variants))
            .bind((!images.is_empty()).then(|| json(&images)));
        execute(tx, query).await?;
    }
    Ok(())
}

/// Binds `$1` to `$6`, which [`INSERT`] and [`UPDATE`] have in common.
fn bind_editable(query: Query, image: &StoredImage) -> Query {
    let has_files = !image.inbox.files.is_empty();
    query
        .bind(image.id)
        .bind(image.position)
        .bind(image.alt.clone())
        .bind(image.original.source.clone())
        .bind(image.is_listed)
        .bind(has_files.then(|| json(&image.inbox)))
}

/// Reads a row. Damaged values get defaults, so that the image can still be deleted, and does not
/// block the others.
fn read_image(row: &Row<'_>) -> Result<StoredImage, StoreError> {
    let renditions = read_json(row, "renditions");
    let state = serde_json::from_value(Value::String(row.get("state")?)).ok();
    let (state, renditions) = state
        .zip(renditions)
        .unwrap_or((ImageState::Failed, Vec::new()));
    let content_hash = row
        .get::<Vec<u8>>("content_hash")?
        .try_into()
        .map_err(|_| StoreError::Corrupt("an image's hash is not 32 bytes long".to_owned()))?;
    Ok(StoredImage {
        id: row.get("id")?,
        state,
        position: row.get("position")?,
        alt: row.get("alt").unwrap_or_default(),
        original: Original {
            content_hash,
            media_type: row.lossy_text("media_type")?,
            bytes: row.get("bytes")?,
            width: row.get("width")?,
            height: row.get("height")?,
            source: row.get("source").unwrap_or_default(),
        },
        renditions,
        is_listed: row.get("is_listed")?,
        // Without its origin it counts as an upload, so that no file replaces or moves it.
        inbox: read_json(row, "inbox").unwrap_or_default(),
    })
}

fn product_id(row: &Row<'_>) -> Result<Uuid, StoreError> {
    row.get("product_id")
}

/// Reads a column with JSON text; `None` if it is `NULL` or damaged.
fn read_json<T: DeserializeOwned>(row: &Row<'_>, column: &str) -> Option<T> {
    let text: Option<String> = row.get(column).ok()?;
    serde_json::from_str(&text?).ok()
}

async fn execute(tx: &mut Tx, query: Query) -> Result<(), CatalogError> {
    query.run_in(tx, |_| Ok(())).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::for_postgres;
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::plans;

    const FILL: &str = "
    INSERT INTO stanchion_catalog.images (id, product_id, position, state, content_hash, media_type, bytes, width, height, renditions)
    SELECT gen_random_uuid(), p.id, n, CASE WHEN random() < 0.01 THEN 'pending' ELSE 'ready' END,
        sha256(n::text::bytea), 'image/png', 1, 1, 1, '[]'
    FROM stanchion_catalog.products AS p, generate_series(0, 2) AS n
    ON CONFLICT DO NOTHING";

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn every_statement_for_images_uses_an_index() {
        let database = Postgres::shared().await.empty_database().await;
        plans::fill(&plans::open(database.url()).await).await;
        database.psql(FILL).await;
        let lists = "INSERT INTO stanchion_catalog.image_lists SELECT id, '[]' FROM stanchion_catalog.products";
        database.psql(lists).await;
        database.psql("VACUUM ANALYZE").await;
        let text = |sql: &Statement| sql.postgres(&[]).sql;
        for (sql, index) in [
            (OF_PRODUCT, "images_product_id_"),
            (OF_SOURCE, "images_by_source"),
            (PRODUCT_OF, "images_pkey"),
            (PENDING, "images_unsettled"),
            (ORPHANED, "images_unsettled"),
            (UPDATE, "images_pkey"),
            (SETTLE, "images_pkey"),
            (REMOVE, "images_pkey"),
            (FORGET, "images_unsettled"),
            (text(&LINK), "variants_pkey"),
            (text(&lists::LISTS), "image_lists_pkey"),
            (text(&lists::IMAGES), "images_product_id_"),
            (lists::PUT_APPLIED, "image_lists_pkey"),
        ] {
            let sql = for_postgres(sql);
            let whole = ["images", "images_pkey", "products", "variants"];
            database.assert_indexed(&[(sql, index)], &whole).await;
        }
    }
}
