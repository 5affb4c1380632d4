//! Restores a backup to either database.

use std::path::{Path as FilePath, PathBuf};

use object_store::ObjectStoreExt as _;
use rusqlite::Connection;
use serde::Deserialize;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::objects::{SETTING, place};
use stanchion_store::{
    Backend, Incompatible, Postgres, Release, Store, StoreConfig, StoreError, restore_mark,
};
use tempfile::TempPath;

use super::{
    Archive, ArchiveError, DATABASE, Event, FORMAT, MANIFEST, Manifest, Schema, WorkingDirectory,
    blocking, copy_sqlite, file, objects, parent, transfer::transfer, write_postgres,
};

const NEW_INSTANCE: &str = "UPDATE stanchion_store_instance SET id = ?1";
const REMOVE_ARCHIVED: &str = "DROP TABLE archived_objects; DROP TABLE archived_cursors";
/// Name of the untrusted copy of the database in the working directory.
const FETCHED: &str = "fetched.sqlite";
const MAX_MANIFEST_BYTES: u64 = 1 << 20;

/// The fields that a manifest has in every format.
#[derive(Deserialize)]
struct Header {
    format: u32,
    release: Option<Release>,
}

/// Empty database and object store for a restore.
#[derive(Debug)]
pub struct Target {
    database: Database,
    objects: place::Place,
    ids: Ids,
}

#[derive(Debug)]
enum Database {
    Sqlite(PathBuf),
    Postgres(Store, Postgres),
}

impl Target {
    /// Checks that the database is empty, and opens the object store like
    /// [`Objects::open`](stanchion_store::objects::Objects::open).
    ///
    /// # Errors
    /// [`ArchiveError::TargetInUse`] if the SQLite file exists or a server has used the PostgreSQL
    /// database, and errors of both.
    pub async fn open(
        config: StoreConfig,
        (clock, entropy): (Clock, Entropy),
        (objects, settings): (&str, &[(String, String)]),
    ) -> Result<Self, ArchiveError> {
        let ids = Ids::new(clock.clone(), entropy.clone());
        let database = match config.sqlite_path()? {
            Some(path) => Database::Sqlite(unused(path)?),
            None => {
                let store = Store::open(config, clock, entropy).await?;
                let Backend::Postgres(postgres) = store.backend() else {
                    unreachable!("the URL is one of PostgreSQL");
                };
                let postgres = postgres.clone();
                write_postgres::check_unused(&mut postgres.acquire().await?).await?;
                Database::Postgres(store, postgres)
            }
        };
        let objects = place::open(objects, settings, SETTING)?;
        // Before the database is marked, and also if the backup has no images.
        place::probe(&objects).await?;
        Ok(Self {
            database,
            objects,
            ids,
        })
    }

    /// Marks the database as incomplete, so that servers do not present it as an empty shop. The
    /// mark is removed with the restored data.
    async fn mark(&self, schema: &Schema) -> Result<(), ArchiveError> {
        match &self.database {
            Database::Sqlite(path) => {
                parent(path)?;
                std::fs::write(restore_mark(path), "")?;
            }
            Database::Postgres(store, postgres) => {
                // The mark is a row in a table of `store`.
                store.migrate(&[stanchion_store::MIGRATIONS]).await?;
                write_postgres::mark(postgres).await?;
                store.migrate(schema.migrations).await?;
            }
        }
        Ok(())
    }

    /// Moves the checked database in the file `path` to the target, with a new identity.
    async fn install(
        &self,
        database: Connection,
        path: PathBuf,
        schema: &Schema,
    ) -> Result<(), ArchiveError> {
        database.execute(NEW_INSTANCE, [self.ids.next().as_bytes()])?;
        match &self.database {
            Database::Sqlite(to) => {
                database.execute_batch(REMOVE_ARCHIVED)?;
                file::close(database, &path)?;
                let to = unused(to.clone())?;
                let moved = TempPath::try_from_path(path)?.persist_noclobber(&to);
                moved.map_err(|error| error.error)?;
                std::fs::File::open(parent(&to)?)?.sync_all()?;
                Ok(std::fs::remove_file(restore_mark(&to))?)
            }
            Database::Postgres(_, postgres) => {
                write_postgres::copy(database, postgres, schema).await
            }
        }
    }
}

/// Checks that neither a SQLite file nor its log exists. The log of another file would change the
/// restored one.
fn unused(path: PathBuf) -> Result<PathBuf, ArchiveError> {
    for suffix in ["", "-wal", "-journal"] {
        let mut name = path.clone().into_os_string();
        name.push(suffix);
        if std::fs::exists(&name)? {
            return Err(ArchiveError::TargetInUse(name.display().to_string()));
        }
    }
    Ok(path)
}

impl Archive {
    /// Reads the description of a complete backup.
    ///
    /// # Errors
    /// [`ArchiveError::NoManifest`], [`ArchiveError::Newer`], [`ArchiveError::Incompatible`], or
    /// errors of the object store.
    pub async fn manifest(&self) -> Result<Manifest, ArchiveError> {
        let (store, at) = self.file(MANIFEST).ok_or(ArchiveError::NoManifest)?;
        let text = match store.get(&at).await {
            Ok(found) if found.meta.size > MAX_MANIFEST_BYTES => {
                return Err(ArchiveError::Damaged(MANIFEST.to_owned()));
            }
            Ok(found) => found.bytes().await?,
            Err(object_store::Error::NotFound { .. }) => return Err(ArchiveError::NoManifest),
            Err(error) => return Err(error.into()),
        };
        let damaged = |_| ArchiveError::Damaged(MANIFEST.to_owned());
        let Header { format, release } = serde_json::from_slice(&text).map_err(damaged)?;
        let release = release.ok_or(ArchiveError::Incompatible(Incompatible::Unversioned))?;
        if format > FORMAT {
            return Err(ArchiveError::Newer { release, format });
        }
        serde_json::from_slice(&text).map_err(damaged)
    }

    /// Restores the database and its objects; without a target, does all other steps as a check.
    /// `directory` is used for temporary files.
    ///
    /// The backup is untrusted. Its rows are copied to a new file with the schema of this binary,
    /// which `prepare` can change or reject. The restored database has a new identity, and its
    /// change feed has only the entries that were waiting. Objects that exist in the target are
    /// read, and replaced if they differ from the backup.
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`] or [`ArchiveError::Invalid`] for the database, the errors of
    /// [`Archive::manifest`], and those of the target. Other commands then reject the database with
    /// [`StoreError::IncompleteRestore`], and the restore can be repeated.
    pub async fn restore(
        &self,
        target: Option<&Target>,
        schema: &Schema,
        directory: &FilePath,
        prepare: impl FnOnce(&Connection) -> Result<(), ArchiveError>,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let mut manifest = self.manifest().await?;
        manifest
            .migrations
            .check(schema.migrations)
            .map_err(ArchiveError::Incompatible)?;
        let mut directory = directory;
        if let Some(target) = target {
            target.mark(schema).await?;
            if let Database::Sqlite(path) = &target.database {
                // A file can be renamed within its directory only.
                directory = parent(path)?;
            }
        }
        let temporary = WorkingDirectory::create(directory)?;
        let path = temporary.path().join(DATABASE);
        let loaded = self.load(&manifest, schema, &path).await;
        let database = loaded.map_err(|error| error.in_directory(directory))?;
        prepare(&database)?;
        objects::forget_damaged(&database, schema, &mut manifest.counts)?;
        let objects = target.map(|target| &target.objects);
        objects::restore(&database, self, objects, on_event).await?;
        file::report_missing(&database, schema, on_event)?;
        if let Some(target) = target {
            target.install(database, path, schema).await?;
        }
        Ok(manifest)
    }

    /// Creates a file at `path` with the schema of the backup, copies the rows and migrates it.
    async fn load(
        &self,
        manifest: &Manifest,
        schema: &Schema,
        path: &FilePath,
    ) -> Result<Connection, ArchiveError> {
        let damaged = || ArchiveError::Damaged(DATABASE.to_owned());
        let source = self.file(DATABASE).ok_or_else(damaged)?;
        let fetched = path.with_file_name(FETCHED);
        let copy = place::file(&fetched)?;
        transfer(&source, Some(&copy), Some(&manifest.database))
            .await?
            .ok_or_else(damaged)?;
        let database = file::create(path, schema, &manifest.schema)?;
        let schema = *schema;
        let load = move || -> Result<_, StoreError> {
            copy_sqlite::restore(&database, &fetched, &schema)?;
            let _removed_with_its_directory = std::fs::remove_file(fetched);
            Ok(database)
        };
        blocking(load).await.map_err(ArchiveError::invalid)
    }
}
