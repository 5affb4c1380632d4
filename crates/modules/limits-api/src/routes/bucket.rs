//! Reading, resetting and refunding the bucket of one key.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method};
use serde::{Deserialize, Serialize};
use stanchion_limiter::{Check, Limit, LimitName, MAX_KEY, MAX_NAME};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::{Query, QueryParameters, Strict};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::{ObjectBuilder, Required, Type};
use utoipa::{IntoParams, ToSchema};

use super::check::{cost_ids, seconds};
use super::own_limit::OwnLimit;
use super::put::MAX_TOKENS;
use super::quota::for_plan;
use super::representation::RateView;
use crate::LimitsApi;
use crate::problems::{KeyProblems, RefundProblems};

// utoipa accepts only a literal as `max_length`, here and in the body of a check.
const _: () = assert!(MAX_KEY == 256, "update `max_length` of the bucket keys");

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct KeyQuery {
    /// Key of the bucket. For a limit per `client` or `key`, one that no request can have gets 400.
    #[param(min_length = 1, max_length = 256)]
    key: String,
}

impl QueryParameters for KeyQuery {
    fn error_detail(name: &str) -> Option<String> {
        (name == "key").then(invalid_key_detail)
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PlanQuery {
    /// Show a quota's bucket with the allowance of this plan
    #[param(min_length = 1, max_length = 64)]
    plan: Option<String>,
}

impl QueryParameters for PlanQuery {}

fn invalid_key_detail() -> String {
    format!("`key` must have 1 to {MAX_KEY} bytes")
}

/// One key of a limit. The key is a query parameter, because proxies rewrite the slashes and dots
/// of a path.
pub(crate) struct LimitKey {
    pub(super) name: LimitName,
    pub(super) key: String,
}

impl IntoParams for LimitKey {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        let schema = ObjectBuilder::new()
            .schema_type(Type::String)
            .min_length(Some(1))
            .max_length(Some(MAX_NAME));
        let name = ParameterBuilder::new()
            .name("name")
            .parameter_in(ParameterIn::Path)
            .required(Required::True)
            .schema(Some(schema))
            .description(Some("Name of the limit"));
        let mut parameters = vec![name.build()];
        parameters.extend(KeyQuery::into_params(|| None));
        parameters
    }
}

impl FromRequestParts<Arc<LimitsApi>> for LimitKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<LimitsApi>) -> Result<Self, Problem> {
        let OwnLimit(name) = OwnLimit::from_request_parts(parts, api).await?;
        let Query(KeyQuery { key }) = Query::<KeyQuery>::from_request_parts(parts, api).await?;
        if !(1..=MAX_KEY).contains(&key.len()) {
            return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(invalid_key_detail()));
        }
        let converted = api.bucket_key(&name, &key);
        let typed = Self { name, key };
        let has_override = || {
            typed
                .limit(api, None)
                .is_ok_and(|(_, is_override)| is_override)
        };
        match converted {
            Ok(key) => Ok(Self { key, ..typed }),
            // An override outlives a change of `per` or of the rules, and must stay manageable.
            Err(_) if parts.method == Method::DELETE => Ok(typed),
            Err(_) if parts.method == Method::PUT && has_override() => Ok(typed),
            Err(problem) => Err(problem),
        }
    }
}

impl LimitKey {
    /// Returns the limit that applies to the key, and whether it is an override.
    fn limit(&self, api: &LimitsApi, plan: Option<&str>) -> Result<(Arc<Limit>, bool), Problem> {
        let limiter = api.registry.limiter();
        let limit = limiter.limit(&self.name).ok_or(ProblemKind::NOT_FOUND)?;
        let limit = for_plan(limit, plan).map_err(|why| {
            Problem::new(ProblemKind::BAD_REQUEST).detail(format!("`plan` {why}"))
        })?;
        let own = limiter.for_key(&limit, &self.key);
        let is_override = !Arc::ptr_eq(&own, &limit);
        Ok((own, is_override))
    }

    async fn read(&self, api: &LimitsApi, plan: Option<&str>) -> Result<Json<BucketView>, Problem> {
        let (limit, overridden) = self.limit(api, plan)?;
        let state = api.registry.limiter().read(&limit, &self.key).await?;
        Ok(Json(BucketView {
            rate: limit.rate().into(),
            burst: limit.burst(),
            overridden,
            local: api.is_local(&limit),
            remaining: state.remaining,
            debt: state.debt,
            used: limit
                .quota()
                .map(|_| state.burst.saturating_sub(state.remaining) + state.debt),
            retry_after_seconds: seconds(state.retry_after),
            reset_after_seconds: seconds(state.reset_after),
        }))
    }
}

/// State of the bucket of one key.
#[derive(Serialize, ToSchema)]
#[schema(as = LimitBucket)]
pub(crate) struct BucketView {
    rate: RateView,
    /// Size of the bucket in tokens.
    burst: u64,
    /// Whether the rate and the burst come from an override of this key.
    overridden: bool,
    /// Whether each server has its own bucket. If so, this request has reached only one of them.
    local: bool,
    /// Number of whole tokens left. Tokens that servers have leased count as spent.
    remaining: u64,
    /// Number of tokens below zero, after postpaid costs.
    debt: u64,
    /// Number of tokens that a quota's bucket key has used in this period, whatever its plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    used: Option<u64>,
    /// Seconds until the bucket has a token.
    retry_after_seconds: f64,
    /// Seconds until the bucket is full, or until a quota resets.
    reset_after_seconds: f64,
}

/// Tokens to return to a bucket.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RefundInput {
    /// Number of tokens.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64, example = 10)]
    tokens: u64,
}

/// Get a bucket
///
/// Reading a bucket takes no tokens. You can also read the bucket for a key that has never been
/// used.
#[utoipa::path(get, path = "/v1/limits/{name}/bucket", tag = "limits", params(LimitKey, PlanQuery),
    responses((status = 200, description = "The bucket", body = BucketView), KeyProblems))]
pub(crate) async fn get_bucket(
    State(api): State<Arc<LimitsApi>>,
    target: LimitKey,
    Query(query): Query<PlanQuery>,
) -> Result<Json<BucketView>, Problem> {
    target.read(&api, query.plan.as_deref()).await
}

/// Reset a bucket
///
/// Clears the bucket's debt and refills it. Other servers may keep denying the bucket key for up to
/// a second.
#[utoipa::path(post, path = "/v1/limits/{name}/bucket/reset", tag = "limits", params(LimitKey),
    responses((status = 200, description = "The bucket after the reset", body = BucketView), KeyProblems))]
pub(crate) async fn reset_bucket(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    target: LimitKey,
) -> Result<Json<BucketView>, Problem> {
    let (limit, _) = target.limit(&api, None)?;
    for limit in limit.strict_companion().iter().chain([&*limit]) {
        let reset = Check::reset(limit, &target.key)?;
        api.registry.limiter().refund(reset).await?;
    }
    tracing::info!(limit = %target.name, by = caller.key(), "bucket reset");
    target.read(&api, None).await
}

/// Refund tokens to a bucket
///
/// The tokens pay the debt first, and then fill the bucket up to the burst. If a request is
/// repeated with its `Idempotency-Key` within 15 minutes, it refunds nothing.
#[utoipa::path(post, path = "/v1/limits/{name}/bucket/refund", tag = "limits", request_body = RefundInput,
    params(LimitKey, PlanQuery, IdempotencyKey),
    responses((status = 200, description = "The bucket after the refund", body = BucketView), RefundProblems))]
pub(crate) async fn refund_tokens(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    target: LimitKey,
    Query(PlanQuery { plan }): Query<PlanQuery>,
    headers: HeaderMap,
    input: Strict<RefundInput>,
) -> Result<Json<BucketView>, Problem> {
    let tokens = input.value.tokens;
    if !(1..=MAX_TOKENS).contains(&tokens) {
        let message = format!("must be 1 to {MAX_TOKENS}");
        return Err(Problem::invalid("/tokens", message));
    }
    let purpose = format!("refund {}", target.key);
    let ids = cost_ids(
        &api,
        &caller,
        &purpose,
        &tokens.to_string(),
        &headers,
        &input.bytes,
    )?;
    let (limit, _) = target.limit(&api, plan.as_deref())?;
    let refund = Check::postpaid(&limit, &target.key, tokens)?
        .with_id(ids.current.as_deref())?
        .with_former_id(ids.former.as_deref())?;
    api.registry.limiter().refund(refund).await?;
    tracing::info!(limit = %target.name, tokens, by = caller.key(), "tokens refunded");
    target.read(&api, plan.as_deref()).await
}
