//! The problems of each route, for the OpenAPI document.

use stanchion_shop::ShopProblem;
use stanchion_web::{ProblemKind, problem_sets};

problem_sets! {
    pub(crate) struct;
    /// Problems of creating a product.
    CreateProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::SKU_TAKEN, ShopProblem::SLUG_TAKEN, ProblemKind::IDEMPOTENCY_IN_PROGRESS,
        ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED,
        ShopProblem::OPTIONS_TAKEN, ShopProblem::BUNDLE_CONFLICT, ShopProblem::STOCK_CHANGED, ShopProblem::UNKNOWN_LOCATION,
        ShopProblem::ACTION_UNDONE,
    ];
    /// Problems of updating a product or a variant.
    ChangeProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::SKU_TAKEN, ShopProblem::SLUG_TAKEN, ShopProblem::OPTIONS_TAKEN,
        ShopProblem::TOO_MANY_VARIANTS, ProblemKind::PRECONDITION_FAILED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::PRECONDITION_REQUIRED, ShopProblem::PRODUCT_UNREADABLE,
        ShopProblem::STOCK_CHANGED, ShopProblem::STOCK_RESERVED, ShopProblem::STOCK_UNSHIPPED, ShopProblem::BUNDLE_CONFLICT,
        ShopProblem::UNKNOWN_LOCATION, ShopProblem::ACTION_UNDONE, ShopProblem::SALE_RUNNING,
    ];
    /// Problems of deleting a variant.
    DeleteVariantProblems = [
        ProblemKind::NOT_FOUND, ShopProblem::STOCK_RESERVED, ProblemKind::PRECONDITION_FAILED, ProblemKind::PRECONDITION_REQUIRED,
        ShopProblem::STOCK_UNSHIPPED, ShopProblem::BUNDLE_CONFLICT, ProblemKind::VALIDATION, ShopProblem::PRODUCT_UNREADABLE,
    ];
    /// Problems of reading the history of a product or an action.
    HistoryProblems = [ProblemKind::NOT_FOUND, ProblemKind::INVALID_CURSOR];
    /// Problems of listing a variant's prices.
    PriceHistoryProblems = [ProblemKind::NOT_FOUND, ProblemKind::INVALID_CURSOR, ShopProblem::UNKNOWN_MARKET];
    /// Problems of getting or canceling an action.
    ActionProblems = [ProblemKind::NOT_FOUND];
    /// Problems of previewing a bulk change or an undo.
    PreviewProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::ACTION_RUNNING, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
    /// Problems of starting a bulk change or an undo.
    StartActionProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::ACTION_RUNNING, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_IN_PROGRESS, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::ALREADY_APPLIED,
        ShopProblem::STOCK_CHOICE_REQUIRED,
    ];
    /// Problems of setting the shop's currency.
    PutShopProblems = [
        ProblemKind::INVALID_JSON, ShopProblem::CURRENCY_IN_USE, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
    /// Problems of getting a market.
    MarketProblems = [ProblemKind::NOT_FOUND];
    /// Problems of creating or changing a market.
    PutMarketProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ShopProblem::RATE_CHANGE_TOO_LARGE, ProblemKind::PRECONDITION_FAILED,
        ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::PRECONDITION_REQUIRED,
    ];
    /// Problems of getting a locale.
    LocaleProblems = [ProblemKind::NOT_FOUND, ProblemKind::VALIDATION];
    /// Problems of creating or changing a locale.
    PutLocaleProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PRECONDITION_FAILED, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::PRECONDITION_REQUIRED,
    ];
    /// Problems of deleting a product.
    DeleteProblems = [
        ProblemKind::NOT_FOUND, ShopProblem::STOCK_RESERVED, ProblemKind::PRECONDITION_FAILED, ProblemKind::PRECONDITION_REQUIRED,
        ShopProblem::STOCK_UNSHIPPED, ShopProblem::BUNDLE_CONFLICT,
    ];
    /// Problems of deleting a category.
    DeleteCategoryProblems = [ProblemKind::NOT_FOUND, ShopProblem::CATEGORY_IN_USE];
    /// Problems of an upload of translations as a whole.
    TranslateProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
        ShopProblem::ACTION_UNDONE,
    ];
    /// Problems of an import as a whole.
    ImportProblems = [ShopProblem::ACTION_UNDONE, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE];
}
