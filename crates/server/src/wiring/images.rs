//! Settings and storage of images.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use stanchion_jobs::Jobs;
use stanchion_media::{Encoding, ImageLimits, Pipeline, Recipe};
use stanchion_shop::{AppError, ImageSettings, Images};
use stanchion_store::Store;
use stanchion_store::objects::{Inbox, Objects, ObjectsError};

use crate::commands::Session;
use crate::config::MediaSection;

/// Timeout for the check of the object store at the start.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks the settings without access to the storage.
pub(crate) fn check(session: &Session) -> anyhow::Result<()> {
    let section = &session.config.media;
    settings(session, directory(section))?;
    let checked = Objects::check(section.store.reveal(), &variables());
    checked.with_context(|| format!("cannot open {}", section.store))
}

/// Opens the object store.
pub(crate) fn objects(session: &Session, store: &Store) -> anyhow::Result<Objects> {
    let url = &session.config.media.store;
    let objects = Objects::open(store, url.reveal(), &variables());
    let objects = objects.with_context(|| format!("cannot open {url}"))?;
    let timeout = Duration::from_millis(session.config.media.store_timeout_ms);
    Ok(objects.with_timeout(timeout))
}

/// Opens and checks the object store, and creates the working directory.
pub(crate) async fn open(session: &Session, store: &Store, jobs: &Jobs) -> anyhow::Result<Images> {
    let section = &session.config.media;
    let objects = objects(session, store)?;
    let directory = working_directory(section)?;
    let catalog = session.catalog(store);
    let settings = settings(session, directory)?;
    let images = Images::new(store.clone(), catalog, jobs.clone(), objects, settings);
    check_store(&images).await?;
    Ok(images)
}

/// Fails if `media.store` is not the store of the other servers. An unavailable store does not prevent the start.
async fn check_store(images: &Images) -> anyhow::Result<()> {
    match tokio::time::timeout(CHECK_TIMEOUT, images.claim()).await {
        Ok(Err(error @ AppError::Objects(ObjectsError::OtherStore))) => Err(error.into()),
        // Background tasks report other errors.
        _ => Ok(()),
    }
}

/// Returns the environment variables, which contain the credentials of a cloud.
pub(crate) fn variables() -> Vec<(String, String)> {
    let variables = std::env::vars_os();
    let read = |(name, value): (OsString, OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    variables.filter_map(read).collect()
}

/// Creates the directory for temporary files.
pub(crate) fn working_directory(section: &MediaSection) -> anyhow::Result<PathBuf> {
    let directory = directory(section);
    std::fs::create_dir_all(&directory).with_context(|| {
        format!(
            "cannot create the directory `media.directory`, {}",
            directory.display()
        )
    })?;
    Ok(directory)
}

fn directory(section: &MediaSection) -> PathBuf {
    section.directory.clone().unwrap_or_else(std::env::temp_dir)
}

fn inbox(url: &str) -> anyhow::Result<Inbox> {
    // An empty directory in the place of a mistyped or unmounted one would make every import a dead letter.
    if let Some(path) = url
        .strip_prefix("file:")
        .filter(|it| !Path::new(it).is_dir())
    {
        anyhow::bail!("the directory {path} does not exist; create or mount it");
    }
    Ok(Inbox::open(url, &variables())?)
}

fn settings(session: &Session, directory: PathBuf) -> anyhow::Result<ImageSettings> {
    let section = &session.config.media;
    let limits = ImageLimits {
        bytes: section.max_bytes,
        pixels: section.max_pixels,
        ..ImageLimits::default()
    };
    let recipe = Recipe {
        jpeg_quality: section.jpeg_quality,
        webp_quality: section.webp_quality,
        light: section.light,
        ..Recipe::default()
    };
    recipe.check().context("`[media]` is invalid")?;
    let encodings = Encoding::ALL.into_iter();
    let encodings = encodings.filter(|encoding| section.webp || *encoding == Encoding::Jpeg);
    let inbox = section.inbox.as_ref().map(|url| inbox(url.reveal()));
    Ok(ImageSettings {
        pipeline: Pipeline { limits, recipe },
        encodings: encodings.collect(),
        directory,
        upload_timeout: Duration::from_millis(section.upload_timeout_ms),
        render_timeout: Duration::from_millis(section.render_timeout_ms),
        memory_bytes: session.config.jobs.memory_mb << 20,
        decode_uploads: section.decode_uploads,
        max_per_product: section.max_per_product,
        grace: Duration::from_secs(section.collect_grace_seconds),
        collect: section.collect,
        inbox: inbox.transpose().context("cannot open `media.inbox`")?,
    })
}
