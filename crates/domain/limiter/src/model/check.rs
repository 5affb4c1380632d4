use std::time::Duration;

use super::{Limit, Receipt};
use crate::LimiterError;

/// Maximum length of a bucket key, in bytes.
pub const MAX_KEY: usize = 256;
/// Time for which a backend remembers the id of a postpaid cost or a refund; see
/// [`Check::with_id`].
pub const RETRY_WINDOW: Duration = Duration::from_mins(15);
/// Postpaid cost that leaves every bucket with its largest debt. Its refund is a reset.
pub(crate) const MAX_COST: u64 = 1 << 53;

/// A request to take `cost` tokens from one key's bucket of a limit.
#[derive(Clone, Copy, Debug)]
pub struct Check<'a> {
    limit: &'a Limit,
    key: &'a str,
    cost: u64,
    is_postpaid: bool,
    id: Option<&'a str>,
    former_id: Option<&'a str>,
    receipt: Option<Receipt>,
}

impl<'a> Check<'a> {
    /// Creates a check for `cost` tokens of the bucket of `key`. A cost of 0 takes nothing and
    /// reads the state.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the key is empty or too long,
    /// [`LimiterError::CostAboveBurst`] when the cost is higher than the burst.
    pub fn new(limit: &'a Limit, key: &'a str, cost: u64) -> Result<Self, LimiterError> {
        if key.is_empty() || key.len() > MAX_KEY {
            return Err(LimiterError::InvalidKey);
        }
        if cost > limit.burst() {
            let burst = limit.burst();
            return Err(LimiterError::CostAboveBurst { cost, burst });
        }
        Ok(Self {
            limit,
            key,
            cost,
            is_postpaid: false,
            id: None,
            former_id: None,
            receipt: None,
        })
    }

    /// Creates a check for work that is already done, such as the bytes of a sent response.
    ///
    /// The cost may exceed the burst, and can take the bucket below zero.
    /// [`Limiter::check`](crate::Limiter::check) passes it to
    /// [`Backend::charge`](crate::backend::Backend::charge).
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the key is empty or too long.
    pub fn postpaid(limit: &'a Limit, key: &'a str, cost: u64) -> Result<Self, LimiterError> {
        Ok(Self {
            cost: cost.min(MAX_COST),
            is_postpaid: true,
            ..Self::new(limit, key, 0)?
        })
    }

    /// Creates a check that refills a bucket completely when it is passed to
    /// [`Limiter::refund`](crate::Limiter::refund).
    ///
    /// That clears any debt. It also works on a bucket that is empty because the backend has lost
    /// its data.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the key is empty or too long.
    pub fn reset(limit: &'a Limit, key: &'a str) -> Result<Self, LimiterError> {
        Self::postpaid(limit, key, MAX_COST)
    }

    /// Makes a postpaid cost or a refund safe to retry. Within [`RETRY_WINDOW`], a limit applies
    /// each id only once. Ordinary checks ignore the id.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the id is empty or longer than a key.
    pub fn with_id(self, id: Option<&'a str>) -> Result<Self, LimiterError> {
        id.map(|id| Self::new(self.limit, id, 0)).transpose()?;
        Ok(Self { id, ..self })
    }

    /// Also treats a check [with an id](Check::with_id) as a retry if a cost with `former_id` was
    /// applied. Use it for [`RETRY_WINDOW`] after you have changed how you derive ids.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the id is empty or longer than a key.
    pub fn with_former_id(self, former_id: Option<&'a str>) -> Result<Self, LimiterError> {
        self.with_id(former_id)?;
        Ok(Self { former_id, ..self })
    }

    /// Asks the database to record the tokens that this check takes, so that they can be given
    /// back. [`Decision::has_receipt`] says whether it did. Postpaid costs and other backends get
    /// no receipt.
    ///
    /// [`Limiter::return_tokens`](crate::Limiter::return_tokens) then gives back exactly the
    /// recorded tokens.
    ///
    /// [`Decision::has_receipt`]: crate::Decision::has_receipt
    #[must_use]
    pub fn with_receipt(self, receipt: Option<Receipt>) -> Self {
        Self { receipt, ..self }
    }

    /// Receipt of the check.
    #[must_use]
    pub fn receipt(&self) -> Option<Receipt> {
        self.receipt
    }

    /// The id from [`Check::with_id`]. It is `None` for a cost of 0, which is always safe to retry.
    #[must_use]
    pub fn id(&self) -> Option<&'a str> {
        self.id.filter(|_| self.cost > 0)
    }

    /// The id from [`Check::with_former_id`], if the check has an [id](Check::id).
    #[must_use]
    pub fn former_id(&self) -> Option<&'a str> {
        self.id().and(self.former_id)
    }

    /// Whether the cost is taken even if the call is denied.
    #[must_use]
    pub fn is_postpaid(&self) -> bool {
        self.is_postpaid
    }

    /// The limit.
    #[must_use]
    pub fn limit(&self) -> &'a Limit {
        self.limit
    }

    /// The key.
    #[must_use]
    pub fn key(&self) -> &'a str {
        self.key
    }

    /// Number of tokens.
    #[must_use]
    pub fn cost(&self) -> u64 {
        self.cost
    }
}
