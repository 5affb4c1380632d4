//! Images of products: upload, rendering by jobs, deletion, and collection of unused files.
//!
//! An acknowledged image always becomes `ready` or `failed`, also after a crash:
//!
//! * The image and its job are written in one transaction, after the original was stored.
//! * The worker that holds the lease of the job adds references to the renditions before it stores
//!   them. It publishes them in the transaction that completes the job.
//! * A periodic sweep marks images as `failed` if their job has ended without a result.

mod check;
mod download;
mod failure;
mod import;
mod inbox;
mod leftovers;
mod lists;
mod memory;
mod outage;
mod render;
mod rendered;
mod restore;
pub mod sandbox;
mod settings;
mod sweep;
mod upload;

use std::sync::Arc;

use stanchion_catalog::history::Action;
use stanchion_catalog::{Catalog, LockedImages};
use stanchion_guard::Switch;
use stanchion_jobs::Jobs;
use stanchion_jobs_api::OwnKind;
use stanchion_jobs_api::image_import::ImportImage;
use stanchion_media::Key;
use stanchion_shop::{Shop, ShopError};
use stanchion_store::objects::{Found, NotAKey, ObjectKey, Objects, ObjectsError, Wanted};
use stanchion_store::{Store, StoreError, Tx};
use stanchion_storefront::CatalogCache;
use stanchion_web::auth::Scope;

use download::Downloads;
use lists::DownloadImage;
use memory::MemoryBudget;

pub use lists::{ImageLists, NewList, is_same_file, source_of};
pub use render::{QUEUE, RenderArgs, RenderImage};
pub use rendered::{Rendered, TrustedImage};
pub use restore::{delete_images, restore_images};
pub use settings::ImageSettings;
pub use upload::Upload;

/// Returns the kinds of jobs of this module.
pub fn job_kinds() -> Vec<OwnKind> {
    vec![
        OwnKind::internal::<RenderImage>(),
        OwnKind::internal::<DownloadImage>().stopped_by(Switch::ReadOnly),
        OwnKind::public::<ImportImage>(Scope::CatalogWrite).stopped_by(Switch::ReadOnly),
    ]
}

/// Images of products. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Images {
    store: Store,
    catalog: Catalog,
    pub(crate) shop: Shop,
    pub(crate) cache: CatalogCache,
    jobs: Jobs,
    objects: Objects,
    settings: Arc<ImageSettings>,
    renderings: MemoryBudget,
    checks: MemoryBudget,
    downloads: Arc<Downloads>,
}

impl Images {
    /// Joins the catalog, the job queue and the object store of one database.
    pub fn new(
        shop: &Shop,
        cache: &CatalogCache,
        jobs: Jobs,
        objects: Objects,
        settings: ImageSettings,
    ) -> Self {
        let settings = Arc::new(settings);
        Self {
            store: shop.host().store.clone(),
            catalog: shop.catalog().clone(),
            shop: shop.clone(),
            cache: cache.clone(),
            jobs,
            objects,
            renderings: MemoryBudget::new(settings.memory_bytes),
            checks: MemoryBudget::new(check::MEMORY_BYTES),
            downloads: Arc::default(),
            settings,
        }
    }

    /// Returns a handle whose writes are recorded as a part of this action.
    #[must_use]
    pub fn acting(&self, action: Action) -> Self {
        let shop = self.shop.acting(action);
        Self {
            catalog: shop.catalog().clone(),
            shop,
            ..self.clone()
        }
    }

    /// The settings.
    pub fn settings(&self) -> &ImageSettings {
        &self.settings
    }

    /// Checks that the object store responds and contains the newest images.
    pub async fn ping(&self) -> Result<(), ShopError> {
        self.objects.ping().await?;
        match self.objects.check_content().await {
            // The database has its own check.
            Err(ObjectsError::Store(_)) => Ok(()),
            checked => Ok(checked?),
        }
    }

    /// Checks the object store. Makes this database the owner of a new one, even if it deletes no
    /// files, because a copy of it could otherwise claim the store and delete them. Call it at the
    /// start.
    ///
    /// # Errors
    /// [`ObjectsError::NotOwner`], [`ObjectsError::OtherStore`], and other errors of the object
    /// store and the database.
    pub async fn claim(&self) -> Result<(), ShopError> {
        match self.objects.claim().await {
            Err(ObjectsError::NotOwner { .. }) if !self.settings.collect => Ok(()),
            claimed => Ok(claimed?),
        }
    }

    /// Shows copies of the database that the owner of the object store is alive, forever. See
    /// [`Objects::heartbeat`].
    pub async fn heartbeat(&self) {
        self.objects.heartbeat().await;
    }

    /// Reads a rendition by its name. Originals are private, because their metadata can contain a
    /// location.
    ///
    /// # Errors
    /// [`ObjectsError::NotFound`], [`ObjectsError::Range`], other errors of the object store.
    pub async fn rendition(&self, name: &str, range: Wanted) -> Result<Found, ShopError> {
        let key: Key = name.parse().map_err(|_| ObjectsError::NotFound)?;
        if !key.is_public() {
            return Err(ObjectsError::NotFound.into());
        }
        Ok(self.objects.get_checked(&object_key(key)?, range).await?)
    }

    /// Registers a file that is about to be written, unless this is the wrong object store.
    async fn stage(&self, key: &ObjectKey) -> Result<(), ShopError> {
        self.objects.record_identity().await?;
        Ok(self.objects.stage(key).await?)
    }

    /// Saves the changed images of a product, releases the files of the removed ones, and commits.
    async fn commit(&self, mut tx: Tx, locked: LockedImages) -> Result<(), ShopError> {
        for image in locked.removed() {
            Objects::release(&mut tx, image).await?;
        }
        self.catalog.save_images(&mut tx, locked).await?;
        Ok(tx.commit().await?)
    }
}

fn object_key(key: impl std::fmt::Display) -> Result<ObjectKey, StoreError> {
    let parsed = key.to_string().parse();
    parsed.map_err(|error: NotAKey| StoreError::Corrupt(error.to_string()))
}
