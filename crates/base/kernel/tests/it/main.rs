//! Tests of clock, randomness, ids and backoff.
mod backoff;
mod breaker;
mod clock;
mod ids;
mod pacer;
mod timestamp;
