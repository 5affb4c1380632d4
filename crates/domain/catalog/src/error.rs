use stanchion_kernel::Uuid;
use stanchion_kernel::json::JsonError;
use stanchion_store::StoreError;
use stanchion_store::postgres::PgError;

use crate::model::{FieldError, Rate};
use crate::{RaisedPrice, Unreadable};

/// Errors of the catalog. A write that fails changes nothing.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CatalogError {
    /// The product, variant, image or category does not exist.
    #[error("product not found")]
    NotFound,
    /// The caller has not read the last edit of something that it would change.
    #[error("the product has changed: its version is now {version}")]
    Changed {
        /// Current version of the product.
        version: i64,
    },
    /// The caller has not read the current synonyms.
    #[error("the synonyms have changed since you read them; read them again and repeat your edit")]
    SynonymsChanged,
    /// The caller has not read the current version of a market or a locale.
    #[error(
        "the {0} has changed since you read it, or does not exist; read it again and repeat your edit"
    )]
    VersionChanged(&'static str),
    /// The caller would change a market or a locale that it meant to create.
    #[error("the {0} exists: to change it, send its `ETag` in `If-Match`")]
    VersionRequired(&'static str),
    /// A live market would lose its rate, or get one that looks like a typo.
    #[error(
        "the market's rate is {rate}: to remove it or change it by more than 20 %, add `force=true`"
    )]
    RateChangeTooLarge {
        /// The current rate.
        rate: Rate,
    },
    /// A future or past sale would end a running one. Contains the prices that would rise, at least
    /// one.
    #[error(
        "a sale with future or past dates would end the running one and raise a price at once ({}): check its dates, wait until that one has ended, or confirm with `force`",
        .0[0]
    )]
    EndsRunningSale(Vec<RaisedPrice>),
    /// Another variant has the same SKU.
    #[error("another variant has the SKU `{sku}`")]
    SkuTaken {
        /// The SKU.
        sku: String,
        /// Id of that variant's product; `None` if it has lost the SKU in the meantime.
        id: Option<Uuid>,
    },
    /// Another product has the same slug.
    #[error("another product has the slug `{slug}`")]
    SlugTaken {
        /// The slug.
        slug: String,
        /// Id of the other product; `None` if it has lost the slug in the meantime.
        id: Option<Uuid>,
    },
    /// Two variants of a product would have the same option values.
    #[error("another variant of this product has the same option values: `{sku}`")]
    OptionsTaken {
        /// SKU of the other variant.
        sku: String,
    },
    /// The product would have more than [`MAX_VARIANTS`](crate::limits::MAX_VARIANTS) variants.
    #[error("a product can have at most {} variants", crate::limits::MAX_VARIANTS)]
    TooManyVariants,
    /// The write would stop tracking a variant, which its author may not do.
    #[error(
        "the change would stop tracking the stock of {sku}, which requires the scope `stock:write`"
    )]
    StopsTracking {
        /// SKU of the variant.
        sku: String,
    },
    /// The shop has products or markets, so its currency cannot change.
    #[error(
        "the shop has products or markets that depend on {currency}, so its currency cannot change"
    )]
    CurrencyInUse {
        /// The shop's currency.
        currency: String,
    },
    /// The category has products or subcategories.
    #[error("the category has products or subcategories; move or delete them first")]
    CategoryInUse,
    /// The catalog has [`MAX_CATEGORIES`](crate::MAX_CATEGORIES) categories.
    #[error(
        "a catalog can have at most {} categories; delete unused ones first",
        crate::MAX_CATEGORIES
    )]
    TooManyCategories,
    /// A bulk change or an undo must finish first, as this sentence says.
    #[error("{0}")]
    ActionRunning(&'static str),
    /// The write belongs to an action whose undo has started.
    #[error("someone has undone this import or save while it was running, so it was stopped")]
    ActionUndone,
    /// An undo does not say what becomes of the stock that its action has changed.
    #[error(
        "the action has changed stock: add `\"stock\": true` to the operation to revert that too, or `false` to leave the stock as it is"
    )]
    StockChoiceRequired,
    /// The row of the product contains values that cannot be read.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The input has invalid fields.
    #[error("{} invalid fields", .0.len())]
    Invalid(Vec<FieldError>),
    /// The document is not a product.
    #[error("the document is not a product: {0}")]
    InvalidPatch(String),
    /// The cursor was not created by this catalog for this query.
    #[error("invalid cursor: start again with the first page")]
    InvalidCursor,
    /// The query is not supported.
    #[error("invalid query: {0}")]
    InvalidQuery(String),
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl CatalogError {
    /// Whether the product is not to blame, so that the writes of other products would fail too.
    pub fn stops_all_writes(&self) -> bool {
        matches!(self, Self::Store(_) | Self::ActionUndone)
    }
}

impl From<rusqlite::Error> for CatalogError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Store(error.into())
    }
}

impl From<PgError> for CatalogError {
    fn from(error: PgError) -> Self {
        Self::Store(error.into())
    }
}

impl From<JsonError> for CatalogError {
    fn from(error: JsonError) -> Self {
        match error {
            JsonError::Value { pointer, message } if !pointer.is_empty() => {
                FieldError { pointer, message }.into()
            }
            JsonError::Value { message, .. } => Self::InvalidPatch(message),
            JsonError::Syntax {
                message, column, ..
            } => Self::InvalidPatch(format!("{message} at column {column}")),
        }
    }
}
