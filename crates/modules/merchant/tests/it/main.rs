//! Tests of the use cases of `merchant`, `inventory` and `images` together, on an SQLite database
//! unless a module says otherwise.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod idempotency;
mod images;
mod sales;
mod shop;
