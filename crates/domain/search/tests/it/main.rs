//! Tests of the search index.
#![expect(
    clippy::unwrap_used,
    reason = "the lint knows functions marked as tests, not the ones that they share"
)]

mod files;
mod index;
mod languages;
mod markets;
mod model;
mod precision;
mod relevance;
mod synonyms;
mod words;
