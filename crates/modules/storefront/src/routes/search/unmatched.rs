//! The field `unmatched_filters`, which tells a client why a valid request has found nothing.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_search::FilterValue;
use stanchion_shop::UnmatchedFilter;

/// The names and values of a request's filters as they were sent, each with the value that the
/// index looks up.
#[derive(Default)]
pub(super) struct SentFilters(BTreeMap<(String, String), FilterValue>);

impl SentFilters {
    pub(super) fn add(&mut self, name: &str, value: &str, wanted: FilterValue) {
        self.0.insert((name.to_owned(), value.to_owned()), wanted);
    }

    /// Counts the different values of a parameter.
    pub(super) fn count(&self, name: &str) -> usize {
        self.0.keys().filter(|(sent, _)| sent == name).count()
    }

    /// Lists the filters with one of these values, ordered by name and value.
    pub(super) fn unmatched(&self, unmatched: &BTreeSet<FilterValue>) -> Vec<UnmatchedFilter> {
        self.0
            .iter()
            .filter(|(_, wanted)| unmatched.contains(*wanted))
            .map(|((name, value), _)| UnmatchedFilter {
                name: name.clone(),
                value: value.clone(),
            })
            .collect()
    }
}
