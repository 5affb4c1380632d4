//! Tests of the public interface.

#![expect(clippy::unwrap_used, reason = "helpers of tests")]

mod activity;
mod attacks;
mod backend;
mod bad_input;
mod causes;
mod detection;
mod differences;
mod files;
mod life_cycle;
mod otlp;
mod recordings;
mod shop;
mod storefront;
mod symptoms;
mod tap;
