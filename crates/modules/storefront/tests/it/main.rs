//! Tests of the cache without a server.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod redis_cache;
