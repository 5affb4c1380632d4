use std::str::FromStr;

use serde::Deserialize;

use crate::error::Invalid;

/// Maximum length of a concurrency key in bytes.
pub const MAX_CONCURRENCY_KEY_BYTES: usize = 255;
/// Highest limit for the jobs of a concurrency key.
pub const MAX_CONCURRENCY: u16 = 1000;

/// Name that the jobs of a [`Concurrency`] share. It has 1 to [`MAX_CONCURRENCY_KEY_BYTES`] bytes,
/// and no control characters.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct ConcurrencyKey(String);

impl ConcurrencyKey {
    /// Returns the key as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for ConcurrencyKey {
    type Error = Invalid;

    fn try_from(key: String) -> Result<Self, Invalid> {
        let has_control_character = key.bytes().any(|byte| byte.is_ascii_control());
        if has_control_character || !(1..=MAX_CONCURRENCY_KEY_BYTES).contains(&key.len()) {
            return Err(Invalid::ConcurrencyKey);
        }
        Ok(Self(key))
    }
}

impl FromStr for ConcurrencyKey {
    type Err = Invalid;

    fn from_str(key: &str) -> Result<Self, Invalid> {
        Self::try_from(key.to_owned())
    }
}

/// Limits how many jobs with the same key run at once in a queue, across all workers.
///
/// The key has `max` slots. A job joins the key's wait list when it is due, and slots are handed
/// out in that order, regardless of priority. A job keeps its slot until it is completed, dead or
/// cancelled, so a newer job cannot overtake it while it waits for a retry. If jobs with the same
/// key have different values of `max`, the oldest job's value applies.
///
/// A handler whose lease has expired may still be running when the next one starts. If that
/// matters, send a version with each write, and have the receiving system reject older ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Concurrency {
    key: ConcurrencyKey,
    max: u16,
}

impl Concurrency {
    /// Creates a limit of 1 to [`MAX_CONCURRENCY`] jobs.
    ///
    /// # Errors
    /// [`Invalid::ConcurrencyKey`], [`Invalid::ConcurrencyMax`].
    pub fn new(key: impl Into<String>, max: u16) -> Result<Self, Invalid> {
        let key = ConcurrencyKey::try_from(key.into())?;
        if !(1..=MAX_CONCURRENCY).contains(&max) {
            return Err(Invalid::ConcurrencyMax);
        }
        Ok(Self { key, max })
    }

    /// Returns the key.
    #[must_use]
    pub fn key(&self) -> &str {
        self.key.as_str()
    }

    /// Returns the number of jobs with the key that may run at the same time.
    #[must_use]
    pub fn max(&self) -> u16 {
        self.max
    }
}
