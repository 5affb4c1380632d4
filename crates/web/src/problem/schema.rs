#![expect(
    dead_code,
    reason = "the fields are read by the derive that describes them"
)]

use utoipa::ToSchema;

/// Error in the format of RFC 9457.
#[derive(ToSchema)]
#[schema(as = Problem)]
pub struct ProblemSchema {
    /// URL of the page that explains this type of error.
    #[schema(example = "/problems/validation")]
    r#type: String,
    /// Summary of the type of error.
    #[schema(example = "Validation failed")]
    title: String,
    /// HTTP status code.
    #[schema(minimum = 400, maximum = 599, example = 422)]
    status: u16,
    /// Explanation of this occurrence.
    detail: Option<String>,
    /// Request id, as in `X-Request-Id`. It is missing from a problem that describes a single item
    /// in a response.
    #[schema(example = "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11")]
    instance: Option<String>,
    /// Invalid fields.
    errors: Option<Vec<FieldProblem>>,
}

/// Error in one field of the body.
#[derive(ToSchema)]
pub struct FieldProblem {
    /// JSON Pointer (RFC 6901) to the field.
    #[schema(example = "/currency")]
    pointer: String,
    /// Cause of the error.
    #[schema(example = "is not an active ISO 4217 code")]
    message: String,
}
