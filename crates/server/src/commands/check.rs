//! `serve --check`: checks before a start.

mod failover;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail};
use stanchion_events::Plan;
use stanchion_images::ImageSettings;
use stanchion_images::sandbox;
use stanchion_kernel::settings::variables;
use stanchion_kernel::temporary;
use stanchion_limiter::backend::{FailoverStatus, Promise};
use stanchion_limits_api::{BackendWord, buckets};
use stanchion_store::objects::{Objects, ObjectsError, SETTING, place};
use stanchion_store::postgres::query_as;
use stanchion_store::{Backend, Store, StoreError};
use stanchion_storefront::Redis;
use tokio::time::timeout;

use super::{Session, print};
use crate::database::{self, IfMissing};
use crate::modules::{MIGRATIONS, OWN_MIGRATIONS, job_kinds};
use crate::secret;

const SETTINGS: &str = include_str!("check/settings.sql");

pub(super) async fn run(session: &Session) -> anyhow::Result<ExitCode> {
    print(session.config.to_toml()?)?;
    if let Some(warning) = session.config.server.exposure() {
        print(format_args!("# {warning}"))?;
    }
    match session.config.limiter.backend {
        BackendWord::Memory | BackendWord::Database => {}
        BackendWord::Redis | BackendWord::RedisCluster => {
            let address = buckets::redis_config(&session.config.limiter).place;
            let certificates = address.check_certificates().await;
            certificates.context("cannot use `limiter.redis_urls`")?;
            let redis =
                buckets::redis(&session.config.limiter, &session.clock, &session.entropy).await?;
            let status = redis.failover_status();
            print_limits(status.as_ref())?;
            if status.is_some() {
                redis
                    .probe()
                    .await
                    .context("Redis rejects rate limit checks")?;
            }
            if status.is_some_and(|status| status.is_managed) {
                print("# buckets keep their tokens in a failover, without a quarantine")?;
            } else {
                let detection = redis.detection_time().await;
                for line in failover::costs(&session.config.limiter, detection) {
                    print(format_args!("# {line}"))?;
                }
            }
        }
        BackendWord::Gossip => print("# gossip admits up to `bound` tokens beyond the limits")?,
    }
    if let Some(redis) = session.config.cache.redis_config("") {
        Redis::new(redis.clone()).context("cannot use `cache.redis_urls`")?;
        let certificates = redis.place.check_certificates().await;
        certificates.context("cannot use `cache.redis_urls`")?;
        print(shared_cache(&Redis::check(&redis).await))?;
    }
    check_media(session).await?;
    match sandbox::check().await {
        Ok(()) => print("# the image decoder has no access to files or the network")?,
        Err(error) => print(format_args!("# {error:#}"))?,
    }
    check_events(session).await?;
    let store = match database::connect(session, IfMissing::Fail).await {
        Ok(store) => store,
        Err(error) if is_missing(&error) => {
            check_directories(session)?;
            let url = &session.config.database.url;
            print(format_args!(
                "# {url} does not exist yet; `serve` creates it"
            ))?;
            return Ok(ExitCode::SUCCESS);
        }
        Err(error) => return Err(error),
    };
    if let Backend::Postgres(_) = store.backend() {
        for line in store.config().check_encryption().await? {
            print(format_args!("# {line}"))?;
        }
    }
    check_database(&store, session).await?;
    check_directories(session)?;
    print(format_args!("# {}", durability(&store).await?))?;
    Ok(ExitCode::SUCCESS)
}

/// Warns if images will be decoded without a sandbox. Systems other than Linux never have one, and
/// are only used for development.
pub(super) async fn warn_without_sandbox() {
    if cfg!(target_os = "linux")
        && let Err(error) = sandbox::check().await
    {
        tracing::warn!("{error:#}");
    }
}

/// Checks the secret, the schema and the privileges. An error means that `serve` does not start.
async fn check_database(store: &Store, session: &Session) -> anyhow::Result<()> {
    store
        .migration_history(&MIGRATIONS)
        .await?
        .check(&MIGRATIONS)
        .map_err(StoreError::from)?;
    match store.check_schema(&[OWN_MIGRATIONS]).await {
        Err(StoreError::SchemaTooOld { found: 0, .. }) => {}
        _ => secret::check(store).await?,
    }
    if !store.is_writable().await? {
        let Err(StoreError::ReadOnly(_)) = store.check_writable().await else {
            bail!("the database is read-only, so `serve` cannot start");
        };
        store.check_schema(&MIGRATIONS).await?;
        check_images(store, session).await?;
        return Ok(print(
            "# the database is read-only; `serve` starts, and rejects writes until it has a primary",
        )?);
    }
    let migrates =
        matches!(store.backend(), Backend::Sqlite(_)) || session.config.database.auto_migrate;
    match store.check_schema(&MIGRATIONS).await {
        Err(StoreError::SchemaTooOld { .. }) if migrates => {
            return Ok(print("# the schema is old; `serve` migrates it")?);
        }
        checked => checked?,
    }
    print("# the schema is up to date")?;
    check_images(store, session).await?;
    if let Backend::Postgres(postgres) = store.backend() {
        store.check_writable().await?;
        if !postgres.check_feed().await? {
            print(
                "# PostgreSQL's timeline cannot be read, so change feed consumers start over after every PostgreSQL restart",
            )?;
        }
    }
    Ok(())
}

/// Checks that `serve` can write to its local directories, or create them.
fn check_directories(session: &Session) -> anyhow::Result<()> {
    session.config.media.check_directory()?;
    for (name, path) in session.config.directories() {
        temporary::check_writable(&path)
            .with_context(|| format!("cannot write to the {name} directory, {}", path.display()))?;
    }
    Ok(())
}

/// Reads from both object stores, and writes to that of the images. `serve` would start without
/// them, but a mistyped bucket or a missing permission must not pass a check.
async fn check_media(session: &Session) -> anyhow::Result<()> {
    let media = &session.config.media;
    let settings = ImageSettings::new(media, session.config.jobs.memory_mb << 20)?;
    let url = media.store.reveal();
    let variables = variables();
    let limit = Duration::from_millis(media.store_timeout_ms);
    let store = timeout(limit, Objects::probe(url, &variables)).await;
    let mut results = vec![("media.store", store)];
    if let Some(inbox) = &settings.inbox {
        results.push(("media.inbox", timeout(limit, inbox.probe()).await));
    }
    let mut errors = Vec::new();
    for (setting, result) in results {
        match result {
            Ok(Ok(())) => print(format_args!("# `{setting}` can be read"))?,
            Ok(Err(ObjectsError::NoStore(_))) if setting == "media.store" && is_new(url) => {
                print(
                    "# the directory of `media.store` does not exist yet; `serve` creates it for a shop without images",
                )?;
            }
            Ok(Err(error)) => errors.push(format!("cannot open `{setting}`: {error}")),
            Err(_) => errors.push(format!("cannot open `{setting}`: timeout")),
        }
    }
    anyhow::ensure!(errors.is_empty(), errors.join("\n"));
    // `check_directories` tests a directory without creating it.
    if place::directory(url).is_none() {
        let bucket = place::open(url, &variables, SETTING)?;
        let written = timeout(limit, place::try_writing(&bucket)).await;
        let failure = "cannot write to `media.store`";
        print(if written.context(failure)?.context(failure)? {
            "# `media.store` can be written"
        } else {
            "# `media.store` can be written, but refuses deletions, so unused images stay there"
        })?;
    }
    Ok(())
}

/// Checks that `media.store` is the store with the images of this database.
async fn check_images(store: &Store, session: &Session) -> anyhow::Result<()> {
    let media = &session.config.media;
    if is_new(media.store.reveal()) {
        anyhow::ensure!(
            !Objects::has_references(store).await?,
            ObjectsError::OtherStore
        );
        return Ok(());
    }
    let objects = media.objects(store).await?;
    objects.check_content().await?;
    match objects.check_owner().await {
        Err(error @ ObjectsError::NotOwner { .. }) => print(format_args!("# {error}"))?,
        checked => checked?,
    }
    Ok(())
}

/// Whether the URL names a directory that `serve` would create.
fn is_new(url: &str) -> bool {
    place::missing_directory(url).is_some()
}

/// Connects to all brokers and webhooks. `serve` would start without them, but a wrong password
/// must not pass a check.
async fn check_events(session: &Session) -> anyhow::Result<()> {
    let plan = Plan::new(&session.config.events(job_kinds()), &session.clock)?;
    let mut errors = Vec::new();
    for (section, result) in plan.check().await {
        match result {
            Ok(state) => print(format_args!("# {section}: {state}"))?,
            Err(error) => errors.push(format!("`{section}`: {error}")),
        }
    }
    anyhow::ensure!(errors.is_empty(), errors.join("\n"));
    Ok(())
}

fn is_missing(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(StoreError::Missing(_)))
}

/// Describes the Redis of the cache.
fn shared_cache(remarks: &Result<Vec<String>, impl std::fmt::Display>) -> String {
    match remarks {
        Err(error) => format!(
            "# the cache's Redis is unreachable: {error}; `serve` works without it and keeps trying to connect"
        ),
        Ok(remarks) => {
            let remarks = remarks.iter().map(|remark| format!("\n#   {remark}"));
            "# servers share products and lists in Redis".to_owned() + &remarks.collect::<String>()
        }
    }
}

/// Prints the effect of a Redis failover on the limits.
fn print_limits(standing: Option<&FailoverStatus>) -> anyhow::Result<()> {
    let Some(standing) = standing else {
        return Ok(print(
            "# Redis is unreachable; `serve` keeps trying to connect",
        )?);
    };
    let promise = match standing.promise {
        Promise::Exact => "a Redis failover admits nothing beyond the limits",
        Promise::Twice { .. } => "a Redis failover may admit a burst TWICE",
        Promise::Evicts => "Redis may FORGET buckets, and a failover may admit a burst TWICE",
    };
    print(format_args!("# {promise}"))?;
    for remark in &standing.remarks {
        print(format_args!("#   {remark}"))?;
    }
    Ok(())
}

async fn durability(store: &Store) -> anyhow::Result<String> {
    Ok(match store.backend() {
        Backend::Sqlite(_) => "acknowledged writes survive a crash and a power failure".to_owned(),
        Backend::Postgres(postgres) => {
            let settings = query_as(SETTINGS).fetch_one(postgres.pool());
            let (standbys, commit, fsync): (String, String, bool) =
                settings.await.map_err(StoreError::from)?;
            if fsync {
                describe(&standbys, &commit)
            } else {
                "acknowledged writes may be LOST in a power failure: fsync is off".to_owned()
            }
        }
    })
}

/// Describes the durability of acknowledged writes with these settings of PostgreSQL. The store
/// commits with `on` where `commit` is `off`.
fn describe(standbys: &str, commit: &str) -> String {
    const LOCAL_ONLY: &str =
        "acknowledged writes survive a crash, but the newest may be LOST in a failover";
    match (standbys.is_empty(), commit) {
        (true, _) => format!("{LOCAL_ONLY}: synchronous_standby_names is empty"),
        (false, "local") => format!("{LOCAL_ONLY}: synchronous_commit is local"),
        (false, _) => format!(
            "acknowledged writes survive a failover to a synchronous standby: \
             synchronous_standby_names is {standbys:?}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::describe;

    #[test]
    fn only_synchronous_standbys_keep_writes_in_a_failover() {
        assert!(describe("", "on").contains("LOST in a failover"));
        assert!(describe("s1", "local").contains("LOST in a failover"));
        assert!(describe("", "off").contains("survive a crash"));
        for commit in ["off", "on", "remote_write", "remote_apply"] {
            assert!(describe("ANY 1 (s1, s2)", commit).contains("survive a failover"));
        }
    }
}
