//! Raises `synchronous_commit` from `off` to `on` for our writes.
//!
//! With `off`, PostgreSQL acknowledges a commit before it is on disk. A crash can then lose a paid
//! order, whose unit would sell again. All other values wait for the disk, and express the
//! operator's choice about standbys, so they stay as they are. That needs a condition, which
//! neither a connection's options nor `SET` can have.

use std::sync::Arc;

use super::request::{Kind, Request};
use super::{PgQuery, query};

/// The inner call resets the setting, and returns the default of the role, the database or the
/// server.
const FOR_SESSION: &str = "SELECT set_config('synchronous_commit', replace(set_config('synchronous_commit', NULL, false), 'off', 'on'), false)";
const FOR_TRANSACTION: &str = "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'";

/// Returns the statement for a direct connection. It sets every value, not only `off`, so that a
/// reload of the server's configuration cannot lower it. Each check of the connection runs it
/// again, to follow a reload to another value.
pub(super) fn for_session() -> PgQuery {
    query(FOR_SESSION).unprepared()
}

/// Returns the statement that precedes each `COMMIT` behind a pooler, where a session setting would
/// reach other clients. It cannot accompany `BEGIN`, because a query takes a snapshot, after which
/// a backup could no longer choose its isolation level.
pub(super) fn for_transaction() -> Arc<Request> {
    Request::new(Kind::Prepared, FOR_TRANSACTION).into()
}
