#![doc = include_str!("../README.md")]

pub mod autoscale;
mod breach;
pub mod cache;
pub mod guard;
pub mod jobs;
pub mod limiter;
pub mod quota;
mod random;
mod ranks;
mod recorder;
mod report;
pub mod stock;
mod time;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use breach::Breach;
pub use ranks::Ranks;
pub use report::Report;

/// Locks a mutex, also after a panic, because that panic is the failure to report.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
