use std::process::ExitCode;

use clap::Args;
use stanchion_store::objects::{IfAlive, ObjectsError};

use super::Session;
use super::backup::Report;
use crate::backup::{Archive, SCHEMA, Target};
use crate::database::{self, IfMissing};

/// Restore a backup to the configured database and `media.store`
///
/// The database must be new: an SQLite file that does not exist, or a PostgreSQL database that no server has used. It can be of another
/// kind than the original. Missing and damaged images are printed; the exit code is then 1. Sources and subscriptions
/// stay paused until `stanchion events resume`.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion restore /backups/monday --config new.toml")]
pub(crate) struct Arguments {
    /// Location of the backup
    location: String,
    /// Check the backup completely, and restore nothing
    #[arg(long)]
    check: bool,
    /// Print JSON: one line for each missing image, and a summary in the last line
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let variables = stanchion_kernel::settings::variables();
    let archive = Archive::open(&arguments.location, &variables)?;
    let directory = session.config.media.create_directory()?;
    let mut report = Report::start(session, arguments.json);
    if arguments.check {
        let mut on_event = |event| report.show(event);
        let manifest = archive.check(&SCHEMA, &directory, &mut on_event).await?;
        return report.finish(&manifest, "checked");
    }
    let target = Target::open(
        database::store_config(&session.config, IfMissing::Create),
        (session.clock.clone(), session.entropy.clone()),
        (session.config.media.store.reveal(), &variables),
    );
    let target = target.await?;
    let mut on_event = |event| report.show(event);
    let restored = archive.restore(&target, &SCHEMA, &directory, &mut on_event);
    let manifest = restored.await?;
    let config = session
        .config_file
        .as_ref()
        .map(|path| format!(" --config '{}'", path.display()));
    eprintln!(
        "note: sources and subscriptions are paused, so that a copy takes no messages from production; if this database \
         replaces the original, run: stanchion events resume{}",
        config.unwrap_or_default()
    );
    claim_images(session).await?;
    report.finish(&manifest, "restored")
}

/// Makes the restored database the owner of a new image store.
async fn claim_images(session: &Session) -> anyhow::Result<()> {
    let store = database::open(session).await?;
    if session.config.media.collect {
        let objects = session.config.media.objects(&store)?;
        let claimed = match objects.claim().await {
            // All images of the backup are missing.
            Err(ObjectsError::OtherStore) => {
                objects.take_ownership(IfAlive::Refuse).await.map(drop)
            }
            claimed => claimed,
        };
        match claimed {
            Err(error @ (ObjectsError::NotOwner { .. } | ObjectsError::OwnerAlive { .. })) => {
                eprintln!("note: {error}");
            }
            claimed => claimed?,
        }
    }
    Ok(())
}
