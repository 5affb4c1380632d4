//! Keeps writes out of an action once its undo has started.
//!
//! An import commits one batch after another, perhaps in another process. If it went on during its
//! undo, the later batches would keep their wrong prices. So the transaction that starts an undo
//! closes the action, and each transaction that records a change checks that its action is open.
//!
//! On PostgreSQL, a batch could pass that check and commit only after the undo has listed the
//! changes. It therefore holds a shared advisory lock on the action, and the undo waits for the
//! exclusive one. A shared row lock would not do, because overlapping batches could keep the undo
//! waiting until the import ends. SQLite has only one writer, and needs no lock.

use rusqlite::Connection;
use stanchion_kernel::Uuid;
use stanchion_store::postgres::{PgQuery, Pipeline, query};
use stanchion_store::{Backend, Statement, StoreError, Transaction as _, Tx};

use crate::sql::{json, statement};
use crate::{Catalog, CatalogError};

const NAME: &str = "action_closing";
const LOCK_SHARED: &str =
    "SELECT pg_advisory_xact_lock_shared(hashtextextended('stanchion action ' || id, 0))
    FROM unnest($1::uuid[]) AS id";
const LOCK_EXCLUSIVE: &str =
    "SELECT pg_advisory_xact_lock(hashtextextended('stanchion action ' || $1::uuid, 0))";
pub(crate) static FIND_CLOSED: Statement = statement(
    NAME,
    "SELECT 1 FROM stanchion_catalog.actions WHERE id {in ids $1} AND is_closed",
);
pub(crate) static CLOSE: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.actions SET is_closed = true WHERE id = $1",
);
pub(crate) static END_EDIT: Statement = statement(
    NAME,
    "DELETE FROM stanchion_catalog.action_keys WHERE action_id = $1",
);

impl Catalog {
    /// Checks that this handle's action is still open, before work that the history does not
    /// record. Recorded writes check it themselves.
    ///
    /// # Errors
    /// [`CatalogError::ActionUndone`].
    pub async fn check_action_open(&self) -> Result<(), CatalogError> {
        let Some(action) = &self.action else {
            return Ok(());
        };
        let find = FIND_CLOSED.query().bind(json(&[action.id]));
        none_closed(&find.read(&self.store, |_| Ok(())).await?)
    }

    /// Checks that this handle's action is open, and keeps it so until the transaction ends.
    pub(super) async fn keep_action_open(&self, tx: &mut Tx) -> Result<(), CatalogError> {
        let Some(action) = &self.action else {
            return Ok(());
        };
        let ids = [action.id];
        match self.store.backend() {
            Backend::Sqlite(_) => {
                let find = FIND_CLOSED.query().bind(json(&ids));
                none_closed(&find.run_in(tx, |_| Ok(())).await?)
            }
            Backend::Postgres(_) => {
                let mut pipeline = Pipeline::new();
                pipeline.add(lock_on_postgres(&ids));
                let closed = pipeline.add(find_closed_on_postgres(&ids));
                let mut responses = tx.postgres()?.send(pipeline).await?;
                none_closed(&responses.all(closed)?)
            }
        }
    }

    /// Waits for the transactions that are writing to an action, and refuses all later ones.
    pub(super) async fn close_action(&self, tx: &mut Tx, id: Uuid) -> Result<(), StoreError> {
        if let Backend::Postgres(_) = self.store.backend() {
            let lock = query(LOCK_EXCLUSIVE).bind(id).named(NAME);
            lock.execute(tx.postgres()?).await?;
        }
        CLOSE.query().bind(id).run_in(tx, |_| Ok(())).await?;
        // A later request with its `Action-Key` must begin a new action.
        END_EDIT.query().bind(id).run_in(tx, |_| Ok(())).await?;
        Ok(())
    }
}

/// Returns the statement that keeps these actions from being closed until the transaction ends.
pub(crate) fn lock_on_postgres(actions: &[Uuid]) -> PgQuery {
    query(LOCK_SHARED).bind(actions.to_vec()).named(NAME)
}

/// Returns the statement that follows [`lock_on_postgres`]. As a statement of its own, it sees an
/// undo for which the lock has waited.
pub(crate) fn find_closed_on_postgres(actions: &[Uuid]) -> PgQuery {
    query(FIND_CLOSED.postgres(&[]).sql)
        .bind(json(actions))
        .named(NAME)
}

/// Checks that these actions are open, on SQLite's writer thread.
pub(crate) fn check_on_sqlite(
    connection: &Connection,
    actions: &[Uuid],
) -> Result<(), CatalogError> {
    none_closed(&FIND_CLOSED.rows(connection, [json(actions)], |_| Ok(()))?)
}

/// Fails if [`FIND_CLOSED`] has returned a row.
pub(crate) fn none_closed<T>(rows: &[T]) -> Result<(), CatalogError> {
    if rows.is_empty() {
        Ok(())
    } else {
        Err(CatalogError::ActionUndone)
    }
}
