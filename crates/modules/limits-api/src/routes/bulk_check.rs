use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_limiter::Verdict;
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Bulk;
use stanchion_web::problem::{NestedProblem, Problem, ProblemSchema};
use stanchion_web::{ItemLimits, json};
use utoipa::ToSchema;

use super::check::{CheckInput, CheckResponse, decide, owned_checks};
use crate::LimitsApi;

const MAX_ITEMS: usize = 100;

/// Independent checks.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BulkCheckInput {
    /// Each item is a body of `POST /v1/limits/check`.
    #[schema(value_type = Vec<CheckInput>, min_items = 1, max_items = 100)]
    items: Vec<Box<RawValue>>,
}

/// Results of independent checks.
#[derive(Serialize, ToSchema)]
pub(crate) struct BulkCheckResults {
    /// One result for each item, in the order of the request.
    results: Vec<BulkCheckResult>,
}

/// Result of one item. It has either a `decision` or a `problem`.
#[derive(Serialize, ToSchema)]
pub(crate) struct BulkCheckResult {
    /// The response of `POST /v1/limits/check`, whether the check is allowed or denied.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    decision: Option<CheckResponse>,
    /// Reason why the item has no decision. Its pointers are relative to the item.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<ProblemSchema>, nullable = false)]
    problem: Option<NestedProblem>,
    /// Those of the headers `ratelimit`, `ratelimit-policy` and `retry-after` that the item would
    /// get on its own, with `?enforce`.
    #[schema(value_type = BTreeMap<String, String>)]
    headers: BTreeMap<&'static str, String>,
}

impl BulkCheckResult {
    fn decided(verdict: &Verdict, decision: CheckResponse) -> Self {
        let mut headers = BTreeMap::from([
            ("ratelimit", verdict.state_field()),
            ("ratelimit-policy", verdict.policy_field()),
        ]);
        headers.retain(|_, value| !value.is_empty());
        if !verdict.is_allowed() {
            let seconds = verdict.retry_after_seconds().unwrap_or(1);
            headers.insert("retry-after", seconds.to_string());
        }
        Self {
            decision: Some(decision),
            problem: None,
            headers,
        }
    }

    fn failed(problem: Problem) -> Self {
        let headers = problem
            .retry_after_seconds()
            .map(|seconds| ("retry-after", seconds.to_string()))
            .into_iter()
            .collect();
        Self {
            decision: None,
            problem: Some(problem.into()),
            headers,
        }
    }
}

/// Check rate limits in bulk
///
/// Decides up to 100 independent checks, such as those of different visitors. Each item has its own
/// result, so a denied or invalid one does not affect the others. Each counts toward your own rate
/// limits like a request of `POST /v1/limits/check`.
///
/// Repeating the request takes the tokens again.
#[utoipa::path(post, path = "/v1/limits/check/bulk", tag = "limits", request_body = BulkCheckInput,
    responses((status = 200, description = "The results", body = BulkCheckResults), ContentProblems))]
pub(crate) async fn check_limits_in_bulk(
    State(api): State<Arc<LimitsApi>>,
    Extension(own_limits): Extension<ItemLimits>,
    caller: Caller,
    Bulk(input): Bulk<BulkCheckInput>,
) -> Result<Json<BulkCheckResults>, Problem> {
    let items = input.value.items;
    if !(1..=MAX_ITEMS).contains(&items.len()) {
        let message = format!("must have 1 to {MAX_ITEMS} items");
        return Err(Problem::invalid("/items", message));
    }
    // The items wait together, so the store takes them in one transaction or script call.
    let checks = items
        .iter()
        .enumerate()
        .map(|(index, item)| check_item(&api, &caller, &own_limits, index, item));
    let results = join_all(checks)
        .await
        .into_iter()
        .map(|result| result.unwrap_or_else(BulkCheckResult::failed))
        .collect();
    Ok(Json(BulkCheckResults { results }))
}

async fn check_item(
    api: &LimitsApi,
    caller: &Caller,
    own_limits: &ItemLimits,
    index: usize,
    item: &RawValue,
) -> Result<BulkCheckResult, Problem> {
    own_limits.charge(caller, index).await?;
    let input: CheckInput = json::parse(item.get().as_bytes())?;
    let (checks, is_single) = owned_checks(api, caller, input)?;
    let (verdict, decision) = decide(api, checks, is_single).await?;
    Ok(BulkCheckResult::decided(&verdict, decision))
}
