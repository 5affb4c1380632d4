//! Images of products: upload, rendering by jobs, deletion, and collection of unused files.
//!
//! An acknowledged image always becomes `ready` or `failed`, also after a crash:
//!
//! * The image and its job are written in one transaction, after the original was stored.
//! * The worker that holds the lease of the job adds references to the renditions before it stores them. It publishes them in the
//!   transaction that completes the job.
//! * A periodic sweep marks images as `failed` if their job has ended without a result.

mod check;
mod failure;
mod import;
mod leftovers;
mod memory;
mod render;
pub mod sandbox;
mod sweep;
mod upload;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::Catalog;
use stanchion_jobs::Jobs;
use stanchion_media::{Encoding, Key, Pipeline};
use stanchion_store::objects::{Found, Inbox, NotAKey, ObjectKey, Objects, ObjectsError, Wanted};
use stanchion_store::{Store, StoreError};

use crate::AppError;
use memory::MemoryBudget;

pub use import::{IMPORT_QUEUE, ImportArgs, ImportImage};
pub use render::{QUEUE, RenderArgs, RenderImage};
pub use upload::Upload;

/// Settings of images.
#[derive(Clone, Debug)]
pub struct ImageSettings {
    /// Limits for uploads, and the sizes and qualities of renditions.
    pub pipeline: Pipeline,
    /// Encodings of renditions, in the order of rendering.
    pub encodings: Vec<Encoding>,
    /// Working directory for uploads and renditions.
    pub directory: PathBuf,
    /// Time limit for an upload.
    pub upload_timeout: Duration,
    /// Time limit for the process that renders an image in one encoding.
    pub render_timeout: Duration,
    /// Memory for the concurrent renderings of this process. An image that needs more is rendered alone.
    pub memory_bytes: u64,
    /// Whether an upload is decoded before it is accepted. The application must then call [`sandbox::run`], also without a worker.
    pub decode_uploads: bool,
    /// Largest number of images of a product.
    pub max_per_product: usize,
    /// Time between the last use of a stored file and its deletion.
    pub grace: Duration,
    /// Whether unused files are deleted.
    pub collect: bool,
    /// Files for [`ImportImage`].
    pub inbox: Option<Inbox>,
}

impl Default for ImageSettings {
    fn default() -> Self {
        Self {
            pipeline: Pipeline::default(),
            encodings: Encoding::ALL.to_vec(),
            directory: std::env::temp_dir(),
            upload_timeout: Duration::from_secs(60),
            render_timeout: Duration::from_secs(30),
            memory_bytes: 1 << 30,
            decode_uploads: false,
            max_per_product: 50,
            grace: Duration::from_hours(1),
            collect: true,
            inbox: None,
        }
    }
}

/// Images of products. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Images {
    store: Store,
    catalog: Catalog,
    jobs: Jobs,
    objects: Objects,
    settings: Arc<ImageSettings>,
    renderings: MemoryBudget,
    checks: MemoryBudget,
}

impl Images {
    /// Joins the catalog, the job queue and the object store of one database.
    #[must_use]
    pub fn new(
        store: Store,
        catalog: Catalog,
        jobs: Jobs,
        objects: Objects,
        settings: ImageSettings,
    ) -> Self {
        let settings = Arc::new(settings);
        Self {
            store,
            catalog,
            jobs,
            objects,
            renderings: MemoryBudget::new(settings.memory_bytes),
            checks: MemoryBudget::new(check::MEMORY_BYTES),
            settings,
        }
    }

    /// The settings.
    #[must_use]
    pub fn settings(&self) -> &ImageSettings {
        &self.settings
    }

    /// Checks that the object store responds and contains the newest images.
    ///
    /// # Errors
    /// Errors of the object store.
    pub async fn ping(&self) -> Result<(), AppError> {
        self.objects.ping().await?;
        match self.objects.check_content().await {
            // The database has its own check.
            Err(ObjectsError::Store(_)) => Ok(()),
            checked => Ok(checked?),
        }
    }

    /// Checks the object store. Makes this database the owner of a new one, even if it deletes no files, because a copy of it could
    /// otherwise claim the store and delete them. Call it at the start.
    ///
    /// # Errors
    /// [`ObjectsError::NotOwner`], [`ObjectsError::OtherStore`], and other errors of the object store and the database.
    pub async fn claim(&self) -> Result<(), AppError> {
        match self.objects.claim().await {
            Err(ObjectsError::NotOwner { .. }) if !self.settings.collect => Ok(()),
            claimed => Ok(claimed?),
        }
    }

    /// Shows copies of the database that the owner of the object store is alive, forever. See [`Objects::heartbeat`].
    pub async fn heartbeat(&self) {
        self.objects.heartbeat().await;
    }

    /// Reads a rendition by its name. Originals are private, because their metadata can contain a location.
    ///
    /// # Errors
    /// [`ObjectsError::NotFound`], [`ObjectsError::Range`], other errors of the object store.
    pub async fn rendition(&self, name: &str, range: Wanted) -> Result<Found, AppError> {
        let key: Key = name.parse().map_err(|_| ObjectsError::NotFound)?;
        if !key.is_public() {
            return Err(ObjectsError::NotFound.into());
        }
        Ok(self.objects.get(&object_key(key)?, range).await?)
    }
}

fn object_key(key: Key) -> Result<ObjectKey, StoreError> {
    let parsed = key.to_string().parse();
    parsed.map_err(|error: NotAKey| StoreError::Corrupt(error.to_string()))
}
