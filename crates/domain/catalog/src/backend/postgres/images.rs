use async_trait::async_trait;
use sqlx::PgConnection;
use stanchion_kernel::Uuid;
use stanchion_store::Tx;
use stanchion_store::feed::append_postgres;

use super::PostgresCatalog;
use super::products::{lock_product, product};
use crate::CatalogError;
use crate::backend::{
    CatalogStore as _, ImageChange, ImageRecords, Original, image_of, image_written, inbox_column,
    moved_image, read_image_lists, to_json,
};
use crate::model::{
    AddedImage, Image, ImageEdit, ImageList, ImageState, InboxImage, NewImage, Product, Rendition,
};

const PENDING: &str = "SELECT id FROM stanchion_catalog.images
    WHERE state = 'pending' AND id > $1
    ORDER BY id LIMIT $2";
const ORPHANED: &str = "SELECT id FROM stanchion_catalog.images WHERE state = 'orphaned' AND id > $1 ORDER BY id LIMIT $2";
const OF_CONTENT: &str = include_str!("image_of_content.sql");
const OF_SOURCE: &str = "SELECT id, content_hash, bytes FROM stanchion_catalog.images WHERE source = $1 AND state = 'ready' LIMIT 1";
const ADD: &str = include_str!("add_image.sql");
const PRODUCT_OF: &str = "SELECT product_id FROM stanchion_catalog.images WHERE id = $1";
const SETTLE: &str =
    "UPDATE stanchion_catalog.images SET state = $2, renditions = $3::jsonb WHERE id = $1";
const EDIT: &str = "UPDATE stanchion_catalog.images AS i SET position = new.position, alt = new.alt
    FROM unnest($2::uuid[], $3::bigint[], $4::text[]) AS new (id, position, alt)
    WHERE i.product_id = $1 AND i.id = new.id";
const REMOVE: &str = "DELETE FROM stanchion_catalog.images WHERE id = $1";
const FORGET: &str = "DELETE FROM stanchion_catalog.images WHERE id = $1 AND state = 'orphaned'";
const ORPHAN: &str = "UPDATE stanchion_catalog.images SET state = 'orphaned' WHERE product_id = $1";
const LISTS: &str = include_str!("image_lists.sql");
const PUT_LISTS: &str = include_str!("put_image_lists.sql");
const PUT_DOWNLOADED: &str =
    "UPDATE stanchion_catalog.image_lists SET downloaded = $2::text::json WHERE product_id = $1";
const INBOX: &str =
    "SELECT id, content_hash, position, inbox FROM stanchion_catalog.images WHERE product_id = $1";
const PUT_INBOX: &str =
    "UPDATE stanchion_catalog.images AS i SET position = new.position, inbox = new.inbox
    FROM unnest($2::uuid[], $3::bigint[], $4::text[]) AS new (id, position, inbox)
    WHERE i.product_id = $1 AND i.id = new.id";
const TOUCH: &str = include_str!("touch.sql");

#[async_trait]
impl ImageRecords for PostgresCatalog {
    async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let find = sqlx::query_scalar(PRODUCT_OF).bind(id);
        let find = find.fetch_optional(self.postgres.pool());
        let product: Option<Uuid> = self.postgres.timed("image_product", find).await?;
        match product {
            Some(product) => Ok(self.products(&[product]).await?.pop()),
            None => Ok(None),
        }
    }

    async fn pending_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        let find = sqlx::query_scalar(PENDING).bind(after.unwrap_or_default());
        let find = find.bind(i64::from(limit)).fetch_all(self.postgres.pool());
        Ok(self.postgres.timed("image_pending", find).await?)
    }

    async fn orphaned_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        let find = sqlx::query_scalar(ORPHANED).bind(after.unwrap_or_default());
        let find = find.bind(i64::from(limit)).fetch_all(self.postgres.pool());
        Ok(self.postgres.timed("image_orphaned", find).await?)
    }

    async fn add_image(
        &self,
        tx: Option<&mut Tx>,
        new: NewImage,
    ) -> Result<AddedImage, CatalogError> {
        let add = self.write(tx, "image_add", new, |connection, new| {
            Box::pin(async move {
                // The lock of the product protects the next free position.
                let product = lock_product(connection, new.product_id).await?;
                let known = sqlx::query_scalar(OF_CONTENT)
                    .bind(new.product_id)
                    .bind(new.content_hash.as_slice())
                    .bind(new.is_listed)
                    .bind(&new.source);
                if let Some(id) = known.fetch_optional(&mut *connection).await? {
                    return Ok(AddedImage { id, product });
                }
                let add = sqlx::query(ADD)
                    .bind(new.id)
                    .bind(new.product_id)
                    .bind(new.content_hash.as_slice())
                    .bind(&new.media_type)
                    .bind(new.bytes)
                    .bind(new.width)
                    .bind(new.height)
                    .bind(&new.source)
                    .bind(new.is_listed);
                add.execute(&mut *connection).await?;
                let image = (new.id, ImageChange::Added);
                let product = touch(connection, new.product_id, image).await?;
                Ok(AddedImage {
                    id: new.id,
                    product,
                })
            })
        });
        add.await
    }

    async fn lock_image(&self, tx: &mut Tx, id: Uuid) -> Result<Image, CatalogError> {
        let lock = self.write(Some(tx), "image_lock", id, |connection, id| {
            Box::pin(async move {
                let owner = lock_owner(connection, *id).await?;
                image_of(product(connection, owner).await?, *id)
            })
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
        let arguments = (id, state, to_json(&renditions)?);
        let settle = self.write(tx, "image_settle", arguments, |connection, arguments| {
            Box::pin(async move {
                let (id, state, renditions) = arguments;
                let owner = lock_owner(connection, *id).await?;
                let settle = sqlx::query(SETTLE).bind(id).bind(state.as_str());
                let settle = settle.bind(renditions).execute(&mut *connection);
                if settle.await?.rows_affected() == 0 {
                    return Err(CatalogError::NotFound);
                }
                touch(connection, owner, (*id, ImageChange::Settled(*state))).await
            })
        });
        settle.await
    }

    async fn edit_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        edit: ImageEdit,
    ) -> Result<Product, CatalogError> {
        let edit = self.write(tx, "image_edit", (id, edit), |connection, (id, edit)| {
            Box::pin(async move {
                let owner = lock_owner(connection, *id).await?;
                let current = product(connection, owner).await?;
                let changed = edit.apply(&current.images, *id)?;
                if changed.is_empty() {
                    return Ok(current);
                }
                let rows = changed
                    .into_iter()
                    .map(|image| (image.id, image.position, image.alt));
                let (ids, positions, alts): (Vec<_>, Vec<_>, Vec<_>) = rows.collect();
                let write = sqlx::query(EDIT)
                    .bind(owner)
                    .bind(ids)
                    .bind(positions)
                    .bind(alts);
                write.execute(&mut *connection).await?;
                touch(connection, owner, (*id, ImageChange::Edited)).await
            })
        });
        edit.await
    }

    async fn remove_image(&self, tx: Option<&mut Tx>, id: Uuid) -> Result<Product, CatalogError> {
        let remove = self.write(tx, "image_remove", id, |connection, id| {
            Box::pin(async move {
                let owner = lock_owner(connection, *id).await?;
                let remove = sqlx::query(REMOVE).bind(id).execute(&mut *connection);
                if remove.await?.rows_affected() == 0 {
                    return Err(CatalogError::NotFound);
                }
                touch(connection, owner, (*id, ImageChange::Removed)).await
            })
        });
        remove.await
    }

    async fn forget_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), CatalogError> {
        let forget = self.write(Some(tx), "image_forget", id, |connection, id| {
            Box::pin(async move {
                sqlx::query(FORGET).bind(id).execute(connection).await?;
                Ok(())
            })
        });
        forget.await
    }

    async fn image_of_source(&self, source: &str) -> Result<Option<Original>, CatalogError> {
        let find = sqlx::query_as(OF_SOURCE).bind(source);
        let find = find.fetch_optional(self.postgres.pool());
        Ok(self.postgres.timed("image_of_source", find).await?)
    }

    async fn image_lists(
        &self,
        tx: Option<&mut Tx>,
        skus: &[&str],
    ) -> Result<Vec<ImageList>, CatalogError> {
        let skus: Vec<String> = skus.iter().map(|&sku| sku.to_owned()).collect();
        let read = self.write(tx, "image_lists", skus, |connection, skus| {
            let read = sqlx::query_scalar::<_, String>(LISTS).bind(skus);
            Box::pin(async move { Ok(read.fetch_one(connection).await?) })
        });
        read_image_lists(&read.await?)
    }

    async fn put_image_lists(&self, tx: &mut Tx, lists: &[ImageList]) -> Result<(), CatalogError> {
        let json = to_json(lists)?;
        let put = self.write(Some(tx), "image_lists_put", json, |connection, json| {
            let put = sqlx::query(PUT_LISTS).bind(json);
            Box::pin(async move { Ok(put.execute(connection).await?) })
        });
        put.await.map(drop)
    }

    async fn put_downloaded(&self, tx: &mut Tx, list: &ImageList) -> Result<(), CatalogError> {
        let row = (list.product, to_json(&list.downloaded)?);
        let put = self.write(Some(tx), "image_downloaded_put", row, |connection, row| {
            let put = sqlx::query(PUT_DOWNLOADED).bind(row.0).bind(&row.1);
            Box::pin(async move { Ok(put.execute(connection).await?) })
        });
        put.await.map(drop)
    }

    async fn inbox_images(
        &self,
        tx: Option<&mut Tx>,
        product: Uuid,
    ) -> Result<Vec<InboxImage>, CatalogError> {
        let read = self.write(tx, "image_inbox", product, |connection, product| {
            let read = sqlx::query_as(INBOX).bind(product);
            Box::pin(async move { Ok(read.fetch_all(connection).await?) })
        });
        Ok(read.await?.into_iter().map(InboxImage::from_row).collect())
    }

    async fn put_inbox_images(
        &self,
        tx: &mut Tx,
        product: Uuid,
        images: Vec<InboxImage>,
    ) -> Result<(), CatalogError> {
        let rows = (product, images);
        let put = self.write(Some(tx), "image_inbox_put", rows, |connection, rows| {
            Box::pin(async move {
                let (owner, images) = rows;
                let moved = moved_image(&lock_product(connection, *owner).await?, images);
                let origins: Result<Vec<_>, _> = images.iter().map(inbox_column).collect();
                let put = sqlx::query(PUT_INBOX)
                    .bind(owner)
                    .bind(images.iter().map(|image| image.id).collect::<Vec<_>>())
                    .bind(
                        images
                            .iter()
                            .map(|image| image.position)
                            .collect::<Vec<_>>(),
                    )
                    .bind(origins?);
                put.execute(&mut *connection).await?;
                if let Some(image) = moved {
                    touch(connection, *owner, (image, ImageChange::Edited)).await?;
                }
                Ok(())
            })
        });
        put.await
    }
}

/// Marks the images of a product that is being deleted.
pub(super) async fn orphan(
    connection: &mut PgConnection,
    product: Uuid,
) -> Result<(), CatalogError> {
    sqlx::query(ORPHAN)
        .bind(product)
        .execute(connection)
        .await?;
    Ok(())
}

/// Locks the product of an image. All operations lock the product first, which prevents deadlocks.
async fn lock_owner(connection: &mut PgConnection, image: Uuid) -> Result<Uuid, CatalogError> {
    let owner = sqlx::query_scalar(PRODUCT_OF).bind(image);
    let owner: Option<Uuid> = owner.fetch_optional(&mut *connection).await?;
    let owner = owner.ok_or(CatalogError::NotFound)?;
    lock_product(connection, owner).await?;
    Ok(owner)
}

/// Increases the version of a product after a change of `image`.
async fn touch(
    connection: &mut PgConnection,
    id: Uuid,
    image: (Uuid, ImageChange),
) -> Result<Product, CatalogError> {
    let touch = sqlx::query_scalar(TOUCH).bind(id);
    let version = touch.fetch_one(&mut *connection).await?;
    append_postgres(connection, &image_written(id, version, image)).await?;
    product(connection, id).await
}
#[cfg(test)]
mod tests {
    use stanchion_testkit::Postgres as Server;

    use super::*;
    use crate::backend::plans;

    const FILL: &str = "
    INSERT INTO stanchion_catalog.images (
        id, product_id, position, state, content_hash, media_type, bytes, width, height, renditions
    )
    SELECT gen_random_uuid(), p.id, n, CASE WHEN random() < 0.01 THEN 'pending' ELSE 'ready' END,
        sha256(n::text::bytea), 'image/png', 1, 1, 1, '[]'
    FROM stanchion_catalog.products AS p, generate_series(0, 2) AS n
    ";

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn every_statement_for_images_uses_an_index() {
        let database = Server::shared().await.empty_database().await;
        plans::filled(database.url()).await;
        database.psql(FILL).await;
        let lists = "INSERT INTO stanchion_catalog.image_lists SELECT id, '[]' FROM stanchion_catalog.products";
        database.psql(lists).await;
        database.psql("VACUUM ANALYZE").await;
        let statements = [
            (PENDING, "images_unsettled"),
            (ORPHANED, "images_unsettled"),
            (OF_CONTENT, "images_product_id_content_hash_key"),
            (OF_SOURCE, "images_by_source"),
            (ADD, "images_product_id_content_hash_key"),
            (PRODUCT_OF, "images_pkey"),
            (SETTLE, "images_pkey"),
            (EDIT, "images_p"),
            (REMOVE, "images_pkey"),
            (FORGET, "images_unsettled"),
            (LISTS, "products_by_sku"),
            (PUT_DOWNLOADED, "image_lists_pkey"),
            (INBOX, "images_product_id_"),
            (PUT_INBOX, "images_p"),
            (TOUCH, "products_pkey"),
            (ORPHAN, "images_product_id_"),
        ];
        database
            .assert_indexed(&statements, &["images", "images_pkey", "products"])
            .await;
    }
}
