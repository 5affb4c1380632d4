use axum::http::StatusCode;

/// Type of an error. Each one has a section in `docs/problems.md`. A module adds its own with
/// [`problem_kinds!`](crate::problem_kinds).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ProblemKind {
    name: &'static str,
    status: StatusCode,
    title: &'static str,
}

/// Declares problem types as constants of a type, each with the name in its `type`, its status and
/// its title. `ALL` lists them.
#[macro_export]
macro_rules! problem_kinds {
    (impl $owner:ident; $($(#[doc = $doc:literal])+ $constant:ident = $name:literal, $status:ident, $title:literal;)+) => {
        impl $owner {
            $(
                $(#[doc = $doc])+
                pub const $constant: $crate::ProblemKind = $crate::ProblemKind::new($name, ::axum::http::StatusCode::$status, $title);
            )+

            /// All of these types, sorted by status.
            pub const ALL: &[$crate::ProblemKind] = &[$(Self::$constant),+];
        }
    };
}

problem_kinds! {
    impl ProblemKind;
    /// A query parameter or a header is invalid.
    BAD_REQUEST = "bad-request", BAD_REQUEST, "Invalid request";
    /// The body is not a single JSON document, or an object has a duplicate field.
    INVALID_JSON = "invalid-json", BAD_REQUEST, "Invalid JSON";
    /// The cursor belongs to another query.
    INVALID_CURSOR = "invalid-cursor", BAD_REQUEST, "Invalid cursor";
    /// The credentials are missing or invalid.
    UNAUTHENTICATED = "unauthenticated", UNAUTHORIZED, "Missing or invalid credentials";
    /// The credentials are valid but lack the required scope.
    FORBIDDEN = "forbidden", FORBIDDEN, "Insufficient scope";
    /// The resource does not exist or is hidden from the caller.
    NOT_FOUND = "not-found", NOT_FOUND, "Not found";
    /// The resource does not support the method.
    METHOD_NOT_ALLOWED = "method-not-allowed", METHOD_NOT_ALLOWED, "Method not allowed";
    /// The client sent its body too slowly.
    REQUEST_TIMEOUT = "request-timeout", REQUEST_TIMEOUT, "Request timeout";
    /// A request with the same idempotency key is in progress.
    IDEMPOTENCY_IN_PROGRESS = "idempotency-in-progress", CONFLICT, "Request already in progress";
    /// The resource has changed since the version in `If-Match`.
    PRECONDITION_FAILED = "precondition-failed", PRECONDITION_FAILED, "Precondition failed";
    /// The body is larger than the configured maximum.
    PAYLOAD_TOO_LARGE = "payload-too-large", PAYLOAD_TOO_LARGE, "Payload too large";
    /// The route does not accept the media type of the body.
    UNSUPPORTED_MEDIA_TYPE = "unsupported-media-type", UNSUPPORTED_MEDIA_TYPE, "Unsupported media type";
    /// The requested byte range is outside of the file.
    RANGE_NOT_SATISFIABLE = "range-not-satisfiable", RANGE_NOT_SATISFIABLE, "Range not satisfiable";
    /// The body is valid JSON but breaks rules; `errors` lists the fields.
    VALIDATION = "validation", UNPROCESSABLE_ENTITY, "Validation failed";
    /// The idempotency key was used for a different request.
    IDEMPOTENCY_KEY_REUSED = "idempotency-key-reused", UNPROCESSABLE_ENTITY, "Idempotency key reused";
    /// Another caller has applied the same request with the same idempotency key.
    ALREADY_APPLIED = "already-applied", UNPROCESSABLE_ENTITY, "Request already applied";
    /// The request costs more tokens than a full bucket has.
    COST_ABOVE_BURST = "cost-above-burst", UNPROCESSABLE_ENTITY, "Cost exceeds the burst";
    /// The receipt of a rate limit check is unknown or has expired.
    INVALID_RECEIPT = "invalid-receipt", UNPROCESSABLE_ENTITY, "Unknown or expired receipt";
    /// The change requires an `If-Match` header.
    PRECONDITION_REQUIRED = "precondition-required", PRECONDITION_REQUIRED, "If-Match header required";
    /// A rate limit refused the request; `violated-policies` lists it.
    QUOTA_EXCEEDED = "quota-exceeded", TOO_MANY_REQUESTS, "Rate limit exceeded";
    /// An unexpected error occurred.
    INTERNAL = "internal", INTERNAL_SERVER_ERROR, "Internal server error";
    /// The server has rejected the request in favor of others.
    OVERLOADED = "overloaded", SERVICE_UNAVAILABLE, "Server overloaded";
    /// The request exceeded its time limit.
    DEADLINE_EXCEEDED = "deadline-exceeded", SERVICE_UNAVAILABLE, "Request took too long";
    /// The database or another service is unavailable or busy.
    UNAVAILABLE = "unavailable", SERVICE_UNAVAILABLE, "Service unavailable";
    /// An operator has disabled the feature; `switch` is its name.
    SWITCHED_OFF = "switched-off", SERVICE_UNAVAILABLE, "Feature switched off";
    /// The disk of the database is full.
    STORAGE_FULL = "storage-full", INSUFFICIENT_STORAGE, "Storage full";
}

impl ProblemKind {
    /// Creates a type.
    pub const fn new(name: &'static str, status: StatusCode, title: &'static str) -> Self {
        Self {
            name,
            status,
            title,
        }
    }

    /// Name in the field `type`: `/problems/NAME`.
    pub const fn name(self) -> &'static str {
        self.name
    }

    /// HTTP status.
    pub const fn status(self) -> StatusCode {
        self.status
    }

    /// Summary, which is the same for all occurrences.
    pub const fn title(self) -> &'static str {
        self.title
    }

    /// Explanation of a server error whose cause is not known more precisely.
    pub(super) fn default_detail(self) -> Option<&'static str> {
        match self {
            Self::INTERNAL => Some("see the server log for the cause"),
            Self::OVERLOADED => Some("the server is handling too many requests"),
            Self::DEADLINE_EXCEEDED => Some("the request exceeded its time limit"),
            Self::UNAVAILABLE => Some("a service that this server needs is unavailable or busy"),
            Self::SWITCHED_OFF => Some("an operator has disabled this kind of request"),
            Self::STORAGE_FULL => Some("the disk is full"),
            _ => None,
        }
    }

    /// Whether a retry of the same request can succeed.
    pub(super) fn is_transient(self) -> bool {
        matches!(
            self,
            Self::OVERLOADED
                | Self::DEADLINE_EXCEEDED
                | Self::UNAVAILABLE
                | Self::IDEMPOTENCY_IN_PROGRESS
        )
    }
}
