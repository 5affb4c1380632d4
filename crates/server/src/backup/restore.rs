//! Restores a backup to either database.

use std::path::{Path as FilePath, PathBuf};

use object_store::ObjectStoreExt as _;
use rusqlite::Connection;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::objects::place;
use stanchion_store::{Backend, Postgres, Store, StoreConfig, restore_mark};
use tempfile::TempPath;

use super::{
    Archive, ArchiveError, DATABASE, Event, FORMAT, MANIFEST, Manifest, Schema, WorkingDirectory,
    blocking, file, objects, parent, transfer::transfer, write_postgres,
};

const NEW_INSTANCE: &str = include_str!("new_instance.sql");
const REMOVE_OBJECTS: &str = include_str!("remove_objects.sql");

/// Empty database and object store for a restore.
#[derive(Debug)]
pub struct Target {
    database: Database,
    objects: place::Place,
    ids: Ids,
    clock: Clock,
}

#[derive(Debug)]
enum Database {
    Sqlite(PathBuf),
    Postgres(Store, Postgres),
}

impl Target {
    /// Checks that the database is empty, and opens the object store like [`Objects::open`](stanchion_store::objects::Objects::open).
    ///
    /// # Errors
    /// [`ArchiveError::TargetInUse`] if the SQLite file exists or a server has used the PostgreSQL database, and errors of both.
    pub async fn open(
        config: StoreConfig,
        (clock, entropy): (Clock, Entropy),
        (objects, settings): (&str, &[(String, String)]),
    ) -> Result<Self, ArchiveError> {
        let ids = Ids::new(clock.clone(), entropy.clone());
        let database = match config.sqlite_path()? {
            Some(path) => Database::Sqlite(unused(path)?),
            None => {
                let store = Store::open(config, clock.clone(), entropy).await?;
                let Backend::Postgres(postgres) = store.backend() else {
                    unreachable!("the URL is one of PostgreSQL");
                };
                let postgres = postgres.clone();
                write_postgres::check_unused(&mut *postgres.acquire().await?).await?;
                Database::Postgres(store, postgres)
            }
        };
        let objects = place::open(objects, settings)?;
        Ok(Self {
            database,
            objects,
            ids,
            clock,
        })
    }

    /// Marks the database as incomplete, so that servers do not present it as an empty shop. The mark is removed with the restored
    /// data.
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
}

/// Checks that neither a SQLite file nor its log exists. The log of another file would change the restored one.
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
    /// [`ArchiveError::NoManifest`], [`ArchiveError::Format`], or errors of the object store.
    pub async fn manifest(&self) -> Result<Manifest, ArchiveError> {
        let (store, at) = self.at(MANIFEST);
        let text = match store.get(&at).await {
            Ok(found) => found.bytes().await?,
            Err(object_store::Error::NotFound { .. }) => return Err(ArchiveError::NoManifest),
            Err(error) => return Err(error.into()),
        };
        let damaged = |_| ArchiveError::Damaged(MANIFEST.to_owned());
        let manifest: Manifest = serde_json::from_slice(&text).map_err(damaged)?;
        if manifest.format > FORMAT {
            return Err(ArchiveError::Format(manifest.format));
        }
        Ok(manifest)
    }

    /// Reads the whole backup and reports damaged objects. `directory` is used for temporary files.
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`] for the database, and the errors of [`Archive::manifest`].
    pub async fn check(
        &self,
        schema: &Schema,
        directory: &FilePath,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let manifest = self.manifest().await?;
        let temporary = WorkingDirectory::create(directory)?;
        let path = temporary.path().join(DATABASE);
        let fetched = self.fetch(&manifest, schema, &path).await;
        let database = fetched.map_err(|error| error.in_directory(directory))?;
        objects::restore(&database, &self.0, None, on_event).await?;
        file::report_missing(&database, schema, on_event)?;
        Ok(manifest)
    }

    /// Restores the database and its objects. `directory` is used for temporary files.
    ///
    /// The restored database has a new identity, and its change feed is empty. Objects that exist in the target are read, and
    /// replaced if they differ from the backup.
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`] for the database, the errors of [`Archive::manifest`], and those of the target. Other commands then
    /// reject the database with [`StoreError::IncompleteRestore`](stanchion_store::StoreError::IncompleteRestore), and the
    /// restore can be repeated.
    pub async fn restore(
        &self,
        target: &Target,
        schema: &Schema,
        directory: &FilePath,
        on_event: &mut dyn FnMut(Event),
    ) -> Result<Manifest, ArchiveError> {
        let manifest = self.manifest().await?;
        target.mark(schema).await?;
        let directory = match &target.database {
            // A file can be renamed within its directory only.
            Database::Sqlite(path) => parent(path)?,
            Database::Postgres(..) => directory,
        };
        let temporary = WorkingDirectory::create(directory)?;
        let path = temporary.path().join(DATABASE);
        let fetched = self.fetch(&manifest, schema, &path).await;
        let database = fetched.map_err(|error| error.in_directory(directory))?;
        objects::restore(&database, &self.0, Some(&target.objects), on_event).await?;
        file::report_missing(&database, schema, on_event)?;
        let id = target.ids.next();
        database.execute(NEW_INSTANCE, [id.as_bytes()])?;
        (schema.prepare)(&database, id, target.clock.now())?;
        match &target.database {
            Database::Sqlite(to) => {
                database.execute_batch(REMOVE_OBJECTS)?;
                file::close(database, &path)?;
                let to = unused(to.clone())?;
                let moved = TempPath::try_from_path(path)?.persist_noclobber(&to);
                moved.map_err(|error| error.error)?;
                std::fs::File::open(directory)?.sync_all()?;
                std::fs::remove_file(restore_mark(&to))?;
            }
            Database::Postgres(_, postgres) => {
                write_postgres::copy(database, postgres, schema).await?;
            }
        }
        Ok(manifest)
    }

    /// Copies the database of the backup to `path` and migrates it.
    async fn fetch(
        &self,
        manifest: &Manifest,
        schema: &Schema,
        path: &FilePath,
    ) -> Result<Connection, ArchiveError> {
        let file = place::file(path)?;
        let copied = transfer(&self.at(DATABASE), Some(&file), Some(&manifest.database)).await?;
        if copied.is_none() {
            return Err(ArchiveError::Damaged(DATABASE.to_owned()));
        }
        let (path, schema) = (path.to_owned(), *schema);
        Ok(blocking(move || file::open(&path, &schema)).await?)
    }
}
