mod revived;

use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Args, ValueEnum as _};
use rusqlite::Connection;
use stanchion_catalog::unreadable_in_file;
use stanchion_kernel::Timestamp;
use stanchion_store::objects::{IfAlive, ObjectsError};
use stanchion_web::audit::{Action, Actor, Entry};

use super::backup::{MAX_UNREADABLE, Report};
use super::{Session, print_json, table};
use crate::backup::{Archive, SCHEMA, Target, feed};
use crate::database::{self, IfMissing};
use crate::secret;
use revived::{End, Revived};

/// Restore a backup to the configured database and `media.store`
///
/// The database must be new: an SQLite file that does not exist, or a PostgreSQL database that no
/// server has used. It need not be the same kind as the original. If images are missing or damaged,
/// or products are unreadable, the command prints them and exits with 1. Sources and webhooks stay
/// paused until `stanchion events resume`.
///
/// A restore brings back API keys and other state that may have been revoked or ended since the
/// backup. The command lists them, and so does `--check`.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion restore /backups/monday --config new.toml")]
pub(crate) struct Arguments {
    /// Location of the backup
    location: String,
    /// Verify the whole backup without restoring it
    #[arg(long)]
    check: bool,
    /// Kinds of restored state to revoke or end, separated by commas (with `keys`, you do not need
    /// the backup's `auth.secret`)
    #[arg(long, value_name = "STATE", value_delimiter = ',')]
    end: Vec<End>,
    /// Print JSON: one line for each missing image and each listed item, and a summary in the last
    /// line
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let variables = stanchion_kernel::settings::variables();
    let archive = Archive::open(&arguments.location, &variables)?;
    let directory = session.config.media.create_directory()?;
    let config = database::store_config(&session.config, IfMissing::Create);
    let configured = config.secret.clone();
    let mut revived = Vec::new();
    let target = if arguments.check {
        None
    } else {
        let sources = (session.clock.clone(), session.entropy.clone());
        let objects = (session.config.media.store.reveal(), &variables[..]);
        Some(Target::open(config, sources, objects).await?)
    };
    let backed_up_at = archive.manifest().await?.created_at;
    let mut unreadable = Ok(Vec::new());
    let prepare = |file: &Connection| {
        unreadable = unreadable_in_file(file, MAX_UNREADABLE);
        let id = session.ids.next();
        let now = session.clock.now();
        revived = revived::list_and_end(file, &arguments.end, id, now)?;
        secret::check_backup(file, configured.as_deref())?;
        audit_entry(backed_up_at, &arguments.end).record_offline(file, now)?;
        feed::restore_cursors(file)?;
        Ok(stanchion_events::pause_restored(file, id, now)?)
    };
    let mut report = Report::start(session, arguments.json);
    let mut on_event = |event| report.show(event);
    let restored = archive.restore(target.as_ref(), &SCHEMA, &directory, prepare, &mut on_event);
    let manifest = restored.await?;
    // The summary reports a closed output.
    let _closed = print_revived(&revived, &arguments);
    if !arguments.check {
        eprintln!(
            "note: the audit log has lost its entries after {backed_up_at}, so it does not show which access was revoked since then"
        );
        note_pause(session);
        claim_images(session).await?;
    }
    let unreadable = unreadable.context("cannot check the products of the backup")?;
    report.show_unreadable(&unreadable);
    let code = report.finish(
        &manifest,
        if arguments.check {
            "checked"
        } else {
            "restored"
        },
    )?;
    Ok(if unreadable.is_empty() {
        code
    } else {
        ExitCode::FAILURE
    })
}

fn audit_entry(backed_up_at: Timestamp, ends: &[End]) -> Entry {
    let ended: Vec<String> = ends
        .iter()
        .filter_map(End::to_possible_value)
        .map(|end| end.get_name().to_owned())
        .collect();
    Entry::new(Actor::command_line(), Action::BackupRestored)
        .detail("entries_lost_after", backed_up_at.to_string())
        .detail("ended", ended)
}

fn note_pause(session: &Session) {
    let config = session
        .config_file
        .as_ref()
        .map(|path| format!(" --config '{}'", path.display()));
    eprintln!(
        "note: sources and webhooks are paused, so that a copy takes no messages from production; if this database \
         replaces the original, run: stanchion events resume{}",
        config.unwrap_or_default()
    );
}

fn print_revived(revived: &[Revived], arguments: &Arguments) -> anyhow::Result<()> {
    if arguments.json {
        revived.iter().try_for_each(print_json)?;
    } else {
        table::print(revived.iter().map(|item| {
            let state = if item.ended { "ended" } else { "valid again" };
            [
                format!("{state}: {}", item.state),
                format!("{}  {}", item.name, item.description),
            ]
        }))?;
    }
    let mut kinds = Vec::new();
    for item in revived {
        let kind = &*item.state;
        if !item.ended && End::from_str(kind, false).is_ok() {
            kinds.push(kind);
        }
    }
    kinds.dedup();
    if !kinds.is_empty() {
        let how = if arguments.check {
            "restore"
        } else {
            "use `stanchion key revoke ID` and the like, or restore to a new database"
        };
        eprintln!(
            "note: the listed state may have been revoked or finished after the backup; to end it, {how} with `--end {}`",
            kinds.join(",")
        );
    }
    Ok(())
}

/// Makes the restored database the owner of a new image store.
async fn claim_images(session: &Session) -> anyhow::Result<()> {
    let store = database::open(session).await?;
    if session.config.media.collect {
        let objects = session.config.media.objects(&store).await?;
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
