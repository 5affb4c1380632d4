//! What the bucket keys of a quota have used.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_limiter::registry::QuotaPeriods;
use stanchion_store::Cursors;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::own_limit::OwnLimit;
use crate::LimitsApi;
use crate::problems::KeyProblems;

const CURSOR_CONTEXT: &str = "stanchion 2027-01 quota usage cursor check";

/// Day or month whose usage is listed.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum UsagePeriod {
    /// Today, or this month.
    #[default]
    Current,
    /// The day or month that has ended last.
    Previous,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UsageQuery {
    /// Period of the quota; default `current`
    #[serde(default)]
    #[param(inline)]
    period: UsagePeriod,
    /// Maximum number of bucket keys; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for UsageQuery {}

/// What one bucket key has used of a quota.
#[derive(Serialize, ToSchema)]
pub(crate) struct QuotaUsage {
    /// Key of the bucket.
    key: String,
    /// Number of tokens, less refunds. A reset sets it to 0.
    used: u64,
}

/// Page of a quota's usage in one period.
#[derive(Serialize, ToSchema)]
pub(crate) struct QuotaUsagePage {
    /// Start of the period.
    #[schema(value_type = String, format = DateTime)]
    starts_at: Timestamp,
    /// End of the period, which is the start of the next one.
    #[schema(value_type = String, format = DateTime)]
    ends_at: Timestamp,
    /// False if bucket keys can be missing, or `used` can include the tokens of others. That is so
    /// if the quota had more of them than `limiter.buckets`, or if the period ended before the
    /// upgrade to 0.5.
    exact: bool,
    /// The bucket keys that have used tokens, sorted by their bytes.
    items: Vec<QuotaUsage>,
    /// `cursor` for the next page; `null` on the last page. A page can be short or empty although
    /// more follow.
    next_cursor: Option<String>,
}

/// List a quota's usage
///
/// To bill a period, list it as `previous` at any time during the next one. A cursor stays in its
/// period, even if that ends while you read the pages.
///
/// A limit that is not a quota has no usage, and gets 404.
#[utoipa::path(get, path = "/v1/limits/{name}/usage", tag = "limits",
    params(("name" = String, Path, description = "Name of the quota", pattern = "^[a-z0-9._-]{1,64}$"), UsageQuery),
    responses((status = 200, description = "Page of results", body = QuotaUsagePage), KeyProblems))]
pub(crate) async fn list_quota_usage(
    State(api): State<Arc<LimitsApi>>,
    OwnLimit(name): OwnLimit,
    Query(query): Query<UsageQuery>,
) -> Result<Json<QuotaUsagePage>, Problem> {
    let limit = api.registry.limiter().limit(&name);
    let limit = limit.ok_or(ProblemKind::NOT_FOUND)?;
    let quota = limit.quota().ok_or_else(|| {
        Problem::new(ProblemKind::NOT_FOUND).detail("the limit is not a quota, so it has no usage")
    })?;
    let cursors = Cursors::new(api.host.store.instance().derive_key(CURSOR_CONTEXT));
    let mut fingerprint = [0; 16];
    blake3::Hasher::new()
        .update(format!("{name} {:?}", query.period).as_bytes())
        .finalize_xof()
        .fill(&mut fingerprint);

    let QuotaPeriods { previous, current } = api.registry.periods(quota).await?;
    let (period, after) = match (&query.cursor, query.period) {
        (None, UsagePeriod::Current) => (current, String::new()),
        (None, UsagePeriod::Previous) => (previous, String::new()),
        (Some(cursor), _) => {
            let position: Option<(Timestamp, String)> = cursors.read(&fingerprint, cursor);
            let (end, after) = position.ok_or(ProblemKind::INVALID_CURSOR)?;
            let period = [previous, current]
                .into_iter()
                .find(|period| period.end == end);
            (period.ok_or(ProblemKind::INVALID_CURSOR)?, after)
        }
    };
    let max = query.limit.get() as usize;
    let page = api.registry.usage(&limit, &period, &after, max).await?;
    let items = page
        .used
        .into_iter()
        .map(|(key, used)| QuotaUsage { key, used })
        .collect();
    Ok(Json(QuotaUsagePage {
        starts_at: period.start,
        ends_at: period.end,
        exact: page.is_exact,
        items,
        next_cursor: page
            .next
            .map(|key| cursors.write(&fingerprint, &(period.end, key))),
    }))
}
