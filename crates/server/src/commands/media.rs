use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use clap::{Args, Subcommand};
use stanchion_guard::REGISTRY;
use stanchion_store::Store;
use stanchion_store::objects::{IfAlive, place};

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
    ///
    /// The store also becomes the only one that this database's servers accept, even if it is
    /// empty. If it lacks the shop's images, stop all servers and workers first.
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
    if !force {
        check_no_store_in_use(session, &store).await?;
    }
    if let Some(directory) = place::directory(session.config.media.store.reveal()) {
        std::fs::create_dir_all(directory).with_context(|| {
            format!("cannot create the directory of `media.store`, {directory}")
        })?;
    }
    let objects = session.config.media.objects(&store).await?;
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

/// Refuses a store without the shop's images while processes run, which may have the right one.
async fn check_no_store_in_use(session: &Session, store: &Store) -> anyhow::Result<()> {
    let objects = session.config.media.objects(store).await?;
    if objects.check_identity().await.is_ok() {
        return Ok(());
    }
    let running = (REGISTRY.query)().read(store, |row| row.get::<String>("name"));
    let running = running.await?;
    ensure!(
        running.is_empty(),
        "`media.store` does not have this shop's images, and a running process may have them ({}): set `media.store` to its \
         store; if the images are lost, stop all servers and workers first, or add --force",
        running.join(", ")
    );
    Ok(())
}
