//! The fingerprint of `auth.secret`. A process with another secret would reject all API keys, and
//! create keys that no other one accepts.

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_store::query::{Query, for_sqlite};
use stanchion_store::{Store, StoreError};
use stanchion_web::audit::{self, Action, Actor, Entry};

use crate::backup::ArchiveError;

/// Only a modified backup has a fingerprint without an instance.
const READ: &str =
    "SELECT fingerprint, (SELECT secret FROM stanchion_store.instance WHERE one) AS secret
    FROM stanchion_server.secret WHERE id = 1";
/// Purpose of the derived key that is the fingerprint. It reveals neither the secret nor other
/// derived keys.
const CONTEXT: &str = "stanchion 2026-12 fingerprint of the secret";

/// The fingerprint, and the random secret that a process without `auth.secret` uses.
type Row = (Vec<u8>, Option<Vec<u8>>);

/// Stores the fingerprint at the first use of a database, and checks it. Of several first uses at
/// the same time, one decides.
pub(crate) async fn claim(store: &Store) -> anyhow::Result<()> {
    if matches(store).await?.is_none() && store.is_writable().await? {
        write(store, false).execute(store).await?;
    }
    check(store).await
}

/// Checks the secret of this process without a write.
pub(crate) async fn check(store: &Store) -> anyhow::Result<()> {
    anyhow::ensure!(
        matches(store).await? != Some(false),
        "{}, or run `stanchion key adopt-secret` if the change is deliberate",
        mismatch(store.config().secret.as_deref(), "database")
    );
    Ok(())
}

/// Whether this process has the secret of the database; `None` before its first use.
pub(crate) async fn matches(store: &Store) -> Result<Option<bool>, StoreError> {
    let read = Query::new("secret", READ).read(store, |row| {
        Ok((row.get("fingerprint")?, row.get("secret")?))
    });
    let row = read.await?.pop();
    Ok(row.map(|row| is_same(&row, store.config().secret.as_deref())))
}

/// Checks that the database of a backup was used with this configured secret, or not at all.
pub(crate) fn check_backup(file: &Connection, secret: Option<&[u8]>) -> Result<(), ArchiveError> {
    if read_file(file)?.is_none_or(|row| is_same(&row, secret)) {
        Ok(())
    } else {
        Err(ArchiveError::Secret(mismatch(secret, "backup")))
    }
}

/// Describes a wrong or missing secret, and its usual remedy.
fn mismatch(configured: Option<&[u8]>, place: &str) -> String {
    match configured {
        Some(_) => format!(
            "`auth.secret` is not the secret of this {place}: set the previous value (unset it if there was none)"
        ),
        None => {
            format!("`auth.secret` is not set, but this {place} needs it: set the previous value")
        }
    }
}

/// Switches the database to the secret of this process.
pub(crate) async fn replace(store: &Store) -> Result<(), StoreError> {
    let mut tx = store.begin().await?;
    write(store, true).run_in(&mut tx, |_| Ok(())).await?;
    let entry = Entry::new(Actor::command_line(), Action::SecretChanged);
    audit::record(&mut tx, entry).await?;
    tx.commit().await
}

/// Returns the statement that stores the fingerprint of this process. An existing one is kept
/// without `replace`.
fn write(store: &Store, replace: bool) -> Query {
    let fingerprint = store.instance().derive_key(CONTEXT);
    let sql = "INSERT INTO stanchion_server.secret (id, fingerprint) VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET fingerprint = $1 WHERE $2";
    let write = Query::new("secret", sql).bind(fingerprint.to_vec());
    write.bind(replace)
}

fn read_file(connection: &Connection) -> Result<Option<Row>, StoreError> {
    let row = connection.query_row(for_sqlite(READ), [], |row| row.try_into());
    Ok(row.optional()?)
}

fn is_same((fingerprint, random): &Row, configured: Option<&[u8]>) -> bool {
    let secret = configured.or(random.as_deref()).unwrap_or_default();
    *fingerprint == blake3::derive_key(CONTEXT, secret)
}
