//! The script, and the classification of errors.

use redis::{Cmd, ErrorKind, RedisError, ServerErrorKind};
use stanchion_redis::InvalidAddress;

use crate::LimiterError;

const SCRIPT: &str = include_str!("buckets.lua");

impl From<InvalidAddress> for LimiterError {
    fn from(error: InvalidAddress) -> Self {
        Self::Config(error.to_string())
    }
}

/// The script and its hash.
pub(super) struct Script {
    hash: String,
}

impl Script {
    pub(super) fn new() -> Self {
        let hash = redis::Script::new(SCRIPT).get_hash().to_owned();
        Self { hash }
    }

    /// Command that runs the script. The caller appends keys and arguments.
    pub(super) fn command(&self) -> Cmd {
        let mut command = redis::cmd("EVALSHA");
        command.arg(&self.hash);
        command
    }

    /// Command that loads the script.
    pub(super) fn load() -> Cmd {
        let mut command = redis::cmd("SCRIPT");
        command.arg("LOAD").arg(SCRIPT);
        command
    }
}

/// Whether the server did nothing because it is not the primary.
pub(super) fn is_elsewhere(error: &RedisError) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Server(
            ServerErrorKind::ReadOnly | ServerErrorKind::BusyLoading | ServerErrorKind::MasterDown
        )
    ) || matches!(error.code(), Some("NOREPLICAS"))
}

/// Whether the server did nothing because it does not know the script.
pub(super) fn is_unknown(error: &RedisError) -> bool {
    error.kind() == ErrorKind::Server(ServerErrorKind::NoScript)
}

/// Whether the error is permanent.
pub(super) fn is_refused(error: &RedisError) -> bool {
    matches!(
        error.kind(),
        ErrorKind::AuthenticationFailed
            | ErrorKind::InvalidClientConfig
            | ErrorKind::Server(ServerErrorKind::NoPerm)
    ) || matches!(error.code(), Some("NOAUTH" | "WRONGPASS"))
}

/// Whether the command is disabled or forbidden. A timeout or a busy server says nothing about
/// that.
pub(super) fn is_disabled(error: &RedisError) -> bool {
    matches!(error.code(), Some("ERR" | "NOPERM"))
}

/// Error for the caller.
pub(super) fn failure(error: &RedisError) -> LimiterError {
    if is_refused(error) {
        return LimiterError::Config(format!("Redis returned an error: {error}"));
    }
    LimiterError::Unavailable(error.to_string())
}
