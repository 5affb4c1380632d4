//! Stock and reservations over HTTP, on both databases.

mod adjustments;
mod idempotency;
mod lists;
mod problems;
mod products;
mod reservations;
mod shop;
