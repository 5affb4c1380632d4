//! Stock and reservations over HTTP, on both databases.

mod adjustments;
mod bundles;
mod count_retries;
mod idempotency;
mod lists;
mod locations;
mod offers;
mod order_history;
mod orders;
mod payments;
mod problems;
mod products;
mod reports;
mod reservations;
mod restores;
mod shelf_rules;
mod shelves;
mod shop;
mod thresholds;
