use std::collections::BTreeMap;
use std::sync::Arc;

use super::{InvalidLimit, MAX_NAME};

/// Largest number of plans of one quota.
pub const MAX_PLANS: usize = 100;

/// The allowances of a quota by the name of a plan, such as 1,000 tokens for `free` and 50,000 for
/// `pro`. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plans(Arc<BTreeMap<String, u64>>);

impl Plans {
    /// Creates plans from their names and their tokens in each period.
    ///
    /// # Errors
    /// [`InvalidLimit::Plans`] when there are too many, or a name is invalid.
    pub fn new(allowances: BTreeMap<String, u64>) -> Result<Self, InvalidLimit> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_name =
            |name: &String| (1..=MAX_NAME).contains(&name.len()) && name.bytes().all(is_plain);
        if allowances.len() > MAX_PLANS || !allowances.keys().all(is_name) {
            return Err(InvalidLimit::Plans);
        }
        Ok(Self(Arc::new(allowances)))
    }

    /// Tokens in each period, by plan.
    #[must_use]
    pub fn allowances(&self) -> &BTreeMap<String, u64> {
        &self.0
    }
}
