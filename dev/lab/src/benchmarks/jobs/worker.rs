//! A worker in its own process, which the benchmark starts and kills.

use std::time::Duration;

use stanchion_jobs::{Context, Handlers, Job};
use stanchion_store::Store;

use super::setup::{Settings, Working};

#[derive(clap::Args)]
pub(crate) struct Options {
    /// URL of the database
    #[arg(long)]
    url: String,
    /// Name of the worker
    #[arg(long)]
    name: String,
}

/// A job of 20 ms, so that a worker holds many when it dies.
pub(super) struct ShortJob;

impl Job for ShortJob {
    const KIND: &'static str = "lab.short";
    type Args = u64;
}

const RUN_TIME: Duration = Duration::from_millis(20);

/// Runs until it is killed.
pub(crate) async fn serve(options: &Options) -> anyhow::Result<()> {
    let store = Store::connect(options.url.as_str()).await?;
    store.ready().await?;
    let run = |_: u64, _: Context| async {
        tokio::time::sleep(RUN_TIME).await;
        Ok(())
    };
    let handlers = Handlers::new().with::<ShortJob>(run)?;
    let config = Settings::Default.config(&options.name)?;
    let _working = Working::start(&store, handlers, config)?;
    std::future::pending().await
}
