//! Tests of the layer alone. `crates/server/tests/api` tests it together with the modules.
#![expect(
    clippy::unwrap_used,
    reason = "the lint knows functions marked as tests, not the ones that they share"
)]

mod background;
mod errors;
mod key_store;
