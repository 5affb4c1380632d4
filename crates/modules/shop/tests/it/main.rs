//! Tests of the use cases, on an SQLite database unless a module says otherwise.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod idempotency;
mod images;
mod redis_cache;
mod sales;
mod shop;
