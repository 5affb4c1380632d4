use crate::{Operation, Period};

/// Subject of an investigation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// Slow endpoint; `None` for all requests.
    pub endpoint: Option<Operation>,
    /// Period with normal behavior.
    pub baseline: Period,
    /// Period from the onset.
    pub incident: Period,
    /// Whether the onset is the best of several that were tried. A cause then needs more evidence.
    pub is_searched: bool,
}

impl Question {
    pub(crate) fn periods(&self) -> [&Period; 2] {
        [&self.baseline, &self.incident]
    }
}
