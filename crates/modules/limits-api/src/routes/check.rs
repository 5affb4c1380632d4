use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_limiter::backend::MAX_CHECKS;
use stanchion_limiter::{
    Decision, Limit, LimitName, MAX_KEY, OwnedCheck, RETRY_WINDOW, Receipt, Verdict,
};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::{Query, QueryParameters, Strict};
use stanchion_web::idempotency;
use stanchion_web::limits::LimitHeaders;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::quota::for_plan;
use crate::LimitsApi;
use crate::problems::CheckProblems;

/// One check, or several in `checks`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CheckInput {
    /// Name of the limit. Requires `key`, and cannot be combined with `checks`.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 64, example = "searches")]
    limit: Option<String>,
    /// Key of the bucket, for example a customer number.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 256, example = "customer-4711")]
    key: Option<String>,
    /// Number of tokens; default 1. 0 reads the bucket without taking a token.
    #[serde(default)]
    #[schema(minimum = 0)]
    cost: Option<u64>,
    /// One of a quota's `plans`, whose allowance applies instead of its `burst`. An override of the
    /// bucket key still wins.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 64)]
    plan: Option<String>,
    /// Whether the cost has already been incurred. If so, the tokens are always taken, even if the
    /// bucket goes below zero, and the call is allowed if the bucket had a token before.
    #[serde(default)]
    postpaid: bool,
    /// Whether to add a `receipt` to the decision, with which you can give the tokens back within a
    /// minute. Requires a durable limit or a quota, and cannot be combined with `postpaid`.
    #[serde(default)]
    receipt: bool,
    /// Several checks. All take their tokens or none does.
    #[serde(default)]
    #[schema(min_items = 1, max_items = 16)]
    checks: Option<Vec<Check>>,
}

/// One of several checks.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Check {
    /// Name of the limit.
    #[schema(min_length = 1, max_length = 64, example = "searches")]
    limit: String,
    /// Key of the bucket, for example a customer number.
    #[schema(min_length = 1, max_length = 256, example = "customer-4711")]
    key: String,
    /// Number of tokens; default 1. 0 reads the bucket without taking a token.
    #[serde(default)]
    #[schema(minimum = 0)]
    cost: Option<u64>,
    /// One of a quota's `plans`, whose allowance applies instead of its `burst`. An override of the
    /// bucket key still wins.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 64)]
    plan: Option<String>,
    /// Whether the cost has already been incurred. If so, the tokens are always taken, even if the
    /// bucket goes below zero, and the call is allowed if the bucket had a token before.
    #[serde(default)]
    postpaid: bool,
    /// Whether to add a `receipt` to the decision, with which you can give the tokens back within a
    /// minute. Requires a durable limit or a quota, and cannot be combined with `postpaid`.
    #[serde(default)]
    receipt: bool,
}

/// Decision of a limit.
#[derive(Serialize, ToSchema)]
#[schema(as = LimitDecision)]
pub(crate) struct DecisionView {
    /// Whether the call is allowed. It is the same for all checks of a request.
    allowed: bool,
    /// Name of the limit.
    limit: String,
    /// Number of whole tokens left. It can be 0 for a limit that was not checked, because another
    /// one had denied the call.
    remaining: u64,
    /// Seconds until the next attempt can succeed; 0 if this limit did not deny the call.
    #[schema(minimum = 0)]
    retry_after_seconds: f64,
    /// Seconds until the bucket is full, or until a quota resets.
    #[schema(minimum = 0)]
    reset_after_seconds: f64,
    /// Maximum number of tokens that could currently be granted beyond the limit. 0 if the limit is
    /// exact.
    bound: u64,
    /// Present and `true` if the limit is a quota, which resets at once instead of refilling.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    is_quota: Option<bool>,
    /// Receipt for `POST /v1/limits/{name}/return`, if the check asked for one. It is missing if
    /// the check took no tokens from the database: after a denial, with a cost of 0, or during a
    /// fallback.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    receipt: Option<String>,
}

/// Decision of one limit, or the decisions of several limits.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum CheckResponse {
    /// Result of a single check.
    One(DecisionView),
    /// Result of several checks.
    Several {
        /// Whether all tokens were taken. Otherwise only postpaid costs were.
        allowed: bool,
        /// Decisions in the order of the checks.
        decisions: Vec<DecisionView>,
    },
}

/// Value of a parameter that is either present or absent, as in `?enforce` or `?enforce=true`.
#[derive(Deserialize)]
enum Flag {
    #[serde(rename = "true", alias = "")]
    Present,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct CheckQuery {
    /// Return 429 for a denied request
    #[param(value_type = Option<String>, pattern = "^(true)?$")]
    enforce: Option<Flag>,
}

impl QueryParameters for CheckQuery {
    fn error_detail(name: &str) -> Option<String> {
        (name == "enforce").then(|| "`enforce` must be empty or `true`".to_owned())
    }
}

/// Check rate limits
///
/// Takes tokens for all checks in the request, or for none. The status is 200 whether the request
/// is allowed or denied. With `?enforce`, a denied request gets 429 instead, and every decision
/// comes with the headers `RateLimit` and `RateLimit-Policy`.
///
/// If you repeat a request with the same `Idempotency-Key` within 15 minutes, its postpaid costs
/// are not charged again. Other costs would be charged each time, so a request that has one is
/// rejected if it has an `Idempotency-Key`.
///
/// Checking a limit whose `per` is not `check` also requires the scope `limits:admin`, because its
/// buckets protect this API's routes.
#[utoipa::path(post, path = "/v1/limits/check", tag = "limits", request_body = CheckInput,
    params(IdempotencyKey, CheckQuery),
    responses(
        (status = 200, description = "The decisions", body = CheckResponse),
        CheckProblems,
    ))]
pub(crate) async fn check_limits(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    headers: HeaderMap,
    Query(query): Query<CheckQuery>,
    input: Strict<CheckInput>,
) -> Result<Response, Problem> {
    let enforce = query.enforce.is_some();
    let (mut owned_checks, is_single) = owned_checks(&api, &caller, input.value)?;
    let is_charged_again = |check: &OwnedCheck| !check.is_postpaid && check.cost > 0;
    if idempotency::has_key(&headers) && owned_checks.iter().any(is_charged_again) {
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(
            "`Idempotency-Key` protects only postpaid costs, so nothing was done; send other costs in a request without this header",
        ));
    }
    let postpaid = owned_checks.iter_mut().filter(|check| check.is_postpaid);
    for (n, check) in postpaid.enumerate() {
        let cost = format!("{} {}", check.cost, check.key);
        let ids = cost_ids(
            &api,
            &caller,
            &format!("check {n}"),
            &cost,
            &headers,
            &input.bytes,
        )?;
        check.id = ids.current;
        check.former_id = ids.former;
    }
    let (verdict, body) = decide(&api, owned_checks, is_single).await?;
    if enforce && !verdict.is_allowed() {
        let mut refused = Problem::from_verdict(&verdict).into_response();
        LimitHeaders::new(&verdict).add(&mut refused);
        return Ok(refused);
    }
    let mut response = Json(body).into_response();
    if enforce {
        LimitHeaders::new(&verdict).add(&mut response);
    }
    Ok(response)
}

/// Takes the tokens of all checks or of none, and returns the body of the response too.
pub(super) async fn decide(
    api: &LimitsApi,
    mut checks: Vec<OwnedCheck>,
    is_single: bool,
) -> Result<(Verdict, CheckResponse), Problem> {
    let limiter = api.registry.limiter();
    for check in checks.iter_mut().filter(|check| !check.is_postpaid) {
        let limit = limiter.for_key(&check.limit, &check.key);
        if limit.is_shadow() {
            // A limit on trial refuses nothing.
            check.cost = check.cost.min(limit.burst());
        }
        if let Err(error) = stanchion_limiter::Check::new(&limit, &check.key, check.cost) {
            return Err(Problem::from(error).with("limit", limit.name().as_str()));
        }
    }
    let receipts: Vec<_> = checks.iter().map(|check| check.receipt).collect();
    let verdict = limiter.check_owned(checks).await?;
    let decisions = verdict.decisions().iter().zip(receipts);
    let mut decisions =
        decisions.map(|((limit, decision), receipt)| view(limit, decision, receipt));
    let body = match decisions.next() {
        Some(one) if is_single => CheckResponse::One(one),
        first => CheckResponse::Several {
            allowed: verdict.is_allowed(),
            decisions: first.into_iter().chain(decisions).collect(),
        },
    };
    Ok((verdict, body))
}

/// The ids by which the limiter recognizes a retried cost.
#[derive(Default)]
pub(super) struct CostIds {
    /// The same for all callers, because a client can get a new API key between two attempts. No
    /// response is stored under it.
    pub(super) current: Option<String>,
    /// The id of release 0.4, which includes the caller. It is set only while a cost from before
    /// this server's start can still be retried.
    pub(super) former: Option<String>,
}

/// Derives the ids of a cost from the `Idempotency-Key`. `target` and `cost` distinguish other
/// costs with that key. The rest of the body may change, as a plan does between two attempts.
pub(super) fn cost_ids(
    api: &LimitsApi,
    caller: &Caller,
    target: &str,
    cost: &str,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<CostIds, Problem> {
    let Some(key) = idempotency::key(caller, "limits", Some(target), headers, body)? else {
        return Ok(CostIds::default());
    };
    let id = |hash: blake3::Hash| hash.to_hex()[..32].to_owned();
    let current = format!("{} {target}\0{cost}", key.key);
    let former = format!("{} {}", key.key, key.caller);
    let has_just_started = api.host.clock.monotonic() < api.opened_at + RETRY_WINDOW;
    Ok(CostIds {
        current: Some(id(blake3::hash(current.as_bytes()))),
        former: has_just_started
            .then(|| id(blake3::keyed_hash(&key.fingerprint, former.as_bytes()))),
    })
}

/// Converts the input. The flag is set for a single check.
pub(super) fn owned_checks(
    api: &LimitsApi,
    caller: &Caller,
    input: CheckInput,
) -> Result<(Vec<OwnedCheck>, bool), Problem> {
    match input {
        CheckInput {
            limit: Some(limit),
            key: Some(key),
            cost,
            plan,
            postpaid,
            receipt,
            checks: None,
        } => {
            let check = Check {
                limit,
                key,
                cost,
                plan,
                postpaid,
                receipt,
            };
            Ok((vec![owned_check(api, caller, check, "")?], true))
        }
        CheckInput {
            limit: None,
            key: None,
            cost: None,
            plan: None,
            postpaid: false,
            receipt: false,
            checks: Some(checks),
        } => {
            if !(1..=MAX_CHECKS).contains(&checks.len()) {
                let message = format!("must have 1 to {MAX_CHECKS} checks");
                return Err(Problem::invalid("/checks", message));
            }
            let numbered = checks.into_iter().enumerate();
            let owned_checks =
                numbered.map(|(n, check)| owned_check(api, caller, check, &format!("/checks/{n}")));
            Ok((owned_checks.collect::<Result<_, _>>()?, false))
        }
        _ => {
            let message = "must have either `limit` and `key`, or `checks`";
            Err(Problem::invalid("", message))
        }
    }
}

fn owned_check(
    api: &LimitsApi,
    caller: &Caller,
    check: Check,
    at: &str,
) -> Result<OwnedCheck, Problem> {
    if !(1..=MAX_KEY).contains(&check.key.len()) || check.key.contains('\0') {
        let message = format!("must have 1 to {MAX_KEY} bytes, and no NUL");
        return Err(Problem::invalid(format!("{at}/key"), message));
    }
    let not_found = || {
        Problem::new(ProblemKind::NOT_FOUND)
            .detail("the limit does not exist")
            .with("pointer", format!("{at}/limit"))
    };
    let name: LimitName = check.limit.parse().map_err(|_| not_found())?;
    caller.require_limit(name.as_str())?;
    let limit = api.registry.limiter().limit(&name).ok_or_else(not_found)?;
    require_checkable(api, caller, &name)?;
    let limit = for_plan(limit, check.plan.as_deref())
        .map_err(|why| Problem::invalid(format!("{at}/plan"), why))?;
    if check.receipt && check.postpaid {
        return Err(Problem::invalid(
            format!("{at}/receipt"),
            "cannot be combined with `postpaid`",
        ));
    }
    if check.receipt && !limit.is_durable() {
        return Err(Problem::invalid(
            format!("{at}/receipt"),
            "requires a limit that is `durable`, or a quota",
        ));
    }
    Ok(OwnedCheck {
        is_postpaid: check.postpaid,
        receipt: check.receipt.then(|| Receipt::new(&api.host.entropy)),
        ..OwnedCheck::new(&limit, check.key).costing(check.cost.unwrap_or(1))
    })
}

/// Refuses a limit that protects routes, unless the caller has `limits:admin`. Call it after
/// getting the limit from the limiter.
pub(super) fn require_checkable(
    api: &LimitsApi,
    caller: &Caller,
    name: &LimitName,
) -> Result<(), Problem> {
    // One postpaid check could empty the bucket of `POST /v1/reservations` for a day.
    if api.protects_routes(name) && !caller.scopes.allows(Scope::LimitsAdmin) {
        let detail = format!(
            "the limit `{name}` protects this API's routes, so checking it also requires the scope `limits:admin`; \
             give your application a limit with `per = \"check\"`"
        );
        return Err(forbidden(Scope::LimitsAdmin)
            .detail(detail)
            .with("limit", name.to_string()));
    }
    Ok(())
}

fn view(limit: &Limit, decision: &Decision, receipt: Option<Receipt>) -> DecisionView {
    let receipt = receipt.filter(|_| decision.allowed && decision.has_receipt);
    DecisionView {
        allowed: decision.allowed,
        limit: limit.name().to_string(),
        remaining: decision.remaining,
        retry_after_seconds: seconds(decision.retry_after),
        reset_after_seconds: seconds(decision.reset_after),
        bound: decision.bound,
        is_quota: limit.quota().map(|_| true),
        receipt: receipt.map(|receipt| receipt.to_string()),
    }
}

/// Converts to seconds with at most three decimals. It rounds up, so that a retry after this time
/// is allowed.
pub(super) fn seconds(wait: Duration) -> f64 {
    wait.as_micros().div_ceil(1_000) as f64 / 1_000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_are_rounded_up_to_three_decimals() {
        for (micros, expected) in [
            (0, "0.0"),
            (1, "0.001"),
            (1_468_001, "1.469"),
            (1_469_000, "1.469"),
            (60_000_000, "60.0"),
        ] {
            let shown = serde_json::to_string(&seconds(Duration::from_micros(micros))).unwrap();
            assert_eq!(shown, expected);
        }
    }
}
