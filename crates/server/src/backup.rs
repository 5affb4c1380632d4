//! Backups of a database and its objects.
//!
//! A backup is a directory, or a prefix in S3 or Azure. It contains:
//!
//! * `objects/KEY`: each object that the database refers to.
//! * `database.sqlite`: all tables, and size and checksum of each object. It is a SQLite file also
//!   for a PostgreSQL database. Therefore both databases can be restored from it, and the usual
//!   migrations upgrade old backups.
//! * `manifest.json`: size and checksum of `database.sqlite`, its schema, and the release that
//!   wrote it. It is written last, so that an interrupted backup has none. A local backup is in a
//!   temporary directory until then.
//!
//! [`Schema`] describes the differences between the tables of SQLite and PostgreSQL.

mod copy_sqlite;
mod error;
pub(crate) mod feed;
mod file;
pub(crate) mod last;
mod objects;
mod read_postgres;
mod restore;
mod schema;
mod tables;
mod transfer;
mod write_postgres;

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path as FilePath, PathBuf};

use futures_util::StreamExt as _;
use object_store::{ObjectStoreExt as _, PutPayload};
use rusqlite::Connection;
use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, temporary};
use stanchion_store::feed::ClientPosition;
use stanchion_store::objects::{Objects, Pause, place};
use stanchion_store::{Backend, MigrationHistory, Migrations, Release, Store, StoreError};
use tempfile::TempDir;

pub use error::ArchiveError;
pub use restore::Target;
pub(crate) use schema::SCHEMA;
pub use transfer::Digest;

/// Name of the SQLite file in a backup.
const DATABASE: &str = "database.sqlite";
const MANIFEST: &str = "manifest.json";
const OBJECTS: &str = "objects";
/// The argument to correct if a bucket does not exist.
const LOCATION: &str = "the backup location";
/// Version of the format.
const FORMAT: u32 = 1;

/// Number of applied migrations of each crate. A number means the same tables in both databases.
type Versions = BTreeMap<String, i64>;

/// Name and position of each webhook.
pub type Positions = Vec<(String, ClientPosition)>;

/// Tables of an application, and their differences between SQLite and PostgreSQL.
#[derive(Clone, Copy, Debug)]
pub struct Schema {
    /// Migrations of all crates.
    pub migrations: &'static [Migrations],
    /// Tables that are not part of a backup, with their names in SQLite, and columns `TABLE.COLUMN`
    /// that exist in one of the databases only.
    pub excluded: &'static [&'static str],
    /// Query for the keys of objects that a client can request and that are missing in the table
    /// `archived_objects`.
    pub missing_objects: &'static str,
    /// Query for `key` and `bytes` of the rows of `archived_objects` whose `hash` contradicts their
    /// key. These objects were damaged before the backup. They are treated as missing, so that a
    /// restore never replaces an intact copy with them.
    pub damaged_objects: &'static str,
    /// Reads from a backup's file who follows the change feed. The backup keeps their unread
    /// entries.
    pub positions: fn(&Connection) -> Result<Positions, StoreError>,
}

/// Progress of a backup or a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Objects that have been copied or checked so far.
    Objects(Counts),
    /// An object that is missing or damaged.
    Missing(String),
}

/// Number of objects and of their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Number of objects.
    pub objects: u64,
    /// Their size.
    pub bytes: u64,
}

/// Description of a complete backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Manifest {
    format: u32,
    /// Release that wrote the backup.
    pub release: Release,
    /// Time of the snapshot.
    pub created_at: Timestamp,
    /// Size and checksum of the database.
    pub database: Digest,
    schema: Versions,
    /// Migrations of the original database, which decide whether a release can restore the backup.
    migrations: MigrationHistory,
    /// Number of objects that were missing or damaged when the backup was written.
    pub missing: u64,
    /// Objects in the backup.
    #[serde(flatten)]
    pub counts: Counts,
}

/// An existing backup.
#[derive(Clone, Debug)]
pub struct Archive {
    place: place::Place,
    /// Canonical path of a local backup.
    directory: Option<PathBuf>,
}

impl Archive {
    /// Opens a backup: a directory, `file:DIRECTORY`, `s3://BUCKET/PREFIX` or
    /// `az://CONTAINER/PREFIX`. The settings are those of [`Objects::open`].
    ///
    /// # Errors
    /// [`ArchiveError::Objects`] if the URL is invalid, or [`ArchiveError::NoManifest`] if the
    /// directory does not exist.
    pub fn open(url: &str, settings: &[(String, String)]) -> Result<Self, ArchiveError> {
        match local_path(url) {
            Some(directory) if directory.is_dir() => Self::open_directory(directory),
            Some(_) => Err(ArchiveError::NoManifest),
            None => Ok(Self {
                place: place::open(url, settings, LOCATION)?,
                directory: None,
            }),
        }
    }

    fn open_directory(directory: &FilePath) -> Result<Self, ArchiveError> {
        Ok(Self {
            place: place::open(&format!("file:{}", directory.display()), &[], LOCATION)?,
            directory: Some(directory.canonicalize()?),
        })
    }

    fn at(&self, key: &str) -> place::Place {
        place::at(&self.place, key)
    }

    /// Place of a file to read; `None` for a symbolic link, which could lead out of the backup, and
    /// for a pipe or a device.
    fn file(&self, key: &str) -> Option<place::Place> {
        let path = self.directory.as_ref().map(|directory| directory.join(key));
        let is_special = |path: PathBuf| {
            path.canonicalize()
                .is_ok_and(|real| real != path || !real.is_file())
        };
        (!path.is_some_and(is_special)).then(|| self.at(key))
    }
}

/// Location of a new backup.
#[derive(Debug)]
pub struct NewArchive {
    archive: Archive,
    /// Contains the whole backup if there is a `path`, otherwise only the database.
    directory: WorkingDirectory,
    /// Final path of a local backup.
    path: Option<PathBuf>,
}

impl NewArchive {
    /// Opens a location, like [`Archive::open`]. A new directory appears when the backup is
    /// complete, and only its owner can read it. An existing one, such as a mounted volume, must be
    /// empty except for `lost+found`. `directory` is used for temporary files of other locations.
    ///
    /// # Errors
    /// [`ArchiveError::NotEmpty`] if the path is in use, or [`ArchiveError::Objects`] if the URL is
    /// invalid or a directory cannot be written.
    pub fn open(
        url: &str,
        settings: &[(String, String)],
        directory: &FilePath,
    ) -> Result<Self, ArchiveError> {
        let Some(path) = local_path(url) else {
            return Ok(Self {
                archive: Archive::open(url, settings)?,
                directory: WorkingDirectory::create(directory)?,
                path: None,
            });
        };
        let in_use = |path: &FilePath| ArchiveError::NotEmpty(path.display().to_string());
        let directory = if path.is_dir() {
            // Created before the check, so that a concurrent backup sees it.
            let directory = WorkingDirectory::create(path)?;
            for entry in std::fs::read_dir(path)? {
                let name = entry?.file_name();
                if name != "lost+found" && Some(&*name) != directory.path().file_name() {
                    return Err(in_use(&path.join(name)));
                }
            }
            directory
        } else if path.symlink_metadata().is_ok() {
            return Err(in_use(path));
        } else {
            WorkingDirectory::create(parent(path)?)?
        };
        Ok(Self {
            archive: Archive::open_directory(directory.path())?,
            directory,
            path: Some(path.to_owned()),
        })
    }

    /// Writes a backup of a running database.
    ///
    /// # Errors
    /// [`ArchiveError::NotEmpty`] if the location contains objects, and errors of the database and
    /// of both object stores.
    pub async fn create(
        self,
        (store, objects): (&Store, &Objects),
        schema: &Schema,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let (place, prefix) = &self.archive.place;
        if let Some(found) = place.list(Some(prefix)).next().await {
            return Err(ArchiveError::NotEmpty(found?.location.to_string()));
        }
        let disk = parent(self.directory.path())?.to_owned();
        let manifest = self.write_paused((store, objects), schema, on_event).await;
        let manifest = manifest.map_err(|error| error.in_directory(&disk))?;
        let finished = self.finish(&manifest).await;
        finished.map_err(|error| error.in_directory(&disk))?;
        Ok(manifest)
    }

    /// Writes the backup while no server deletes objects.
    async fn write_paused(
        &self,
        (store, objects): (&Store, &Objects),
        schema: &Schema,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let write = self.write((store, objects), schema, on_event);
        // A read-only database cannot inform the servers. Objects that they delete in the meantime
        // are reported as missing.
        if !store.is_writable().await? {
            return write.await;
        }
        let pause = Pause::begin(store).await?;
        let written = tokio::select! {
            written = write => written,
            () = pause.keep() => Err(ArchiveError::Interrupted),
        };
        // Without the pause, objects could have been deleted before they were copied.
        let was_paused = pause.extend().await;
        if let Err(error) = pause.end().await {
            tracing::warn!(%error, "the deletion of unused objects stays paused for a few minutes");
        }
        let manifest = written?;
        if !was_paused? {
            return Err(ArchiveError::Interrupted);
        }
        Ok(manifest)
    }

    async fn write(
        &self,
        (store, objects): (&Store, &Objects),
        schema: &Schema,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let created_at = store.clock().now();
        let path = self.directory.path().join(DATABASE);
        let migrations = store.migration_history(schema.migrations).await?;
        migrations
            .check(schema.migrations)
            .map_err(StoreError::from)?;
        let versions = migrations.versions();
        let database = file::create_backup(&path, schema, &versions)?;
        let database = snapshot(store, schema, database).await?;
        if store.migration_history(schema.migrations).await?.versions() != versions {
            return Err(ArchiveError::Migrated);
        }
        let backup = &self.archive.place;
        let mut counts = objects::back_up(&database, &objects.place(), backup, on_event).await?;
        objects::forget_damaged(&database, schema, &mut counts)?;
        let missing = file::report_missing(&database, schema, on_event)?;
        file::close(database, &path)?;
        let upload = self.path.is_none().then(|| self.archive.at(DATABASE));
        let digest = transfer::transfer(&place::file(&path)?, upload.as_ref(), None).await?;
        Ok(Manifest {
            format: FORMAT,
            release: Release::current(),
            created_at,
            database: digest.ok_or(ArchiveError::Interrupted)?,
            schema: versions,
            migrations,
            missing,
            counts,
        })
    }

    /// Writes the manifest, and moves a local backup to its final path.
    async fn finish(self, manifest: &Manifest) -> Result<(), ArchiveError> {
        let text = serde_json::to_vec_pretty(manifest).map_err(std::io::Error::from)?;
        let (store, at) = self.archive.at(MANIFEST);
        store.put(&at, PutPayload::from(text)).await?;
        let Some(path) = self.path else {
            return Ok(());
        };
        let from = self.directory.path();
        if parent(from)?.canonicalize()? != path.canonicalize().unwrap_or_default() {
            std::fs::rename(from, &path)?;
            let _moved = self.directory.directory.keep();
            return Ok(File::open(parent(&path)?)?.sync_all()?);
        }
        // The backup is within an existing directory, which can be a mount point.
        for name in [OBJECTS, DATABASE, MANIFEST] {
            if name != OBJECTS || from.join(name).try_exists()? {
                std::fs::rename(from.join(name), path.join(name))?;
                File::open(&path)?.sync_all()?;
            }
        }
        Ok(())
    }
}

/// Path of a local backup.
fn local_path(url: &str) -> Option<&FilePath> {
    let path = place::directory(url).or_else(|| (!url.contains("://")).then_some(url));
    path.map(FilePath::new)
}

/// Directory of a file, which is created if it does not exist.
fn parent(path: &FilePath) -> std::io::Result<&FilePath> {
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(FilePath::new("."));
    std::fs::create_dir_all(parent)?;
    Ok(parent)
}

/// A temporary directory that only its owner can read. It is deleted if this value is dropped, or
/// else by the next run.
#[derive(Debug)]
struct WorkingDirectory {
    directory: TempDir,
    _lock: Option<File>,
}

impl WorkingDirectory {
    fn create(parent: &FilePath) -> std::io::Result<Self> {
        temporary::remove_unused(parent);
        let directory = tempfile::Builder::new()
            .prefix(temporary::PREFIX)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let _lock = temporary::lock(directory.path()).ok();
        Ok(Self { directory, _lock })
    }

    fn path(&self) -> &FilePath {
        self.directory.path()
    }
}

/// Copies all tables to the file of a backup, in one snapshot of the database.
async fn snapshot(
    store: &Store,
    schema: &Schema,
    database: Connection,
) -> Result<Connection, ArchiveError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let source = sqlite.name().to_owned();
            let schema = *schema;
            let copy = move || copy_sqlite::back_up(database, &source, &schema);
            Ok(sqlite.timed("backup", blocking(copy)).await?)
        }
        Backend::Postgres(postgres) => Ok(read_postgres::copy(postgres, database, schema).await?),
    }
}

/// Runs a long operation on a SQLite file on its own thread.
async fn blocking<T: Send + 'static>(
    run: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    let ran = tokio::task::spawn_blocking(run).await;
    ran.unwrap_or_else(|error| Err(StoreError::Unavailable(error.to_string())))
}
