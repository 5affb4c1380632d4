use std::sync::Mutex;

use crate::lock;

/// A list of recorded events.
#[derive(Debug)]
pub(crate) struct Recorder<T>(Mutex<Vec<T>>);

impl<T> Recorder<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    pub(crate) fn record(&self, event: T) {
        lock(&self.0).push(event);
    }

    /// Number of events.
    pub(crate) fn position(&self) -> usize {
        lock(&self.0).len()
    }

    pub(crate) fn take(&self) -> Vec<T> {
        std::mem::take(&mut lock(&self.0))
    }
}
