use std::sync::Arc;

use stanchion_kernel::Clock;

use crate::backend::{Backend, Memory, MemoryConfig, WithFallback};
use crate::{Limiter, ServerCount};

/// Builder of a [`Limiter`] with default settings, from [`Limiter::builder`].
#[derive(Clone, Debug, Default)]
pub struct LimiterBuilder {
    memory: MemoryConfig,
    servers: ServerCount,
}

impl Limiter {
    /// Starts a builder with default settings. Install the metrics recorder before the limiter is
    /// built.
    #[must_use]
    pub fn builder() -> LimiterBuilder {
        LimiterBuilder::default()
    }
}

impl LimiterBuilder {
    /// Bounds the buckets in the memory of this process; default one million.
    #[must_use]
    pub fn memory(self, memory: MemoryConfig) -> Self {
        Self { memory, ..self }
    }

    /// Sets the number of servers among which a limit with
    /// [`Fallback::Share`](crate::Fallback::Share) is divided during an outage; default 1.
    #[must_use]
    pub fn servers(self, servers: ServerCount) -> Self {
        Self { servers, ..self }
    }

    /// Builds a limiter whose buckets are in the memory of this process.
    #[must_use]
    pub fn in_memory(self) -> Limiter {
        let buckets = Memory::new(self.memory, Clock::system());
        self.with_backend(Arc::new(buckets))
    }

    /// Builds a limiter whose buckets are in Redis. `redis` is a
    /// [`RedisConfig`](crate::backend::RedisConfig), or the URL of a single server. It succeeds
    /// while Redis is unreachable, and connects later.
    ///
    /// # Errors
    /// As for [`Redis::connect`](crate::backend::Redis::connect).
    #[cfg(feature = "redis")]
    pub async fn connect_redis(
        self,
        redis: impl Into<crate::backend::RedisConfig>,
    ) -> Result<Limiter, crate::LimiterError> {
        let entropy = stanchion_kernel::Entropy::system();
        let buckets =
            crate::backend::Redis::connect(redis.into(), Clock::system(), &entropy).await?;
        Ok(self.with_backend(Arc::new(buckets)))
    }

    /// Builds a limiter on any backend. While the backend is unavailable, the
    /// [`Fallback`](crate::Fallback) of each limit applies.
    #[must_use]
    pub fn with_backend(self, backend: Arc<dyn Backend>) -> Limiter {
        let backend = WithFallback::new(backend, self.memory, self.servers, Clock::system());
        Limiter::timed(Arc::new(backend), Clock::system())
    }
}
