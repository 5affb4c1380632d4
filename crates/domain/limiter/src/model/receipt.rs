use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use stanchion_kernel::Entropy;

use crate::LimiterError;

/// Time after a check during which its [`Receipt`] can be used to give the tokens back.
pub const RECEIPT_LIFETIME: Duration = Duration::from_mins(1);

/// A random number with which the caller of a check can give its tokens back; see
/// [`Check::with_receipt`](crate::Check::with_receipt).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt([u8; 16]);

impl Receipt {
    /// Creates a receipt for one check.
    #[must_use]
    pub fn new(entropy: &Entropy) -> Self {
        Self(entropy.bytes())
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl FromStr for Receipt {
    type Err = LimiterError;

    fn from_str(text: &str) -> Result<Self, LimiterError> {
        let number = u128::from_str_radix(text, 16).map_err(|_| LimiterError::InvalidReceipt)?;
        Ok(Self(number.to_be_bytes()))
    }
}
