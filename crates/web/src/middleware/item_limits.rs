//! The caller's own limits, for the items of a bulk request.

use super::state::Middleware;
use crate::auth::Caller;
use crate::limits::LimitResult;
use crate::problem::Problem;

/// Charges items like requests, so that a caller gets no more by sending them in bulk. The handler
/// of a [bulk route](crate::Route::bulk_of) finds it in the request's extensions.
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
        match self.0.check_rate_limits(caller, false, 1).await {
            LimitResult::Allowed(_) => self.0.apply_mitigations(caller),
            LimitResult::Denied(problem, _) => Err(problem),
        }
    }
}
