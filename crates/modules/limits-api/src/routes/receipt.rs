//! Giving back the tokens of a check.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Strict;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::check::require_checkable;
use super::own_limit::OwnLimit;
use crate::LimitsApi;
use crate::problems::ReturnProblems;

/// The receipt of a check.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReceiptInput {
    /// Bucket key of the check.
    #[schema(min_length = 1, max_length = 256, example = "customer-4711")]
    key: String,
    /// The `receipt` from the check's decision.
    #[schema(example = "5f0c3a9e7b1d4c26a8e09b3f6d217c45")]
    receipt: String,
}

/// Return the tokens of a check
///
/// Gives back the tokens that a check with `"receipt": true` has taken, within a minute of that
/// check. Repeating the request changes nothing. If a quota has reset since the check, the request
/// succeeds, but the new period gets no tokens.
#[utoipa::path(post, path = "/v1/limits/{name}/return", tag = "limits", request_body = ReceiptInput,
    params(("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$")),
    responses((status = 204, description = "Returned"), ReturnProblems))]
pub(crate) async fn return_tokens(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    OwnLimit(name): OwnLimit,
    input: Strict<ReceiptInput>,
) -> Result<StatusCode, Problem> {
    let ReceiptInput { key, receipt } = input.value;
    let limiter = api.registry.limiter();
    let limit = limiter.limit(&name).ok_or(ProblemKind::NOT_FOUND)?;
    require_checkable(&api, &caller, &name)?;
    limiter
        .return_tokens(&limit, &key, receipt.parse()?)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
