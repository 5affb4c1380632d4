use super::{PgQuery, PgRow, query};
use crate::StoreError;

/// What the check of a connection learns about its server.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ServerState {
    /// Whether the server is a standby, or the session is read-only for another reason.
    pub(crate) is_read_only: bool,
    pub(crate) has_synchronous_standby: bool,
    /// Tells servers apart, even behind one address.
    pub(crate) started_at_us: i64,
}

impl ServerState {
    pub(super) fn query() -> PgQuery<Self> {
        // A single unprepared statement needs no transaction behind a pooler.
        query(include_str!("server_state.sql"))
            .unprepared()
            .map(|row| Self::from_row(&row))
    }

    pub(crate) fn from_row(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            is_read_only: row.try_get("is_read_only")?,
            has_synchronous_standby: row.try_get("has_synchronous_standby")?,
            started_at_us: row.try_get("started_at_us")?,
        })
    }
}
