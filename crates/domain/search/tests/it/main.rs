//! Tests of the search index.

mod files;
mod index;
mod model;
mod relevance;
mod words;
