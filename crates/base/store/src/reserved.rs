/// Kinds of work that each have a dedicated connection, so that they can reach the database even
/// when the pool is exhausted. These connections are in addition to
/// [`max_connections`](crate::StoreConfig::max_connections).
///
/// On PostgreSQL the connection is opened at its first use, and further calls use the shared pool
/// while it is busy. On SQLite it is a reader thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reserved {
    /// Reservations, their commits and releases, and each [`Barrier`](crate::Barrier).
    Sales,
    /// Polls of every [`Tail`](crate::feed::Tail) of this process, and the short statements of
    /// mitigations.
    Feed,
    /// Checks of API keys.
    Keys,
}

impl Reserved {
    pub(crate) const COUNT: usize = 3;
}
