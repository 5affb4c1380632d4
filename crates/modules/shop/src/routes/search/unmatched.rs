//! The field `unmatched_filters`, which tells a client why a valid request has found nothing.

use std::collections::BTreeMap;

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

/// The names and values of a request's filters as they were sent, each with the values that it accepts. `attribute=size:1.50` accepts both
/// a text and a number in a list of products.
#[derive(Clone, Default)]
pub(crate) struct SentFilters(BTreeMap<(String, String), Vec<FilterValue>>);

impl SentFilters {
    pub(super) fn add(&mut self, name: &str, value: &str, accepted: Vec<FilterValue>) {
        self.0.insert((name.to_owned(), value.to_owned()), accepted);
    }

    /// Iterates over the names and values.
    pub(crate) fn parameters(&self) -> impl Iterator<Item = &(String, String)> {
        self.0.keys()
    }

    /// Returns the value of a parameter that occurs at most once.
    pub(crate) fn get(&self, wanted: &str) -> Option<String> {
        let found = self.parameters().find(|(name, _)| name == wanted);
        found.map(|(_, value)| value.clone())
    }

    /// Lists the filters that accept only unmatched values, ordered by name and value.
    pub(crate) fn unmatched(
        &self,
        is_unmatched: impl Fn(&FilterValue) -> bool,
    ) -> Vec<UnmatchedFilter> {
        self.0
            .iter()
            .filter(|(_, accepted)| accepted.iter().all(&is_unmatched))
            .map(|((name, value), _)| UnmatchedFilter {
                name: name.clone(),
                value: value.clone(),
            })
            .collect()
    }
}
