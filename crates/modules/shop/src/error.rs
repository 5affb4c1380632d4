use stanchion_catalog::{CatalogError, Status};
use stanchion_jobs::JobsError;
use stanchion_media::MediaError;
use stanchion_stock::{Short, StockError};
use stanchion_store::StoreError;
use stanchion_store::objects::ObjectsError;
use stanchion_web::guard::SwitchedOff;
use stanchion_web::idempotency::OnceError;

/// A line of a reservation that cannot be served.
#[derive(Debug, PartialEq, Eq)]
pub struct UnservedLine {
    /// The quantities. Without an active product, only the quantity that the reservation has
    /// already is available.
    pub short: Short,
    /// The status of the product, or `Archived` for a bundle with an archived component; `None` if
    /// no variant has the SKU.
    pub status: Option<Status>,
}

/// Error of a use case. Nothing was changed, except after [`StoreError::CommitUnknown`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(
    clippy::large_enum_variant,
    reason = "a refusal contains its stock row, and copying that costs nothing beside the transaction"
)]
pub enum ShopError {
    /// SKUs without a variant.
    #[error("no variant has the SKUs {}", .0.join(", "))]
    UnknownSkus(Vec<String>),
    /// All lines of a reservation that cannot be served, of which at least one has no active
    /// product.
    #[error("{} of the lines cannot be reserved", .0.len())]
    Unserved(Vec<UnservedLine>),
    /// `search.enabled` is `false`.
    #[error("this server has no search index, because `search.enabled` is false")]
    SearchDisabled,
    /// The search index is missing, behind or damaged, as this sentence says.
    #[error("{0}")]
    SearchUnavailable(String),
    /// Counts have expected other units on hand. Contains each SKU with its current units.
    #[error(
        "the stock has changed since it was read: check the quantities, and send the current ones as `expected`"
    )]
    StockChanged(Vec<(String, i64)>),
    /// The change would write off units of this SKU, which the caller may not do.
    #[error("the change would write off the units of {0}, which requires the scope `stock:write`")]
    WriteOffForbidden(String),
    /// Confirmed reservations contain this bundle or untracked variant, so it cannot be deleted.
    #[error(
        "units of {0} are paid for and not shipped: fulfill or release their reservations first"
    )]
    Unshipped(String),
    /// An operator has stopped this kind of write, for example with `read-only`.
    #[error(transparent)]
    SwitchedOff(#[from] SwitchedOff),
    /// The idempotency key cannot be used.
    #[error(transparent)]
    Once(#[from] OnceError),
    /// The product has the largest number of images.
    #[error("a product can have at most {max} images")]
    TooManyImages {
        /// Largest number of images of a product.
        max: usize,
    },
    /// The original was deleted before the image was recorded, because the upload took longer than
    /// the grace period.
    #[error("the upload took too long and its file was deleted; send the image again")]
    OriginalDeleted,
    /// The file is not an acceptable image.
    #[error(transparent)]
    Media(#[from] MediaError),
    /// The decoder has rejected the image for this reason.
    #[error("{0}")]
    Undecodable(String),
    /// The URL is invalid or refused, or its host has no such file.
    #[error("{0}")]
    BadUrl(String),
    /// A download has failed for a reason that can pass.
    #[error("{0}")]
    Download(String),
    /// All slots for downloads from a host are in use. The caller's turn comes after this time.
    #[error("too many images are being downloaded from this host")]
    HostBusy(std::time::Duration),
    /// The host of a URL has sent `Retry-After`. The caller's turn comes after this time.
    #[error("the image's host has asked for a pause with `Retry-After`")]
    HostPaused(std::time::Duration),
    /// An uploaded file cannot be written to the working directory.
    #[error("cannot write to the upload directory: {0}")]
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

impl ShopError {
    /// Whether the transaction was rolled back because of a deadlock, for example with an import.
    pub fn is_conflict(&self) -> bool {
        matches!(self.of_store(), Some(StoreError::Conflict(_)))
    }

    /// Whether another transaction has stored the same id or idempotency key.
    pub fn is_duplicate(&self) -> bool {
        matches!(self.of_store(), Some(StoreError::Duplicate(_)))
    }

    /// Whether a queue was full, or a wait for the database or the stock has timed out.
    pub(crate) fn is_busy(&self) -> bool {
        matches!(self, Self::Stock(StockError::Busy { .. }))
            || matches!(
                self.of_store(),
                Some(StoreError::Busy(_) | StoreError::StatementTimeout)
            )
    }

    /// Whether the connection was lost during the commit.
    pub fn is_lost(&self) -> bool {
        matches!(self.of_store(), Some(StoreError::CommitUnknown(_)))
    }

    /// Whether the current state of a product has rejected the write. The client then reads this
    /// state and tries again.
    pub fn depends_on_state(&self) -> bool {
        matches!(
            self,
            Self::Catalog(
                CatalogError::NotFound
                    | CatalogError::Changed { .. }
                    | CatalogError::SlugTaken { .. }
                    | CatalogError::SkuTaken { .. }
                    | CatalogError::OptionsTaken { .. }
                    | CatalogError::TooManyVariants
            ) | Self::Stock(StockError::Reserved { .. } | StockError::Refused(_))
                | Self::StockChanged(_)
                | Self::TooManyImages { .. }
        )
    }

    /// Returns the error of the database behind this one, if there is any.
    pub fn of_store(&self) -> Option<&StoreError> {
        match self {
            Self::Catalog(CatalogError::Store(error))
            | Self::Stock(StockError::Store(error))
            | Self::Once(OnceError::Store(error))
            | Self::Store(error) => Some(error),
            _ => None,
        }
    }
}
