//! JSON representation of a quota, and its plans.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use stanchion_limiter::{Limit, Period, Plans, Quota};
use stanchion_web::extract::QueryParameters;
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

/// Calendar of a quota, which allows each bucket key `burst` tokens in each period. It cannot be
/// changed or removed.
#[derive(Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Quota)]
pub(crate) struct QuotaView {
    period: PeriodView,
    /// IANA time zone at whose midnight a period begins.
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
}

/// Calendar period after which a quota resets.
#[derive(Clone, Copy, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = QuotaPeriod)]
enum PeriodView {
    /// At midnight.
    Day,
    /// At midnight on the first of each month.
    Month,
}

impl QuotaView {
    pub(super) fn parse(&self) -> Result<Quota, Problem> {
        let period = match self.period {
            PeriodView::Day => Period::Day,
            PeriodView::Month => Period::Month,
        };
        Quota::new(period, &self.time_zone)
            .map_err(|error| Problem::invalid("/quota/time_zone", error))
    }
}

impl From<&Quota> for QuotaView {
    fn from(quota: &Quota) -> Self {
        Self {
            period: match quota.period() {
                Period::Day => PeriodView::Day,
                Period::Month => PeriodView::Month,
            },
            time_zone: quota.time_zone().to_owned(),
        }
    }
}

/// Validates the field `plans`, and adds it to a limit.
pub(super) fn with_plans(limit: Limit, plans: &BTreeMap<String, u64>) -> Result<Limit, Problem> {
    if plans.is_empty() {
        return Ok(limit);
    }
    if limit.quota().is_none() {
        return Err(Problem::invalid("/plans", "requires `quota`"));
    }
    let valid = Plans::new(plans.clone()).map_err(|error| Problem::invalid("/plans", error))?;
    let limit = limit.with_plans(Some(valid));
    if let Some(plan) = plans.keys().find(|plan| limit.for_plan(plan).is_none()) {
        let why = "must be at least 1, and not too large for a quota";
        return Err(Problem::invalid(format!("/plans/{plan}"), why));
    }
    Ok(limit)
}

/// Applies the plan that a request names, or says why that is invalid.
pub(super) fn for_plan(limit: Arc<Limit>, plan: Option<&str>) -> Result<Arc<Limit>, String> {
    let Some(plan) = plan else {
        return Ok(limit);
    };
    let name = limit.name();
    limit
        .for_plan(plan)
        .map(Arc::new)
        .ok_or_else(|| match limit.plans() {
            None => format!("must be omitted, because the limit `{name}` has no plans"),
            Some(plans) => {
                let known: Vec<_> = plans.allowances().keys().map(String::as_str).collect();
                format!("must be a plan of `{name}`: {}", known.join(", "))
            }
        })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct DetailsQuery {
    /// Has no effect, because a limit always shows its `quota`
    #[serde(default, rename = "details")]
    _details: bool,
}

impl QueryParameters for DetailsQuery {}
