use async_trait::async_trait;
use rusqlite::{Connection, params};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::Tx;
use stanchion_store::feed::append_sqlite;

use super::products::{existing, product};
use super::{SqliteCatalog, one};
use crate::CatalogError;
use crate::backend::{
    ImageChange, ImageRecords, Original, image_of, image_written, inbox_column, moved_image,
    read_image_lists, to_json,
};
use crate::model::{
    AddedImage, Image, ImageEdit, ImageList, ImageState, InboxImage, NewImage, Product, Rendition,
};

const PENDING: &str = "SELECT id FROM stanchion_catalog_images
    WHERE state = 'pending' AND id > ?1
    ORDER BY id LIMIT ?2";
const ORPHANED: &str = "SELECT id FROM stanchion_catalog_images WHERE state = 'orphaned' AND id > ?1 ORDER BY id LIMIT ?2";
const OF_CONTENT: &str = include_str!("image_of_content.sql");
pub(super) const OF_SOURCE: &str = "SELECT id, content_hash, bytes FROM stanchion_catalog_images WHERE source = ?1 AND state = 'ready' LIMIT 1";
const ADD: &str = include_str!("add_image.sql");
const PRODUCT_OF: &str = "SELECT p.id
    FROM stanchion_catalog_images AS i JOIN stanchion_catalog_products AS p ON p.number = i.product
    WHERE i.id = ?1 AND p.deleted_at_us IS NULL";
const SETTLE: &str =
    "UPDATE stanchion_catalog_images SET state = ?2, renditions = ?3 WHERE id = ?1";
const EDIT: &str = "UPDATE stanchion_catalog_images SET position = ?2, alt = ?3 WHERE id = ?1";
const REMOVE: &str = "DELETE FROM stanchion_catalog_images WHERE id = ?1";
const FORGET: &str = "DELETE FROM stanchion_catalog_images WHERE id = ?1 AND state = 'orphaned'";
const ORPHAN: &str = "UPDATE stanchion_catalog_images SET state = 'orphaned' WHERE product = ?1";
const LISTS: &str = include_str!("image_lists.sql");
const PUT_LISTS: &str = include_str!("put_image_lists.sql");
const PUT_DOWNLOADED: &str =
    "UPDATE stanchion_catalog_image_lists SET downloaded = ?2 WHERE product_id = ?1";
pub(super) const INBOX: &str =
    "SELECT id, content_hash, position, inbox FROM stanchion_catalog_images
    WHERE product = (SELECT number FROM stanchion_catalog_products WHERE id = ?1)";
const PUT_INBOX: &str =
    "UPDATE stanchion_catalog_images SET position = ?2, inbox = ?3 WHERE id = ?1";
const TOUCH: &str = include_str!("touch.sql");

#[async_trait]
impl ImageRecords for SqliteCatalog {
    async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let read = move |connection: &Connection| match owner(connection, id)? {
            Some(owner) => product(connection, owner),
            None => Ok(None),
        };
        self.sqlite.look_up("image_product", read).await
    }

    async fn pending_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        let after = after.unwrap_or_default();
        let read = move |connection: &Connection| {
            ids(connection, PENDING, params![after.as_bytes(), limit])
        };
        self.sqlite.read("image_pending", read).await
    }

    async fn orphaned_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        let after = after.unwrap_or_default();
        let read = move |connection: &Connection| {
            ids(connection, ORPHANED, params![after.as_bytes(), limit])
        };
        self.sqlite.read("image_orphaned", read).await
    }

    async fn add_image(
        &self,
        tx: Option<&mut Tx>,
        new: NewImage,
    ) -> Result<AddedImage, CatalogError> {
        let add = self.write(tx, "image_add", move |connection, now| {
            let product = existing(connection, new.product_id)?;
            let same = (
                product.id.as_bytes(),
                new.content_hash,
                new.is_listed,
                &new.source,
            );
            if let Some(id) = one(connection, OF_CONTENT, same, |row| row.get(0))? {
                let id = Uuid::from_bytes(id);
                return Ok(AddedImage { id, product });
            }
            connection.prepare_cached(ADD)?.execute(params![
                new.id.as_bytes(),
                new.product_id.as_bytes(),
                new.content_hash,
                new.media_type,
                new.bytes,
                new.width,
                new.height,
                now.as_micros(),
                new.source,
                new.is_listed,
            ])?;
            Ok(AddedImage {
                id: new.id,
                product: touch(
                    connection,
                    now,
                    new.product_id,
                    (new.id, ImageChange::Added),
                )?,
            })
        });
        add.await
    }

    /// A transaction that writes is the only one, so that it needs no further lock.
    async fn lock_image(&self, tx: &mut Tx, id: Uuid) -> Result<Image, CatalogError> {
        let lock = self.write(Some(tx), "image_lock", move |connection, _| {
            let owner = owner(connection, id)?.ok_or(CatalogError::NotFound)?;
            image_of(existing(connection, owner)?, id)
        });
        lock.await
    }

    async fn settle_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        state: ImageState,
        renditions: Vec<Rendition>,
    ) -> Result<Product, CatalogError> {
        let renditions = to_json(&renditions)?;
        let settle = self.write(tx, "image_settle", move |connection, now| {
            let owner = owner(connection, id)?.ok_or(CatalogError::NotFound)?;
            let row = (id.as_bytes(), state.as_str(), renditions);
            connection.prepare_cached(SETTLE)?.execute(row)?;
            touch(connection, now, owner, (id, ImageChange::Settled(state)))
        });
        settle.await
    }

    async fn edit_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        edit: ImageEdit,
    ) -> Result<Product, CatalogError> {
        let edit = self.write(tx, "image_edit", move |connection, now| {
            let owner = owner(connection, id)?.ok_or(CatalogError::NotFound)?;
            let current = existing(connection, owner)?;
            let changed = edit.apply(&current.images, id)?;
            if changed.is_empty() {
                return Ok(current);
            }
            for image in changed {
                let row = (image.id.as_bytes(), image.position, image.alt);
                connection.prepare_cached(EDIT)?.execute(row)?;
            }
            touch(connection, now, owner, (id, ImageChange::Edited))
        });
        edit.await
    }

    async fn remove_image(&self, tx: Option<&mut Tx>, id: Uuid) -> Result<Product, CatalogError> {
        let remove = self.write(tx, "image_remove", move |connection, now| {
            let owner = owner(connection, id)?.ok_or(CatalogError::NotFound)?;
            let mut remove = connection.prepare_cached(REMOVE)?;
            remove.execute([id.as_bytes()])?;
            touch(connection, now, owner, (id, ImageChange::Removed))
        });
        remove.await
    }

    async fn forget_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), CatalogError> {
        let forget = self.write(Some(tx), "image_forget", move |connection, _| {
            let mut forget = connection.prepare_cached(FORGET)?;
            forget.execute([id.as_bytes()])?;
            Ok(())
        });
        forget.await
    }

    async fn image_of_source(&self, source: &str) -> Result<Option<Original>, CatalogError> {
        let source = [source.to_owned()];
        let read =
            move |connection: &Connection| one(connection, OF_SOURCE, source, |row| row.try_into());
        let found = self.sqlite.read("image_of_source", read).await?;
        Ok(found.map(|(id, hash, bytes)| (Uuid::from_bytes(id), hash, bytes)))
    }

    async fn image_lists(
        &self,
        tx: Option<&mut Tx>,
        skus: &[&str],
    ) -> Result<Vec<ImageList>, CatalogError> {
        let skus = to_json(skus)?;
        let read = move |connection: &Connection| one(connection, LISTS, [skus], lossy_text);
        let json = match tx {
            None => self.sqlite.read("image_lists", read).await?,
            tx => {
                self.write(tx, "image_lists", |connection, _| read(connection))
                    .await?
            }
        };
        read_image_lists(&json.unwrap_or_default())
    }

    async fn put_image_lists(&self, tx: &mut Tx, lists: &[ImageList]) -> Result<(), CatalogError> {
        let json = to_json(lists)?;
        let put = self.write(Some(tx), "image_lists_put", move |connection, _| {
            Ok(connection.prepare_cached(PUT_LISTS)?.execute([json])?)
        });
        put.await.map(drop)
    }

    async fn put_downloaded(&self, tx: &mut Tx, list: &ImageList) -> Result<(), CatalogError> {
        let row = (list.product.into_bytes(), to_json(&list.downloaded)?);
        let put = self.write(Some(tx), "image_downloaded_put", move |connection, _| {
            Ok(connection.prepare_cached(PUT_DOWNLOADED)?.execute(row)?)
        });
        put.await.map(drop)
    }

    async fn inbox_images(
        &self,
        tx: Option<&mut Tx>,
        product: Uuid,
    ) -> Result<Vec<InboxImage>, CatalogError> {
        let read = move |connection: &Connection| {
            let mut statement = connection.prepare_cached(INBOX)?;
            let images = statement.query_and_then([product.as_bytes()], |row| {
                let id = Uuid::from_bytes(row.get(0)?);
                let origin = row.get(3).ok();
                Ok(InboxImage::from_row((id, row.get(1)?, row.get(2)?, origin)))
            })?;
            images.collect()
        };
        match tx {
            None => self.sqlite.read("image_inbox", read).await,
            tx => {
                self.write(tx, "image_inbox", move |connection, _| read(connection))
                    .await
            }
        }
    }

    async fn put_inbox_images(
        &self,
        tx: &mut Tx,
        product: Uuid,
        images: Vec<InboxImage>,
    ) -> Result<(), CatalogError> {
        let put = self.write(Some(tx), "image_inbox_put", move |connection, now| {
            let moved = moved_image(&existing(connection, product)?, &images);
            for image in &images {
                let row = (image.id.as_bytes(), image.position, inbox_column(image)?);
                connection.prepare_cached(PUT_INBOX)?.execute(row)?;
            }
            if let Some(image) = moved {
                touch(connection, now, product, (image, ImageChange::Edited))?;
            }
            Ok(())
        });
        put.await
    }
}

/// Marks the images of a product that is being deleted. `product` is the number of its row.
pub(super) fn orphan(connection: &Connection, product: i64) -> Result<(), CatalogError> {
    connection.prepare_cached(ORPHAN)?.execute([product])?;
    Ok(())
}

/// Reads the id of an image's product; `None` if the image is missing or the product is deleted.
fn owner(connection: &Connection, image: Uuid) -> Result<Option<Uuid>, CatalogError> {
    one(connection, PRODUCT_OF, [image.as_bytes()], |row| {
        row.get(0).map(Uuid::from_bytes)
    })
}

fn lossy_text(row: &rusqlite::Row<'_>) -> rusqlite::Result<String> {
    Ok(String::from_utf8_lossy(row.get_ref(0)?.as_bytes()?).into_owned())
}

fn ids(
    connection: &Connection,
    sql: &str,
    parameters: impl rusqlite::Params,
) -> Result<Vec<Uuid>, CatalogError> {
    let mut statement = connection.prepare_cached(sql)?;
    let found = statement.query_and_then(parameters, |row| Ok(Uuid::from_bytes(row.get(0)?)))?;
    found.collect()
}

/// Increases the version of a product after a change of `image`.
fn touch(
    connection: &Connection,
    now: Timestamp,
    id: Uuid,
    image: (Uuid, ImageChange),
) -> Result<Product, CatalogError> {
    let version: i64 = connection
        .prepare_cached(TOUCH)?
        .query_row((id.as_bytes(), now.as_micros()), |row| row.get(0))?;
    append_sqlite(connection, now, &image_written(id, version, image))?;
    existing(connection, id)
}
