use std::process::ExitCode;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use serde_json::json;
use stanchion_catalog::Unreadable;
use stanchion_kernel::settings::variables;
use stanchion_store::Store;
use stanchion_store::objects::{Objects, ObjectsError, place};

use super::progress::Progress;
use super::{Session, print, print_json, printable};
use crate::backup::{Archive, Event, Manifest, NewArchive, SCHEMA, last};
use crate::database;
use crate::modules::MIGRATIONS;

/// Largest number of unreadable products that a backup or a restore prints.
pub(super) const MAX_UNREADABLE: usize = 100;

/// Back up the database and the images while servers are running
///
/// A backup can be restored to either kind of database, so `stanchion restore` can also move a shop
/// from SQLite to PostgreSQL or back. If images are missing or damaged in `media.store`, the
/// command prints them and exits with 1. It never migrates the schema, so it can back up a database
/// from an earlier release. Unreadable products are printed and kept in the backup.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion backup /backups/monday")]
pub(crate) struct Arguments {
    /// New or empty location: a directory, s3://BUCKET/PREFIX or az://CONTAINER/PREFIX
    location: String,
    /// Instead of writing a backup, record the time of the one at this location for the backup
    /// alert. Run this on the primary after backing up a standby
    #[arg(long)]
    record: bool,
    /// Print JSON: one line for each missing image, and a summary in the last line
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let location = &arguments.location;
    let variables = variables();
    if arguments.record {
        let manifest = Archive::open(location, &variables)?.manifest().await?;
        ensure!(manifest.missing == 0, "the backup has missing images");
        let store = database::open_unchanged(session).await?;
        last::record(&store, manifest.created_at).await?;
        return Report::start(session, arguments.json).finish(&manifest, "recorded");
    }
    let directory = session.config.media.create_directory()?;
    let archive = NewArchive::open(location, &variables, &directory)?;
    let store = database::open_unchanged(session).await?;
    check_image_store(session, &store, &variables).await?;
    let objects = session.config.media.objects(&store).await?;
    let mut report = Report::start(session, arguments.json);
    let mut on_event = |event| report.show(event);
    let created = archive.create((&store, &objects), &SCHEMA, &mut on_event);
    let manifest = created.await?;
    if manifest.missing > 0 && manifest.counts.objects == 0 {
        eprintln!(
            "note: `media.store` ({}) has none of the shop's images, so the backup has only the database; mount its volume or \
             correct the setting, and back up again",
            session.config.media.store
        );
    }
    if manifest.missing == 0
        && let Err(error) = last::record(&store, manifest.created_at).await
    {
        eprintln!(
            "note: this backup was not recorded for the backup alert ({error}); run `stanchion backup --record \
             LOCATION` on the primary database"
        );
    }
    match find_unreadable(session, &store).await {
        Ok(products) => report.show_unreadable(&products),
        Err(error) => {
            eprintln!("note: the backup is complete, but its products were not checked: {error}");
        }
    }
    report.finish(&manifest, "backed up")
}

/// Fails if the shop has images and their store is missing, before the database is copied.
async fn check_image_store(
    session: &Session,
    store: &Store,
    variables: &[place::Setting],
) -> anyhow::Result<()> {
    if !Objects::has_references(store).await? {
        return Ok(());
    }
    let url = &session.config.media.store;
    let directory = place::directory(url.reveal());
    match (Objects::probe(url.reveal(), variables).await, directory) {
        (Err(ObjectsError::NoStore(_)), _) => {
            // A relative path is easily used from the wrong directory.
            let name = match directory {
                Some(directory) => std::path::absolute(directory)?.display().to_string(),
                None => url.to_string(),
            };
            bail!(
                "no backup was made, because the shop has images and their store {name} does not exist: mount its volume, or set \
                 `media.store` as on the servers; if the images are lost, create an empty store to back up only the database"
            )
        }
        (Err(error), Some(_)) => Err(error).context("cannot read the images in `media.store`"),
        // A bucket can refuse the probe, and still let us read the images.
        _ => Ok(()),
    }
}

/// Checks the products, unless the database has the schema of an older release.
async fn find_unreadable(session: &Session, store: &Store) -> anyhow::Result<Vec<Unreadable>> {
    if !store.pending_migrations(&MIGRATIONS).await?.is_empty() {
        bail!("this release checks them only after the migration");
    }
    Ok(session
        .catalog(store)
        .find_unreadable(MAX_UNREADABLE)
        .await?)
}

/// Prints the progress and the result of a backup or a restore.
pub(super) struct Report {
    progress: Progress,
    missing: u64,
    json: bool,
}

impl Report {
    pub(super) fn start(session: &Session, json: bool) -> Self {
        Self {
            progress: Progress::start(&session.clock, None),
            missing: 0,
            json,
        }
    }

    pub(super) fn show(&mut self, event: Event) {
        match event {
            Event::Objects(counts) => self
                .progress
                .show(counts.bytes, || format!("{} image files", counts.objects)),
            Event::Missing(key) => {
                self.missing += 1;
                self.print("missing", &key, "");
            }
        }
    }

    pub(super) fn show_unreadable(&self, products: &[Unreadable]) {
        for product in products {
            self.print(
                "unreadable",
                &product.id.to_string(),
                &format!(": {product}"),
            );
        }
    }

    fn print(&self, label: &str, name: &str, remark: &str) {
        if self.json {
            // The summary reports a closed output.
            let _closed = print_json(&json!({ label: name }));
        } else {
            self.progress
                .print(&format!("{label}: {}{remark}", printable(name)));
        }
    }

    pub(super) fn finish(self, manifest: &Manifest, done: &str) -> anyhow::Result<ExitCode> {
        self.progress.finish();
        let missing = self.missing;
        let counts = manifest.counts;
        if self.json {
            print_json(&json!({
                "created_at": manifest.created_at, "database_bytes": manifest.database.bytes,
                "objects": counts.objects, "object_bytes": counts.bytes, "missing": missing, "release": manifest.release,
            }))?;
        } else {
            print(format_args!(
                "{done}: the database of {} and {} image files; {missing} missing",
                manifest.created_at, counts.objects
            ))?;
        }
        Ok(if missing == 0 {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        })
    }
}
