//! Connection to the database, and migration of its schema.

use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use stanchion_guard::REGISTRY;
use stanchion_jobs_api::schedules_with_narrowed_days;
use stanchion_store::{Backend, Store, StoreConfig, StoreError, Upgrade};
use tempfile::TempDir;

use crate::commands::Session;
use crate::config::{Config, PoolerWord};
use crate::modules::MIGRATIONS;
use crate::{permissions, secret};

/// The first migration of the job tables after release 0.4. Up to that release, only a plain `*`
/// made a schedule's day match both day fields.
const FIRST_STEP_WITH_VIXIE_DAYS: i64 = 9;

/// Effect of a missing SQLite database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IfMissing {
    Create,
    Fail,
}

/// Connects without a check of the schema.
pub(crate) async fn connect(session: &Session, if_missing: IfMissing) -> anyhow::Result<Store> {
    let settings = store_config(&session.config, if_missing);
    let store = Store::open(settings, session.clock.clone(), session.entropy.clone()).await;
    let store = store.with_context(|| format!("cannot open {}", session.config.database.url))?;
    session.close_at_end(&store);
    Ok(store)
}

/// Connects to an existing database and checks the schema and `auth.secret`.
///
/// An SQLite database is migrated automatically. An old PostgreSQL schema is an error, unless
/// `database.auto_migrate` is set, because the operator decides on the time of a migration.
pub(crate) async fn open(session: &Session) -> anyhow::Result<Store> {
    let store = open_with_any_secret(session).await?;
    secret::claim(&store).await?;
    Ok(store)
}

/// Like [`open`], but accepts another `auth.secret` than that of the database.
pub(crate) async fn open_with_any_secret(session: &Session) -> anyhow::Result<Store> {
    prepare(session, connect(session, IfMissing::Fail).await?).await
}

/// Opens a database for a backup. It also accepts the schema of any older release, never migrates
/// it, and needs no `auth.secret`.
pub(crate) async fn open_unchanged(session: &Session) -> anyhow::Result<Store> {
    let store = connect(session, IfMissing::Fail).await?;
    match store.check_schema(&MIGRATIONS).await {
        Err(StoreError::SchemaTooOld {
            release: Some(_), ..
        }) => {}
        checked => checked?,
    }
    store.ready_without_feed().await?;
    Ok(store)
}

/// Like [`open`], but creates a missing SQLite database. In a wrong directory other commands must
/// fail instead.
pub(crate) async fn create(session: &Session) -> anyhow::Result<Store> {
    let store = prepare(session, connect(session, IfMissing::Create).await?).await?;
    secret::claim(&store).await?;
    Ok(store)
}

/// Like [`open`], but replaces a missing SQLite database by an empty one, which is deleted with the
/// returned directory.
pub(crate) async fn open_or_temporary(
    session: &Session,
) -> anyhow::Result<(Store, Option<TempDir>)> {
    match open(session).await {
        Err(error) if matches!(error.downcast_ref(), Some(StoreError::Missing(_))) => {}
        opened => return Ok((opened?, None)),
    }
    let parent = session.config.media.create_directory()?;
    let directory = TempDir::new_in(parent).context("cannot create a temporary directory")?;
    let config = StoreConfig::new(format!("sqlite:{}/empty.db", directory.path().display()));
    let store = Store::open(config, session.clock.clone(), session.entropy.clone()).await?;
    session.close_at_end(&store);
    Ok((prepare(session, store).await?, Some(directory)))
}

/// Checks that this process can write, and warns if every local user can read the database. A
/// standby passes, so that a restart during a failover does not end the reads.
pub(crate) async fn check_access(store: &Store) -> anyhow::Result<()> {
    match store.check_writable().await {
        Err(StoreError::ReadOnly(_)) => {
            tracing::warn!(
                "the database is read-only: writes and background work wait for a primary"
            );
        }
        checked => checked?,
    }
    if let Backend::Sqlite(sqlite) = store.backend()
        && permissions::is_public(sqlite.path())
    {
        let path = sqlite.path().display();
        tracing::warn!("every local user can read {path}: run `chmod 600`");
    }
    Ok(())
}

async fn prepare(session: &Session, store: Store) -> anyhow::Result<Store> {
    let migrates = match store.backend() {
        Backend::Sqlite(_) => store.is_writable().await?,
        Backend::Postgres(_) => session.config.database.auto_migrate,
    };
    if migrates {
        // If the database has a real problem, the upgrade reports it.
        let schedules = changed_schedules(session, &store).await.unwrap_or_default();
        let Upgrade { applied, copy } = upgrade(&store).await?;
        if applied > 0 {
            tracing::info!(applied, "migrated the schema");
        }
        if let Some(copy) = copy {
            tracing::info!("{}", describe_copy(&copy));
        }
        for name in schedules {
            tracing::warn!("{}", describe_changed_schedule(&name));
        }
    } else {
        store.check_schema(&MIGRATIONS).await?;
    }
    stanchion_events::pause_if_copied(&store, &session.ids).await?;
    store.ready().await?;
    Ok(store)
}

/// Applies the missing migrations, unless a process of an earlier release is running.
pub(crate) async fn upgrade(store: &Store) -> Result<Upgrade, StoreError> {
    let upgrade = store.upgrade(&MIGRATIONS, REGISTRY).await?;
    // Otherwise the first new server would not be ready while it waits for the stopped ones to
    // answer the searches.
    if upgrade.applied > 0
        && let Err(error) = store.clear_heartbeats().await
    {
        tracing::warn!(%error, "the stopped servers count as running for a few more seconds");
    }
    Ok(upgrade)
}

/// Returns the names of the schedules that will run on other days after the upgrade. Call it before
/// [`upgrade`].
pub(crate) async fn changed_schedules(
    session: &Session,
    store: &Store,
) -> Result<Vec<String>, StoreError> {
    let pending = store.pending_migrations(&MIGRATIONS).await?;
    let is_pending = |version: i64| {
        pending.iter().any(|migration| {
            migration.component == stanchion_jobs::MIGRATIONS.component
                && migration.step.version == version
        })
    };
    let is_new_database = is_pending(1);
    if is_new_database || !is_pending(FIRST_STEP_WITH_VIXIE_DAYS) {
        return Ok(Vec::new());
    }
    schedules_with_narrowed_days(store, &session.config.jobs).await
}

pub(crate) fn describe_changed_schedule(name: &str) -> String {
    format!(
        "the schedule `{name}` runs on fewer days in this release: if one of its day fields starts \
         with `*`, a day has to match both. To keep its days, replace that `*` with a range"
    )
}

pub(crate) fn describe_copy(copy: &Path) -> String {
    format!(
        "the database from before the upgrade is kept in {}",
        copy.display()
    )
}

pub(crate) fn store_config(config: &Config, if_missing: IfMissing) -> StoreConfig {
    let database = &config.database;
    let feed = &config.feed;
    let acquire_timeout = Duration::from_millis(database.acquire_timeout_ms);
    StoreConfig {
        create: if_missing == IfMissing::Create,
        pooler: database.pooler == PoolerWord::Transaction,
        direct_url: database
            .direct_url
            .as_ref()
            .map(|url| url.reveal().to_owned()),
        max_connections: database.max_connections,
        acquire_timeout,
        lock_timeout: acquire_timeout.min(Duration::from_millis(config.stock.deadline_ms)),
        statement_timeout: Duration::from_millis(database.statement_timeout_ms),
        idle_transaction_timeout: Duration::from_millis(database.idle_transaction_timeout_ms),
        max_bytes: database.max_bytes,
        feed_poll: Duration::from_millis(feed.poll_ms),
        feed_retention: Duration::from_secs(feed.retention_seconds),
        secret: config
            .auth
            .secret
            .as_ref()
            .map(|secret| secret.reveal().as_bytes().to_vec()),
        ..StoreConfig::new(database.url.reveal())
    }
}
