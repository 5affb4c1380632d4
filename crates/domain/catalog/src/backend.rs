//! Operations that a database provides for the catalog, with one module for each database.

#[cfg(test)]
pub(crate) mod plans;
mod portable;
pub(crate) mod postgres;
pub(crate) mod sqlite;

pub use portable::{count_variants, original_of};

use std::fmt;

use async_trait::async_trait;
use serde::Deserialize as _;
use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, Kind};
use stanchion_store::{StoreError, Tx};

pub use self::sqlite::unreadable_in_file;
pub use crate::cursor::{Position, RowKey, SortKey};
use crate::model::{
    AddedImage, Category, CategoryEdit, CategoryLink, Component, Image, ImageEdit, ImageList,
    ImageState, InboxImage, NewImage, NewProduct, Product, Rendition, Revision, SavedCategory,
    Status,
};
pub use crate::query::CheckedQuery;
use crate::query::Sort;
pub use crate::row::Prepared;
use crate::{CatalogError, GroupSummary, Unreadable};

/// Query for the SKUs of products that do not track their stock, as a subquery on SQLite.
pub const UNTRACKED_SQLITE: &str =
    "SELECT sku FROM stanchion_catalog_products WHERE NOT track_stock AND deleted_at_us IS NULL";
/// [`UNTRACKED_SQLITE`] for PostgreSQL.
pub const UNTRACKED_POSTGRES: &str =
    "SELECT sku FROM stanchion_catalog.products WHERE NOT track_stock AND deleted_at IS NULL";

/// Topic of products in the change feed.
pub const TOPIC: &str = "product";
/// Topic of images in the change feed. The version of an image is that of its product after the change.
pub const IMAGE_TOPIC: &str = "image";
/// Topic of categories in the change feed. The key is the name. Categories have no version, so it is the time in microseconds.
pub const CATEGORY_TOPIC: &str = "category";

/// Condition on a product that is to be changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Precondition {
    /// The product exists.
    Exists,
    /// The product has one of these revisions, or has since only seen the start or end of a sale.
    OneOf(Vec<Revision>),
    /// The product has this SKU and these components.
    SameStock(String, Vec<Component>),
}

impl Precondition {
    /// Requires that a product has not changed in a way that concerns its stock since it was read.
    pub fn same_stock(read: &Product) -> Self {
        Self::SameStock(read.sku.clone(), read.components.clone())
    }

    /// Returns [`CatalogError::RevisionConflict`] if the condition does not hold for `current`.
    pub fn check(&self, current: &Product) -> Result<(), CatalogError> {
        let is_current = |read: &Revision| {
            read.updated_at == current.updated_at && current.is_unedited_since(read.version)
        };
        match self {
            Self::Exists => Ok(()),
            Self::OneOf(revisions) if revisions.iter().any(is_current) => Ok(()),
            Self::SameStock(sku, components)
                if (sku, components) == (&current.sku, &current.components) =>
            {
                Ok(())
            }
            _ => Err(CatalogError::RevisionConflict {
                current: Box::new(current.clone()),
            }),
        }
    }
}

/// A change of a product.
#[derive(Clone, Debug)]
pub enum Edit {
    /// Replaces all fields that clients set.
    Replace(Box<NewProduct>),
    /// Applies a JSON Merge Patch (RFC 7396).
    Patch(Value),
}

/// Result of an upsert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Upserted {
    /// The SKU was new.
    Created,
    /// The product had other content.
    Updated,
    /// The product had the same content and was not written.
    Unchanged,
}

/// State of a product's row, also if the product is deleted. Caches compare it to detect old values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowState {
    /// Revision of the row. Deletion increases the version, too.
    pub revision: Revision,
    /// Whether the product is deleted.
    pub deleted: bool,
}

/// A view of a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    /// Id of the product.
    pub product: Uuid,
    /// Whether the viewer sees products with any status, and not only active ones.
    pub can_read_inactive: bool,
}

/// A product in a list, with its position in the sort order.
#[derive(Clone, Debug)]
pub struct Listed {
    /// The product.
    pub product: Product,
    /// Its position, for the cursor of the next page.
    pub position: Position,
}

/// Writes of other crates that must commit together with new products.
#[async_trait]
pub trait OnCreate: Sync {
    /// Writes to the transaction that has created the products with these SKUs. An error rolls it back.
    async fn created(&self, tx: &mut Tx, skus: &[&str]) -> Result<(), CatalogError>;
}

/// Products in a database.
///
/// A write with a transaction becomes part of it. A write without one has its own. Each write increases the version of
/// its product and appends to the change feed in the same transaction. A rejected write changes nothing and leaves the
/// given transaction usable.
///
/// Reads also return products with [unreadable fields](Product::unreadable), so that one row fails no query for others.
///
/// All methods return [`CatalogError::Store`] if the database fails.
#[async_trait]
pub trait CatalogStore:
    CategoryStore + GroupStore + ImageRecords + ViewStore + Send + Sync + fmt::Debug
{
    /// Reads products by id, in any order, without those that are missing or deleted.
    async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError>;

    /// Reads the product with each SKU, without images, in the order of `skus`; `None` if there is no such product.
    ///
    /// Returns results for the first SKUs only, at least one, if the products together are larger than `max_bytes`.
    async fn products_by_sku(
        &self,
        skus: &[&str],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError>;

    /// Reads the status that decides whether each SKU can be sold, in the order of `skus`; `None` if there is no such product. An active
    /// bundle counts as archived while one of its components is.
    async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError>;

    /// Reads the state of a product's row, also if the product is deleted.
    async fn row_state(&self, id: Uuid) -> Result<Option<RowState>, CatalogError>;

    /// Lists up to `limit + 1` products after `after`. The additional product shows that there is another page. The list can
    /// end one product after [`MAX_PAGE_BYTES`](crate::MAX_PAGE_BYTES).
    async fn list(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError>;

    /// Lists up to `limit` products with one of `statuses`, by SKU, after the SKU `after`. Large products make the list
    /// shorter. Only the list after the last product is empty.
    async fn export(
        &self,
        after: Option<String>,
        statuses: &[Status],
        limit: u32,
    ) -> Result<Vec<Product>, CatalogError>;

    /// Reads all products, and lists the first `limit` of those that are unreadable.
    async fn find_unreadable(&self, limit: usize) -> Result<Vec<Unreadable>, CatalogError>;

    /// Creates products, and returns them in the same order. If the shop has no currency, the first one that is stated sets it.
    ///
    /// # Errors
    /// [`CatalogError::SkuTaken`], a [group conflict](CatalogError::is_group_conflict), or [`CatalogError::Invalid`] for the currency of any
    /// of them. The others may be written to `tx` then, so the caller must roll it back.
    async fn create(
        &self,
        tx: Option<&mut Tx>,
        batch: Vec<Prepared>,
    ) -> Result<Vec<Product>, CatalogError>;

    /// Changes a product. An edit without effect keeps the version.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`], [`CatalogError::RevisionConflict`], [`CatalogError::SkuTaken`],
    /// a [group conflict](CatalogError::is_group_conflict), [`CatalogError::InvalidPatch`] or [`CatalogError::Invalid`].
    /// [`CatalogError::Unreadable`] unless the edit overwrites all unreadable fields.
    async fn update(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
    ) -> Result<Product, CatalogError>;

    /// Reads a product and locks it against changes until the transaction ends.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`].
    async fn lock_product(&self, tx: &mut Tx, id: Uuid) -> Result<Product, CatalogError>;

    /// Prevents changes of the products with these SKUs until the transaction ends. Returns the SKUs that have a product.
    /// Without `wait`, products that another transaction has locked are left out.
    async fn lock_skus(
        &self,
        tx: &mut Tx,
        skus: &[&str],
        wait: bool,
    ) -> Result<Vec<String>, CatalogError>;

    /// Deletes a product. Its row remains, with a new version; its SKU can be used again.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::RevisionConflict`].
    async fn delete(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<Revision, CatalogError>;

    /// Creates products, and replaces others that still have the previous version. No SKU may occur twice.
    ///
    /// Returns the new versions; `None` for a product that was not written, usually because its row has changed since it was
    /// read. After an error no product is written, but new categories can remain.
    ///
    /// # Errors
    /// A [group conflict](CatalogError::is_group_conflict) of any of the products, [`CatalogError::Invalid`] for the currency of a new one,
    /// or an error of `on_create`.
    async fn upsert(
        &self,
        batch: Vec<Prepared>,
        on_create: Option<&dyn OnCreate>,
    ) -> Result<Vec<Option<i64>>, CatalogError>;

    /// Number of concurrent [`upsert`](CatalogStore::upsert)s that makes an import fastest, at least 1.
    fn parallel_upserts(&self) -> usize;

    /// Updates the statistics of the query planner after a large import.
    async fn refresh_statistics(&self) -> Result<(), CatalogError>;
}

/// Reads of products by their slugs. Deleted products belong to no group.
///
/// All methods return [`CatalogError::Store`] if the database fails.
#[async_trait]
pub trait GroupStore {
    /// Reads the products of any status that have one of these slugs, by slug, position and id. Products without a position come last.
    async fn variants(&self, slugs: &[&str]) -> Result<Vec<Product>, CatalogError>;

    /// Lists up to `limit` groups by slug, after the slug `after`. Without `any_status`, only active variants count.
    async fn groups(
        &self,
        after: &str,
        any_status: bool,
        limit: u32,
    ) -> Result<Vec<GroupSummary>, CatalogError>;

    /// Returns each slug with itself if a product has it, or else with the slug to which its last product has moved, if there is one.
    /// Without `any_status`, only active products count.
    async fn slug_targets(
        &self,
        slugs: &[String],
        any_status: bool,
    ) -> Result<Vec<(String, String)>, CatalogError>;

    /// Returns the slugs of those products that exist and have one.
    async fn slugs_of_products(&self, ids: &[Uuid]) -> Result<Vec<(Uuid, String)>, CatalogError>;

    /// Lists up to `limit` products without a slug by id, after the id `after`. Large products make the list shorter.
    async fn ungrouped(&self, after: Uuid, limit: u32) -> Result<Vec<Product>, CatalogError>;
}

/// The category tree in a database. Writes of products add their missing categories.
///
/// All methods return [`CatalogError::Store`] if the database fails.
#[async_trait]
pub trait CategoryStore {
    /// Lists all categories by name, at most [`MAX_CATEGORIES`](crate::MAX_CATEGORIES). Their `featured` is as stored, for
    /// [`resolve_featured`](crate::Catalog::resolve_featured).
    async fn categories(&self) -> Result<Vec<Category>, CatalogError>;

    /// Lists the ancestors of the category with this name, or else with this slug, from the top level down to the category itself. The list
    /// is empty if there is no such category.
    async fn category_path(&self, name_or_slug: &str) -> Result<Vec<CategoryLink>, CatalogError>;

    /// Lists the names of the categories and collections of active products, in any order and without their ancestors.
    async fn active_categories(&self) -> Result<Vec<String>, CatalogError>;

    /// Creates or changes a category. An edit without effect writes nothing.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], also for a cycle; [`CatalogError::InvalidPatch`], [`CatalogError::TooManyCategories`], or
    /// [`CatalogError::NotFound`] for a patch.
    async fn put_category(
        &self,
        name: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError>;

    /// Deletes a category without products and subcategories.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::CategoryInUse`].
    async fn delete_category(&self, name: &str) -> Result<(), CatalogError>;
}

/// Records of images in a database. Each belongs to a product, and a change of it increases the product's version.
///
/// All methods return [`CatalogError::Store`] if the database fails.
#[async_trait]
pub trait ImageRecords {
    /// Reads the product of an image; `None` if the image is missing or the product is deleted.
    async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError>;

    /// Lists up to `limit` pending images by id, after the id `after`.
    async fn pending_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError>;

    /// Lists up to `limit` images whose product was deleted, by id, after the id `after`. Their records remain until
    /// [`forget_image`](ImageRecords::forget_image), so that the stored files can be deleted first.
    async fn orphaned_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError>;

    /// Adds an image after the other images of its product. If the product has an image with the same bytes already,
    /// the result contains that one. It stays listed only if the new image is listed too, and then takes its source.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if there is no such product.
    async fn add_image(
        &self,
        tx: Option<&mut Tx>,
        new: NewImage,
    ) -> Result<AddedImage, CatalogError>;

    /// Reads an image and locks it against changes until the transaction ends.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the image is missing or its product is deleted.
    async fn lock_image(&self, tx: &mut Tx, id: Uuid) -> Result<Image, CatalogError>;

    /// Sets the state and the renditions of an image.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the image is missing or its product is deleted.
    async fn settle_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        state: ImageState,
        renditions: Vec<Rendition>,
    ) -> Result<Product, CatalogError>;

    /// Changes the alternative text or the position of an image. An edit without effect keeps the version of the product.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the image is missing or its product is deleted.
    async fn edit_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        edit: ImageEdit,
    ) -> Result<Product, CatalogError>;

    /// Removes an image from its product.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the image is missing or its product is deleted.
    async fn remove_image(&self, tx: Option<&mut Tx>, id: Uuid) -> Result<Product, CatalogError>;

    /// Deletes the record of an image whose product was deleted. A missing record is not an error.
    async fn forget_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), CatalogError>;

    /// Finds a ready image with this [`NewImage::source`], of any product.
    async fn image_of_source(&self, source: &str) -> Result<Option<Original>, CatalogError>;

    /// Reads the list of each product with one of these SKUs, in any order. It is empty if none was stored.
    async fn image_lists(
        &self,
        tx: Option<&mut Tx>,
        skus: &[&str],
    ) -> Result<Vec<ImageList>, CatalogError>;

    /// Stores [`ImageList::listed`] of different products. Neither their versions nor their images change.
    async fn put_image_lists(&self, tx: &mut Tx, lists: &[ImageList]) -> Result<(), CatalogError>;

    /// Stores [`ImageList::downloaded`] of a product that has a list. The caller has locked the product.
    async fn put_downloaded(&self, tx: &mut Tx, list: &ImageList) -> Result<(), CatalogError>;

    /// Reads all images of a product with their files in the inbox, in any order.
    async fn inbox_images(
        &self,
        tx: Option<&mut Tx>,
        product: Uuid,
    ) -> Result<Vec<InboxImage>, CatalogError>;

    /// Stores the positions and origins of images of a product. No other image moves, and the product gets a new version only if a
    /// position changes.
    async fn put_inbox_images(
        &self,
        tx: &mut Tx,
        product: Uuid,
        images: Vec<InboxImage>,
    ) -> Result<(), CatalogError>;
}

/// Id of an image, and the hash and the size in bytes of its original.
pub type Original = (Uuid, [u8; 32], i64);

/// View counts of products by day, and the popularity of products. No method gives a product a new version or appends to the change
/// feed. Days are numbered from 1970.
#[async_trait]
pub trait ViewStore {
    /// Adds views to the counts of a day. Returns for each view whether it was counted; otherwise the viewer sees no such product.
    async fn count_views(&self, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError>;

    /// Lists up to `limit` products with counts by id, after the id `after`, with their number of views since the day `since`.
    async fn recent_views(
        &self,
        since: i64,
        after: Uuid,
        limit: u32,
    ) -> Result<Vec<(Uuid, i64)>, StoreError>;

    /// Lists the products whose popularity is above 0, with their popularity.
    async fn popularity(&self) -> Result<Vec<(Uuid, i64)>, StoreError>;

    /// Sets the popularity of products, and deletes their counts before the day `since`. Returns the number of products that had another
    /// popularity. Products that another client has locked are skipped and keep their counts.
    async fn set_popularity(&self, since: i64, products: &[(Uuid, i64)])
    -> Result<u64, StoreError>;
}

/// Finds an image among those of its product.
fn image_of(product: Product, id: Uuid) -> Result<Image, CatalogError> {
    let mut images = product.images.into_iter();
    images
        .find(|image| image.id == id)
        .ok_or(CatalogError::NotFound)
}

/// Returns one of `images` that has another position in `product`.
fn moved_image(product: &Product, images: &[InboxImage]) -> Option<Uuid> {
    let moves = |old: &&Image| {
        let mut images = images.iter();
        images.any(|new| new.id == old.id && new.position != old.position)
    };
    product.images.iter().find(moves).map(|image| image.id)
}

/// Returns the column `inbox` of an image.
fn inbox_column(image: &InboxImage) -> Result<Option<String>, CatalogError> {
    let has_files = !image.origin.files.is_empty();
    Ok(has_files.then_some(to_json(&image.origin)?))
}

/// Applies an edit to `current`. Returns `None` if the edit has no effect.
pub(crate) fn edited(
    current: &Product,
    precondition: &Precondition,
    edit: &Edit,
) -> Result<Option<Prepared>, CatalogError> {
    precondition.check(current)?;
    current.check_repaired_by(edit)?;
    let product = match edit {
        Edit::Replace(new) => (**new).clone(),
        Edit::Patch(patch) => crate::patch::apply(Some(current), patch)?,
    };
    let product = product.in_currency(&current.price.currency)?;
    let has_effect = !current.unreadable.is_empty() || *product != current.to_input()?;
    Ok(has_effect.then(|| Prepared::next(current, product)))
}

/// Lists the currency that each new product of a batch states.
fn stated_currencies(batch: &[Prepared]) -> impl Iterator<Item = Option<&str>> {
    let created = batch.iter().filter(|new| new.version == 1);
    created.map(|new| new.product.currency.as_deref())
}

/// Commits an upsert that has written these versions of the first products of `batch`.
async fn commit_upsert(
    mut tx: Tx,
    batch: &[Prepared],
    versions: &[Option<i64>],
    on_create: &dyn OnCreate,
) -> Result<(), CatalogError> {
    let created = batch
        .iter()
        .zip(versions)
        .filter(|entry| *entry.1 == Some(1));
    let skus: Vec<&str> = created.map(|(new, _)| new.product.sku.as_str()).collect();
    on_create.created(&mut tx, &skus).await?;
    Ok(tx.commit().await?)
}

/// The entry of the change feed for a product that was written. New products have version 1.
pub(crate) fn written(id: Uuid, version: i64) -> Change {
    let kind = if version == 1 {
        Kind::Created
    } else {
        Kind::Updated
    };
    change(TOPIC, id, version, kind)
}

/// A change of an image.
#[derive(Clone, Copy)]
enum ImageChange {
    Added,
    Settled(ImageState),
    Edited,
    Removed,
}

/// The entries of the change feed for a changed image and its product.
fn image_written(product: Uuid, version: i64, (image, how): (Uuid, ImageChange)) -> [Change; 2] {
    let (kind, state) = match how {
        ImageChange::Added => (Kind::Created, Some(ImageState::Pending)),
        ImageChange::Settled(state) => (Kind::Updated, Some(state)),
        ImageChange::Edited => (Kind::Updated, None),
        ImageChange::Removed => (Kind::Deleted, None),
    };
    let of_image = Change {
        state: state.map(|state| state.as_str().into()),
        ..change(IMAGE_TOPIC, image, version, kind)
    };
    [written(product, version), of_image]
}

/// The entries of the change feed for a deleted product and its images.
fn deleted(product: &Product, version: i64) -> Vec<Change> {
    let images = product.images.iter();
    let images = images.map(|image| change(IMAGE_TOPIC, image.id, version, Kind::Deleted));
    let product = change(TOPIC, product.id, version, Kind::Deleted);
    [product].into_iter().chain(images).collect()
}

pub(crate) fn category_change(name: &str, kind: Kind, now: Timestamp) -> Change {
    change(CATEGORY_TOPIC, name, now.as_micros(), kind)
}

fn change(topic: &'static str, key: impl fmt::Display, version: i64, kind: Kind) -> Change {
    Change {
        topic: topic.into(),
        key: key.to_string(),
        version,
        kind,
        state: None,
    }
}

fn to_json(items: &(impl serde::Serialize + ?Sized)) -> Result<String, CatalogError> {
    serde_json::to_string(items).map_err(|error| crate::error::corrupt(&error))
}

/// Parses the result of `image_lists.sql`. An unreadable list counts as one without downloads, so that no image is removed and the next
/// import replaces it.
fn read_image_lists(json: &str) -> Result<Vec<ImageList>, CatalogError> {
    let read = |mut list: Value| {
        ImageList::deserialize(&list).or_else(|_| {
            let sku = list["sku"].as_str();
            tracing::warn!(sku, "the image list of a product is unreadable");
            list["downloaded"] = json!({});
            ImageList::deserialize(&list).or_else(|_| {
                list["listed"] = json!([]);
                ImageList::deserialize(&list)
            })
        })
    };
    let lists = serde_json::from_str(json).or_else(|_| {
        let lists: Vec<Value> = serde_json::from_str(json)?;
        lists.into_iter().map(read).collect()
    });
    lists.map_err(|error: serde_json::Error| crate::error::corrupt(&error))
}

fn foreign_transaction() -> CatalogError {
    let why = "the transaction belongs to another kind of database";
    CatalogError::Store(StoreError::Config(why.to_owned()))
}

/// Merges sorted lists of one query into the first `limit + 1` products.
fn merge(lists: Vec<Vec<Listed>>, query: &CheckedQuery) -> Vec<Listed> {
    use std::cmp::Reverse;
    let mut all: Vec<Listed> = lists.into_iter().flatten().collect();
    let position = |listed: &Listed| (listed.position.key.clone(), listed.position.row);
    match query.sort {
        Sort::Name | Sort::Price => all.sort_by_cached_key(position),
        Sort::NameDescending | Sort::PriceDescending | Sort::Popular | Sort::Newest => {
            all.sort_by_cached_key(|listed| Reverse(position(listed)));
        }
    }
    all.truncate(query.limit as usize + 1);
    all
}

/// Adds the position of a product in the order of a query.
fn listed(query: &CheckedQuery, product: Product, row: RowKey) -> Listed {
    let key = match query.sort {
        Sort::Name | Sort::NameDescending => SortKey::Name(crate::sort_key(&product.name)),
        Sort::Price | Sort::PriceDescending => SortKey::Price(product.price.amount),
        Sort::Newest => SortKey::Newest,
        Sort::Popular => SortKey::Popularity(product.popularity),
    };
    let position = Position { key, row };
    Listed { product, position }
}
