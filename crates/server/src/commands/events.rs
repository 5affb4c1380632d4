use std::process::ExitCode;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, Subcommand};
use stanchion_events::ALL_SWITCHES;
use stanchion_guard::{Action, Mitigations, Name, Origin, Switch};
use stanchion_web::audit::Actor;

use super::{Session, print};
use crate::database;

/// Pause and resume sources and webhooks
///
/// The command sets a switch in the database, and running servers pick it up within a second.
/// During the pause, messages wait in the broker and events wait in the change feed. After a
/// pause longer than `feed.retention_seconds`, subscribers get `feed.gap` instead. A restored or
/// copied database starts paused.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion events pause --source uploads")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    /// Only this source
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "webhook")]
    source: Option<Name>,
    /// Only this webhook
    #[arg(long, global = true, value_name = "NAME")]
    webhook: Option<Name>,
    /// Name for the audit trail
    #[arg(long, global = true, env = "USER")]
    author: Option<String>,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
enum Verb {
    /// Pause all sources and webhooks, or a single one
    #[command(after_help = "Example: stanchion events pause --webhook storefront")]
    Pause,
    /// End the global pause, for example after a restore, or resume one source or webhook, even
    /// after `410 Gone`
    #[command(after_help = "Example: stanchion events resume")]
    Resume,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let config = &session.config;
    let store = database::open(session).await?;
    session.replicate_at_end(&store);
    let (switches, is_known) = match (arguments.source, &arguments.webhook) {
        (Some(name), _) => (
            vec![Switch::Source(name.clone())],
            config.sources.contains_key(&name.to_string()),
        ),
        (_, Some(name)) => (
            vec![Switch::Webhook(name.clone())],
            config.webhooks.contains_key(&name.to_string())
                || stanchion_events::is_stored(&store, &name.to_string()).await?,
        ),
        (None, None) => (ALL_SWITCHES.to_vec(), true),
    };
    ensure!(
        is_known,
        "`{}` is not in the configuration; pass the servers' configuration file with --config",
        switches[0]
    );
    let host = session.host(store, "events").await?;
    let author = arguments.author.filter(|name| !name.is_empty());
    let origin = Origin {
        credential: "stanchion events".to_owned(),
        credential_name: author.clone(),
        author,
        ..Origin::default()
    };
    let is_enabled = arguments.verb == Verb::Resume;
    if let Some(name) = arguments.webhook.filter(|_| is_enabled) {
        stanchion_events::resume(&host, &name.to_string(), Actor::command_line()).await?;
    }
    set(&host.guard.mitigations, switches, is_enabled, origin).await?;
    Ok(ExitCode::SUCCESS)
}

async fn set(
    mitigations: &Mitigations,
    switches: Vec<Switch>,
    is_enabled: bool,
    origin: Origin,
) -> anyhow::Result<()> {
    for switch in switches {
        let entry = mitigations.apply(Action::Set(switch.clone(), is_enabled), origin.clone())?;
        let confirmation = mitigations.confirm(&entry, Duration::MAX).await;
        ensure!(
            confirmation.is_stored,
            "the database did not store `{switch}` in time; repeat the command"
        );
        print(format_args!(
            "{switch}: {}",
            if is_enabled { "resumed" } else { "paused" }
        ))?;
    }
    for switch in mitigations.switches().into_iter().filter(|_| is_enabled) {
        let is_ours = matches!(switch, Switch::Source(_) | Switch::Webhook(_))
            || ALL_SWITCHES.contains(&switch);
        if is_ours && !mitigations.switch(&switch).is_enabled {
            print(format_args!("{switch}: still paused"))?;
        }
    }
    Ok(())
}
