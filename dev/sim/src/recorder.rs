use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A list of recorded events. Clones share the list.
#[derive(Debug)]
pub(crate) struct Recorder<T>(Arc<Mutex<Vec<T>>>);

impl<T> Clone for Recorder<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Default for Recorder<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T> Recorder<T> {
    pub(crate) fn record(&self, event: T) {
        self.events().push(event);
    }

    /// Number of events.
    pub(crate) fn position(&self) -> usize {
        self.events().len()
    }

    pub(crate) fn take(&self) -> Vec<T> {
        std::mem::take(&mut self.events())
    }

    fn events(&self) -> MutexGuard<'_, Vec<T>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns a hash of a complete history.
pub(crate) fn digest(history: &impl Debug) -> u64 {
    let mut hasher = DefaultHasher::new();
    format!("{history:?}").hash(&mut hasher);
    hasher.finish()
}

/// Formats the last `count` of the first `end` events, with one line for each.
pub(crate) fn lines<T: Debug>(events: &[T], end: usize, count: usize) -> String {
    let end = end.min(events.len());
    let lines = events.iter().enumerate().take(end);
    let lines = lines.skip(end.saturating_sub(count));
    lines
        .map(|(at, event)| format!("{at:4} {event:?}\n"))
        .collect()
}
