//! The field `unmatched_filters`, which tells a client why a valid request has found nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use stanchion_search::FilterValue;
use utoipa::ToSchema;

/// A filter that matches nothing, whatever the rest of the request.
#[derive(Serialize, ToSchema)]
pub(crate) struct UnmatchedFilter {
    /// Name of the query parameter, such as `category`.
    pub(crate) name: String,
    /// Its value as it was sent.
    pub(crate) value: String,
}

/// The names and values of a request's filters as they were sent, each with the value that the index looks up.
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
