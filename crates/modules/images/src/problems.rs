//! The problems of each route, for the OpenAPI document.

use stanchion_shop::ShopProblem;
use stanchion_web::{ProblemKind, problem_sets};

problem_sets! {
    pub(crate) struct;
    /// Problems of uploading an image.
    ImageProblems = [
        ProblemKind::NOT_FOUND, ShopProblem::TOO_MANY_IMAGES, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ShopProblem::BAD_IMAGE, ProblemKind::VALIDATION, ProblemKind::INVALID_JSON, ShopProblem::PRODUCT_UNREADABLE,
        ShopProblem::ACTION_UNDONE,
    ];
    /// Problems of changing an image.
    EditImageProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ShopProblem::ACTION_UNDONE,
    ];
    /// Problems of deleting an image.
    DeleteImageProblems = [ProblemKind::NOT_FOUND, ShopProblem::ACTION_UNDONE];
    /// Problems of getting an image.
    ImageNameProblems = [ProblemKind::NOT_FOUND];
    /// Problems of downloading a rendition.
    MediaProblems = [ProblemKind::NOT_FOUND, ProblemKind::RANGE_NOT_SATISFIABLE];
}
