//! Timeouts for the servers of tests.

/// Environment variables that give `stanchion` enough time on a busy machine.
///
/// With its default timeouts, a server that is stalled for two seconds rightly responds to a
/// reservation with 503, and a test that is about something else fails. A test whose subject is a
/// timeout sets that timeout itself, or removes these variables.
pub const GENEROUS_TIMEOUTS: [(&str, &str); 14] = [
    ("STANCHION_CACHE__REDIS_TIMEOUT_MS", "1000"),
    ("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "60000"),
    ("STANCHION_DATABASE__IDLE_TRANSACTION_TIMEOUT_MS", "60000"),
    ("STANCHION_DATABASE__STATEMENT_TIMEOUT_MS", "60000"),
    ("STANCHION_GUARD__MAX_WAIT_MS", "10000"),
    ("STANCHION_LIMITER__REDIS_TIMEOUT_MS", "2000"),
    ("STANCHION_MEDIA__RENDER_TIMEOUT_MS", "600000"),
    ("STANCHION_MEDIA__STORE_TIMEOUT_MS", "60000"),
    ("STANCHION_MEDIA__UPLOAD_TIMEOUT_MS", "600000"),
    ("STANCHION_SERVER__BODY_READ_TIMEOUT_MS", "120000"),
    ("STANCHION_SERVER__DRAIN_TIMEOUT_MS", "120000"),
    ("STANCHION_SERVER__HEADER_READ_TIMEOUT_MS", "120000"),
    ("STANCHION_SERVER__REQUEST_TIMEOUT_MS", "180000"),
    ("STANCHION_STOCK__DEADLINE_MS", "60000"),
];
