//! The problems of each route, for the OpenAPI document.

use stanchion_shop::ShopProblem;
use stanchion_web::{ProblemKind, problem_sets};

problem_sets! {
    pub(crate) struct;
    /// Problems of getting a product page.
    PageProblems = [ShopProblem::UNKNOWN_MARKET, ShopProblem::PRODUCT_UNREADABLE];
    /// Problems of getting prices and availability.
    AvailabilityProblems = [ShopProblem::UNKNOWN_MARKET];
    /// Problems of a search.
    SearchProblems = [ProblemKind::INVALID_CURSOR, ShopProblem::UNKNOWN_MARKET, ShopProblem::SEARCH_DISABLED];
    /// Problems of reading the change feed.
    ChangeFeedProblems = [ProblemKind::INVALID_CURSOR, ShopProblem::CURSOR_EXPIRED];
    /// Problems of getting a variant.
    VariantProblems = [ProblemKind::NOT_FOUND, ShopProblem::PRODUCT_UNREADABLE];
    /// Problems of listing or dismissing missed searches.
    SearchMissProblems = [ProblemKind::NOT_FOUND];
    /// Problems of getting the synonyms.
    SynonymsProblems = [ProblemKind::NOT_FOUND];
    /// Problems of replacing the synonyms.
    PutSynonymsProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::PRECONDITION_FAILED, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ProblemKind::NOT_FOUND,
    ];
    /// Problems of counting a view of a product.
    ViewProblems = [ProblemKind::NOT_FOUND];
    /// Problems of getting a category.
    CategoryProblems = [ProblemKind::NOT_FOUND];
}
