use std::path::PathBuf;

/// Error for an OTLP request that cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid OTLP: {0}")]
pub struct InvalidOtlp(pub(crate) String);

/// Error for recorded telemetry that cannot be loaded.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {}: {reason}", path.display())]
pub struct FileError {
    /// File or directory.
    pub path: PathBuf,
    /// Failure reason.
    pub reason: String,
}
