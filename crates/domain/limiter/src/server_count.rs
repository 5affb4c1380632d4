use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

/// Number of servers that share the limits, as last counted. Cheap to clone; all clones see the
/// same number.
#[derive(Clone, Debug)]
pub struct ServerCount(Arc<AtomicU16>);

impl ServerCount {
    /// Starts with a number of servers.
    #[must_use]
    pub fn new(servers: NonZeroU16) -> Self {
        Self(Arc::new(AtomicU16::new(servers.get())))
    }

    /// The current number.
    #[must_use]
    pub fn get(&self) -> NonZeroU16 {
        NonZeroU16::new(self.0.load(Ordering::Relaxed)).unwrap_or(NonZeroU16::MIN)
    }

    /// Changes the number.
    pub fn set(&self, servers: NonZeroU16) {
        self.0.store(servers.get(), Ordering::Relaxed);
    }
}

/// One server.
impl Default for ServerCount {
    fn default() -> Self {
        Self::new(NonZeroU16::MIN)
    }
}
