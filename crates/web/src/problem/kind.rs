use axum::http::StatusCode;

/// Declares all problems with the name in their `type`, their status and their title.
macro_rules! kinds {
    ($($(#[doc = $doc:literal])+ $variant:ident = $name:literal, $status:ident, $title:literal;)+) => {
        /// Type of an error. Every error response has one of these types.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum ProblemKind {
            $($(#[doc = $doc])+ $variant,)+
        }

        impl ProblemKind {
            /// All types, sorted by status.
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// Name in the `type` field: `/problems/NAME`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// HTTP status.
            #[must_use]
            pub const fn status(self) -> StatusCode {
                match self { $(Self::$variant => StatusCode::$status,)+ }
            }

            /// Summary, which is the same for all occurrences.
            #[must_use]
            pub const fn title(self) -> &'static str {
                match self { $(Self::$variant => $title,)+ }
            }
        }
    };
}

kinds! {
    /// A query parameter or a header is invalid.
    BadRequest = "bad-request", BAD_REQUEST, "Invalid request";
    /// The body is not a single JSON document, or an object has a duplicate field.
    InvalidJson = "invalid-json", BAD_REQUEST, "Invalid JSON";
    /// The cursor belongs to another query.
    InvalidCursor = "invalid-cursor", BAD_REQUEST, "Invalid cursor";
    /// The credentials are missing or invalid.
    Unauthenticated = "unauthenticated", UNAUTHORIZED, "Missing or invalid credentials";
    /// The credentials are valid but lack the required scope.
    Forbidden = "forbidden", FORBIDDEN, "Insufficient scope";
    /// The resource does not exist or is hidden from the caller.
    NotFound = "not-found", NOT_FOUND, "Not found";
    /// The resource does not support the method.
    MethodNotAllowed = "method-not-allowed", METHOD_NOT_ALLOWED, "Method not allowed";
    /// The client sent its body too slowly.
    RequestTimeout = "request-timeout", REQUEST_TIMEOUT, "Request timeout";
    /// Another product has the SKU; `id` names it.
    SkuTaken = "sku-taken", CONFLICT, "SKU already in use";
    /// Fewer units are available than requested; `lines` lists them.
    InsufficientStock = "insufficient-stock", CONFLICT, "Insufficient stock";
    /// A product is not active; `skus` lists it.
    NotForSale = "not-for-sale", CONFLICT, "Product not for sale";
    /// The reservation is already committed, released or expired.
    ReservationSettled = "reservation-settled", CONFLICT, "Reservation already settled";
    /// The stock level would be lower than the reserved units, or higher than the maximum.
    StockOutOfBounds = "stock-out-of-bounds", CONFLICT, "Stock level out of bounds";
    /// Units are reserved, so the product cannot be deleted or get another SKU; `reserved_until` is the end of the last reservation.
    StockReserved = "stock-reserved", CONFLICT, "Units are reserved";
    /// Concurrent changes of the same stock made all attempts fail.
    StockContended = "stock-contended", CONFLICT, "Stock changed concurrently";
    /// The limit is set by the configuration file and cannot be changed over HTTP.
    LimitIsFixed = "limit-is-fixed", CONFLICT, "Limit set by the configuration file";
    /// The maximum number of stored limits is reached.
    TooManyLimits = "too-many-limits", CONFLICT, "Too many limits";
    /// The mitigation contradicts another one, or there are too many.
    MitigationConflict = "mitigation-conflict", CONFLICT, "Conflicting mitigations";
    /// The product has the maximum number of images.
    TooManyImages = "too-many-images", CONFLICT, "Too many images";
    /// The lease has expired, or the job has ended.
    LeaseLost = "lease-lost", CONFLICT, "Lease expired";
    /// A finished job cannot be cancelled.
    JobEnded = "job-ended", CONFLICT, "Job already finished";
    /// Only dead letters can be requeued.
    NotADeadLetter = "not-a-dead-letter", CONFLICT, "Job is not a dead letter";
    /// Another job has the same unique key; `job` is its id.
    DuplicateJob = "duplicate-job", CONFLICT, "Duplicate job";
    /// A request with the same idempotency key is in progress.
    IdempotencyInProgress = "idempotency-in-progress", CONFLICT, "Request already in progress";
    /// The change feed no longer has all changes since the cursor.
    CursorExpired = "cursor-expired", GONE, "Cursor expired";
    /// The resource has changed since the version in `If-Match`.
    PreconditionFailed = "precondition-failed", PRECONDITION_FAILED, "Precondition failed";
    /// The body is larger than the configured maximum.
    PayloadTooLarge = "payload-too-large", PAYLOAD_TOO_LARGE, "Payload too large";
    /// The route does not accept the media type of the body.
    UnsupportedMediaType = "unsupported-media-type", UNSUPPORTED_MEDIA_TYPE, "Unsupported media type";
    /// The requested byte range is outside of the file.
    RangeNotSatisfiable = "range-not-satisfiable", RANGE_NOT_SATISFIABLE, "Range not satisfiable";
    /// The body is valid JSON but breaks rules; `errors` lists the fields.
    Validation = "validation", UNPROCESSABLE_ENTITY, "Validation failed";
    /// The image is damaged, too large, or in an unsupported format.
    BadImage = "bad-image", UNPROCESSABLE_ENTITY, "Invalid image";
    /// No product has the SKU; `skus` lists it.
    UnknownSku = "unknown-sku", UNPROCESSABLE_ENTITY, "Unknown SKU";
    /// The commit names more units than the reservation has; `lines` lists them.
    MoreThanReserved = "more-than-reserved", UNPROCESSABLE_ENTITY, "Quantity exceeds the reservation";
    /// The idempotency key was used for a different request.
    IdempotencyKeyReused = "idempotency-key-reused", UNPROCESSABLE_ENTITY, "Idempotency key reused";
    /// The request costs more tokens than a full bucket has.
    CostAboveBurst = "cost-above-burst", UNPROCESSABLE_ENTITY, "Cost exceeds the burst";
    /// The change requires an `If-Match` header.
    PreconditionRequired = "precondition-required", PRECONDITION_REQUIRED, "If-Match header required";
    /// A rate limit refused the request; `violated-policies` lists it.
    QuotaExceeded = "quota-exceeded", TOO_MANY_REQUESTS, "Rate limit exceeded";
    /// An unexpected error occurred.
    Internal = "internal", INTERNAL_SERVER_ERROR, "Internal server error";
    /// The server has rejected the request in favor of others.
    Overloaded = "overloaded", SERVICE_UNAVAILABLE, "Server overloaded";
    /// The request exceeded its time limit.
    DeadlineExceeded = "deadline-exceeded", SERVICE_UNAVAILABLE, "Request took too long";
    /// The database or another service is unavailable or busy.
    Unavailable = "unavailable", SERVICE_UNAVAILABLE, "Service unavailable";
    /// An operator has disabled the feature; `switch` is its name.
    SwitchedOff = "switched-off", SERVICE_UNAVAILABLE, "Feature switched off";
    /// The disk of the database is full.
    StorageFull = "storage-full", INSUFFICIENT_STORAGE, "Storage full";
}

impl ProblemKind {
    /// Finds a type by its name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }

    /// Explanation of a server error whose cause is not known more precisely.
    pub(super) const fn default_detail(self) -> Option<&'static str> {
        match self {
            Self::Internal => Some("the log of the server contains the cause"),
            Self::Overloaded => Some("the server is handling too many requests"),
            Self::DeadlineExceeded => Some("the request exceeded its time limit"),
            Self::Unavailable => Some("a service that this server needs is unavailable or busy"),
            Self::SwitchedOff => Some("an operator has disabled this kind of request"),
            Self::StorageFull => Some("the disk is full"),
            _ => None,
        }
    }

    /// Whether a retry of the same request can succeed.
    #[must_use]
    pub const fn is_transient(self) -> bool {
        matches!(
            self,
            Self::Overloaded
                | Self::DeadlineExceeded
                | Self::Unavailable
                | Self::IdempotencyInProgress
                | Self::StockContended
        )
    }
}
