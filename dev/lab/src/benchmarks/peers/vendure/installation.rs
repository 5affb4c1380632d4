//! Vendure with its own Node.js and a loaded database. All three are slow to set up, so they are
//! kept in `STANCHION_TOOLS`.

use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use stanchion_kernel::AtomicFile;
use stanchion_testkit::{Database, Process, Running, free_port};

use super::{CUSTOMERS, UNITS};
use crate::peers::install;
use crate::server::wait_until_up;
use crate::tool;

pub(super) const PEER: &str = "Vendure 3.8";
const VERSION: &str = "3.8.2";
const CONFIG: &str = include_str!("config.mjs");
const IMPORT: &str = include_str!("import.mjs");
const TIMEOUT: Duration = Duration::from_mins(30);

pub(super) struct Installation {
    directory: PathBuf,
    database: Database,
}

/// A running server.
pub(super) struct Vendure {
    pub address: String,
    pub running: Running,
}

impl Installation {
    /// Installs Vendure if necessary, and loads `catalog` into the empty `database`.
    pub(super) async fn new(database: Database, catalog: &Path) -> anyhow::Result<Self> {
        let tools = std::env::var_os("STANCHION_TOOLS").context("STANCHION_TOOLS is not set")?;
        let directory = std::path::absolute(tools)?.join(format!("vendure-{VERSION}"));
        let marker = directory.join("installed");
        if !marker.exists() {
            eprintln!("{PEER}: install");
            install::conda(&directory.join("node"), "nodejs=24")?;
            install::npm(&directory, "pg@8.23.1")?;
            install::npm(&directory, &format!("@vendure/core@{VERSION}"))?;
            fs::write(marker, "")?;
        }
        fs::write(directory.join("config.mjs"), CONFIG)?;
        fs::write(directory.join("import.mjs"), IMPORT)?;
        fs::write(directory.join("serve.mjs"), include_str!("serve.mjs"))?;
        fs::write(directory.join("checkout.mjs"), include_str!("checkout.mjs"))?;
        let installation = Self {
            directory,
            database,
        };
        installation.load(catalog).await?;
        Ok(installation)
    }

    /// Imports the catalog, or restores the dump of an identical import.
    async fn load(&self, catalog: &Path) -> anyhow::Result<()> {
        let mut inputs = DefaultHasher::new();
        (fs::read(catalog)?, CONFIG, IMPORT, UNITS).hash(&mut inputs);
        let dump = self.directory.join(format!("{:x}.sql", inputs.finish()));
        if dump.exists() {
            let mut psql = Command::new("psql");
            psql.args([
                "--no-psqlrc",
                "--single-transaction",
                "--set=ON_ERROR_STOP=1",
            ]);
            psql.arg("--file").arg(dump).arg(self.database.url());
            tool::text(&mut psql, "PostgreSQL")?;
        } else {
            eprintln!("{PEER}: import the catalog into {}", dump.display());
            output(
                self.script("import.mjs")
                    .arg(catalog)
                    .arg(UNITS.to_string()),
            )
            .await?;
            AtomicFile::write(&dump, self.database.dump().await)?;
        }
        self.database.psql("VACUUM ANALYZE").await;
        Ok(())
    }

    /// Starts a server. `allocation` is `default` or `before-payment`.
    pub(super) async fn serve(&self, allocation: &str) -> anyhow::Result<Vendure> {
        let port = free_port().to_string();
        let running = self.script("serve.mjs").arg(&port).arg(allocation).start();
        running.wait_for_line("ready for requests", TIMEOUT).await;
        let address = format!("127.0.0.1:{port}");
        wait_until_up(&address, "/health").await?;
        Ok(Vendure { address, running })
    }

    /// Runs `checkout.mjs` against either system, and returns the number of units sold.
    pub(super) async fn check_out(&self, arguments: &[&str]) -> anyhow::Result<u32> {
        let script = self.script("checkout.mjs").arg(CUSTOMERS.to_string());
        Ok(output(script.args(arguments)).await?.trim().parse()?)
    }

    fn script(&self, name: &str) -> Process {
        Process::new(self.directory.join("node/bin/node"))
            .arg(self.directory.join(name))
            .env("DATABASE_URL", self.database.url())
            .env("NODE_ENV", "production")
            .env("VENDURE_DISABLE_TELEMETRY", "true")
    }
}

async fn output(script: Process) -> anyhow::Result<String> {
    let running = script.start();
    let status = running.wait(TIMEOUT).await;
    ensure!(status.success(), "{}{}", running.stdout(), running.stderr());
    Ok(running.stdout())
}
