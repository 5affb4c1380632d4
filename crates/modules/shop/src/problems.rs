//! Errors of the shop as problems.

use std::io::ErrorKind;

use serde_json::{Value, json};
use stanchion_catalog::{CatalogError, FieldError, Status};
use stanchion_media::{ErrorClass, MediaError};
use stanchion_stock::{Invalid, Refusal, Short, StockError, StockRow};
use stanchion_store::objects::ObjectsError;
use stanchion_web::auth::{Scope, forbidden};
use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

use crate::error::ShopError;

/// The problem types of products, images and stock.
#[derive(Debug)]
pub struct ShopProblem;

problem_kinds! {
    impl ShopProblem;
    /// Another product has the slug; `id` names it.
    SLUG_TAKEN = "slug-taken", CONFLICT, "Slug already in use";
    /// Another variant has the SKU; `id` names its product.
    SKU_TAKEN = "sku-taken", CONFLICT, "SKU already in use";
    /// Another variant of the product has the same option values; `sku` names it.
    OPTIONS_TAKEN = "options-taken", CONFLICT, "Option values already in use";
    /// The product has the maximum number of variants.
    TOO_MANY_VARIANTS = "too-many-variants", CONFLICT, "Too many variants";
    /// The stored product `id` has values that cannot be read; `fields` lists them.
    PRODUCT_UNREADABLE = "product-unreadable", CONFLICT, "Stored product is unreadable";
    /// Lines of a reservation cannot be served; `lines` lists all of them, each with its `reason`.
    INSUFFICIENT_STOCK = "insufficient-stock", CONFLICT, "Insufficient stock";
    /// The state of the `reservation` does not allow the request.
    RESERVATION_SETTLED = "reservation-settled", CONFLICT, "Reservation already settled";
    /// A transfer takes more units than are on hand, or the stock level would be higher than the
    /// maximum.
    STOCK_OUT_OF_BOUNDS = "stock-out-of-bounds", CONFLICT, "Stock level out of bounds";
    /// Carts hold units, so the variant cannot be deleted or get another SKU; `reserved_until` is
    /// the end of the last reservation.
    STOCK_RESERVED = "stock-reserved", CONFLICT, "Units are reserved";
    /// Units of `sku` are paid for and not shipped, so the variant cannot be deleted.
    STOCK_UNSHIPPED = "stock-unshipped", CONFLICT, "Orders are not shipped";
    /// The change of an order would remove shipped units; `skus` lists their lines.
    ALREADY_SHIPPED = "already-shipped", CONFLICT, "Units already shipped";
    /// Shipped units cannot be restocked or taken back, because the variant that had `sku` was
    /// deleted or has become a bundle.
    NOT_RESTOCKABLE = "not-restockable", CONFLICT, "Return cannot be restocked";
    /// The request breaks a rule of bundles for the variant `sku`; `reason` says which.
    BUNDLE_CONFLICT = "bundle-conflict", CONFLICT, "Conflict with a bundle";
    /// The location has units or reservations, for example of `sku`, or is `default`.
    LOCATION_IN_USE = "location-in-use", CONFLICT, "Location not empty";
    /// The shop has the maximum number of locations.
    TOO_MANY_LOCATIONS = "too-many-locations", CONFLICT, "Too many locations";
    /// Concurrent changes of the same stock made all attempts fail.
    STOCK_CONTENDED = "stock-contended", CONFLICT, "Stock changed concurrently";
    /// Counts have expected other units on hand; `stock` lists the current ones.
    STOCK_CHANGED = "stock-changed", CONFLICT, "Stock differs from the expected units";
    /// The product has the maximum number of images.
    TOO_MANY_IMAGES = "too-many-images", CONFLICT, "Too many images";
    /// The category has products or subcategories.
    CATEGORY_IN_USE = "category-in-use", CONFLICT, "Category not empty";
    /// The shop has products or markets, so its `currency` cannot change.
    CURRENCY_IN_USE = "currency-in-use", CONFLICT, "Currency in use";
    /// No market has this key, or the caller may not see it.
    UNKNOWN_MARKET = "unknown-market", BAD_REQUEST, "Unknown market";
    /// A live market's `rate` would be removed, or change by more than 20 %.
    RATE_CHANGE_TOO_LARGE = "rate-change-too-large", CONFLICT, "Rate change too large";
    /// A future or past sale would end a running one; `prices` lists those that would rise.
    SALE_RUNNING = "sale-running", CONFLICT, "Another sale is running";
    /// A bulk change or an undo must finish first.
    ACTION_RUNNING = "action-running", CONFLICT, "Action still running";
    /// The import or the save was stopped, because its action is being undone.
    ACTION_UNDONE = "action-undone", CONFLICT, "Action was undone";
    /// The action has changed stock, so its undo needs `stock`.
    STOCK_CHOICE_REQUIRED = "stock-choice-required", CONFLICT, "Undo must decide on the stock";
    /// The change feed no longer has all changes since the cursor.
    CURSOR_EXPIRED = "cursor-expired", GONE, "Cursor expired";
    /// The image is damaged, too large, or in an unsupported format.
    BAD_IMAGE = "bad-image", UNPROCESSABLE_ENTITY, "Invalid image";
    /// No variant has the SKU; `skus` lists it.
    UNKNOWN_SKU = "unknown-sku", UNPROCESSABLE_ENTITY, "Unknown SKU";
    /// No location has the code; `locations` lists all unknown ones.
    UNKNOWN_LOCATION = "unknown-location", UNPROCESSABLE_ENTITY, "Unknown location";
    /// Units cannot be reserved at or shipped from a location that is not sellable; `locations`
    /// lists all such ones.
    UNSELLABLE_LOCATION = "unsellable-location", UNPROCESSABLE_ENTITY, "Location not sellable";
    /// The request names more units than were shipped and have not come back; `lines` lists them.
    MORE_THAN_SHIPPED = "more-than-shipped", UNPROCESSABLE_ENTITY, "Quantity exceeds the shipped units";
    /// The request names more units than the reservation has for it; `lines` lists them.
    MORE_THAN_RESERVED = "more-than-reserved", UNPROCESSABLE_ENTITY, "Quantity exceeds the reservation";
    /// A SKU fits several lines of an order; `lines` lists their `ordered_as` for each such SKU.
    AMBIGUOUS_SKU = "ambiguous-sku", UNPROCESSABLE_ENTITY, "SKU fits several lines";
    /// The server has no search index.
    SEARCH_DISABLED = "search-disabled", NOT_IMPLEMENTED, "Search disabled";
}

problem_sets! {
    pub struct;
    /// Problems of reading the next page.
    PageProblems = [ProblemKind::INVALID_CURSOR];
    /// Problems of getting or exporting products.
    ReadProblems = [ShopProblem::PRODUCT_UNREADABLE];
    /// Problems of changing a category.
    EditProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
}

/// Converts an error of one of the libraries of the shop.
pub fn to_problem(error: impl Into<ShopError>) -> Problem {
    error.into().into()
}

impl From<ShopError> for Problem {
    fn from(error: ShopError) -> Self {
        match error {
            ShopError::UnknownSkus(skus) => Self::new(ShopProblem::UNKNOWN_SKU).with("skus", skus),
            ShopError::Unserved(_) => of_reservation(error, false),
            ShopError::StockChanged(ref stock) => {
                let level =
                    |(sku, on_hand): &(String, i64)| json!({"sku": sku, "on_hand": on_hand});
                Self::new(ShopProblem::STOCK_CHANGED)
                    .detail(error.to_string())
                    .with("stock", stock.iter().map(level).collect::<Vec<_>>())
            }
            ShopError::WriteOffForbidden(ref sku) => forbidden(Scope::StockWrite)
                .detail(error.to_string())
                .with("sku", sku.clone()),
            ShopError::Unshipped(ref sku) => Self::new(ShopProblem::STOCK_UNSHIPPED)
                .detail(error.to_string())
                .with("sku", sku.clone()),
            ShopError::SwitchedOff(error) => error.into(),
            ShopError::Once(error) => error.into(),
            ShopError::TooManyImages { max } => {
                Self::new(ShopProblem::TOO_MANY_IMAGES).with("max_images", max)
            }
            ShopError::SearchDisabled => {
                Self::new(ShopProblem::SEARCH_DISABLED).detail(error.to_string())
            }
            ShopError::OriginalDeleted
            | ShopError::Download(_)
            | ShopError::SearchUnavailable(_) => {
                Self::new(ProblemKind::UNAVAILABLE).detail(error.to_string())
            }
            ShopError::Undecodable(reason) => Self::new(ShopProblem::BAD_IMAGE).detail(reason),
            ShopError::BadUrl(reason) => Self::invalid("/url", reason),
            ShopError::HostBusy(_) => Self::new(ProblemKind::OVERLOADED)
                .detail(error.to_string())
                .retry_after(1),
            ShopError::HostPaused(wait) => Self::new(ProblemKind::UNAVAILABLE)
                .detail(error.to_string())
                .retry_after(wait.as_secs_f64().ceil() as u32),
            ShopError::Media(error) => from_media(&error),
            ShopError::File(error) | ShopError::Objects(ObjectsError::File(error)) => {
                from_file(&error)
            }
            ShopError::Objects(error) => from_objects(error),
            ShopError::Catalog(error) => from_catalog(&error),
            ShopError::Jobs(error) => stanchion_jobs_api::to_problem(error),
            ShopError::Stock(error) => from_stock(error),
            ShopError::Store(error) => error.into(),
        }
    }
}

fn from_media(error: &MediaError) -> Problem {
    let kind = match error.class() {
        ErrorClass::TooLarge => ProblemKind::PAYLOAD_TOO_LARGE,
        ErrorClass::UnsupportedType => ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ErrorClass::Unprocessable => ShopProblem::BAD_IMAGE,
        ErrorClass::Internal => {
            tracing::error!(%error, "cannot check an image");
            return ProblemKind::INTERNAL.into();
        }
    };
    Problem::new(kind).detail(error.to_string())
}

/// Converts an error of the directory for uploads.
pub fn from_file(error: &std::io::Error) -> Problem {
    tracing::warn!(%error, "cannot write an uploaded file");
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Problem::new(ProblemKind::STORAGE_FULL).detail("the disk for images is full")
        }
        _ => Problem::new(ProblemKind::UNAVAILABLE).detail("the disk for images has an error"),
    }
}

fn from_objects(error: ObjectsError) -> Problem {
    match error {
        ObjectsError::NotFound => ProblemKind::NOT_FOUND.into(),
        ObjectsError::Range { bytes } => {
            Problem::new(ProblemKind::RANGE_NOT_SATISFIABLE).complete_bytes(bytes)
        }
        ObjectsError::Store(error) => error.into(),
        ObjectsError::Full(_) => {
            tracing::warn!(%error, "the object store failed a request");
            Problem::new(ProblemKind::STORAGE_FULL).detail("the disk for images is full")
        }
        error => {
            tracing::warn!(%error, "the object store failed a request");
            // The name of the bucket or directory is only for the log.
            Problem::new(ProblemKind::UNAVAILABLE).detail(match error {
                ObjectsError::NoStore(_) => "the object store in `media.store` does not exist",
                ObjectsError::OtherStore => "the object store in this server's `media.store` does not have the shop's images",
                _ => "the object store is unavailable",
            })
        }
    }
}

/// Converts an error of the catalog.
pub fn from_catalog(error: &CatalogError) -> Problem {
    match error {
        CatalogError::NotFound => Problem::new(ProblemKind::NOT_FOUND),
        CatalogError::Changed { version } => Problem::new(ProblemKind::PRECONDITION_FAILED)
            .detail(format!("the product's current version is {version}"))
            .with("current_version", *version),
        CatalogError::VersionRequired(_) => {
            Problem::new(ProblemKind::PRECONDITION_REQUIRED).detail(error.to_string())
        }
        CatalogError::RateChangeTooLarge { rate } => {
            Problem::new(ShopProblem::RATE_CHANGE_TOO_LARGE)
                .detail(error.to_string())
                .with("rate", rate.to_string())
        }
        CatalogError::EndsRunningSale(prices) => Problem::new(ShopProblem::SALE_RUNNING)
            .detail(error.to_string())
            .with("prices", json!(prices)),
        CatalogError::SynonymsChanged | CatalogError::VersionChanged(_) => {
            Problem::new(ProblemKind::PRECONDITION_FAILED).detail(error.to_string())
        }
        CatalogError::SlugTaken { slug, id } => Problem::new(ShopProblem::SLUG_TAKEN)
            .detail(error.to_string())
            .with("slug", slug.clone())
            .with("id", id.map(|id| id.to_string())),
        CatalogError::SkuTaken { sku, id } => Problem::new(ShopProblem::SKU_TAKEN)
            .with("sku", sku.clone())
            .with("id", id.map(|id| id.to_string())),
        CatalogError::OptionsTaken { sku } => Problem::new(ShopProblem::OPTIONS_TAKEN)
            .detail(error.to_string())
            .with("sku", sku.clone()),
        CatalogError::StopsTracking { sku } => forbidden(Scope::StockWrite)
            .detail(error.to_string())
            .with("sku", sku.clone()),
        CatalogError::TooManyVariants => {
            Problem::new(ShopProblem::TOO_MANY_VARIANTS).detail(error.to_string())
        }
        CatalogError::Unreadable(product) => Problem::new(ShopProblem::PRODUCT_UNREADABLE)
            .detail(error.to_string())
            .with("id", product.id.to_string())
            .with("fields", product.fields.clone()),
        CatalogError::Invalid(errors) => {
            let named = |error: &FieldError| (error.pointer.clone(), error.message.clone());
            Problem::new(ProblemKind::VALIDATION).errors(errors.iter().map(named))
        }
        CatalogError::InvalidPatch(why) => Problem::invalid("", why),
        CatalogError::TooManyCategories => Problem::invalid("", error),
        CatalogError::CategoryInUse => {
            Problem::new(ShopProblem::CATEGORY_IN_USE).detail(error.to_string())
        }
        CatalogError::CurrencyInUse { currency } => Problem::new(ShopProblem::CURRENCY_IN_USE)
            .detail(error.to_string())
            .with("currency", currency.clone()),
        CatalogError::ActionRunning(why) => Problem::new(ShopProblem::ACTION_RUNNING).detail(*why),
        CatalogError::ActionUndone => {
            Problem::new(ShopProblem::ACTION_UNDONE).detail(error.to_string())
        }
        CatalogError::StockChoiceRequired => {
            Problem::new(ShopProblem::STOCK_CHOICE_REQUIRED).detail(error.to_string())
        }
        CatalogError::InvalidCursor => Problem::new(ProblemKind::INVALID_CURSOR),
        CatalogError::InvalidQuery(why) => {
            Problem::new(ProblemKind::BAD_REQUEST).detail(why.clone())
        }
        CatalogError::Store(error) => Problem::from_store(error),
        other => {
            tracing::error!(error = %other, "unexpected catalog error");
            Problem::new(ProblemKind::INTERNAL)
        }
    }
}

fn from_stock(error: StockError) -> Problem {
    match error {
        StockError::Refused(refusal) => refused(&refusal),
        StockError::Contended { rows } => {
            let rows = rows.iter().map(
                |row| json!({"sku": row.sku, "available": row.available(), "version": row.version}),
            );
            Problem::new(ShopProblem::STOCK_CONTENDED)
                .with("stock", rows.collect::<Vec<_>>())
                .retry_after(1)
        }
        StockError::Reserved { current, until } => Problem::new(ShopProblem::STOCK_RESERVED)
            .detail("expire the carts, or try again after `reserved_until`")
            .with("held", current.held())
            .with("sku", current.sku)
            .with("reserved_until", json!(until)),
        StockError::LocationInUse { ref sku } => Problem::new(ShopProblem::LOCATION_IN_USE)
            .detail(error.to_string())
            .with("sku", sku.clone()),
        StockError::TooManyLocations => {
            Problem::new(ShopProblem::TOO_MANY_LOCATIONS).detail(error.to_string())
        }
        StockError::Busy { retry_after } => {
            let seconds = u32::try_from(retry_after.as_secs()).unwrap_or(u32::MAX);
            Problem::new(ProblemKind::OVERLOADED)
                .detail("too many changes are waiting, or another client has locked the stock")
                .retry_after(seconds.max(1))
        }
        StockError::Invalid(invalid) => not_valid(&invalid),
        StockError::Store(error) => Problem::from_store(&error),
        other => {
            tracing::error!(error = %other, "unexpected stock error");
            Problem::new(ProblemKind::INTERNAL)
        }
    }
}

/// Converts an error of a new or changed reservation. A draft is an unknown SKU, unless the caller
/// `sees_drafts`.
pub fn of_reservation(error: ShopError, sees_drafts: bool) -> Problem {
    let ShopError::Unserved(lines) = &error else {
        return error.into();
    };
    let is_visible = |status: &Status| sees_drafts || *status != Status::Draft;
    let lines = lines
        .iter()
        .map(|line| unserved(&line.short, line.status.filter(is_visible)));
    Problem::new(ShopProblem::INSUFFICIENT_STOCK)
        .detail(error.to_string())
        .with("lines", lines.collect::<Vec<_>>())
}

fn unserved(short: &Short, status: Option<Status>) -> Value {
    let mut line = json!(short);
    line["reason"] = match status {
        None => "unknown_sku".into(),
        Some(Status::Active) => "insufficient_stock".into(),
        Some(_) => "not_for_sale".into(),
    };
    line
}

fn refused(refusal: &Refusal) -> Problem {
    let because = |kind| Problem::new(kind).detail(refusal.to_string());
    match refusal {
        Refusal::Insufficient { lines } => {
            let lines = lines
                .iter()
                .map(|short| unserved(short, Some(Status::Active)));
            because(ShopProblem::INSUFFICIENT_STOCK).with("lines", lines.collect::<Vec<_>>())
        }
        Refusal::UnknownLocations { codes } => {
            because(ShopProblem::UNKNOWN_LOCATION).with("locations", codes.clone())
        }
        Refusal::TooManyUnits { .. } | Refusal::TooManySkus | Refusal::NotAnOrder => {
            Problem::invalid("/lines", refusal)
        }
        Refusal::AmbiguousSku { lines } => {
            because(ShopProblem::AMBIGUOUS_SKU).with("lines", json!(lines))
        }
        Refusal::UnsellableLocations { codes } => {
            because(ShopProblem::UNSELLABLE_LOCATION).with("locations", codes.clone())
        }
        Refusal::Unshipped { current } => {
            because(ShopProblem::STOCK_UNSHIPPED).with("sku", current.sku.clone())
        }
        Refusal::AlreadyShipped { skus } => {
            because(ShopProblem::ALREADY_SHIPPED).with("skus", skus.clone())
        }
        Refusal::NotRestockable { sku } => {
            because(ShopProblem::NOT_RESTOCKABLE).with("sku", sku.clone())
        }
        Refusal::MoreThanShipped { lines } => {
            because(ShopProblem::MORE_THAN_SHIPPED).with("lines", json!(lines))
        }
        Refusal::NothingShipped => because(ShopProblem::MORE_THAN_SHIPPED).with("lines", json!([])),
        Refusal::FutureTime => Problem::invalid("/occurred_at", "must not be in the future"),
        Refusal::HasUnits {
            current: StockRow { sku, .. },
        }
        | Refusal::IsBundle { sku }
        | Refusal::IsComponent { sku, .. }
        | Refusal::NestedBundle { sku }
        | Refusal::TooManyBundles { sku } => because(ShopProblem::BUNDLE_CONFLICT)
            .with("sku", sku.clone())
            .with("reason", refusal.name()),
        Refusal::NoReservation { .. } => Problem::new(ProblemKind::NOT_FOUND),
        Refusal::Settled { reservation } => {
            because(ShopProblem::RESERVATION_SETTLED).with("reservation", json!(reservation))
        }
        Refusal::ReservationChanged { reservation } => because(ProblemKind::PRECONDITION_FAILED)
            .with("current_version", reservation.version)
            .with("reservation", json!(reservation)),
        Refusal::MoreThanReserved { lines } => {
            because(ShopProblem::MORE_THAN_RESERVED).with("lines", json!(lines))
        }
        Refusal::VersionConflict { current } => {
            because(ProblemKind::PRECONDITION_FAILED).with("current_version", current.version)
        }
        Refusal::OutOfBounds { current, location } => because(ShopProblem::STOCK_OUT_OF_BOUNDS)
            .with("location", location.clone())
            .with("on_hand", current.on_hand_at(location)),
        Refusal::AlreadyApplied => because(ProblemKind::ALREADY_APPLIED),
        Refusal::KeyReused => Problem::new(ProblemKind::IDEMPOTENCY_KEY_REUSED),
        other => {
            tracing::error!(refusal = %other, "a stock change was refused for an unexpected reason");
            Problem::new(ProblemKind::INTERNAL)
        }
    }
}

fn not_valid(invalid: &Invalid) -> Problem {
    let pointer = match invalid {
        Invalid::Lines(error) => match error.index() {
            Some(index) => format!("/lines/{index}"),
            None => "/lines".to_owned(),
        },
        Invalid::Ttl { .. } => "/ttl_seconds".to_owned(),
        Invalid::Delta => "/delta".to_owned(),
        Invalid::Reason => "/reason".to_owned(),
        Invalid::Reference => "/reference".to_owned(),
        Invalid::Threshold => "/low_stock".to_owned(),
        Invalid::SafetyStock => "/safety_stock".to_owned(),
        Invalid::BackorderLimit => "/backorder_limit".to_owned(),
        Invalid::Locations => "/locations".to_owned(),
        Invalid::LocationName => "/name".to_owned(),
        Invalid::SameLocation => "/to".to_owned(),
        Invalid::Quantity => "/quantity".to_owned(),
        Invalid::TimeZone => "/time_zone".to_owned(),
        Invalid::Sku | Invalid::Key | _ => String::new(),
    };
    Problem::invalid(pointer, invalid)
}
