//! Request headers that several operations share.
#![expect(
    dead_code,
    reason = "the fields are read by the derive that describes them"
)]

use utoipa::IntoParams;

/// The header `Idempotency-Key`.
#[derive(IntoParams)]
#[into_params(parameter_in = Header)]
pub struct IdempotencyKey {
    /// Key chosen by the client; a retry sends the same key. A stored response has
    /// `Idempotent-Replayed: true`
    #[param(
        rename = "Idempotency-Key",
        min_length = 1,
        max_length = 255,
        pattern = "^[!-~]+$"
    )]
    idempotency_key: Option<String>,
}

/// The header `If-Match`.
#[derive(IntoParams)]
#[into_params(parameter_in = Header)]
pub struct IfMatch {
    /// `ETag` of the version to change, or `*` for any version
    #[param(rename = "If-Match", pattern = r#"^(\*|(W/)?"[!#-~]*")$"#)]
    if_match: String,
}

/// The header `If-Match` of an operation that also works without it.
#[derive(IntoParams)]
#[into_params(parameter_in = Header)]
pub struct OptionalIfMatch {
    /// `ETag` of the version to change
    #[param(rename = "If-Match", pattern = r#"^(\*|(W/)?"[!#-~]*")$"#)]
    if_match: Option<String>,
}
