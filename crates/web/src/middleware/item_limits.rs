//! The caller's own limits, for the items of a bulk request.

use super::state::Middleware;
use crate::auth::Caller;
use crate::limits::LimitResult;
use crate::problem::{Problem, ProblemKind};

/// Charges items like requests, so that a caller gets no more by sending them in bulk. The handler
/// of a [bulk route](crate::Route::bulk_of), or of one that [includes](crate::Route::including)
/// another, finds it in the request's extensions.
#[derive(Clone)]
pub struct ItemLimits(pub(super) Middleware);

impl ItemLimits {
    /// Charges the item at this position. The request itself has paid for the first one.
    ///
    /// # Errors
    /// The problem of the rate limit or the mitigation that refuses the item.
    pub async fn charge(&self, caller: &Caller, index: usize) -> Result<(), Problem> {
        if index == 0 {
            return Ok(());
        }
        charge_request(&self.0, caller).await
    }

    /// Charges a request of the included route, which is shed like one of its own.
    ///
    /// # Errors
    /// Those of [`ItemLimits::charge`], and `overloaded`.
    pub async fn charge_included(&self, caller: &Caller) -> Result<(), Problem> {
        let included = self.0.included().ok_or(ProblemKind::INTERNAL)?;
        let class = included.route.info.class;
        if included.shared.guard.shedder.is_overloaded(class) {
            included.shared.guard.check(class, caller)?;
        }
        charge_request(&included, caller).await
    }
}

async fn charge_request(route: &Middleware, caller: &Caller) -> Result<(), Problem> {
    match route.check_rate_limits(caller, false, 1).await {
        LimitResult::Allowed(_) => route.apply_mitigations(caller),
        LimitResult::Denied(problem, _) => Err(problem),
    }
}
