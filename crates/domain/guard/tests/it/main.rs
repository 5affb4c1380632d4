//! Load shedding on a manual clock, and mitigations on both databases.
#![expect(
    clippy::unwrap_used,
    reason = "the lint knows functions marked as tests, not the ones that they share"
)]

mod mitigations;
mod shedder;
