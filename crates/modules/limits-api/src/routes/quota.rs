//! JSON representation of a quota.

use serde::{Deserialize, Serialize};
use stanchion_limiter::{Period, Quota};
use stanchion_web::extract::QueryParameters;
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

/// Calendar of a quota, which allows each bucket key `burst` tokens in each period. It cannot be
/// changed or removed. A response has it only if the request had it too, or had `details=true`.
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

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct DetailsQuery {
    /// Whether to add `quota` to a limit that has one
    #[serde(default)]
    pub(super) details: bool,
}

impl QueryParameters for DetailsQuery {
    fn ignores(name: &str) -> bool {
        name != "details"
    }
}
