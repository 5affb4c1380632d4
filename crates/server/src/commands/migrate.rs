use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use serde_json::json;
use stanchion_store::{PendingMigration, StoreError, Upgrade};

use super::{Session, print, print_json};
use crate::database::{self, IfMissing};
use crate::modules::MIGRATIONS;

const UP_TO_DATE: &str = "the schema is up to date";

/// Migrate the database schema, or create a missing SQLite database
///
/// Stop all servers and workers of the earlier release first, and make a backup. The command
/// refuses while one of them is running. It applies all migrations or none.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion migrate --config stanchion.toml")]
pub(crate) struct Arguments {
    /// List the missing migrations without applying them
    #[arg(long)]
    dry_run: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    if arguments.dry_run {
        list(&arguments, session).await?;
    } else {
        migrate(&arguments, session).await?;
    }
    Ok(ExitCode::SUCCESS)
}

async fn migrate(arguments: &Arguments, session: &Session) -> anyhow::Result<()> {
    let store = database::connect(session, IfMissing::Create).await?;
    let schedules = database::changed_schedules(session, &store).await?;
    let Upgrade { applied, copy } = database::upgrade(&store).await?;
    if arguments.json {
        let copy = copy.map(|path| path.display().to_string());
        print_json(&json!({ "applied": applied, "copy": copy, "changed_schedules": schedules }))?;
        return Ok(());
    }
    print(match applied {
        0 => UP_TO_DATE.to_owned(),
        1 => "applied 1 migration".to_owned(),
        many => format!("applied {many} migrations"),
    })?;
    if let Some(copy) = copy {
        print(database::describe_copy(&copy))?;
    }
    print_changed_schedules(&schedules)
}

fn print_changed_schedules(names: &[String]) -> anyhow::Result<()> {
    for name in names {
        print(database::describe_changed_schedule(name))?;
    }
    Ok(())
}

async fn list(arguments: &Arguments, session: &Session) -> anyhow::Result<()> {
    let Plan {
        pending,
        copy,
        changed_schedules,
    } = plan(session).await?;
    let copy = copy.map(|path| path.display().to_string());
    if arguments.json {
        let describe = |migration: &PendingMigration| {
            json!({
                "name": migration.to_string(),
                "transactional": true,
            })
        };
        let pending: Vec<_> = pending.iter().map(describe).collect();
        print_json(
            &json!({ "pending": pending, "copy": copy, "changed_schedules": changed_schedules }),
        )?;
        return Ok(());
    }
    if pending.is_empty() {
        print(UP_TO_DATE)?;
    }
    if let Some(copy) = copy {
        print(format_args!("would copy the database to {copy}"))?;
    }
    for migration in pending {
        print(format_args!("would apply {migration}"))?;
    }
    print_changed_schedules(&changed_schedules)
}

/// What the command would do.
struct Plan {
    /// The missing steps.
    pending: Vec<PendingMigration>,
    /// Path to which an SQLite database would be copied.
    copy: Option<PathBuf>,
    /// Names of the schedules that would run on other days.
    changed_schedules: Vec<String>,
}

async fn plan(session: &Session) -> anyhow::Result<Plan> {
    let store = match database::connect(session, IfMissing::Fail).await {
        Err(error) if matches!(error.downcast_ref(), Some(StoreError::Missing(_))) => {
            eprintln!("note: {} does not exist yet", session.config.database.url);
            let mut all = Vec::new();
            for set in MIGRATIONS {
                let component = set.component;
                all.extend(
                    set.sqlite
                        .iter()
                        .map(|step| PendingMigration { component, step }),
                );
            }
            return Ok(Plan {
                pending: all,
                copy: None,
                changed_schedules: Vec::new(),
            });
        }
        connected => connected?,
    };
    let pending = store.pending_migrations(&MIGRATIONS).await?;
    let copy = store.upgrade_copy_path().filter(|_| !pending.is_empty());
    let changed_schedules = database::changed_schedules(session, &store).await?;
    Ok(Plan {
        pending,
        copy,
        changed_schedules,
    })
}
