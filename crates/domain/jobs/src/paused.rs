use std::fmt;
use std::sync::Arc;

use crate::QueueName;

/// Queues from which no jobs are claimed now. Jobs can still be enqueued, and claimed jobs finish.
/// By default there are none.
#[derive(Clone)]
pub struct PausedQueues(Arc<dyn Fn(&QueueName) -> bool + Send + Sync>);

impl PausedQueues {
    /// Uses a function that is called before each claim.
    pub fn new(is_paused: impl Fn(&QueueName) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(is_paused))
    }

    /// Returns the queues that are not paused.
    pub(crate) fn others(&self, queues: &[QueueName]) -> Vec<QueueName> {
        queues
            .iter()
            .filter(|queue| !(self.0)(queue))
            .cloned()
            .collect()
    }
}

impl Default for PausedQueues {
    fn default() -> Self {
        Self::new(|_| false)
    }
}

impl fmt::Debug for PausedQueues {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PausedQueues").finish_non_exhaustive()
    }
}
