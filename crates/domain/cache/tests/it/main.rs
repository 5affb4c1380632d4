//! The cache with a manual clock, and its invalidator with an SQLite database.
#![expect(
    clippy::unwrap_used,
    reason = "the lint knows functions marked as tests, not the ones that they share"
)]

mod cache;
mod invalidator;
