//! Imports and exports on both databases, and the readers of shop files.
#![expect(clippy::unwrap_used, reason = "an unexpected error fails the test")]

mod advice;
mod concurrency;
mod imports;
mod later_files;
mod real_products;
mod sheets;
mod shop_files;
mod subject;
