//! The queues or the rate limits to which credentials are restricted.

use std::sync::Arc;

use stanchion_limiter::LimitName;

/// Maximum number of queues, and of limits, that an API key names.
const MAX_NAMES: usize = 100;

/// Names of the queues, or of the rate limits, that the scopes of credentials apply to. The default
/// allows all names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameSet(Option<Arc<[String]>>);

/// Error for a list of names that an API key cannot have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidNames {
    /// The list of queues is invalid.
    #[error(
        "must name 1 to {MAX_NAMES} queues, each with 1 to 64 characters (a-z, 0-9, `-`, `_` and `.`), starting with a letter"
    )]
    Queues,
    /// The list of limits is invalid.
    #[error(
        "must name 1 to {MAX_NAMES} limits, each with 1 to 64 characters (a-z, 0-9, `-`, `_` and `.`)"
    )]
    Limits,
}

impl NameSet {
    /// Checks the queues of a new API key.
    ///
    /// # Errors
    /// If the list is empty or too long, or has a name that no queue can have, such as a pattern.
    pub fn queues(names: &[String]) -> Result<Self, InvalidNames> {
        let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_' | '.');
        let is_name = |name: &str| {
            name.len() <= 64
                && name.starts_with(|c: char| c.is_ascii_lowercase())
                && name.chars().all(is_allowed)
        };
        Self::checked(names, is_name).ok_or(InvalidNames::Queues)
    }

    /// Checks the rate limits of a new API key. They need not exist yet.
    ///
    /// # Errors
    /// If the list is empty or too long, or has a name that no limit can have, such as a pattern.
    pub fn limits(names: &[String]) -> Result<Self, InvalidNames> {
        Self::checked(names, |name| name.parse::<LimitName>().is_ok()).ok_or(InvalidNames::Limits)
    }

    fn checked(names: &[String], is_name: impl Fn(&str) -> bool) -> Option<Self> {
        let is_valid =
            (1..=MAX_NAMES).contains(&names.len()) && names.iter().all(|name| is_name(name));
        is_valid.then(|| Self::only(names.iter().map(String::as_str)))
    }

    /// Creates a set of these names only. Without names, it allows nothing.
    pub(crate) fn only<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut names: Vec<String> = names.into_iter().map(str::to_owned).collect();
        names.sort();
        names.dedup();
        Self(Some(names.into()))
    }

    /// Parses the text of [`NameSet::to_stored`].
    pub(crate) fn from_stored(text: Option<String>) -> Self {
        text.map_or_else(Self::default, |names| Self::only(names.split_whitespace()))
    }

    /// Returns the names separated by spaces; `None` for all names.
    pub(crate) fn to_stored(&self) -> Option<String> {
        self.names().map(|names| names.join(" "))
    }

    /// Returns the names in alphabetical order; `None` for all names.
    pub fn names(&self) -> Option<&[String]> {
        self.0.as_deref()
    }

    /// Whether the set leaves out any name.
    pub fn is_restricted(&self) -> bool {
        self.0.is_some()
    }

    /// Checks whether the set includes a name.
    pub fn allows(&self, name: &str) -> bool {
        let names = self.names();
        names.is_none_or(|names| names.iter().any(|allowed| allowed == name))
    }
}
