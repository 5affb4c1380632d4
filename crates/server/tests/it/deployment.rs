//! A site with a running server.

use std::ops::Deref;

use stanchion_testkit::Process;

use crate::process::{Arguments as _, new_key};
use crate::server::Server;
use crate::site::Site;

/// A server with its directory, its database and an admin key.
pub(crate) struct Deployment {
    pub(crate) server: Server,
    /// The binary with the settings of the server, without arguments.
    command: Process,
    pub(crate) site: Site,
}

impl Deref for Deployment {
    type Target = Server;

    fn deref(&self) -> &Server {
        &self.server
    }
}

impl Deployment {
    /// Starts a server on `site`. `command` is the binary with its settings, and without arguments.
    pub(crate) async fn run(command: Process, site: Site) -> Self {
        let server = Server::with_key(command.without_args().serving()).await;
        Self {
            server,
            command,
            site,
        }
    }

    /// Starts a server with this configuration file, for a test that does not search.
    pub(crate) async fn start(site: Site, config: &str) -> Self {
        Self::run(site.configured(config).without_search(), site).await
    }

    pub(crate) async fn on_sqlite(config: &str) -> Self {
        Self::start(Site::on_sqlite().await, config).await
    }

    pub(crate) async fn on_postgres(config: &str) -> Self {
        Self::start(Site::on_postgres().await, config).await
    }

    /// Starts a server on SQLite with a configuration file and further environment variables.
    pub(crate) async fn with_variables(config: &str, variables: Vec<(String, String)>) -> Self {
        let site = Site::on_sqlite().await;
        let command = site.configured(config).without_search();
        Self::run(command.envs(variables), site).await
    }

    /// Replaces the admin key with one that has only these scopes, to show that they suffice.
    pub(crate) async fn with_scopes(mut self, scopes: &str) -> Self {
        let key = new_key(self.command(), scopes).await;
        self.server = self.server.using(&key);
        self
    }

    pub(crate) fn command(&self) -> Process {
        self.command.without_args()
    }

    /// Returns a command that uses the database `copy.db` and its own image store.
    pub(crate) fn on_copy(&self) -> Process {
        let copy = self.command().on_database("sqlite:copy.db");
        copy.env("STANCHION_MEDIA__STORE", "file:copy")
    }

    /// Starts a further server with these settings. The key is the same.
    pub(crate) async fn serve(&self, command: Process) -> Server {
        Server::start(command.serving())
            .await
            .using(&self.server.key)
    }

    /// Kills the server and starts it again.
    pub(crate) async fn crash(&mut self) {
        self.server.running.sigkill();
        self.server = self.serve(self.command()).await;
    }
}
