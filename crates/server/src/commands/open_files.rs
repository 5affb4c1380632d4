//! The limit on open files of the process.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Files that the process needs besides its connections: databases, images, logs and connections
/// for health checks.
const OTHER_FILES: u64 = 356;

/// Raises the limit on open files as far as the system allows it. Logs a warning if it is too low
/// for `connections`.
pub(super) fn raise_limit(connections: usize) {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        maximum: limit.maximum,
    };
    let current = match setrlimit(Resource::Nofile, raised) {
        Ok(()) => limit.maximum,
        Err(_) => limit.current,
    };
    let needed = connections as u64 + OTHER_FILES;
    if let Some(open_files) = current.filter(|open_files| *open_files < needed) {
        tracing::warn!(
            open_files,
            needed,
            "the open file limit is too low for `server.max_connections`; raise it with `ulimit -Hn` or LimitNOFILE"
        );
    }
}
