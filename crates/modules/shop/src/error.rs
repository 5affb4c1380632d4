use stanchion_catalog::CatalogError;
use stanchion_jobs::JobsError;
use stanchion_media::MediaError;
use stanchion_stock::StockError;
use stanchion_store::StoreError;
use stanchion_store::objects::ObjectsError;

/// Error of a use case. Nothing was changed, except after [`StoreError::CommitUnknown`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AppError {
    /// SKUs without a product.
    #[error("no product has the SKUs {}", .0.join(", "))]
    UnknownSkus(Vec<String>),
    /// SKUs of products that are not active.
    #[error("the products with the SKUs {} are not active", .0.join(", "))]
    NotForSale(Vec<String>),
    /// The idempotency key was used with another request.
    #[error("the idempotency key belongs to another request")]
    KeyReused,
    /// The first request with the idempotency key is still running.
    #[error("the first request with this idempotency key is still running")]
    KeyInUse,
    /// The product has the largest number of images.
    #[error("a product can have at most {max} images")]
    TooManyImages {
        /// Largest number of images of a product.
        max: usize,
    },
    /// The original was deleted before the image was recorded, because the upload took longer than the grace period.
    #[error("the upload took too long and its file was deleted; send the image again")]
    OriginalDeleted,
    /// The file is not an acceptable image.
    #[error(transparent)]
    Media(#[from] MediaError),
    /// The decoder has rejected the image for this reason.
    #[error("{0}")]
    Undecodable(String),
    /// An uploaded file cannot be written to the working directory.
    #[error("cannot write to the directory for uploads: {0}")]
    File(#[from] std::io::Error),
    /// Error of the object store.
    #[error(transparent)]
    Objects(#[from] ObjectsError),
    /// Error of the catalog.
    #[error(transparent)]
    Catalog(#[from] CatalogError),
    /// Error of the job queue.
    #[error(transparent)]
    Jobs(#[from] JobsError),
    /// Error of the stock.
    #[error(transparent)]
    Stock(#[from] StockError),
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}
