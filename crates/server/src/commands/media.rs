use std::process::ExitCode;

use clap::{Args, Subcommand};
use stanchion_store::objects::IfAlive;

use super::{Session, print};
use crate::database;

/// Manage the image store
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion media adopt")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Make this database the owner of `media.store`, which allows it to delete unused images there
    ///
    /// Only one database owns an image store. Copies of that database can use the images, but never
    /// delete any. Run this command only if this database has permanently replaced the owner, and
    /// never on a test copy. It refuses to run if one of the owner's servers or workers was active
    /// in the last two minutes. All existing `ETag` values become invalid.
    #[command(after_help = "Example: stanchion media adopt --config stanchion.toml")]
    Adopt {
        /// Take over the store even if its owner seems active. If the owner is still in use, it
        /// will lose images
        #[arg(long)]
        force: bool,
    },
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let Action::Adopt { force } = arguments.action;
    let if_alive = if force {
        IfAlive::Force
    } else {
        IfAlive::Refuse
    };
    let store = database::open(session).await?;
    session.replicate_at_end(&store);
    let objects = session.config.media.objects(&store)?;
    let previous = objects.take_ownership(if_alive).await?;
    // A copy of the SQLite file has the incarnation of the original. Its new versions must not
    // match tags of the original.
    store.renew_incarnation().await?;
    // If PostgreSQL hides the id of its cluster, the name of the owner contains the id that has
    // just changed.
    objects.take_ownership(IfAlive::Force).await?;
    let url = &session.config.media.store;
    print(match previous {
        Some(previous) => {
            format!("this database now owns {url}; the previous owner was {previous}")
        }
        None => format!("this database owns {url}"),
    })?;
    Ok(ExitCode::SUCCESS)
}
