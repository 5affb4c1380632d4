//! The problems of each route, for the OpenAPI document.

use stanchion_shop::ShopProblem;
use stanchion_web::{ProblemKind, problem_sets};

problem_sets! {
    pub(crate) struct;
    /// Problems of creating a reservation.
    ReserveProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::INSUFFICIENT_STOCK, ShopProblem::STOCK_CONTENDED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED, ShopProblem::UNKNOWN_LOCATION,
        ShopProblem::UNSELLABLE_LOCATION,
    ];
    /// Problems of changing a reservation.
    AmendProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::INSUFFICIENT_STOCK, ShopProblem::STOCK_CONTENDED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::NOT_FOUND,
        ShopProblem::RESERVATION_SETTLED, ProblemKind::PRECONDITION_FAILED, ShopProblem::MORE_THAN_RESERVED, ShopProblem::ALREADY_SHIPPED,
        ShopProblem::UNKNOWN_LOCATION, ShopProblem::UNSELLABLE_LOCATION, ShopProblem::AMBIGUOUS_SKU,
    ];
    /// Problems of confirming a reservation.
    ConfirmProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::RESERVATION_SETTLED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ShopProblem::MORE_THAN_RESERVED,
        ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED, ShopProblem::INSUFFICIENT_STOCK, ShopProblem::STOCK_CONTENDED,
        ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of fulfilling a reservation.
    FulfillProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::RESERVATION_SETTLED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ShopProblem::MORE_THAN_RESERVED,
        ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED, ShopProblem::INSUFFICIENT_STOCK, ShopProblem::STOCK_CONTENDED,
        ShopProblem::UNKNOWN_LOCATION, ShopProblem::UNSELLABLE_LOCATION, ShopProblem::AMBIGUOUS_SKU, ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of recording a return.
    ReturnProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ShopProblem::MORE_THAN_SHIPPED, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED,
        ShopProblem::NOT_RESTOCKABLE, ShopProblem::STOCK_OUT_OF_BOUNDS, ShopProblem::STOCK_CONTENDED, ShopProblem::UNKNOWN_LOCATION,
        ShopProblem::AMBIGUOUS_SKU, ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of taking back a shipment.
    UnfulfillProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ShopProblem::MORE_THAN_SHIPPED, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED,
        ShopProblem::NOT_RESTOCKABLE, ShopProblem::STOCK_OUT_OF_BOUNDS, ShopProblem::STOCK_CONTENDED, ShopProblem::UNKNOWN_LOCATION,
        ShopProblem::UNSELLABLE_LOCATION, ShopProblem::RESERVATION_SETTLED, ShopProblem::AMBIGUOUS_SKU, ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of giving up a cart.
    ExpireProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED, ShopProblem::STOCK_CONTENDED,
    ];
    /// Problems of releasing a reservation.
    ReleaseProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::RESERVATION_SETTLED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::PRECONDITION_FAILED,
        ShopProblem::STOCK_CONTENDED,
    ];
    /// Problems of changing a stock level.
    StockProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::STOCK_OUT_OF_BOUNDS, ShopProblem::STOCK_CONTENDED, ProblemKind::PRECONDITION_FAILED,
        ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED,
        ShopProblem::UNKNOWN_SKU, ShopProblem::UNKNOWN_LOCATION, ShopProblem::BUNDLE_CONFLICT, ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of changing the settings of a stock level.
    StockSettingsProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::BUNDLE_CONFLICT, ProblemKind::PRECONDITION_FAILED,
        ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of the report of daily sales.
    SalesReportProblems = [ProblemKind::NOT_FOUND];
    /// Problems of setting the default low-stock threshold, or the time zone.
    PutStockSettingsProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of getting a location.
    LocationProblems = [ProblemKind::NOT_FOUND];
    /// Problems of creating or replacing a location.
    PutLocationProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::TOO_MANY_LOCATIONS, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ShopProblem::LOCATION_IN_USE,
    ];
    /// Problems of deleting a location.
    DeleteLocationProblems = [ProblemKind::NOT_FOUND, ShopProblem::LOCATION_IN_USE];
    /// Problems of a stream of counts as a whole.
    CountProblems = [
        ProblemKind::IDEMPOTENCY_IN_PROGRESS, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::IDEMPOTENCY_KEY_REUSED,
    ];
}
